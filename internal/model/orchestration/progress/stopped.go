package progress

import (
	"fmt"
	"slices"

	"holdfast/api"
	"holdfast/internal/cli/display"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/servicespec"
)

// IsStopped reports whether a user has stopped a service. Its tasks may not have ended yet. s may be nil.
func IsStopped(s *api.Service) bool { return s.GetStoppedAt() != nil }

// AreAllStopped reports whether the services of a stack make it a stopped stack.
func AreAllStopped(services []*api.Service) bool {
	return len(services) > 0 && !slices.ContainsFunc(services, func(s *api.Service) bool { return !IsStopped(s) })
}

// WasStoppedUntried reports whether a service was stopped during a release, before it had shown whether it works. The release then stays
// pending until the start. A service that was stopped before the release takes no part in it.
func WasStoppedUntried(s *api.Service, r *api.Release) bool {
	if !IsStopped(s) || s.StoppedAt.Compare(r.Meta.CreatedAt) < 0 || s.Spec.Schedule != nil {
		return false
	}
	if servicespec.IsJob(&s.Spec) {
		return servicespec.LastJobRun(s).GetOutcome() != api.JobRun_COMPLETE
	}
	return s.Verdict != nil && (s.Verdict.State != api.Verdict_STABLE || IsUnfinished(s.UpdateStatus))
}

// StaysStopped says that a change has left a service stopped.
func StaysStopped(name string) string {
	return fmt.Sprintf("%s stays stopped; to start it: ctl service start %s", name, display.ShellWord(name))
}

// ofStopped counts the tasks of a stopped service that the managers have not shut down yet, or that are stopping on a node that is up.
func ofStopped(tasks []*api.Task, nodes map[string]*api.Node) (c Count) {
	for _, t := range tasks {
		isStopping := task.OnNode(t) && nodes[t.NodeID] != nil && !task.Lost(t, nodes[t.NodeID])
		if isStopping || (task.Live(t) && !task.Parked(t)) {
			c.Others++
		}
	}
	return c
}

// explainStopped is Explain for a stopped service.
func explainStopped(s *api.Service, tasks []*api.Task, nodes map[string]*api.Node) []string {
	var lines []string
	if n := count(tasks, func(t *api.Task) bool { return task.Wanted(t) && task.Up(t, nodes[t.NodeID]) }); n > 0 {
		lines = append(lines, subject(n, "runs", "run")+" until the stopped services that depend on it have ended")
	}
	if n := count(tasks, func(t *api.Task) bool { return !task.Wanted(t) && task.Up(t, nodes[t.NodeID]) }); n > 0 {
		lines = append(lines, subject(n, "is", "are")+" stopping")
	}
	for _, t := range tasks {
		if task.Lost(t, nodes[t.NodeID]) {
			lines = append(lines, Reason(s, t, nil, nodes))
		}
	}

	name := display.ShellWord(s.Spec.Annotations.Name)
	return append(lines, fmt.Sprintf("the service was stopped at %s; to start it: ctl service start %s", display.Time(s.StoppedAt), name))
}
