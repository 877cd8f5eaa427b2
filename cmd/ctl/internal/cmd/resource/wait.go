package resource

import (
	"context"
	"errors"
	"strings"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/errkind"
	"holdfast/internal/cli/display"
	"holdfast/internal/model/kinds"
)

func newWait(env *command.Env) *cobra.Command {
	var conditions []string
	cmd := &cobra.Command{
		Use:   "wait [flags] KIND/NAME --for CONDITION",
		Short: "Wait until a resource has a value in a field, or is gone",
		Long: `Wait until a resource has a value in a field, or is gone.

The condition FIELD=VALUE names a field below value, status or labels, such as status.phase or value.ports.0. A string
is written without quotes. Several conditions must hold at the same time. If the resource is missing or is removed, the
command fails with the exit code 7.

The condition "delete" holds once the resource is gone, even if a new one has taken its name.

The command waits until it is interrupted, or until an explicit --timeout expires, which gives the exit code 5. If the
connected manager fails, it continues on another manager without missing a change.`,
		Example: "  ctl resource wait --for status.phase=Ready --timeout 5m database/shop\n  ctl resource wait --for delete tenant/acme",
		Args:    usage.ExactArgs(1),
	}
	cmd.Flags().StringArrayVar(&conditions, "for", nil, "wait for a `CONDITION`, which is FIELD=VALUE or delete; may be repeated")

	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		g, err := parseGoal(conditions)
		if err != nil {
			return err
		}
		return env.RunLong(func(ctx context.Context, c *client.Client, _ []string) error {
			return runWait(ctx, env, c, args[0], g)
		})(cmd, args)
	}
	return command.WithoutOutput(cmd, "ctl resource inspect")
}

func runWait(ctx context.Context, env *command.Env, c *client.Client, arg string, g goal) error {
	r, err := resolve(ctx, c, arg)
	if g.isDeletion() && errkind.Is(err, errkind.NotFound) {
		// A mistyped kind must not let a script go on while the resource is still there.
		if kind, _, hasKind := strings.Cut(arg, "/"); hasKind {
			if err := command.CheckResourceKind(ctx, c, kind); err != nil {
				return err
			}
		}
		env.Donef("Resource %s does not exist.", arg)
		return nil
	}
	if err != nil {
		return err
	}

	w := &waiter{goal: g, last: r}
	err = w.wait(ctx, env, c)
	switch {
	case w.isGone && g.isDeletion():
		env.Donef("Resource %s is gone.", nameOf(r))
	case w.isGone:
		return errkind.New(errkind.NotFound, "was removed before it had %s", g).On(kinds.Resource().Noun, nameOf(r)).
			WithHint("to see who removed it: ctl resource history %s", display.ShellWord(nameOf(r)))
	case w.isOver():
		env.Donef("Resource %s has %s.", nameOf(r), g)
	case ctx.Err() != nil:
		return w.gaveUp(ctx)
	default:
		return err
	}
	return nil
}

// waiter follows one resource by its ID, so that a later namesake does not count.
type waiter struct {
	goal   goal
	last   *api.Resource
	isGone bool
}

func (w *waiter) isOver() bool {
	return w.isGone || (!w.goal.isDeletion() && w.goal.unmet(w.last) == "")
}

// These errors end the watch of a waiter.
var (
	errOver    = errors.New("the wait is over")
	errRenamed = errors.New("the resource has another name")
)

// wait returns when the wait is over, when ctx ends, or with an error.
func (w *waiter) wait(ctx context.Context, env *command.Env, c *client.Client) error {
	for !w.isOver() && ctx.Err() == nil {
		found, err := c.Objects().Get(ctx, &holdfast.GetRequest{Kind: holdfast.Kind_KIND_RESOURCE, ID: w.last.ID})
		if err != nil {
			w.isGone = errkind.Is(err, errkind.NotFound)
			return err
		}
		w.last = found.Object.GetResource()
		if w.isOver() {
			break
		}

		// The kind and the name keep the watch within the scope of a certificate.
		only := holdfast.Selector{
			IDs: []string{w.last.ID}, Names: []string{w.last.Annotations.Name}, Where: kinds.OfResourceKind(w.last.Kind, ""),
		}
		opts := client.WatchOptions{Kinds: []holdfast.Kind{holdfast.Kind_KIND_RESOURCE}, Selector: only, Start: client.After(found.Revision)}
		err = command.Watch(ctx, env, c, opts, w.see)
		mustReadAgain := errkind.Is(err, errkind.OutOfRange) || errors.Is(err, errRenamed) // the first is a compaction
		if !mustReadAgain {
			return err
		}
	}
	return nil
}

func (w *waiter) see(ev client.Event) error {
	switch {
	case ev.Type != client.Changed:
	case ev.Left:
		return errRenamed
	case ev.Action == holdfast.Action_ACTION_REMOVE:
		w.isGone = true
	default:
		w.last = ev.Object.GetResource()
	}

	if w.isOver() {
		return errOver
	}
	return nil
}

// gaveUp returns the error for a wait whose context has ended. It says what was still missing.
func (w *waiter) gaveUp(ctx context.Context) error {
	e := &errkind.Error{Kind: errkind.DeadlineReached, Object: kinds.Resource().Noun, ID: nameOf(w.last)}
	if errors.Is(ctx.Err(), context.Canceled) {
		e.Kind = errkind.Canceled
	}

	state := w.goal.unmet(w.last)
	switch {
	case w.goal.isDeletion() && kinds.IsDeleting(w.last):
		state = "it is being deleted" + command.AndWaitsFor(w.last)
		e.Hint = "to look: ctl resource ls --tree " + display.ShellWord(nameOf(w.last))
	case w.goal.isDeletion():
		state = "nobody has deleted it"
	}
	e.Msg = "gave up waiting; " + state
	return e
}
