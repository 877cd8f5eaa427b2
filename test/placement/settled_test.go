package placement

import (
	"fmt"
	"slices"

	"holdfast/api"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/servicespec"
	"holdfast/manager/state/store"
)

// missing returns what the services lack once everything has settled, or "".
func (w *world) missing() string {
	tx := w.store.Root()
	for _, t := range find(tx, store.All()) {
		switch s := store.Services.Get(tx, t.ServiceID); {
		case isDown(store.Nodes.Get(tx, t.NodeID)):
		case s == nil:
			return "there is no service for " + describe(t)
		case !wanted(t) && !ended(t):
			return "this should have ended: " + describe(t)
		case ended(t) && t.DesiredState <= api.TaskState_RUNNING:
			return "this has ended for good, and should have SwarmKit's desired state: " + describe(t)
		case wanted(t) && t.Status.State != api.TaskState_RUNNING && !saysWhy(t):
			return "this waits, and does not say why: " + describe(t)
		}
	}
	for _, s := range w.services() {
		if unmet(tx, s) != nil || w.awaitsNode(s) || w.awaitsData(s) {
			continue
		}
		if missing := w.missingOf(s); missing != "" {
			return s.Spec.Annotations.Name + ": " + missing
		}
	}
	return ""
}

func saysWhy(t *api.Task) bool {
	return t.Status.Err != "" || t.SlotState.GetWait() != api.SlotState_NOTHING
}

func (w *world) missingOf(s *api.Service) string {
	want, tx := w.capacity(s), w.store.Root()
	if servicespec.IsJob(&s.Spec) {
		switch run := servicespec.LastJobRun(s); {
		case run == nil, run.Outcome == api.JobRun_FAILED && s.Spec.Task.Restart != nil: // it has never been due, or is not tried again
			return ""
		case run.Outcome != api.JobRun_COMPLETE:
			return fmt.Sprintf("the last run is %v: %s", run.Outcome, run.Message)
		}
		want = completions
	}
	broken, good := s.Spec.Task.GetContainer().Image == absent, map[string]bool{}
	for _, t := range find(tx, store.ByServiceID(s.ID)) {
		runs := task.Running(t) && w.takesTasks(t.NodeID)
		present := t.Spec.Equal(&s.Spec.Task) || t.JobIteration != nil || w.updateLacksNode(s)
		if task.Current(t) && present && (runs || task.Complete(t) || broken && ended(t)) {
			good[place(t)] = true
		}
	}
	if len(good) != want {
		return fmt.Sprintf("it has %d tasks, want %d; its update: %v", len(good), want, s.UpdateStatus)
	}
	fits := s.Spec.GetReplicated().GetReplicas() <= uint64(len(good))
	if fits && !broken && hasRolloutToFinish(s) {
		return "the update is never completed: " + s.UpdateStatus.Message
	}
	return ""
}

// hasRolloutToFinish reports whether a rollout is in progress that needs nothing from the user. An update without replicas waits for them,
// since nothing has shown that its spec works.
func hasRolloutToFinish(s *api.Service) bool {
	state, replicated := s.UpdateStatus.GetState(), s.Spec.GetReplicated()
	awaitsReplicas := replicated != nil && replicated.Replicas == 0 && s.Verdict.GetState() != api.Verdict_STABLE
	return (state == api.UpdateStatus_UPDATING && !awaitsReplicas) || state == api.UpdateStatus_ROLLBACK_STARTED
}

// updateLacksNode reports whether an update says that it waits for a node, and there are too few indeed. A slot that has lost its node
// uses up the update's parallelism, as it does in Swarm. The slots whose turn has not come must go on running with the old spec.
func (w *world) updateLacksNode(s *api.Service) bool {
	replicas := int(min(s.Spec.GetReplicated().GetReplicas(), engines))
	waits := s.UpdateStatus.GetProgress().GetHold() == api.UpdateProgress_NODE_DOWN
	return w.capacity(s) < replicas && waits
}

// capacity returns how many tasks of a service can run on the nodes that take tasks.
func (w *world) capacity(s *api.Service) (n int) {
	for _, e := range w.engines {
		if w.takesTasks(e.id) {
			n++
		}
	}
	replicas := int(min(s.Spec.GetReplicated().GetReplicas(), engines))
	if s.Spec.GetReplicated() == nil || single(s) && n < replicas {
		return n
	}
	return replicas
}

func (w *world) takesTasks(node string) bool { return isOpen(store.Nodes.Get(w.store.Root(), node)) }

// isOpen reports whether a node takes tasks.
func isOpen(n *api.Node) bool {
	return n != nil && n.Status.State == api.NodeStatus_READY && n.Spec.Availability == api.NodeSpec_ACTIVE
}

// awaitsNode reports whether a service has asked to wait for a node that stays away.
func (w *world) awaitsNode(s *api.Service) bool {
	tx := w.store.Root()
	runsOnce := s.Spec.Task.Restart != nil && s.Spec.Task.Restart.Condition == api.RestartPolicy_NONE
	return slices.ContainsFunc(find(tx, store.ByNamePrefix(s.Spec.Annotations.Name+".")), func(t *api.Task) bool {
		mayRun := onNode(t) && isDown(store.Nodes.Get(tx, t.NodeID))
		return mayRun && (s.Spec.NodeLoss.GetWait() || runsOnce)
	})
}
