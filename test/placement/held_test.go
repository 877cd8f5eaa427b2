package placement

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"holdfast/api"
	"holdfast/internal/manager/rules"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/servicespec"
	"holdfast/manager/state/store"
)

// steer lets a user pause, resume, promote or roll back the update of a service, or deploy the same spec again.
func (w *world) steer(s *api.Service) {
	name, next := s.Spec.Annotations.Name, s.Copy()
	switch n := w.pick(3); {
	case n == 0:
		w.deploy("deploy "+name+" again", s, &s.Spec)
		return
	case n == 1 && progress.IsUnfinished(s.UpdateStatus) && s.PreviousSpec != nil:
		w.try("roll "+name+" back", func(tx *store.Tx) error {
			_, err := rules.RollbackService(tx, s.ID, &s.Meta.Version)
			return err
		})
		return
	case progress.AwaitsPromotion(s.UpdateStatus):
		next.UpdateStatus.State, next.UpdateStatus.Canary = api.UpdateStatus_UPDATING, &api.CanaryStatus{Promoted: true}
	case paused(s):
		next.UpdateStatus = progress.Resumed(s.UpdateStatus)
	case s.UpdateStatus.GetState() == api.UpdateStatus_UPDATING:
		next.UpdateStatus.State, next.UpdateStatus.Message = api.UpdateStatus_PAUSED, progress.UpdatePausedByUser
		next.UpdateStatus.PausedByUser = true
	default:
		return
	}
	w.setStatus(next)
}

func (w *world) setStatus(s *api.Service) {
	w.update(fmt.Sprintf("set the update of %s to %v", s.Spec.Annotations.Name, s.UpdateStatus.State), func(tx *store.Tx) error {
		_, err := rules.Update(tx, s, false)
		return err
	})
}

// renewed returns the slots of a service whose newest task has the present spec.
func renewed(tx store.ReadTx, s *api.Service) map[string]bool {
	tasks := find(tx, store.ByServiceID(s.ID))
	task.Sort(tasks)
	slots := map[string]bool{}
	for slot := range progress.Slots(tasks) {
		if i := slices.IndexFunc(slot, task.Current); i >= 0 && slot[i].Spec.Equal(&s.Spec.Task) {
			slots[place(slot[i])] = true
		}
	}
	return slots
}

// doesNotSpread looks at the slots that get the new spec in a revision, once an earlier spec has run.
func (w *world) doesNotSpread(before, after store.ReadTx) string {
	for _, s := range w.services() {
		old := store.Services.Get(before, s.ID)
		earlier, status := old.GetRolledOut().GetTask(), old.GetUpdateStatus()
		if earlier == nil || !old.Spec.Equal(&s.Spec) || earlier.Equal(&s.Spec.Task) || status.GetState() >= api.UpdateStatus_ROLLBACK_STARTED {
			continue
		}
		// A service without tasks gets no update, and so no canaries. RolledOut is left from an earlier update until the next pass.
		if status == nil && !slices.ContainsFunc(find(before, store.ByServiceID(s.ID)), task.Current) {
			continue
		}

		were, are := renewed(before, s), renewed(after, s)
		created := slices.ContainsFunc(find(after, store.ByServiceID(s.ID)), func(t *api.Task) bool {
			return store.Tasks.Get(before, t.ID) == nil && are[place(t)] && !were[place(t)]
		})
		canaries := int(s.Spec.Update.GetCanary())
		switch {
		case !created:
		case paused(old) && w.hasOnlyPresentSpec(before, s) && (canaries == 0 || status.GetCanary().GetPromoted()): // nothing is left to protect
		case paused(old) && !progress.AwaitsPromotion(status):
			return fmt.Sprintf("%d slots of %s have the new spec now, although %s", len(are), s.Spec.Annotations.Name, status.Message)
		case canaries > 0 && len(are) > canaries && !status.GetCanary().GetPromoted():
			return fmt.Sprintf("%s has %d canaries, want %d", s.Spec.Annotations.Name, len(are), canaries)
		}
	}
	return ""
}

// hasOnlyPresentSpec reports whether all current tasks of a service have its present spec, and that spec works. A spec that was stable
// stays so when its last task has lost its node.
// A stable global service can keep an old task on a node that took no tasks when the spec became stable, or takes none now.
func (w *world) hasOnlyPresentSpec(tx store.ReadTx, s *api.Service) bool {
	current := slices.DeleteFunc(find(tx, store.ByServiceID(s.ID)), func(t *api.Task) bool { return !task.Current(t) })
	isStable := hasStableSpec(tx, s.ID)

	holdsBack := func(t *api.Task) bool {
		isUnreachable := slices.Contains(w.past.leftOut[s.ID], t.NodeID) || !isOpen(store.Nodes.Get(tx, t.NodeID))
		isExempt := isStable && s.Spec.GetGlobal() != nil && isUnreachable
		return !task.UpToDate(s, t) && !isExempt
	}
	return (isStable || slices.ContainsFunc(current, task.Running)) && !slices.ContainsFunc(current, holdsBack)
}

func hasStableSpec(tx store.ReadTx, serviceID string) bool {
	return store.Services.Get(tx, serviceID).GetVerdict().GetState() == api.Verdict_STABLE
}

// checkServed checks that a slot which has served runs again whenever a node can take it, whatever state its update and its dependencies
// are in. The exceptions are what the user has chosen, and specs that cannot run.
func (w *world) checkServed() {
	tx := w.store.Root()
	for _, s := range w.services() {
		if servicespec.IsJob(&s.Spec) || w.awaitsData(s) || s.Spec.NodeLoss != nil {
			continue
		}
		tasks := find(tx, store.ByServiceID(s.ID))
		task.Sort(tasks)
		var idle *api.Task
		running := 0
		for slot := range progress.Slots(tasks) {
			runs := func(t *api.Task) bool { return wanted(t) && task.Up(t, store.Nodes.Get(tx, t.NodeID)) }
			if slices.ContainsFunc(slot, runs) {
				running++
			} else if i := slices.IndexFunc(slot, task.Current); i >= 0 && w.shouldServe(s, slot[i]) && !slices.ContainsFunc(slot, w.isInGrace) {
				idle = slot[i]
			}
		}
		if idle != nil && running < w.capacity(s) {
			w.fail("a slot that has served runs again: %s", describe(idle))
		}
	}
}

// isInGrace reports whether a task was told to stop, and may still take its time. Its successor must wait for it.
func (w *world) isInGrace(t *api.Task) bool {
	stopped, isTold := w.past.stopped[t.ID]
	// An engine learns of the stop in its next step, and reports the end in the first step after the grace period.
	return isTold && task.Running(t) && w.now.Sub(stopped) <= busyStep+grace(t)+idleStep
}

// shouldServe reports whether nothing excuses that the current task of a slot does not run.
func (w *world) shouldServe(s *api.Service, t *api.Task) bool {
	image := t.Spec.GetContainer().Image
	restarts := t.Spec.Restart == nil || t.Spec.Restart.Condition == api.RestartPolicy_ANY && t.Spec.Restart.MaxAttempts == 0
	hasNode := t.Slot != 0 || w.takesTasks(t.NodeID)
	// The first task of a spec waits for its dependencies. The slot has had its turn while they were still met, or no earlier spec is known.
	awaitsFirstStart := t.SlotState.GetWait() == api.SlotState_DEPENDENCY && t.Spec.Equal(&s.Spec.Task)
	// It has taken over a port from another service, whose old tasks keep that port while their update is paused.
	isOtherPaused := func(o *api.Service) bool { return o.ID != s.ID && paused(o) }
	awaitsPort := strings.Contains(t.Status.Err, "still publishes port") && slices.ContainsFunc(w.services(), isOtherPaused)
	return w.past.served[place(t)] && image == server && restarts && hasNode && !awaitsFirstStart && !awaitsPort
}

// breakDisk lets all tasks with a volume fail on one node for a while. They must stay with their data nevertheless.
func (w *world) breakDisk(e *engine) {
	w.tracef("the disk of %s breaks", e.id)
	e.badDisk = true
	w.work(5 * time.Minute)
	e.badDisk = false
}

// failMigration updates a service together with the job that it depends on. The job cannot run, so the update waits, and meanwhile the
// service's old tasks crash. They must run again.
func (w *world) failMigration() {
	byName := map[string]*api.Service{}
	for _, s := range w.services() {
		byName[s.Spec.Annotations.Name] = s
	}
	job, front := byName["job"], byName["front"]
	if job == nil || front == nil || unmet(w.store.Root(), front) != nil {
		return
	}
	broken, next := job.Spec.Copy(), front.Spec.Copy()
	broken.Task.GetContainer().Image, next.Task.GetContainer().Env = absent, []string{"VERSION=migrated"}
	w.deploy("break the job", job, broken)
	w.deploy("update front", front, next)
	w.work(10 * time.Second)
	for _, e := range w.engines {
		for _, id := range slices.Sorted(maps.Keys(e.containers)) {
			if c := e.containers[id]; e.connected && c.task.ServiceID == front.ID && c.state == api.TaskState_RUNNING {
				c.state = api.TaskState_FAILED
				e.tell(id)
			}
		}
	}
	w.work(3 * time.Minute)
	w.checkServed()
	w.deploy("repair the job", store.Services.Get(w.store.Root(), job.ID), &job.Spec)
	w.resumeAfterSkippedJob()
	w.settle()
}

// resumeAfterSkippedJob resumes the updates that were paused because a job was skipped. Another spec alone does not resume them.
func (w *world) resumeAfterSkippedJob() {
	for _, s := range w.services() {
		if paused(s) && strings.HasPrefix(s.UpdateStatus.Message, "update paused because the job ") {
			next := s.Copy()
			next.UpdateStatus = progress.Resumed(s.UpdateStatus)
			w.setStatus(next)
		}
	}
}
