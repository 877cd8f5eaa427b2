package stack

import (
	"context"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/deploy/rollout"
	"holdfast/internal/model/servicespec"
	"holdfast/internal/orchestration/task"
)

// A deployment that changes a job stops its run. If two pipelines overlap, that can leave a migration half done.

const askStopJob = "stop-job"

// stoppedJobs asks about the jobs whose runs a planned deployment or rollback would stop.
func stoppedJobs(ctx context.Context, c *client.Client, stack string, planned *holdfast.DeployResponse) (command.Question, error) {
	q := command.Question{Name: askStopJob, Prompt: "Stop the run?", WayOut: "to let a run end first: ctl service wait JOB"}
	begun, err := begunJobs(ctx, c, stack)
	for _, change := range planned.Changes {
		if slices.Contains(begun, change.ID) && replacesTasks(change) {
			q.Causes = append(q.Causes, "the job "+change.Name+" is running, and the new release stops it")
		}
	}
	return q, err
}

// begunJobs returns the IDs of a stack's jobs without a schedule whose runs go on, and may have started a container.
func begunJobs(ctx context.Context, c *client.Client, stack string) (ids []string, _ error) {
	services, err := storedServices(ctx, c, stack)
	if err != nil {
		return nil, err
	}
	for _, s := range services {
		if !servicespec.JobRuns(s) || s.Spec.Schedule != nil {
			continue
		}
		tasks, err := rollout.TasksOf(ctx, c, holdfast.Selector{ServiceIDs: []string{s.ID}})
		if err != nil {
			return nil, err
		}
		if slices.ContainsFunc(tasks, func(t *api.Task) bool { return task.HasBegunRun(s, t) && !task.Ended(t) }) {
			ids = append(ids, s.ID)
		}
	}
	return ids, nil
}

func replacesTasks(change *holdfast.StackChange) bool {
	return change.Action == holdfast.StackChange_REMOVED ||
		slices.ContainsFunc(change.Fields, func(f holdfast.FieldDiff) bool { return strings.HasPrefix(f.Path, "spec.task.") })
}
