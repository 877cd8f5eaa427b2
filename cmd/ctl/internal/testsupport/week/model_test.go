package week

import (
	"slices"
	"time"

	"holdfast/api"
)

// model is what an operator expects after the commands so far.
type model struct {
	setting
	progress
	images int  // how many were built
	file   file // the last one that was deployed

	approved   map[string]bool      // the images that may run in all slots
	deployedAt map[string]time.Time // when an image was first deployed
	replicas   []int                // the numbers that the main service may have
	replaced   []int                // the numbers that releases have replaced since the last one that succeeded

	migrations     map[string][]string // the migrations that an image of the main service was deployed with
	skipsMigration map[string]bool     // the images that the operator has rolled out by hand

	namedRelease bool      // a rollback of the stack has had --to
	justDeployed bool      // the last command has deployed the stack, and has succeeded
	twoDatabases bool      // a user has restored the database under its other name, so that each may have its own volume
	heldRelease  string    // the number of the release that the last command has left at its canaries
	unpromoted   []string  // the numbers of the releases that were replaced at their canaries
	atomic       bool      // a deployment has had --atomic
	aborted      bool      // the last change of the main service was an abort
	seenStopped  time.Time // when a command last found the main service with no replicas
	rotated      string    // the ID of the secret that was rotated while the present canary waited, or ""
	advice       []string
	claims       []func()  // what the last command has promised, for when the cluster has settled
	changedAt    time.Time // when the operator last changed the migration
	rolledBackAt time.Time // when the operator last rolled the stack back
	upsetAt      time.Time // when a node or the managers last went away or came back
	mayRerun     bool      // the migration may run though it has completed with the same image
	halted       []string  // the services that a command has stopped, and has waited for
	silent       bool      // the schedule is suspended or removed
	silentAt     time.Time // when that has last changed
}

func newModel(s setting) model {
	return model{
		setting: s, approved: map[string]bool{}, deployedAt: map[string]time.Time{},
		migrations: map[string][]string{}, skipsMigration: map[string]bool{},
		progress: progress{superseded: map[string]bool{}},
	}
}

// calm reports whether all nodes work, and have for some time.
func (w *world) calm(d time.Duration) bool {
	return time.Since(w.upsetAt) > d && !slices.ContainsFunc(w.Engines, func(e *engine) bool { return e.CutOff || w.drained[e.Name] })
}

// mayRunEverywhere reports whether an image of the main service needs no promotion, or has got one.
func (w *world) mayRunEverywhere(image string) bool {
	return w.canary == 0 || w.approved[image] || w.hasEarnedPromotion(image)
}

// hasEarnedPromotion reports whether a container with an image has run for the time of promote-after before any has crashed.
func (w *world) hasEarnedPromotion(image string) bool {
	return w.promoteAfter > 0 && slices.ContainsFunc(w.containers, func(c *container) bool {
		earned := c.Started.Add(w.promoteAfter)
		return c.Image == image && !earned.After(w.firstCrashLike(c)) && (c.Runs() || !earned.After(c.Ended))
	})
}

// firstCrashLike returns when a container with the image and the secret of another has first crashed, or now.
func (w *world) firstCrashLike(other *container) time.Time {
	first := time.Now()
	for _, c := range w.containers {
		// The managers cannot know of a crash on a node that they have lost.
		isKnown := w.lostAt[c.Node].Before(c.Started) && !w.Engine(c.Node).CutOff
		if c.Image == other.Image && c.Secret == other.Secret && c.State == api.TaskState_FAILED && c.Ended.Before(first) && isKnown {
			first = c.Ended
		}
	}
	return first
}

// started notes and checks a container that has just started.
func (w *world) started(c *container) {
	w.containers = append(w.containers, c)
	if slices.Contains(w.halted, c.Service) {
		w.fail("a container of %s starts, though it is stopped", c.Service)
	}
	if isDatabase(c) {
		w.checkData(c)
	}
	switch c.Service {
	case w.main():
		w.checkCanaries(c.Image)
		w.checkMigrated(c.Image)
		if w.superseded[c.Image] {
			w.fail("%s starts again, though a later image had replaced it in all slots", c.Image)
		}
	case migration:
		completed := func(o *container) bool {
			return o.Image == c.Image && o.State == api.TaskState_COMPLETE && w.lostAt[o.Node].Before(o.Started)
		}
		if slices.ContainsFunc(w.containers, completed) && !w.mayRerun {
			w.fail("the migration %s runs again, though it has completed", c.Image)
		}
		w.mayRerun = false
	case report:
		w.checkScheduledRun(c)
	}
}

// checkMigrated checks that an image of the main service starts only after one of its migrations has completed.
func (w *world) checkMigrated(image string) {
	needed := w.migrations[image]
	completed := func(c *container) bool { return c.State == api.TaskState_COMPLETE && slices.Contains(needed, c.Image) }
	if len(needed) > 0 && !w.skipsMigration[image] && !slices.ContainsFunc(w.containers, completed) {
		w.fail("%s starts, though its migration has never completed", image)
	}
}

func (w *world) checkCanaries(image string) {
	slots := map[string]bool{}
	for _, c := range w.running(w.main()) {
		// A canary that was lost with its node may have been replaced by another.
		if c.Image == image && c.Desired == api.TaskState_RUNNING && w.lostAt[c.Node].Before(w.deployedAt[image]) {
			slots[c.Slot] = true
		}
	}
	if len(slots) > w.canary && !w.mayRunEverywhere(image) {
		w.fail("%s was never promoted, and runs in %d slots", image, len(slots))
	}
}

func (w *world) checkScheduledRun(c *container) {
	// A run that began before the suspension reaches a node that was cut off only when that returns.
	wasHeldUp := w.lostAt[c.Node].After(w.silentAt) && time.Since(w.lostAt[c.Node]) < 5*time.Second
	if w.silent && time.Since(w.silentAt) > 5*time.Second && !wasHeldUp {
		w.fail("the job runs, though it has no active schedule")
	}
	// After an outage or a suspension, the run that catches up can be close to the next one.
	if !w.calm(2*time.Minute) || time.Since(w.silentAt) < 2*time.Minute && !w.silent {
		return
	}
	for _, o := range w.containers {
		if o != c && o.Service == report && time.Since(o.Started) < 30*time.Second {
			w.fail("the job runs twice for one due time")
		}
	}
}

// ended checks a container that has just ended.
func (w *world) ended(c *container) {
	if c.Service != migration || c.State != api.TaskState_SHUTDOWN {
		return
	}
	// The engine starts a container a moment after it was told to.
	since := c.Started.Add(-2 * time.Second)
	wasReplaced := c.Image != w.file.migrate && !w.changedAt.Before(since)
	if !wasReplaced && w.rolledBackAt.Before(since) && w.upsetAt.Before(since) {
		w.fail("the migration %s was stopped halfway, and nobody had asked for that", c.Image)
	}
}

// claim adds a check for when the cluster has settled. It runs under the lock, and only if no node and no manager was away meanwhile.
func (w *world) claim(check func()) { w.claims = append(w.claims, check) }

// settle lets time pass, and checks what the last command has promised.
func (w *world) settle() {
	const wait = 30 * time.Second
	time.Sleep(wait + 123*time.Millisecond) // between two steps of the engines
	heard := false
	w.Locked(func() {
		for _, check := range w.claims {
			check()
		}
		w.claims, heard = nil, time.Since(w.upsetAt) > wait+5*time.Second
	})
	if heard && w.kind != scheduled {
		w.checkViews(w.main())
		w.checkProgress()
	}
}

// count returns how many containers of the main service run that meet a condition.
func (w *world) count(meets func(*container) bool) int {
	return len(slices.DeleteFunc(w.running(w.main()), func(c *container) bool { return !meets(c) }))
}

func isGood(c *container) bool { return is(c.Image, good) }

// room returns how many containers the main service has when all is well.
func (w *world) room(s spec) int {
	switch {
	case w.kind == global:
		return len(w.Engines)
	case w.onePerNode:
		return min(s.replicas, len(w.Engines))
	}
	return s.replicas
}
