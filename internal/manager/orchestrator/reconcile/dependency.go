package reconcile

import (
	"cmp"
	"slices"

	"holdfast/api"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/servicespec"
)

// A service can depend on others (ServiceSpec.depends_on). Its tasks get nodes and pull their images as usual, but are held until these
// services run, are healthy or are complete. Tasks that run are never stopped because of a dependency.

// Unmet is what the tasks of a service must wait for. It is empty if they may run.
type Unmet struct {
	Why string
	// NeedsRoom means that a dependency still needs room on nodes. Tasks that wait for it must not take that.
	NeedsRoom bool
	// SparesRestarts means that waiting would not help tasks that have run before. The dependency only lacks its new spec, or is gone.
	SparesRestarts bool
	// IsMissing means that there is no such service.
	IsMissing bool
	// IsStopped means that a user has stopped the service.
	IsStopped bool
	// FailedJob is the name of the dependency if that is a job which has failed, and does not run again by itself.
	FailedJob string
}

// And returns what tasks wait for that have both dependencies. The reason is that of the first one which is not met.
func (u Unmet) And(other Unmet) Unmet {
	switch {
	case u.Why == "":
		return other
	case other.Why == "":
		return u
	}
	return Unmet{
		Why: u.Why, NeedsRoom: u.NeedsRoom || other.NeedsRoom, FailedJob: cmp.Or(u.FailedJob, other.FailedJob),
		SparesRestarts: u.SparesRestarts && other.SparesRestarts, IsMissing: u.IsMissing && other.IsMissing,
		IsStopped: u.IsStopped && other.IsStopped,
	}
}

// Dependency checks a dependency on a service with the given tasks. s is nil if there is no such service.
func Dependency(need *api.Dependency, s *api.Service, tasks []*api.Task, c Cluster) Unmet {
	why := "waiting until the service " + need.Service + " " + map[api.Dependency_Condition]string{
		api.Dependency_RUNNING: "is running", api.Dependency_HEALTHY: "is healthy", api.Dependency_COMPLETE: "is complete",
	}[need.Condition]
	switch {
	case s == nil && need.Optional:
		return Unmet{}
	case s == nil:
		return Unmet{Why: why + ": there is no service " + need.Service, NeedsRoom: true, SparesRestarts: true, IsMissing: true}
	}
	if isMet(need, s, tasks, c) {
		return Unmet{}
	}
	if progress.IsStopped(s) {
		return Unmet{Why: why + ": it is stopped", NeedsRoom: true, IsStopped: true, SparesRestarts: servicespec.JobAwaitsRetry(s)}
	}

	hasTasks := slices.ContainsFunc(tasks, func(t *api.Task) bool {
		return task.Current(t) && (!servicespec.IsJob(&s.Spec) || task.OfRun(s, t))
	})
	found := Unmet{Why: why, NeedsRoom: !hasTasks}
	if servicespec.JobAwaitsRetry(s) {
		found.FailedJob = need.Service
	}
	if need.Condition == api.Dependency_COMPLETE {
		found.SparesRestarts = servicespec.JobAwaitsRetry(s) // nothing will run a failed job again
	} else {
		// A task with an earlier spec is up, and only the new one is missing.
		found.SparesRestarts = slices.ContainsFunc(tasks, func(t *api.Task) bool { return isUp(t, need, c) })
	}
	for _, t := range tasks {
		if !task.Wanted(t) {
			continue
		}
		found.NeedsRoom = found.NeedsRoom || !task.Assigned(t)
		// Users would not understand a wait for a service that they can see running.
		if task.Running(t) && !isPresent(s, t) {
			found.Why = why + " with its new spec"
		}
	}
	return found
}

// isMet reports whether a service meets a dependency with its present spec.
func isMet(need *api.Dependency, s *api.Service, tasks []*api.Task, c Cluster) bool {
	complete := isComplete(s, tasks)
	if need.Condition == api.Dependency_COMPLETE {
		return complete
	}
	// A service that is not restarted has nothing more to offer once it is complete.
	if complete && !runsForEver(s) {
		return true
	}
	return slices.ContainsFunc(tasks, func(t *api.Task) bool { return isPresent(s, t) && isUp(t, need, c) })
}

// isUp reports whether a task meets a dependency on its service. One is enough, so that a node that is down holds up nobody.
//
// Engines report a container that has a health check as running once it is healthy. Before that, it is starting, which is enough for the
// condition RUNNING: it may become healthy only with the help of those that wait for it, such as the other members of its own cluster.
func isUp(t *api.Task, need *api.Dependency, c Cluster) bool {
	enough := api.TaskState_RUNNING
	if need.Condition == api.Dependency_RUNNING {
		enough = api.TaskState_STARTING
	}
	n := c.Node(t.NodeID)
	return task.Live(t) && t.Status.State >= enough && n != nil && !isDown(n)
}

// isComplete reports whether tasks with the service's present spec have done their work in all of its slots, of which it may have none.
func isComplete(s *api.Service, tasks []*api.Task) bool {
	if servicespec.LastJobRun(s).GetOutcome() == api.JobRun_COMPLETE { // after a rollback, such a run may have no tasks
		return true
	}
	slots, complete := map[task.Slot]bool{}, map[task.Slot]bool{}
	for _, t := range tasks {
		if t.DesiredState == api.TaskState_REMOVE || !isPresent(s, t) {
			continue
		}
		if task.Complete(t) {
			complete[task.SlotOf(t)] = true
		}
		if task.Complete(t) || task.Current(t) {
			slots[task.SlotOf(t)] = true
		}
	}
	wanted := max(1, len(slots))
	if mode := s.Spec.GetReplicated(); mode != nil {
		wanted = count(mode.Replicas)
	} else if mode := s.Spec.GetReplicatedJob(); mode != nil {
		wanted = count(mode.TotalCompletions)
	}
	return len(complete) >= wanted
}

// runsForEver reports whether a service restarts tasks that have done their work. One without tasks does not.
func runsForEver(s *api.Service) bool {
	mode, policy := s.Spec.GetReplicated(), s.Spec.Task.Restart
	return !servicespec.IsJob(&s.Spec) && (mode == nil || mode.Replicas > 0) && (policy == nil || policy.Condition == api.RestartPolicy_ANY)
}

// isPresent reports whether a task belongs to the present run of a job, or has the present spec of its service.
func isPresent(s *api.Service, t *api.Task) bool {
	if servicespec.IsJob(&s.Spec) {
		return task.OfRun(s, t)
	}
	return servicespec.SameWork(&t.Spec, &s.Spec.Task)
}
