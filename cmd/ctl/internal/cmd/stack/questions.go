package stack

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/deploy/change"
	"holdfast/cmd/ctl/internal/deploy/registry"
	"holdfast/cmd/ctl/internal/deploy/switchoff"
	"holdfast/cmd/ctl/internal/volumecheck"
	"holdfast/internal/compose"
	"holdfast/internal/model/kinds"
)

const (
	askHostNetwork = "host-network"
	askRotation    = "undo-rotation"
	askCollision   = "shared-name"
)

// deployQuestions returns the names of all questions about a deployment.
func deployQuestions() []string {
	return []string{
		askUnset, volumecheck.Ask, switchoff.Ask, change.AskStopJob, askHostNetwork, switchoff.AskAlias, askCollision, askRotation,
		askUnstick, registry.AskKeepBuild,
	}
}

// confirm asks all questions about a deployment together. A dry run only warns. The results are those of Env.Agree.
func (o *deployOptions) confirm(
	ctx context.Context, env *command.Env, questions []command.Question,
) (context.Context, context.CancelFunc, error) {
	if o.dryRun {
		env.Warn(questions...)
		questions = nil
	}
	return env.Agree(ctx, questions...)
}

func (o *deployOptions) questions(
	ctx context.Context, c *client.Client, r *holdfast.DeployRequest, stored specs, unset []compose.UnsetUse,
) ([]command.Question, error) {
	preview := *r
	preview.DryRun = true
	planned, err := c.Stacks().Deploy(ctx, &preview)
	if err != nil {
		return nil, err
	}
	stopped, err := change.StoppedJobs(ctx, c, r.Name, planned)
	if err != nil {
		return nil, err
	}
	changes, err := stored.changesBy(ctx, c, r)
	if err != nil {
		return nil, err
	}

	return []command.Question{
		o.unsetVariables(unset, planned, stored),
		volumecheck.Question(stored.changedVolumes(r)),
		switchoff.Question(ctx, c, changes...),
		unstuck(changes),
		stopped,
		movesToHost(changes),
		switchoff.AliasQuestion(ctx, c, changes...),
		collisions(planned),
		undoneRotations(planned),
	}, nil
}

// changesBy pairs the stored specs with those that a request has for them, in a form in which they can be compared.
func (stored specs) changesBy(ctx context.Context, c *client.Client, r *holdfast.DeployRequest) (changes []switchoff.Change, _ error) {
	if len(stored) == 0 {
		return nil, nil
	}

	networks, err := networkNames(ctx, c)
	for i := range r.Services {
		if old := stored.named(&r.Services[i]); old != nil {
			changes = append(changes, switchoff.Change{Before: asInFiles(old, networks), After: asInFiles(&r.Services[i], networks)})
		}
	}
	return changes, err
}

// movesToHost asks about the services that get the host's network. docker stack deploy ignores network_mode, so an old file may have it.
func movesToHost(changes []switchoff.Change) command.Question {
	q := command.Question{Name: askHostNetwork, Prompt: "Use the host's network?", WayOut: "to keep the present networks, remove network_mode"}
	usesHost := func(spec *api.ServiceSpec) bool { return slices.Contains(kinds.NetworksOf(spec), "host") }
	for _, change := range changes {
		if usesHost(change.After) && !usesHost(change.Before) {
			q.Causes = append(q.Causes, "service "+change.After.Annotations.Name+" moves to the host's network, where all its ports are open")
		}
	}
	return q
}

func collisions(planned *holdfast.DeployResponse) command.Question {
	q := command.Question{
		Name: askCollision, Prompt: "Share the name?",
		WayOut: "to keep the services apart, rename one in its file, or take it off the shared network",
	}
	for _, found := range planned.Collisions {
		q.Causes = append(q.Causes, fmt.Sprintf("service %s uses the name %s, to which %s would answer",
			found.Client, found.Host, strings.Join(found.Services, " and ")))
	}
	return q
}

func undoneRotations(planned *holdfast.DeployResponse) command.Question {
	q := command.Question{Name: askRotation, Prompt: "Use the data in the files?", WayOut: "to keep the rotated data, put it in the file"}
	for _, name := range planned.UndoneRotations {
		q.Causes = append(q.Causes, name+" was rotated, and the files may have the data from before that")
	}
	return q
}
