package reconcile

import (
	"slices"
	"time"

	"holdfast/api"
	"holdfast/internal/kinds"
	"holdfast/internal/task"
	"holdfast/manager/state/store"
)

// A service can depend on others (ServiceSpec.depends_on). Its tasks get nodes and pull their images as usual, but are held until these
// services run, are healthy or are complete. Tasks that run are never stopped because of a dependency.

// dependencyPatience is how long a task waits once its service has started with this spec. After a power cut it does not fail until the
// database is up again, and if that stays away, it runs without it, as it did before. The first tasks wait for as long as it takes.
const dependencyPatience = time.Minute

// Unmet is what the tasks of a service must wait for. It is empty if they may run.
type Unmet struct {
	Why string
	// NeedsRoom means that a dependency still needs room on nodes. Tasks that wait for it must not take that.
	NeedsRoom bool
	// SparesRestarts means that the dependency only lacks its new spec. Tasks that have run before can do with what it has.
	SparesRestarts bool
}

// And returns what tasks wait for that have both dependencies. The reason is that of the first one which is not met.
func (u Unmet) And(other Unmet) Unmet {
	switch {
	case u.Why == "":
		return other
	case other.Why == "":
		return u
	}
	return Unmet{Why: u.Why, NeedsRoom: u.NeedsRoom || other.NeedsRoom, SparesRestarts: u.SparesRestarts && other.SparesRestarts}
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
		return Unmet{Why: why + ": there is no service " + need.Service, NeedsRoom: true}
	}
	met := isComplete(s, tasks)
	if need.Condition != api.Dependency_COMPLETE {
		// A service that is not restarted has nothing more to offer once it is complete.
		met = met && !runsForEver(s) || slices.ContainsFunc(tasks, func(t *api.Task) bool { return isPresent(s, t) && isUp(t, need, c) })
	}
	if met {
		return Unmet{}
	}
	hasTasks := slices.ContainsFunc(tasks, func(t *api.Task) bool { return task.Current(t) && (!kinds.IsJob(&s.Spec) || task.OfRun(s, t)) })
	found := Unmet{Why: why, NeedsRoom: !hasTasks, SparesRestarts: kinds.AwaitsRetry(s)} // nothing will run a failed job again
	if need.Condition != api.Dependency_COMPLETE {
		found.SparesRestarts = slices.ContainsFunc(tasks, func(t *api.Task) bool { return isUp(t, need, c) })
	}
	for _, t := range tasks {
		if !task.Wanted(t) {
			continue
		}
		found.NeedsRoom = found.NeedsRoom || !task.Assigned(t)
		if task.Running(t) && !isPresent(s, t) {
			found.Why = why + " with its new spec"
		}
	}
	return found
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
	if kinds.LastRun(s).GetOutcome() == api.JobRun_COMPLETE { // after a rollback, such a run may have no tasks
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
	return !kinds.IsJob(&s.Spec) && (mode == nil || mode.Replicas > 0) && (policy == nil || policy.Condition == api.RestartPolicy_ANY)
}

// isPresent reports whether a task belongs to the present run of a job, or has the present spec of its service.
func isPresent(s *api.Service, t *api.Task) bool {
	if kinds.IsJob(&s.Spec) {
		return task.OfRun(s, t)
	}
	return kinds.SameWork(&t.Spec, &s.Spec.Task)
}

// findStarted reports whether the service has run as it should now. An earlier spec that it gets back has run, too.
func (r *reconciler) findStarted() bool {
	return r.update().rollback || slices.ContainsFunc(r.Tasks, func(t *api.Task) bool { return t.RunningAt != nil && isPresent(r.Service, t) })
}

// dependencyOf returns what a held task must wait for.
func (r *reconciler) dependencyOf(t *instance) Unmet {
	need := r.Dependency
	hasRunBefore := t.outdated || need.Why != "" && r.hasStarted()
	switch {
	case !hasRunBefore:
		return need
	case need.SparesRestarts, r.passed(store.Time(t.Meta.CreatedAt).Add(dependencyPatience)):
		return Unmet{}
	}
	return Unmet{Why: need.Why} // it has had its room before
}

// showDependency says in the status of a held task what it waits for, where Docker's tools show it. It passes a NEW task on to the
// scheduler unless the dependency needs the room.
func showDependency(t *instance, need Unmet) {
	isNew, prepared := t.Status.State == api.TaskState_NEW, t.Status.State == api.TaskState_READY
	switch {
	case isNew && !need.NeedsRoom:
		t.Status.State, t.Status.Message, t.Status.Err = api.TaskState_PENDING, "created", ""
	case !isNew && !prepared: // the status says how far the scheduler or the engine is
	case need.Why != "":
		t.Status.Message, t.Status.Err = "waiting for another service", need.Why
	case t.Status.Err != "":
		t.Status.Message, t.Status.Err = "prepared", ""
	}
}
