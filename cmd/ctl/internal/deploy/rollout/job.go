package rollout

import (
	"fmt"

	"holdfast/api"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/servicespec"
)

// isScheduled reports whether a job is as it should be as soon as it is stored, since it runs when it is due.
func (s *service) isScheduled() bool { return s.now.Spec.Schedule != nil && !s.runs }

// progress says how many tasks are as wanted, or when a job runs.
func (s *service) progress(nodes map[string]*api.Node) string {
	if progress.IsStopped(s.now) {
		return s.stopProgress(nodes)
	}
	if lines := progress.Runs(s.now); s.isScheduled() && len(lines) > 0 {
		return lines[len(lines)-1]
	}
	c, earlier, completed := s.count(nodes), 0, 0
	for _, t := range s.tasks {
		if task.Complete(t) && progress.Counts(s.now, t, nodes) && progress.IsGood(s.now, t, nodes) {
			completed++
		}
		if task.Wanted(t) && progress.Counts(s.now, t, nodes) && task.Up(t, nodes[t.NodeID]) && !task.UpToDate(s.now, t) {
			earlier++
		}
	}
	switch isJob := servicespec.IsJob(&s.now.Spec); {
	case completed > 0 && !isJob: // this may be a server that the health check of its image has stopped
		return fmt.Sprintf("%v (%d exited with code 0, and will not be restarted)", c, completed)
	case earlier == 0 || s.scaling != nil || isJob:
		return c.String()
	}
	// "0 out of 3 tasks" would read as an outage.
	return fmt.Sprintf("%d of %d tasks updated, %d running the previous version", c.Good, c.Wanted, earlier)
}

// summary says in one line how far a service is, and what holds it up.
func (s *service) summary(nodes map[string]*api.Node) string {
	line := fmt.Sprintf("%s: %s", s.name, s.progress(nodes))
	if reason := s.reason(nodes); reason != "" {
		line += "; " + reason
	}
	return line
}

// reason returns the first reason why tasks of a service do not run, or "".
func (s *service) reason(nodes map[string]*api.Node) string {
	tasks := s.sorted()
	if obstacles := progress.Obstacles(s.now, tasks, nodes); len(obstacles) > 0 {
		return obstacles[0]
	}
	return progress.AwaitsTurn(s.now, tasks)
}
