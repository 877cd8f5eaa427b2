package progress

import (
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/servicespec"
)

// NeedsDependencies reports whether the spec of a service can start only once its dependencies are met. A spec that has run before can do
// without a job that has failed since.
func NeedsDependencies(s *api.Service, tasks []*api.Task) bool {
	hasRun := func(t *api.Task) bool {
		return (t.RunningAt != nil || task.Running(t) || task.Complete(t)) && servicespec.SameWork(&t.Spec, &s.Spec.Task)
	}
	returns := s.UpdateStatus.GetState() == api.UpdateStatus_ROLLBACK_STARTED || servicespec.AsksForRolledOut(s)
	return !returns && !slices.ContainsFunc(tasks, hasRun)
}

// WaitsFor reports whether a service is held back, and depends on another one.
func WaitsFor(s *api.Service, tasks []*api.Task, other *api.Service) bool {
	isOther := func(need *api.Dependency) bool { return strings.EqualFold(need.Service, other.Spec.Annotations.Name) }
	return !IsStopped(s) && slices.ContainsFunc(s.Spec.DependsOn, isOther) && AwaitsDependency(s, tasks)
}

// AwaitsDependency reports whether the controllers hold back the update or a task of a service because of a dependency.
func AwaitsDependency(s *api.Service, tasks []*api.Task) bool {
	return s.UpdateStatus.GetProgress().GetHold() == api.UpdateProgress_DEPENDENCY ||
		slices.ContainsFunc(tasks, func(t *api.Task) bool { return task.Wanted(t) && t.SlotState.GetWait() == api.SlotState_DEPENDENCY })
}
