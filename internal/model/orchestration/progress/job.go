package progress

import (
	"fmt"
	"strings"
	"time"

	"holdfast/api"
	"holdfast/internal/cli/display"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/servicespec"
)

// RollbackPatience is how long the automatic rollback of a stack waits for the runs of jobs.
const RollbackPatience = 10 * time.Minute

// RollbackWaits says what the automatic rollback of a release waits for.
func RollbackWaits(w *api.RollbackWait) string {
	return fmt.Sprintf("the rest of the rollback waits up to %v for these jobs to end: %s", RollbackPatience, strings.Join(w.Jobs, ", "))
}

// Runs says how the last run of a job has ended, and when the next one is due.
func Runs(s *api.Service) (lines []string) {
	if last := servicespec.LastJobRun(s); last != nil {
		at := display.Time(last.EndedAt)
		switch last.Outcome {
		case api.JobRun_COMPLETE:
			lines = append(lines, "the last run completed at "+at)
		case api.JobRun_FAILED:
			lines = append(lines, "the last run failed at "+at+": "+display.PlainExits(last.Message))
		}
	}
	switch {
	case IsStopped(s):
	case s.Spec.Schedule.GetSuspended():
		lines = append(lines, "the schedule is suspended")
	case s.NextRun != nil:
		lines = append(lines, "the next run is due at "+display.Time(s.NextRun))
	case len(lines) == 0 && servicespec.JobWaits(s):
		lines = append(lines, "the job has never run; to run it now: ctl service update --force "+s.Spec.Annotations.Name)
	}
	return lines
}

// clearing returns the number of tasks of earlier runs that must end before the tasks of the present one start.
func clearing(s *api.Service, tasks []*api.Task) uint64 {
	return count(tasks, func(t *api.Task) bool { return servicespec.JobRuns(s) && ofEarlierRun(s, t) && task.OnNode(t) })
}
