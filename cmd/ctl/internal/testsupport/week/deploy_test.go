package week

import (
	"cmp"
	"fmt"
	"strings"
	"time"
)

// file has the images of the stack's Compose file. A lone service has only web.
type file struct {
	web, db, migrate, worker, added string

	dbName, key string
	volume      int
}

const nowhere = "node.labels.none==true"

func (w *world) compose() string {
	constraints := ""
	if is(w.file.web, impossible) {
		constraints = nowhere
	}
	services := "services:"
	if w.file.added != "" {
		services += fmt.Sprintf("\n  added: {image: %q, network_mode: bridge}", w.file.added)
	}
	mounts, volumes := w.storage()
	return services + fmt.Sprintf(`
  %s: {%simage: %q, network_mode: bridge, deploy: {update_config: &others {failure_action: %s}, labels: {holdfast.sticky: "%t"}}}
  worker: {image: %q, network_mode: bridge, deploy: {update_config: *others}}
  migrate:
    image: %q
    network_mode: bridge
    depends_on: [%s]
    deploy: {mode: replicated-job, restart_policy: {condition: none}}
  web:
    image: %q
    network_mode: bridge
    secrets: [key]
    depends_on: {migrate: {condition: service_completed_successfully}}
    deploy:
      replicas: 3
      labels: {holdfast.canary: "%d", holdfast.promote-after: %v}
      placement: {constraints: [%s]}
      update_config: {failure_action: %s, order: %s}
secrets:
  key: {environment: KEY}
`, w.file.dbName, mounts, w.file.db, cmp.Or(w.othersAction, "pause"), w.hasVolume, w.file.worker, w.file.migrate, w.file.dbName,
		w.file.web, w.canary, w.promoteAfter, constraints, w.failureAction, w.order()) + volumes
}

// deployNew changes some images, and deploys them.
func (w *world) deployNew(s *step) {
	w.file.web = w.build("web", choose(s, good, good, good, good, crashes, crashLate, crashLate, crashOnce, stumbles, impossible))
	if w.kind == stack {
		for name, image := range map[string]*string{"db": &w.file.db, "worker": &w.file.worker} {
			if is(*image, crashes) {
				*image = name + ":fixed-" + good
			}
		}
		if is(w.file.migrate, breaks) {
			w.file.migrate = w.build("migrate", works)
		}
		w.file.added = ""
		switch choose(s, "", "", "", "db", "worker", "added") {
		case "db":
			w.file.db = w.build("db", choose(s, crashes, unhealthy))
		case "added":
			w.file.added = w.build("added", crashes)
		case "worker":
			w.file.worker = w.build("worker", crashes)
		}
		if choose(s, "", "migrate") != "" {
			w.file.migrate = w.build("migrate", choose(s, works, works, breaks))
		}
	}
	w.deploy(s)
}

// deploy deploys the present images.
func (w *world) deploy(s *step) {
	image, detach := w.file.web, choose(s, "", "", " -d")
	constraint, flag := []string{}, "--constraint-rm"
	if is(image, impossible) {
		constraint, flag = []string{nowhere}, "--constraint-add"
	}
	withDocker := choose(s, "", "", "", "docker") != ""
	if withDocker {
		w.Locked(func() { w.skipsMigration[image] = true })
		w.act(&action{line: "docker service update --image " + image + " " + w.main(), image: image}, func() outcome {
			return w.updateWithDocker(w.main(), "", func(spec map[string]any) {
				object(spec, "TaskTemplate", "ContainerSpec")["Image"] = image
				object(spec, "TaskTemplate")["Placement"] = map[string]any{"Constraints": constraint, "MaxReplicas": w.maxPerNode()}
			})
		})
	}
	switch {
	case w.kind != stack && !withDocker:
		w.runWith(fmt.Sprintf("service update --yes=no-node --image %s %s %s web%s", image, flag, nowhere, detach), "", image)
	case w.kind == stack && !withDocker:
		w.deployStack(choose(s, "", " --atomic") + detach)
	case w.kind == stack && choose(s, "", "slowly") != "":
		// Docker's change becomes a release after five seconds, while ctl is between its read and its write.
		time.Sleep(4500 * time.Millisecond)
		w.deployStackSlowly()
	}
}

func (w *world) maxPerNode() int {
	if w.onePerNode {
		return 1
	}
	return 0
}

func (w *world) deployStack(flags string) {
	w.expectMigration()
	o := w.runWith("stack deploy -c - shop"+flags, w.compose(), w.file.web)
	w.Locked(func() {
		w.note("    the file has %+v", w.file)
		hasCrash := is(w.file.db, crashes) || is(w.file.worker, crashes) || is(w.file.added, crashes)
		switch waited := !strings.Contains(flags, "-d") && w.calm(o.took+time.Minute); {
		case waited && hasCrash && o.code == 0:
			w.fail("the deployment succeeds, though a service crashes at once")
		case waited && is(w.file.db, crashes) && !strings.Contains(flags, "atomic") && o.took > 3*time.Minute && !is(w.file.web, impossible):
			w.fail("the release fails only after %v, though its database crashes at once", o.took)
		}
	})
}

func (w *world) deployStackSlowly() {
	w.expectMigration()
	w.act(&action{line: "ctl stack deploy -c - shop -d", image: w.file.web}, func() outcome {
		w.Manager.Latency.Store(int64(300 * time.Millisecond))
		defer w.Manager.Latency.Store(0)
		return w.ctl("stack deploy -c - shop -d --yes=stop-job,no-node", w.compose())
	})
}

// expectMigration notes it if a deployment is about to change the migration. That stops its run, and begins another.
func (w *world) expectMigration() {
	w.Locked(func() { w.migrations[w.file.web] = append(w.migrations[w.file.web], w.file.migrate) })
	if w.inspect(migration).image != w.file.migrate {
		w.Locked(func() { w.mayRerun, w.changedAt = true, time.Now() })
	}
}
