package placement

import (
	"context"
	"fmt"
	"slices"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/manager/orchestrator"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state/store"
)

// rebalance lets a user ask for it.
func (w *world) rebalance(s *api.Service, dryRun bool) *holdfast.ServiceBalance {
	server := orchestrator.Server{Store: w.store}
	r, err := server.Rebalance(context.Background(), &holdfast.RebalanceRequest{ServiceIDs: []string{s.ID}, DryRun: dryRun})
	if err != nil {
		w.fail("rebalance %s: %v", s.Spec.Annotations.Name, err)
	}
	w.check()
	return r.Services[0]
}

// uneven returns a service that is to be evened out all the time, and still is not, or "". A move that has failed is not tried again.
func (w *world) uneven() string {
	all, err := store.Services.FindAll(w.store.Root(), store.All())
	if err != nil {
		return err.Error()
	}
	for _, s := range all {
		state := s.UpdateStatus.GetState()
		rollsOut := state == api.UpdateStatus_UPDATING || state == api.UpdateStatus_ROLLBACK_STARTED // for ever, if a task does not fit
		mayWait := rollsOut || s.Spec.NodeLoss.GetWait() || unmet(w.store.Root(), s) != nil
		if s.Rebalancing && !mayWait {
			return s.Spec.Annotations.Name + " is being rebalanced for ever"
		}
		failed := slices.ContainsFunc(find(w.store.Root(), store.ByServiceID(s.ID)), func(t *api.Task) bool { return wanted(t) && t.Moves })
		if found := w.rebalance(s, true); s.Spec.Rebalance && !task.HasLocalVolume(&s.Spec.Task) && !failed && len(found.Moves) > 0 {
			return fmt.Sprintf("%s is uneven: %v", s.Spec.Annotations.Name, found.Moves)
		}
	}
	return ""
}

// leaves reports whether a task runs on a node that is to give up its tasks.
func leaves(tx store.ReadTx, t *api.Task) bool {
	n := store.Nodes.Get(tx, t.NodeID)
	return n != nil && n.Spec.Availability == api.NodeSpec_DRAIN
}

// ends yields the running tasks of replicated services that end in this revision, although their services do not have another spec. follows has
// the later tasks in their places.
func ends(before, after store.ReadTx, yield func(t *api.Task, s *api.Service, follows []*api.Task) string) string {
	tasks := find(after, store.All())
	for _, t := range tasks {
		old, s, n := store.Tasks.Get(before, t.ID), store.Services.Get(after, t.ServiceID), store.Nodes.Get(after, t.NodeID)
		if old == nil || s == nil || n == nil || s.Spec.GetReplicated() == nil || n.Status.State != api.NodeStatus_READY || !t.Spec.Equal(&s.Spec.Task) ||
			old.DesiredState != api.TaskState_RUNNING || t.DesiredState != api.TaskState_SHUTDOWN || t.Status.State != api.TaskState_RUNNING {
			continue
		}
		follows := slices.DeleteFunc(slices.Clone(tasks), func(o *api.Task) bool {
			return place(o) != place(t) || o.Meta.CreatedVersion.Index <= t.Meta.CreatedVersion.Index
		})
		if isSentAway(after, t) {
			continue
		}
		if wrong := yield(t, s, follows); wrong != "" {
			return wrong
		}
	}
	return ""
}

// movesFirst looks at tasks that have moved to another node.
func movesFirst(before, after store.ReadTx) string {
	return ends(before, after, func(t *api.Task, s *api.Service, follows []*api.Task) string {
		least := api.TaskState_RUNNING
		if !overlaps(s) {
			least = api.TaskState_READY
		}
		rebalanced := t.Moves && !leaves(after, t) && s.Spec.Task.Placement == nil
		if rebalanced && !anotherHasRun(before, t) && !slices.ContainsFunc(follows, func(o *api.Task) bool {
			return o.Status.State >= least && o.NodeID != t.NodeID
		}) {
			return "nothing runs yet on another node in place of " + describe(t)
		}
		return ""
	})
}

// leavesLate looks at tasks that leave a drained node.
func (w *world) leavesLate(before, after store.ReadTx) string {
	return ends(before, after, func(t *api.Task, s *api.Service, follows []*api.Task) string {
		least, most := api.TaskState_READY, uint64(1)
		if u := s.Spec.Update; u != nil {
			most = u.Parallelism
			if overlaps(s) {
				least = api.TaskState_RUNNING
			}
		}
		if !leaves(after, t) || anotherHasRun(before, t) || isSentAway(after, t) || store.Nodes.Get(after, t.NodeID).Spec.Drain.GetEvict() {
			return ""
		}
		if !slices.ContainsFunc(follows, func(o *api.Task) bool { return o.Status.State >= least }) {
			return fmt.Sprintf("nothing is %v yet in place of %s", least, describe(t))
		}
		empty, tasks := map[string]bool{}, find(after, store.ByServiceID(s.ID))
		for _, o := range tasks {
			// One that has not started is replaced at once. If no node takes its successor, the drain does not wait for that slot.
			if leaves(after, o) && o.Status.State == api.TaskState_RUNNING && o.DesiredState == api.TaskState_SHUTDOWN &&
				o.Spec.Equal(&s.Spec.Task) && !w.past.relieved[o.ID] && !isSentAway(after, o) {
				empty[place(o)] = true
			}
		}
		for _, o := range tasks {
			if o.Status.State == api.TaskState_RUNNING && o.DesiredState == api.TaskState_RUNNING {
				delete(empty, place(o))
			}
		}
		if uint64(len(empty)) > most {
			return fmt.Sprintf("%d tasks leave at once, up to %s", len(empty), describe(t))
		}
		return ""
	})
}
