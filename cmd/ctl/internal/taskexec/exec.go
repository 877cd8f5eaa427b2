package taskexec

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command/tty"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/cmd/ctl/internal/command/values"
	"holdfast/errkind"
	"holdfast/internal/cli"
)

// limitsHelp lists what exec, cp, top and stats need.
const limitsHelp = `Put the flags before the name. If you detach from a terminal, ctl exits with code 1, and the command keeps running.

exec, cp, top and stats reach the node through a temporary relay container, and have these limits:
  - They need a quorum and a node that is up. They do not work on a manager that only follows a Docker swarm.
  - The node must run Linux on amd64 or arm64. Its engine must not use userns-remap, or an authorization plugin that
    refuses the relay.
  - If the engine's socket is not /var/run/docker.sock, set the node's label holdfast.engine-socket to its path.
  - If no task on the node has an image with a digest, the engine first checks the registry. That can take 30 seconds,
    or longer if it pulls a newer image.
  - managerd must have been built with make. A plain go build and an embedded manager lack the relay.
  - A manager serves at most 256 of these commands, and uses relays on at most 128 nodes.
  - Through Docker's API, the exit code of a command that was started with docker exec -d is not available.`

// exitInterrupted is the exit code that shells report after Ctrl-C.
const exitInterrupted = 130

// exitDetached is the exit code of docker exec after the detach keys. The command has not finished, so a script must not see a success.
const exitDetached = 1

type execOptions struct {
	noun
	request  holdfast.ContainerExec
	all      bool
	parallel int
}

func (n noun) newExec() *cobra.Command {
	o := &execOptions{noun: n, parallel: defaultParallel}
	cmd := &cobra.Command{
		Use:   "exec [flags] " + n.placeholder + " [--] COMMAND [ARG…]",
		Short: "Run a command in a task's container, on any node",
		Long: `Run a command in a task's container, on any node. ctl exits with the command's exit code.

As with docker exec, the command keeps running if ctl is interrupted or loses its connection.`,
		Example: fmt.Sprintf("  ctl %s exec -it %s -- sh\n  ctl %[1]s exec %[2]s -- pg_dumpall >dump.sql", n.name, n.example),
		Args:    usage.MinArgs(2),
		RunE:    n.env.RunLong(o.run),
	}
	fs := cmd.Flags()
	fs.SetInterspersed(false) // the command has flags of its own
	fs.BoolVarP(&o.request.Stdin, "interactive", "i", false, "pass the standard input to the command")
	fs.BoolVarP(&o.request.TTY, "tty", "t", false, "run the command in a pseudo-terminal")
	fs.StringVarP(&o.request.User, "user", "u", "", "run the command as `USER[:GROUP]`, given by name or ID")
	fs.StringVarP(&o.request.Dir, "workdir", "w", "", "run the command in the directory `DIR`")
	fs.StringArrayVarP(&o.request.Env, "env", "e", nil, "set an environment variable, `KEY[=VALUE]`")
	fs.StringVar(&o.request.DetachKeys, "detach-keys", "", "the `KEYS` that detach from a command in a terminal (default ctrl-p,ctrl-q)")
	if n.isService() {
		cmd.Long += `

SLOT is the number of a task, or the node's hostname in a global service. The default is the lowest slot that is running.
With --all, ctl exits with the highest exit code of all tasks.`
		cmd.Example += "\n  ctl service exec --all web -- nginx -s reload"
		fs.BoolVar(&o.all, "all", false, "run the command in every task, and prefix each line of output with the task's name")
		fs.IntVar(&o.parallel, "parallel", defaultParallel, "number of tasks in which --all runs the command at the same time")
	}
	cmd.Long += "\n\n" + limitsHelp
	return cmd
}

// parse completes the request from the arguments that follow the target.
func (o *execOptions) parse(args []string) (err error) {
	if args[0] == "--" {
		args = args[1:]
	} else if strings.HasPrefix(args[0], "-") {
		return cli.Usagef("%s: flags must come before the %s", args[0], o.name)
	}
	switch r := &o.request; {
	case len(args) == 0:
		return cli.Usagef("the command is missing")
	case o.all && (r.Stdin || r.TTY):
		return cli.Usagef("--all cannot be used together with -i or -t")
	case o.parallel < 1:
		return cli.Usagef("--parallel must be at least 1")
	case r.Stdin && r.TTY && !o.env.Streams.InIsTerminal():
		return &cli.UsageError{Msg: "the input is not a terminal", Hint: "to pipe data into the command, use -i without -t"}
	}
	o.request.Command = args
	if o.request.Env, err = values.ParseEnv(o.request.Env, o.env.Lookup); err != nil {
		return cli.Usagef("--env: %v", err)
	}
	return nil
}

func (o *execOptions) run(ctx context.Context, c *client.Client, args []string) error {
	if err := o.parse(args[1:]); err != nil {
		return err
	}
	if o.all {
		return o.runEverywhere(ctx, c, args[0])
	}
	t, err := o.findOne(ctx, c, args[0])
	if err != nil {
		return err
	}
	if o.request.TTY {
		var stop context.CancelFunc
		ctx, stop = tty.UntilHangup(ctx)
		defer stop()
		o.request.Terminal = tty.Size(o.env.Streams)
	}
	exit, err := o.execute(ctx, c, t, o.env.Streams.Out, o.env.Streams.Err)
	switch {
	case err != nil && errors.Is(ctx.Err(), context.Canceled):
		o.env.Notef("interrupted; a command that had started may still be running in the container")
		return cli.ExitStatus(exitInterrupted)
	case err != nil:
		return err
	case exit.Detached:
		o.env.Notef("detached; the command is still running")
		return cli.ExitStatus(exitDetached)
	case exit.NotStarted:
		o.env.Notef("hint: %s", o.hintNotStarted())
	}
	return cli.Exited(int(exit.Code))
}

func (o *execOptions) hintNotStarted() string {
	return fmt.Sprintf("the command could not be started. If the image has no shell, use ctl %s cp to copy files out or a static program in, "+
		"and ctl %[1]s top to list the processes", o.name)
}

// execute runs the command in one task. If it changes the terminal's mode, it restores that before it returns.
func (o *execOptions) execute(ctx context.Context, c *client.Client, t target, stdout, stderr io.Writer) (*holdfast.ContainerExit, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stream, err := o.open(ctx, c, t, &holdfast.ContainerBegin{Operation: &holdfast.ContainerBegin_Exec{Exec: &o.request}})
	if err != nil {
		return nil, err
	}
	if o.request.TTY && o.request.Stdin {
		restore, err := tty.MakeRaw(o.env.Streams)
		if err != nil {
			return nil, err
		}
		defer restore()
	}
	if o.request.TTY {
		go tty.FollowSize(ctx, o.env.Streams, o.request.Terminal, stream.Resize)
	}
	if o.request.Stdin {
		go sendInput(stream.SendInput, o.env.Streams.In, "the standard input", cancel)
	}
	exit, err := stream.Wait(stdout, stderr)
	if err == nil && exit == nil {
		err = errkind.New(errkind.Internal, "the manager did not send the command's exit code")
	}
	return exit, causeOf(ctx, err)
}

// sendInput ends an operation if its input cannot be read, so that a part is not taken for the whole.
func sendInput(send func(io.Reader) error, in io.Reader, what string, abort context.CancelCauseFunc) {
	if err := send(in); err != nil {
		abort(inputError{fmt.Errorf("could not read %s: %w", what, err)})
	}
}

type inputError struct{ error }

// causeOf returns the error of sendInput if that has ended an operation, and otherwise err.
func causeOf(ctx context.Context, err error) error {
	if cause, ok := errors.AsType[inputError](context.Cause(ctx)); ok && err != nil {
		return cause.error
	}
	return err
}
