package change

import (
	"context"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/deploy/rollout"
	"holdfast/cmd/ctl/internal/volumecheck"
	"holdfast/internal/cli/display"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/servicespec"
)

// AskStopJob is the name of the question of StoppedJobs.
const AskStopJob = "stop-job"

// RollbackQuestions returns what a user must agree to before the planned rollback of a stack to a release, which may be 0 for the default.
func RollbackQuestions(
	ctx context.Context, c *client.Client, stack string, release uint64, planned *holdfast.DeployResponse,
) ([]command.Question, error) {
	replaced, err := volumecheck.InRollback(ctx, c, stack, release, planned)
	if err != nil {
		return nil, err
	}
	stopped, err := StoppedJobs(ctx, c, stack, planned)
	return []command.Question{volumecheck.Question(replaced), stopped}, err
}

// StoppedNote says what a deployment or a rollback does with the stopped services of a stack, or returns "".
func StoppedNote(stack string, r *holdfast.DeployResponse, dryRun bool) string {
	switch {
	case r.Started && dryRun:
		return "the stack " + stack + " is stopped, and would be started"
	case r.Started:
		return "the stack " + stack + " was stopped, and is started now"
	case len(r.Stopped) == 1:
		return progress.StaysStopped(r.Stopped[0])
	case len(r.Stopped) > 1:
		return display.And(r.Stopped) + " stay stopped; to start them: ctl stack start " + display.ShellWord(stack)
	}
	return ""
}

// StoppedJobs asks about the jobs whose runs a planned deployment or rollback would stop. If two pipelines overlap, that can
// leave a migration half done.
func StoppedJobs(ctx context.Context, c *client.Client, stack string, planned *holdfast.DeployResponse) (command.Question, error) {
	q := command.Question{Name: AskStopJob, Prompt: "Stop the run?", WayOut: "to let a run end first: ctl service wait JOB"}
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
	ofStack := holdfast.Selector{Labels: map[string]string{kinds.StackLabel: stack}}
	services, err := command.FindAs[*api.Service](ctx, c, kinds.Service(), ofStack)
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
