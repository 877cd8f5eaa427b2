package stack

import (
	"context"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/deploy/switchoff"
	"holdfast/cmd/ctl/internal/volumecheck"
)

// confirm asks all questions about a deployment together. A dry run only warns. The results are those of Env.Agree.
func (o *deployOptions) confirm(
	ctx context.Context, env *command.Env, c *client.Client, r *holdfast.DeployRequest, stored specs,
) (context.Context, context.CancelFunc, error) {
	questions, err := o.questions(ctx, c, r, stored)
	if err != nil || o.dryRun {
		env.Warn(questions...)
		return ctx, func() {}, err
	}
	return env.Agree(ctx, questions...)
}

func (o *deployOptions) questions(ctx context.Context, c *client.Client, r *holdfast.DeployRequest, stored specs) ([]command.Question, error) {
	preview := *r
	preview.DryRun = true
	planned, err := c.Stacks().Deploy(ctx, &preview)
	if err != nil {
		return nil, err
	}
	stopped, err := stoppedJobs(ctx, c, r.Name, planned)
	if err != nil {
		return nil, err
	}

	var changes []switchoff.Change
	for i := range r.Services {
		changes = append(changes, switchoff.Change{Before: stored.named(&r.Services[i]), After: &r.Services[i]})
	}
	return []command.Question{volumecheck.Question(stored.changedVolumes(r)), switchoff.Question(ctx, c, changes...), stopped}, nil
}
