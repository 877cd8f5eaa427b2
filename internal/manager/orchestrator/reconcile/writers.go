package reconcile

import (
	"slices"

	"holdfast/api"
	"holdfast/internal/model/orchestration/servicelabel"
	"holdfast/internal/model/orchestration/task"
)

// writers knows which tasks are the only ones of their service that write to a local volume. A second container could destroy the data of
// such a task, so its successor waits for its end, whatever the update order is.
type writers struct {
	spec    *serviceSpec
	slotsOn func() map[string]int // see slotTable.countByNode
}

// isAlone reports whether a task must have ended before one with another spec starts on its node.
func (w writers) isAlone(t *draft, next *api.TaskSpec) bool {
	return slices.ContainsFunc(next.GetContainer().GetMounts(), func(m *api.Mount) bool {
		if m.GetReadonly() || !task.IsLocalVolume(m) || servicelabel.IsShared(&w.spec.ServiceSpec, next, m) {
			return false
		}
		writesThere := func(own *api.Mount) bool {
			return !own.GetReadonly() && own.GetType() == m.Type && own.Source == m.Source
		}
		// If several slots write there anyway, their program can cope with one more.
		return slices.ContainsFunc(t.Spec.GetContainer().GetMounts(), writesThere) && (task.IsPerSlot(m) || w.slotsOn()[t.NodeID] <= 1)
	})
}

// wouldJoin reports whether a task could become the second writer beside another one.
func (w writers) wouldJoin(t, other *draft) bool {
	return t != other && other.mayRun() && (t.NodeID == "" || t.NodeID == other.NodeID) && w.isAlone(other, &t.Spec)
}

// countByNode returns how many slots have a running task on each node.
func (table *slotTable) countByNode() map[string]int {
	counts := map[string]int{}
	for _, s := range table.all {
		if i := slices.IndexFunc(s.tasks, func(t *draft) bool { return task.Running(t.Task) }); i >= 0 {
			counts[s.tasks[i].NodeID]++
		}
	}
	return counts
}
