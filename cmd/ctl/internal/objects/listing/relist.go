package listing

import (
	"bytes"
	"context"
	"encoding/json"

	"github.com/spf13/cobra"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/errkind"
	"holdfast/internal/cli"
)

// Relist describes a command that lists things computed from objects, such as stacks. With --watch it prints the whole
// list again whenever a change to one of Kinds makes it different.
type Relist struct {
	Use, Short string
	Kinds      []holdfast.Kind
	List       func(ctx context.Context, env *command.Env, c *client.Client) error
}

// New returns the command.
func (l Relist) New(env *command.Env) *cobra.Command {
	watch := false
	cmd := &cobra.Command{
		Use: l.Use, Aliases: []string{"list"}, Short: l.Short, Args: usage.NoArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			if watch {
				return env.RunLong(func(ctx context.Context, c *client.Client, _ []string) error {
					return redraw(ctx, env,
						func(ctx context.Context, env *command.Env) error { return l.List(ctx, env, c) },
						func() error { return l.Watch(ctx, env, c) })
				})(cmd, args)
			}
			return env.Run(func(ctx context.Context, c *client.Client, _ []string) error {
				return l.List(ctx, env, c)
			})(cmd, args)
		},
	}
	cmd.Flags().BoolVarP(&watch, "watch", "w", false,
		"print the list again whenever it changes, until interrupted or until an explicit --timeout expires; "+
			"with -o json, print one list per line")
	return env.WithLocal(cmd)
}

// Watch prints the list, and prints it again after each revision that changes it, until it is interrupted. Compacted
// revisions are no loss, since every list is complete.
func (l Relist) Watch(ctx context.Context, env *command.Env, c *client.Client) error {
	r := relisting{Relist: l, env: env}
	for {
		err := command.Watch(ctx, env, c, client.WatchOptions{Kinds: l.Kinds}, func(ev client.Event) error {
			if ev.Type == client.Changed && ev.Revision <= r.shown {
				return nil
			}
			return r.list(ctx, c)
		})
		if !errkind.Is(err, errkind.OutOfRange) {
			return err
		}
	}
}

// relisting is the state of one watch.
type relisting struct {
	Relist
	env   *command.Env
	shown uint64 // the revision of the last list
	last  []byte // the last list that was printed
}

func (r *relisting) list(ctx context.Context, c *client.Client) error {
	out := &cli.Frame{Width: r.env.Streams.TerminalWidth()}
	if err := r.List(ctx, r.env.Buffered(out), c); err != nil {
		return err
	}
	r.shown = c.Revision()
	if r.last != nil && bytes.Equal(out.Bytes(), r.last) {
		return nil
	}
	text := bytes.Clone(out.Bytes())
	switch p := r.env.Printer(); {
	case p.Format == cli.JSON:
		r.last = text
		return p.Line(json.RawMessage(text))
	case r.last != nil:
		out.Reset()
		out.WriteByte('\n')
		out.Write(text)
	}
	r.last = text
	_, err := out.WriteTo(r.env.Streams.Out)
	return err
}
