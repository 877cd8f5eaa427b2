package command

import (
	"bufio"
	"context"
	"errors"
	"io"
	"strings"

	"github.com/spf13/pflag"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/internal/model/kinds"
	"holdfast/internal/terminal/cli"
)

// Confirm lets the user see and confirm a change if the cluster follows a Docker swarm, which the change is sent to.
type Confirm struct{ yes bool }

// AddFlag adds --yes.
func (f *Confirm) AddFlag(fs *pflag.FlagSet) {
	fs.BoolVarP(&f.yes, "yes", "y", false, "do not ask for confirmation")
}

// Yes reports whether --yes was given.
func (f *Confirm) Yes() bool { return f.yes }

// Run calls change. If the cluster follows a Docker swarm, it calls show before, which prints what will change to the given Env and reports
// whether there is anything, and asks the user. The time for an answer does not count towards --timeout.
func (f *Confirm) Run(
	ctx context.Context, env *Env, c *client.Client, show func(*Env) (bool, error), change func(context.Context) error,
) error {
	follows, err := FollowsSwarm(ctx, c)
	if err != nil {
		return err
	}
	if !follows {
		return change(ctx)
	}
	differs, err := show(env.OnStandardError())
	if err != nil || !differs {
		return err
	}
	if f.yes {
		return change(ctx)
	}
	if !env.Streams.InIsTerminal() {
		return &cli.UsageError{
			Msg:  "this changes a Docker swarm, and there is no terminal to ask for confirmation",
			Hint: "add --yes to change the swarm without confirmation",
		}
	}
	ctx, cancel, err := env.AskMidway(ctx, "Change the Docker swarm?")
	defer cancel()
	if err != nil {
		return err
	}
	return change(ctx)
}

// AskMidway asks a question on the terminal while a command runs, and fails unless the user agrees. The time for an answer does not count
// towards --timeout, so the command must continue with the returned context. The caller must call cancel, even after an error.
func (e *Env) AskMidway(ctx context.Context, question string) (_ context.Context, cancel context.CancelFunc, _ error) {
	err := e.ask(withoutTimeout(ctx), question+" [y/N] ")
	ctx, cancel = e.RestartTimeout(ctx)
	return ctx, cancel, err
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

// Agree is Ask while a command runs. Its results are those of AskMidway.
func (e *Env) Agree(ctx context.Context, question string, yes bool) (context.Context, context.CancelFunc, error) {
	if yes || !e.Streams.InIsTerminal() {
		return ctx, func() {}, e.Ask(ctx, question, yes)
	}
	return e.AskMidway(ctx, question)
}

// Ask returns nil if the user agrees, or has done so with --yes.
func (e *Env) Ask(ctx context.Context, question string, yes bool) error {
	switch {
	case yes:
		return nil
	case !e.Streams.InIsTerminal():
		return &cli.UsageError{Msg: "there is no terminal to ask for confirmation", Hint: "add --yes to continue without confirmation"}
	}
	return e.ask(ctx, question+" [y/N] ")
}

// errDeclined is the error of a command whose user did not want to change anything.
var errDeclined = errors.New("nothing was changed")

// ask returns nil if the user answers a question with yes.
func (e *Env) ask(ctx context.Context, question string) error {
	if _, err := io.WriteString(e.Streams.Err, question); err != nil {
		return err
	}
	answer := make(chan string, 1)
	go func() { // a read from a terminal cannot be interrupted, and no answer means no
		line, _ := bufio.NewReader(e.Streams.In).ReadString('\n')
		answer <- strings.ToLower(strings.TrimSpace(line))
	}()
	select {
	case text := <-answer:
		if text == "y" || text == "yes" {
			return nil
		}
		return errDeclined
	case <-ctx.Done():
		return ctx.Err()
	}
}
