package progress

import (
	"holdfast/api"
	"holdfast/internal/display"
	"holdfast/internal/jobs"
	"holdfast/internal/task"
)

// Runs says how the last run of a job has ended, and when the next one is due.
func Runs(s *api.Service) (lines []string) {
	if last := jobs.LastRun(s); last != nil {
		at := display.Time(last.EndedAt)
		switch last.Outcome {
		case api.JobRun_COMPLETE:
			lines = append(lines, "the last run completed at "+at)
		case api.JobRun_FAILED:
			lines = append(lines, "the last run failed at "+at+": "+last.Message)
		}
	}
	switch {
	case s.Spec.Schedule.GetSuspended():
		lines = append(lines, "the schedule is suspended")
	case s.NextRun != nil:
		lines = append(lines, "the next run is due at "+display.Time(s.NextRun))
	case len(lines) == 0 && jobs.Waits(s):
		lines = append(lines, "the job has never run; to run it now: ctl service update --force "+s.Spec.Annotations.Name)
	}
	return lines
}

// clearing returns the number of tasks of earlier runs that must end before the tasks of the present one start.
func clearing(s *api.Service, tasks []*api.Task) uint64 {
	return count(tasks, func(t *api.Task) bool { return jobs.Runs(s) && ofEarlierRun(s, t) && task.OnNode(t) })
}
