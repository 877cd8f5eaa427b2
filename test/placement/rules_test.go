package placement

import (
	"fmt"
	"iter"
	"slices"
	"time"

	"holdfast/api"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/servicespec"
	"holdfast/manager/state/store"
)

// rules returns the rules of docs/reference/orchestration.md that each revision must keep.
func (w *world) rules() []check {
	return []check{
		{"copies: no task starts beside its predecessor", w.stopsFirst},
		{"restarts: delay and attempts are obeyed", w.obeysPolicy},
		{"updates: they begin with a new spec, and are completed when that runs", w.updatesAreTrue},
		{"updates: one that is held up does not spread", w.doesNotSpread},
		{"time: no unrelated change moves a timer", keepsTimers},
		{"placement: each task has a GPU of its own", ownGPUs},
		{"jobs: a task starts with the present spec", startsWithSpec},
	}
}

// releases yields the tasks that may start from this revision on, with their services.
func releases(before, after store.ReadTx) iter.Seq2[*api.Task, *api.Service] {
	return func(yield func(*api.Task, *api.Service) bool) {
		for _, t := range find(after, store.All()) {
			if mayStart(t) && !mayStart(store.Tasks.Get(before, t.ID)) && !yield(t, store.Services.Get(after, t.ServiceID)) {
				return
			}
		}
	}
}

func (w *world) stopsFirst(before, after store.ReadTx) string {
	for t, s := range releases(before, after) {
		for _, old := range find(after, store.ByServiceID(s.ID)) {
			n := store.Nodes.Get(after, old.NodeID)
			if _, released := w.past.released[old.ID]; !released || place(old) != place(t) || !onNode(old) {
				continue
			}
			stopped, told := w.past.stopped[old.ID]
			killed := told && w.now.Sub(stopped) > grace(old)
			delay := time.Duration(s.Spec.NodeLoss.GetDelay().GetSeconds()) * time.Second
			switch {
			case !isDown(n) && !killed && !overlaps(s):
				return fmt.Sprintf("%s\nmay start beside %s", describe(t), describe(old))
			case isDown(n) && !leaves(after, old) && w.now.Sub(w.past.down[n.ID]) < delay:
				return fmt.Sprintf("%s\ndoes not wait %v for %s", describe(t), delay, describe(old))
			case isDown(n) && !onNode(t):
				return fmt.Sprintf("%s\nmay start on the node of %s", describe(t), describe(old))
			}
		}
	}
	return ""
}

// started checks a container that an engine has just started.
func (w *world) started(t *api.Task) {
	if t.JobIteration != nil && t.Spec.Restart != nil && t.Spec.Restart.Condition == api.RestartPolicy_NONE {
		run := fmt.Sprint(place(t), t.JobIteration)
		if w.past.starts[run]++; w.past.starts[run] > 1 {
			w.fail("copies: a job without restarts never runs twice: %s", describe(t))
		}
	}
	for _, e := range w.engines {
		for _, c := range e.containers {
			// The service may have been removed and created again.
			rival := c.task.ServiceAnnotations.Name == heavy && c.task.ID != t.ID && (c.task.Slot == t.Slot || c.task.ServiceID != t.ServiceID)
			if t.ServiceAnnotations.Name == heavy && rival && c.state == api.TaskState_RUNNING && !c.dead {
				w.fail("copies: replace-after never holds: a copy runs beside %s", describe(t))
			}
		}
	}
}

// checkAtRest checks what must hold whenever the controllers have nothing left to do for the moment.
func (w *world) checkAtRest() {
	soon := func(j *job) bool { return j.all || !j.due.IsZero() && j.due.Sub(w.now) < 100*time.Millisecond }
	// A new leader may have caught up only after the services had their turn.
	hasNews := func(j *job) bool { return j.seen < w.store.Root().Revision() }
	if w.leader.behind > 0 || slices.ContainsFunc(w.leader.tasks, soon) || slices.ContainsFunc(w.leader.tasks, hasNews) {
		return
	}
	if w.rested == w.store.Root().Revision() {
		return
	}
	tx, taken := w.store.Root(), map[string]bool{}
	w.rested = tx.Revision()
	for _, t := range find(tx, store.All()) {
		if !mayStart(t) || ended(t) || isDown(store.Nodes.Get(tx, t.NodeID)) {
			continue
		}
		if s := store.Services.Get(tx, t.ServiceID); s == nil || taken[place(t)] && !overlaps(s) {
			w.fail("copies: one of two is stopped at once: %s", describe(t))
		}
		taken[place(t)] = true
	}
}

func (w *world) obeysPolicy(before, after store.ReadTx) string {
	for _, t := range find(after, store.All()) {
		old, failed := store.Tasks.Get(before, t.ID), w.past.failures[place(t)]
		isRetry := store.Services.Get(after, t.ServiceID).GetUpdateStatus().GetRetrying() // a resumed update tries again at once
		if old == nil && (isRetry || w.isMovedByUser(before, t) || followsCanceledMove(before, after, t)) {
			// the new attempt has all restarts of the policy again
			delete(w.past.failures, place(t))
			continue
		}
		if failed.version != attempt(t) || isRetry {
			continue
		}
		policy := servicespec.WithDefaults(&api.Service{Spec: api.ServiceSpec{Task: t.Spec}}).Spec.Task.Restart
		delay, n := time.Duration(policy.Delay.Seconds)*time.Second, len(failed.at)
		switch {
		case mayStart(t) && !mayStart(old) && w.now.Sub(failed.at[n-1]) < delay:
			return "it starts too early: " + describe(t)
		case old == nil && n > 1 && w.now.Sub(failed.at[n-2]) < delay: // a task is prepared during its delay, and may be rejected then
			return "it is created too early: " + describe(t)
		case old == nil && policy.MaxAttempts > 0 && uint64(n) > policy.MaxAttempts:
			return fmt.Sprintf("after %d failures there is %s", n, describe(t))
		}
	}
	return ""
}

// isMovedByUser reports whether a user's request has created a task, and given it another home than its predecessor had.
func (w *world) isMovedByUser(before store.ReadTx, t *api.Task) bool {
	isLeft := func(o *api.Task) bool { return isCurrent(o) && o.SlotState.GetHome() != t.SlotState.GetHome() }
	return w.byUser && slices.ContainsFunc(find(before, store.BySlot(t.ServiceID, t.Slot)), isLeft)
}

// followsCanceledMove reports whether a task that was to leave its node gets its slot back in the same revision in which the slot has its
// turn in an update. If there is a revision in between, remember sees the running task, and forgets the failures then.
func followsCanceledMove(before, after store.ReadTx, t *api.Task) bool {
	incumbent := store.Tasks.Get(before, t.SlotState.GetReplaces())
	if incumbent == nil {
		return false
	}

	nodeChanged := store.Nodes.Get(before, incumbent.NodeID).GetMeta().Version.Index
	return slices.ContainsFunc(find(before, store.BySlot(t.ServiceID, t.Slot)), func(other *api.Task) bool {
		isSuccessor := place(other) == place(t) && other.ID > incumbent.ID && other.DesiredState < api.TaskState_SHUTDOWN
		return isSuccessor && other.SlotState.GetReplaces() == "" && other.Meta.CreatedVersion.Index < nodeChanged
	})
}

func (w *world) updatesAreTrue(before, after store.ReadTx) string {
	for _, s := range w.services() {
		old, state := store.Services.Get(before, s.ID), s.UpdateStatus.GetState()
		if old == nil || old.UpdateStatus.GetState() == state {
			continue
		}
		name, now := s.Spec.Annotations.Name, version(s.ID, &s.Spec.Task)
		outdated := slices.ContainsFunc(find(after, store.ByServiceID(s.ID)), func(t *api.Task) bool { return version(s.ID, &t.Spec) != now })
		switch {
		case w.byUser: // it may resume an update, or roll it back
		case paused(old) && old.Spec.Task.Equal(&s.Spec.Task) && !progress.AwaitsPromotion(old.UpdateStatus):
			return "the update of " + name + " is resumed without a new spec"
		case state == api.UpdateStatus_UPDATING && !outdated && !paused(old):
			return name + " is updated without a new spec"
		case state == api.UpdateStatus_COMPLETED && s.Spec.GetReplicated().GetReplicas() > 0 && !w.past.worked[now]:
			return "the update of " + name + " is completed, and nothing has run"
		}
	}
	return ""
}

func keepsTimers(before, after store.ReadTx) string {
	for _, t := range find(after, store.ByDesiredState(api.TaskState_READY)) {
		if old := store.Tasks.Get(before, t.ID); old.GetSlotState() != nil && !old.SlotState.NextStart.Equal(t.SlotState.GetNextStart()) {
			return "another start is planned for " + describe(t)
		}
	}
	for o := range store.Nodes.After(after, "") {
		old, n := store.Nodes.Get(before, o.GetID()), store.Nodes.Get(after, o.GetID())
		if isDown(old) && isDown(n) && old.Status.Since != nil && !old.Status.Since.Equal(n.Status.Since) {
			return n.ID + " is down since another time"
		}
	}
	return ""
}

func ownGPUs(_, after store.ReadTx) string {
	taken := map[string]bool{}
	for _, t := range occupants(find(after, store.All())) {
		if len(t.Spec.Resources.GetReservations().GetGeneric()) == 0 {
			continue
		}
		gpu := fmt.Sprint(t.NodeID, t.AssignedGenericResources)
		if len(t.AssignedGenericResources) != 1 || taken[gpu] {
			return fmt.Sprintf("%s has %v", describe(t), t.AssignedGenericResources)
		}
		taken[gpu] = true
	}
	return ""
}

func startsWithSpec(before, after store.ReadTx) string {
	for t, s := range releases(before, after) {
		if t.JobIteration != nil && !t.Spec.Equal(&s.Spec.Task) {
			return describe(t)
		}
	}
	return ""
}
