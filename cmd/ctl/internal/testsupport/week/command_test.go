package week

import (
	"cmp"
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"time"
)

// action is a command that the operator runs, with what the model has seen around it.
type action struct {
	line  string
	image string // that it deploys to the main service, if it does
	outcome

	before, after spec
	healthy       bool // before it, all nodes worked, and only good containers ran, in all slots
	spread        bool // before it, containers ran, and all had the image of the spec
	unpromoted    bool // before it, the spec was one that had never been promoted
	failing       bool // before it, history said that the spec has failed
}

func (a *action) has(words string) bool { return strings.Contains(a.line+" ", " "+words+" ") }

// isRollback reports whether the command rolls the main service back.
func (a *action) isRollback() bool { return a.has("rollback") && !a.has(migration) }

func (a *action) isPlainRollback() bool { return a.isRollback() && !a.has("--to") }

// mayTakeBackScaling reports whether a rollback has changed no tasks. If it finds no other spec, it takes back the last scaling.
func (a *action) mayTakeBackScaling() bool {
	return a.isPlainRollback() && a.before.image == a.after.image && a.before.secretID == a.after.secretID
}

func (a *action) isDocker() bool { return strings.HasPrefix(a.line, "docker") }

// waited reports whether the command has said that the tasks are as it wanted them.
func (a *action) waited() bool { return a.code == 0 && !a.isDocker() && !a.has("-d") }

func (a *action) isHeld() bool { return strings.Contains(a.output, "canary stage") }

func (a *action) keepsFailingImage() bool {
	hasChosen := a.code == 0 || strings.Contains(a.output, "its last stable version") // the wait for its tasks may fail afterwards
	return hasChosen && a.failing && a.after.image == a.before.image && !is(a.before.image, good)
}

func (a *action) rollsOut() bool {
	return a.image != "" || a.isRollback() || a.has("promote") || a.has("resume")
}

// run runs a command of ctl, and checks it.
func (w *world) run(line string) outcome { return w.runWith(line, "", "") }

func (w *world) runWith(line, stdin, image string) outcome {
	return w.act(&action{line: "ctl " + line, image: image}, func() outcome { return w.ctl(line+answersFor(line), stdin) })
}

// answersFor returns the flag with which the user of a week agrees to stop tasks. A plain rollback may even change a volume, because
// it must not want to, and a refusal would hide that.
func answersFor(line string) string {
	switch {
	case strings.HasPrefix(line, "stack deploy"):
		return " --yes=stop-job,no-node"
	case strings.HasPrefix(line, "stack rollback") && strings.Contains(line, "--to"):
		return " --yes=stop-job"
	case strings.HasPrefix(line, "stack rollback"):
		return " --yes=stop-job,other-volume"
	}
	return ""
}

func (w *world) act(a *action, do func() outcome) outcome {
	if w.kind == scheduled {
		w.Locked(func() { w.note("%s", a.line) })
		a.outcome = do()
		w.Locked(func() { w.record(a) })
		return a.outcome
	}
	a.before = w.inspect(w.main())
	named := w.namedImage(a)
	if a.has("stable") {
		a.failing = find(w.ctl("service history -n 1 -o json "+w.main(), "").output, `"result": "(\w+)"`) == "failed"
	}
	w.Locked(func() { w.expect(a, named) })
	mustChange := w.justDeployed && a.isPlainRollback() && a.has("stack")
	a.outcome = do()
	a.after = w.inspect(w.main())
	w.justDeployed = a.has("deploy") && a.waited()
	w.Locked(func() {
		w.record(a)
		if mustChange && a.code == 0 && find(a.output, `(service \S+ (?:created|updated|removed))`) == "" {
			w.fail("the rollback succeeds, but has changed no service")
		}
		if a.isDocker() && a.isRollback() { // as in Swarm, it goes to the previous spec, whatever that is
			w.skipsMigration[a.after.image] = true
		}
		w.checkScaling(a)
		w.checkReplicas(a)
		w.checkRollback(a)
		w.checkPromise(a)
	})
	return a.outcome
}

// namedImage returns the image of the version or release that a command names with --to, or "".
func (w *world) namedImage(a *action) string {
	number := find(a.line, `--to (\d+)`)
	switch {
	case number == "":
		return ""
	case a.has("stack"):
		planned := w.ctl("stack rollback shop --dry-run --to "+number, "").output
		return cmp.Or(find(planned, `container.image .* → "(web:[\w-]+)`), a.before.image)
	}
	var versions []struct {
		Version string
		Object  struct{ Spec json.RawMessage }
	}
	if err := json.Unmarshal([]byte(w.ctl("service history -o json "+w.main(), "").output), &versions); err != nil {
		w.t.Fatal(err)
	}
	for _, v := range versions {
		if v.Version == number {
			return find(string(v.Object.Spec), `"image": "(web:[\w-]+)`) // the label may have an earlier image
		}
	}
	return ""
}

// expect notes what a command allows, before it runs.
func (w *world) expect(a *action, named string) {
	w.note("%s", a.line)
	if !w.mayHaveReplicas(a.before.replicas) {
		w.fail("the service has %d replicas, though nobody has scaled it", a.before.replicas)
	}
	w.replicas = append(w.replicas, a.before.replicas)
	a.unpromoted = !w.mayRunEverywhere(a.before.image)
	a.healthy = w.calm(time.Minute) && w.count(isGood) == w.room(a.before) && len(w.running(w.main())) == w.room(a.before) &&
		is(a.before.image, good) && w.room(a.before) > 0
	n := len(w.running(w.main()))
	a.spread = n > 0 && w.count(func(c *container) bool { return c.Image == a.before.image }) == n
	if !a.unpromoted {
		w.rotated = ""
	}
	w.noteProgress(a)
	w.expectOfStack(a, named)
	w.approved[named] = true
	if w.kind != global && a.before.replicas == 0 {
		w.seenStopped = time.Now()
	}
	if a.image != "" && w.hasNothingToProtect(a) {
		w.approved[a.image] = true
	}
	if a.has("promote") {
		w.approved[a.before.image] = true
	}
	if _, known := w.deployedAt[a.image]; !known {
		w.deployedAt[a.image] = time.Now()
	}
	if a.rollsOut() || a.has("scale") || a.has("rotate") {
		w.claims = nil
	}
}

// hasNothingToProtect reports whether the main service has been rolled out to no task before a command, so that it needs no canaries.
func (w *world) hasNothingToProtect(a *action) bool {
	isStopped := w.kind != global && a.before.replicas == 0
	isIdle := len(w.running(w.main())) == 0
	isStarting := isIdle && time.Since(w.seenStopped) < time.Second
	cannotRun := isIdle && is(a.before.image, impossible)
	return !a.unpromoted && (isStopped || isStarting || cannotRun)
}

// expectOfStack is the part of expect that is about the migration and the database.
func (w *world) expectOfStack(a *action, named string) {
	w.skipsMigration[named] = true
	w.namedRelease = w.namedRelease || a.has("stack") && a.has("--to")
	switch {
	case a.has("restore") && (a.has("shop_"+firstName) || a.has("shop_"+secondName)):
		w.twoDatabases = true
	case a.has("resume"):
		w.skipsMigration[a.before.image] = true
	case a.isRollback() && a.has("stack"):
		w.rolledBackAt = time.Now()
	case a.has("rollback") && a.has(migration):
		w.rolledBackAt, w.mayRerun = time.Now(), true
	}
}

// checkHeldRelease checks that a release at its canaries can be aborted, and that no rollback returns to one that was replaced there.
func (w *world) checkHeldRelease(a *action) {
	if a.isPlainRollback() && a.has("stack") {
		if w.heldRelease != "" && strings.Contains(a.output, "would change nothing") {
			w.fail("the abort of release %s is refused", w.heldRelease)
		}
		if target := find(a.output, `returns to release (\d+)`); slices.Contains(w.unpromoted, target) {
			w.fail("the stack returns to release %s, which was never promoted", target)
		}
	}
	held := find(a.output, `release (\d+) stays pending: the updates of these services are held`)
	if w.heldRelease != "" && held != "" && held != w.heldRelease {
		w.unpromoted = append(w.unpromoted, w.heldRelease)
	}
	if w.promoteAfter == 0 { // a timer promotes without a command
		w.heldRelease = held
	}
}

// record adds the output of a command to the transcript, and collects its advice.
func (w *world) record(a *action) {
	for line := range strings.Lines(a.output) {
		w.note("    %s", strings.TrimSpace(line))
	}
	w.note("    exit code %d", a.code)
	w.checkHeldRelease(a)
	w.advice = nil
	for _, found := range regexp.MustCompile(`\bctl ((?:service|stack|node|secret) [^;,"\n)]+)`).FindAllStringSubmatch(a.output, -1) {
		if !strings.HasPrefix(found[1], "node rm") { // it is meant for a node that is gone for good, and these always return
			w.advice = append(w.advice, found[1])
		}
	}
	if a.has("promote") && a.unpromoted && !strings.Contains(a.output, " promoted") {
		w.approved[a.before.image] = false
	}
	protectsData := strings.Contains(a.output, "--yes=other-volume")
	if (a.code == 2 && !protectsData) || strings.Contains(a.output, "not implemented") {
		w.fail("the command is not understood: %s", a.line)
	}
}

// checkScaling checks that added slots do not bring back an image that had been replaced everywhere.
func (w *world) checkScaling(a *action) {
	image := a.before.image
	worksNow := is(image, good) || is(image, stumbles)
	mayRollBack := w.atomic || w.failureAction == "rollback"
	if !a.has("scale") || a.code != 0 || !a.spread || a.unpromoted || !worksNow || mayRollBack || !w.calm(a.took+time.Minute) {
		return
	}
	w.claim(func() {
		if n := w.count(func(c *container) bool { return c.Image != image }); n > 0 {
			w.fail("scaling has started %d containers with an earlier image than %s", n, image)
		}
	})
}

func (w *world) checkRollback(a *action) {
	changed := a.after != a.before
	// The rollback of a stack is no abort if the canary is not its release's.
	aborts := a.isPlainRollback() && a.unpromoted && changed && w.mayRunEverywhere(a.after.image)
	switch {
	case a.isPlainRollback() && w.aborted && (a.code == 0 || changed) && w.kind != stack:
		w.fail("a second rollback after an abort is not refused")
	case a.isRollback() && !a.has("stack") && changed && a.after.image != a.before.image && !w.mayRunEverywhere(a.after.image):
		w.fail("the rollback goes to %s, which was never promoted", a.after.image)
	case aborts && w.rotated != "" && a.after.secretID != w.rotated:
		w.fail("the abort has undone a rotation")
	case a.has("stable") && a.keepsFailingImage():
		w.fail("--to stable has chosen the failing %s", a.after.image)
	}
	w.remember(a, aborts)
}

// remember notes what later commands must respect: an abort, and a rotation.
func (w *world) remember(a *action, aborts bool) {
	if aborts {
		w.aborted = true
	} else if a.after != a.before || a.image != "" || a.has("back") { // scaling to 0 and back changes the spec twice
		w.aborted = false
	}
	if a.after.secretID != a.before.secretID {
		w.rotated = ""
	}
}

// checkPromise checks a command that deploys or rolls back.
func (w *world) checkPromise(a *action) {
	if a.has("deploy") && a.code == 6 && !strings.Contains(a.output, "by manager") { // an automatic rollback is a conflict
		w.fail("the deployment conflicts, though nobody else deploys")
	}
	if !a.rollsOut() || !w.calm(a.took+time.Minute) {
		return
	}
	image := a.after.image
	switch {
	case a.waited() && a.image != "" && image != a.image:
		w.fail("the command succeeds, but the service has %s", image)
	case a.waited() && is(image, crashes) && w.room(a.after) > 0:
		w.fail("the command succeeds, but %s crashes at once", image)
	case a.waited() && is(image, good) && !a.isHeld():
		w.claim(func() {
			if n := w.count(func(c *container) bool { return c.Image == image }); n != w.room(a.after) || n != len(w.running(w.main())) {
				w.fail("the command has succeeded, but %d of %d containers have %s", n, len(w.running(w.main())), image)
			}
		})
	}
	w.checkProtection(a)
}

// checkProtection checks what the settings of an update promise to a service that was healthy.
func (w *world) checkProtection(a *action) {
	if a.image == "" || !a.healthy || a.before.replicas != a.after.replicas || w.kind == stack {
		return
	}
	switch {
	case is(a.image, good):
		w.claim(func() {
			if w.count(func(c *container) bool { return c.Image == a.image }) == 0 {
				w.fail("no container has %s", a.image)
			}
		})
	case is(a.image, crashes) && w.startFirst && !a.unpromoted:
		w.claimGood(w.room(a.before), "start-first")
	case w.canary > 0 && !is(a.image, crashLate) && !a.unpromoted:
		w.claimGood(w.room(a.before)-w.canary, "the canary")
	}
}

func (w *world) claimGood(least int, protection string) {
	w.claim(func() {
		if n := w.count(isGood); n < least {
			w.fail("despite %s, only %d good containers are left", protection, n)
		}
	})
}
