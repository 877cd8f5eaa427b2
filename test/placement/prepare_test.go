package placement

import (
	"slices"

	"holdfast/api"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/servicespec"
	"holdfast/manager/state/store"
)

// preparesFirst looks at the running tasks that a stop-first update stops.
func preparesFirst(before, after store.ReadTx) string {
	for t, s := range replaced(before, after) {
		name, was := s.Spec.Annotations.Name, store.Services.Get(before, s.ID)
		takesBack := was.UpdateStatus.GetState() >= api.UpdateStatus_ROLLBACK_STARTED || servicespec.AsksForRolledOut(was)
		mayBlock := name == wired || name == rewired || len(task.ClusterMounts(&s.Spec.Task)) > 0
		if takesBack || mayBlock {
			continue
		}
		isFarEnough := func(o *api.Task) bool {
			isPrepared := o.Status.State >= api.TaskState_READY && o.Status.State <= api.TaskState_COMPLETE
			return o.ID != t.ID && place(o) == place(t) && task.Current(o) && (isPrepared || task.Unplaced(o))
		}
		if !slices.ContainsFunc(find(before, store.ByServiceID(s.ID)), isFarEnough) {
			return "nothing is prepared yet in place of " + describe(t)
		}
	}
	return ""
}

// occupants returns the tasks that may all run at the same time. It leaves out those that never start, and those that wait for the end of
// another task of their slot on their node.
func occupants(tasks []*api.Task) []*api.Task {
	neverStarts := func(t *api.Task) bool { return !onNode(t) || t.SlotState.GetWithdrawn() }
	return slices.DeleteFunc(slices.Clone(tasks), func(t *api.Task) bool {
		isInItsWay := func(o *api.Task) bool {
			return !neverStarts(o) && !task.Held(o) && place(o) == place(t) && o.NodeID == t.NodeID
		}
		return neverStarts(t) || task.Held(t) && slices.ContainsFunc(tasks, isInItsWay)
	})
}
