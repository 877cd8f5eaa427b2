package progress

import (
	"cmp"
	"iter"

	"holdfast/api"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/servicespec"
)

// Replicas are the numbers of tasks that "service ls" and "service why" show. As in Swarm, a task counts as running whatever its spec is,
// and until it has stopped, so there may be more than are desired.
type Replicas struct{ Running, Desired, Completed uint64 }

// ReplicasOf counts the tasks of a service. nodes has at least the nodes that are down, by ID.
func ReplicasOf(s *api.Service, tasks iter.Seq[*api.Task], nodes map[string]*api.Node) (r Replicas) {
	job, wanted := servicespec.IsJob(&s.Spec), map[string]bool{}
	for t := range tasks {
		if ofEarlierRun(s, t) {
			continue
		}
		switch {
		case task.Up(t, nodes[t.NodeID]):
			r.Running++
		case task.Complete(t):
			r.Completed++
		}
		// In the global modes, each eligible node has one such task. A successor that is being prepared counts as the task that it replaces.
		if t.Slot == 0 && (task.Live(t) || !job && task.Current(t)) {
			wanted[cmp.Or(t.SlotState.GetReplaces(), t.ID)] = true
		}
	}
	r.Desired = uint64(len(wanted))
	switch mode := s.Spec.Mode.(type) {
	case *api.ServiceSpec_Replicated:
		r.Desired = mode.Replicated.GetReplicas()
	case *api.ServiceSpec_ReplicatedJob:
		total := mode.ReplicatedJob.GetTotalCompletions()
		// A job that was scaled down has more complete tasks than it asks for, and one that was rolled back may have none.
		r.Completed = min(r.Completed, total)
		if servicespec.LastJobRun(s).GetOutcome() == api.JobRun_COMPLETE {
			r.Completed = total
		}
		r.Desired = min(mode.ReplicatedJob.GetMaxConcurrent(), total-r.Completed)
	}
	if servicespec.JobWaits(s) || IsStopped(s) {
		r.Desired = 0
	}
	return r
}

func ofEarlierRun(s *api.Service, t *api.Task) bool { return s.JobStatus != nil && !task.OfRun(s, t) }
