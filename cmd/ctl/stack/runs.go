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
	"holdfast/errkind"
	"holdfast/internal/model/servicespec"
	"holdfast/internal/orchestration/task"
)

// A deployment that changes a job stops its run. If two pipelines overlap, that can leave a migration half done.

// checkRuns warns if a deployment would stop the run of a job. With --strict, it refuses the deployment.
func (f *files) checkRuns(ctx context.Context, env *command.Env, c *client.Client, r *holdfast.DeployRequest) error {
	begun, err := begunJobs(ctx, c, r.Name)
	if err != nil || len(begun) == 0 {
		return err
	}
	preview := *r
	preview.DryRun = true
	planned, err := c.Stacks().Deploy(ctx, &preview)
	if err != nil {
		return err
	}
	for _, change := range planned.Changes {
		if !slices.Contains(begun, change.ID) || !replacesTasks(change) {
			continue
		}
		if f.strict {
			return errkind.New(errkind.Refused, "is running, and the deployment would stop it").On("job", change.Name).
				WithHint("deploy again when the run has ended; to stop the run, omit --strict")
		}
		env.Notef("warning: the job %s is running, and the deployment stops it", change.Name)
	}
	return nil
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
