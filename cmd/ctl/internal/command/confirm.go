package command

import (
	"context"
	"io"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/internal/cli"
	"holdfast/internal/model/kinds"
)

// AskSwarm is the name of the question of ChangeOrConfirm.
const AskSwarm = "change-swarm"

// SwarmQuestion asks before a change that is sent to the Docker swarm which the cluster follows.
func SwarmQuestion() Question {
	return Question{Name: AskSwarm, Causes: []string{"this changes a Docker swarm"}, IsShown: true, Prompt: "Change the Docker swarm?"}
}

// ChangeOrConfirm calls change. If the cluster follows a Docker swarm, which the change is sent to, it calls show before, and asks the
// user. show prints what will change to the given Env, and reports whether there is anything.
func (e *Env) ChangeOrConfirm(
	ctx context.Context, c *client.Client, show func(*Env) (bool, error), change func(context.Context) error,
) error {
	follows, err := FollowsSwarm(ctx, c)
	if err != nil {
		return err
	}
	if !follows {
		return change(ctx)
	}

	differs, err := show(e.OnStandardError())
	if err != nil || !differs {
		return err
	}

	ctx, cancel, err := e.Agree(ctx, SwarmQuestion())
	defer cancel()
	if err != nil {
		return err
	}
	return change(ctx)
}

// RestartTimeout returns the context of a command, with a --timeout that begins now.
func (e *Env) RestartTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	unlimited := withoutTimeout(ctx)
	ctx = context.WithValue(unlimited, unlimitedKey{}, unlimited)
	if e.timeout == 0 {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, e.timeout)
}

// WithoutDefaultTimeout returns the context for a step that may take any time, such as a copy. Only an explicit --timeout ends it.
func (e *Env) WithoutDefaultTimeout(ctx context.Context) context.Context {
	if e.timeoutGiven() {
		return ctx
	}
	return withoutTimeout(ctx)
}

func withoutTimeout(ctx context.Context) context.Context {
	if unlimited, ok := ctx.Value(unlimitedKey{}).(context.Context); ok {
		return unlimited
	}
	return ctx
}

// OnStandardError returns an Env that prints for people, and to standard error, so that standard output has only the result.
func (e *Env) OnStandardError() *Env { return e.ForPeople(e.Streams.Err) }

// ForPeople returns an Env that prints to out in the default format, whatever -o and -q say.
func (e *Env) ForPeople(out io.Writer) *Env {
	aside := *e
	aside.Streams.Out, aside.output, aside.quiet = out, cli.Output{}, false
	return &aside
}

// FollowsSwarm reports whether the cluster follows a Docker swarm.
func FollowsSwarm(ctx context.Context, c *client.Client) (bool, error) {
	for o, err := range Find(ctx, c, kinds.Cluster(), &holdfast.ListRequest{}) {
		if err != nil {
			return false, err
		}
		if o, ok := o.(*api.Cluster); ok && o.Follows != "" {
			return true, nil
		}
	}
	return false, nil
}
