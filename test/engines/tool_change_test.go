package engines

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"holdfast/api"
	"holdfast/client"
	"holdfast/internal/model/servicespec"
	"holdfast/internal/testsupport/prereq"
)

// spellings has ways to write the keys of a service. PORT stands for a number that no other service has.
// Keys that docker ignores, such as oom_score_adj, are left out: with those, ctl really deploys another service.
var spellings = map[string][]string{
	"command":     {`echo "a b" $$c`, `[a, ""]`, `[]`},
	"entrypoint":  {`/run x`, `[/run, "x y"]`},
	"environment": {`{B: 2, A: x=y, A_B: 1, A1: 2, EMPTY: ""}`, `[Z=1, A=2, MISSING]`},
	"labels":      {`{a: 1, b: ""}`, `[b=1, a]`},
	"ports": {
		`["PORT1:80", "PORT0:443"]`, `["PORT0-PORT2:80-82/udp", "PORT3:53"]`, `["80"]`,
		`[{target: 80, mode: host}, {target: 22, published: PORT0}]`,
	},
	"healthcheck": {
		`{test: "true"}`, `{test: [CMD, /app], interval: 1s, timeout: 0s, retries: 2}`, `{disable: true}`, `{test: [NONE]}`,
		`{test: "true", start_period: 5s, start_interval: 1s}`, `{interval: 5s}`,
	},
	"volumes": {
		`["data:/data/", "/srv/b/:/b:ro", "/anonymous"]`, `["./here:/z", "data:/a:nocopy", "other:/b:ro"]`,
		`["/srv:/a:rshared", "/srv//x/../y:/b//c"]`,
		`[{type: tmpfs, target: /shm, tmpfs: {size: 1000000}}, {type: tmpfs, target: /a}]`,
		`["/srv:/a:cached", {type: bind, source: /srv, target: /b, consistency: delegated}]`,
		`[{type: bind, source: /srv, target: /a, bind: {propagation: rprivate}}]`,
		`[{type: volume, source: shared, target: /b, volume: {nocopy: false}}]`,
	},
	"networks":          {`[front, back]`, `{front: {aliases: [z, a]}, back: }`, `[default, proxy]`},
	"secrets":           {`[second, first]`, `[{source: first, target: z, uid: "1", mode: 0400}, {source: first, target: a}]`},
	"configs":           {`[settings]`, `[{source: settings, target: /z}, {source: settings, target: /a, gid: "2"}]`},
	"extra_hosts":       {`["z:10.0.0.1", "a:10.0.0.2"]`, `{z: 10.0.0.1, a: 10.0.0.2}`},
	"dns":               {`10.0.0.2`, `[10.0.0.2, 10.0.0.1]`},
	"dns_search":        {`[z.example, a.example]`},
	"cap_add":           {`[sys_time, CAP_CHOWN]`, `[ALL]`},
	"cap_drop":          {`[NET_RAW, CHOWN]`, `[ALL]`},
	"ulimits":           {`{nproc: 100, nofile: {soft: 1, hard: 2}}`},
	"sysctls":           {`{net.core.somaxconn: 100}`},
	"logging":           {`{driver: local}`, `{driver: json-file, options: {max-size: 1m}}`, `{}`},
	"init":              {`true`, `false`},
	"stop_grace_period": {`0s`, `1m30s`},
	"stop_signal":       {`SIGINT`},
	"hostname":          {`"{{.Task.Slot}}"`},
	"user":              {`"1:1"`},
	"working_dir":       {`/a/`},
	"read_only":         {`true`},
	"tty":               {`true`},
	"deploy": {
		`{mode: global}`, `{mode: replicated-job}`, `{mode: global-job, restart_policy: {condition: on-failure}}`, `{restart_policy: {}}`,
		`{restart_policy: {condition: any, delay: 0s, window: 0s, max_attempts: 0}}`, `{restart_policy: {condition: none, window: 1m}}`,
		`{resources: {limits: {cpus: "0.1", memory: 50M, pids: 10}, reservations: {}}}`, `{resources: {reservations: {cpus: "0.333"}}}`,
		`{placement: {constraints: [node.role == manager, node.labels.a!=b], preferences: [spread: node.labels.a], max_replicas_per_node: 1}}`,
		`{update_config: {order: start-first}, rollback_config: {parallelism: 0}, endpoint_mode: vip}`,
	},
}

// generateStack returns a Compose file whose services have random keys.
func generateStack(seed uint64, services int) string {
	r, text := rand.New(rand.NewPCG(seed, 0)), "version: '3.13'\nservices:\n"
	for i := range services {
		images := []string{"app", "app:1", "docker.io/library/app:latest", "example.com/a/app"}
		text += fmt.Sprintf("  s%d:\n    image: %s\n", i, images[r.IntN(len(images))])
		for _, key := range slices.Sorted(maps.Keys(spellings)) {
			if r.IntN(2) == 0 {
				value := spellings[key][r.IntN(len(spellings[key]))]
				text += fmt.Sprintf("    %s: %s\n", key, strings.ReplaceAll(value, "PORT", fmt.Sprint(800+i)))
			}
		}
	}
	return text + `networks: {front: , back: {attachable: true}, proxy: {external: true}}
volumes: {data: , other: {driver: local, driver_opts: {type: tmpfs}, labels: {a: b}}, shared: {external: true}}
secrets: {first: {file: db-password}, second: {external: true, name: mail-token}}
configs: {settings: {file: db-password}}
`
}

func (w *walk) services() map[string]*api.Service {
	w.t.Helper()
	all, err := client.Collect(w.managers.client.Services(w.t.Context(), nil))
	if err != nil || len(all) == 0 {
		w.t.Fatalf("there are %d services: %v", len(all), err)
	}
	byName := map[string]*api.Service{}
	for _, s := range all {
		byName[s.Spec.Annotations.Name] = s
	}
	return byName
}

// deployAfterDocker defines the shell function deploy, which runs ctl stack deploy. The leader records a deployment by docker as a
// release a few seconds later. If that happens while ctl runs, ctl reports a conflict, and the function repeats it as the hint says.
const deployAfterDocker = `deploy() { ctl stack deploy "$@" || { test $? = 6 && ctl stack deploy "$@"; }; }; `

// changeTools deploys a stack with docker, ctl and docker, and then anew with ctl and docker, at both of Docker's sockets.
func (w *walk) changeTools(flags string) {
	w.t.Helper()
	const ctl = deployAfterDocker + "deploy --detach"
	for _, socket := range []string{"m1", "worker1"} {
		docker := "on " + socket + " docker stack deploy --detach --resolve-image never"
		for _, tools := range [][]string{{docker, ctl, docker}, {ctl, docker}} {
			var before map[string]*api.Service
			for _, tool := range tools {
				w.run([]step{{works, "export " + sampleVariables + "; " + tool + flags + " app", ``}})
				now := w.services()
				for name, old := range before {
					s := now[name]
					// A global job fails here for lack of a node, and every deployment retries a job that has failed.
					runsAgain := s.Spec.GetGlobalJob() == nil && !old.JobStatus.Equal(s.JobStatus)
					if runsAgain || !servicespec.SameTasksAndPorts(&old.Spec, &s.Spec) {
						w.t.Errorf("%s%s replaces the tasks of %s:\n%s", tool, flags, name,
							cmp.Diff(strings.Fields(old.Spec.String()), strings.Fields(s.Spec.String())))
					}
				}
				before = now
			}
			w.run([]step{{works, `ctl stack rm app`, `app_`}})
		}
	}
}

// TestChangeOfTools deploys the same files with docker and with ctl, in both orders. No task may be replaced, and no job may run again.
func TestChangeOfTools(t *testing.T) {
	prereq.Long(t)
	t.Parallel()
	start := func(t *testing.T) *walk {
		t.Helper()
		w := newWalk(t, "docker", 0)
		w.addEngine(1, w.managers.machines[0], defaultEngine())
		w.prepareSamples()
		w.run([]step{
			{soon, `on worker1 ctl node join-engine --manager`, `\w`},
			{soon, `on worker1 docker node update --availability drain worker1`, `worker1$`},
		})
		return w
	}
	own, published := sampleStacks()
	t.Run("own", func(t *testing.T) {
		w := start(t)
		w.changeTools(w.writeSample(own[len(own)-1]))
		generated := generateStack(1, 30)
		if defaultEngine() == oldestEngine { // it drops this key, so ctl really deploys another service
			generated = strings.ReplaceAll(generated, ", start_interval: 1s", "")
		}
		w.write("generated.yml", generated)
		w.changeTools(" -c generated.yml")

		w.write("running.yml", runningStack)
		const same = `sleep 2; on worker1 docker ps --all --quiet | diff before -`
		w.run([]step{
			{works, `ctl node activate worker1; on worker1 docker stack deploy --detach --resolve-image never -c running.yml app`, `app_web`},
			{soon, `docker service ls --format '{{.Replicas}}'`, `^0/1 \(1/1 completed\)\n1/1$`},
			{works, `on worker1 docker ps --all --quiet >before; ctl stack diff -c running.yml app`, ``},
			{works, deployAfterDocker + `deploy -c running.yml app >&2; ` + same, `^$`},
			{works, `on worker1 docker stack deploy --detach --resolve-image never -c running.yml app >&2; ` + same, `^$`},
		})
	})
	t.Run("published", func(t *testing.T) {
		w := start(t)
		for _, files := range append(published[:5:5], published[len(published)-1]) {
			w.changeTools(w.writeSample(files))
		}
	})
}

// runningStack has what the tools spell differently: no ports, a health check, a tmpfs, and a path with a final slash.
const runningStack = `
volumes: {data: }
services:
  web:
    image: app:1
    command: [one]
    volumes: [{type: tmpfs, target: /shm, tmpfs: {size: 1000000}}]
    healthcheck: {test: [CMD, /app, "true"], interval: 1s, retries: 100}
    deploy: {endpoint_mode: dnsrr}
  job: {image: "app:1", command: ["true"], volumes: ["data:/data/"], deploy: {mode: replicated-job, endpoint_mode: dnsrr}}
`
