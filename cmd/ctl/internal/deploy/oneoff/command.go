// Package oneoff implements "ctl service run", which runs one command in a new container with the settings of a service.
//
// The container belongs to an ordinary job, to which the managers give a hold on its mounts. A Runner chooses the node (place.go,
// prefer.go), and derives the job's spec (spec.go, template.go). It then waits for the task
// (wait.go, amend.go), prints its log (output.go) or attaches to it (attach.go), and removes the job (run.go). A supervisor in the
// container makes both reliable (supervisor.go). Input that the command would not get is an error (input.go).
package oneoff

import (
	"context"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/tty"
	"holdfast/cmd/ctl/internal/command/values"
	"holdfast/internal/cli"
	"holdfast/internal/model/orchestration/servicelabel"
)

const help = `Run a command once, in a new container with the settings of a service. The service may be stopped or crashing.
ctl prints the output, removes the container, and exits with the command's code.

The container has the image, entrypoint, variables, secrets, configs, networks, mounts, limits and constraints that the
service declares, even if its tasks still run an earlier version. It has none of the service's ports, hostname, DNS
names, labels, health check, schedule, dependencies or reservations. Templates in variables and mounts get the service's
values, but those in secrets and configs do not. Stored registry credentials are not copied; use --with-registry-auth.

With a local volume, the command runs on the node that has the data. Otherwise it prefers a node of the service's tasks.
It holds the volumes and bind mounts that it can write to: no task starts on them until it has ended. It fails if another
task writes there, or still does after 15 seconds of stopping. With --share-volumes, it takes no hold. It also fails if
no node accepts it for 10 seconds.

Without -i, data on the standard input is an error. ctl exits with 0 only if all output has arrived. For that, a
supervisor replaces the container's init process. It needs cluster format 8, docker-init on the node, and a managerd and
platform that support exec. Without it, ctl refuses -i, -t and output to a file. The history keeps the command and the
values of --env, so pass passwords as secrets.

It runs as a job outside of any stack, so you need the right to create services, and a deployment does not stop it. It
is never retried, moved or restored. Ctrl-C stops and removes it. If ctl is killed, reaches an explicit --timeout, or
loses the node or the managers for a minute, the command runs to its end, and the job remains. With -i or -t, it needs
exec, and is stopped a minute after it has lost ctl, at the latest. A job that has ended is removed together with any
network, secret or config that it uses. To find the remaining jobs:

  ctl service ls --filter label=` + servicelabel.OneOff

// New returns the command "run".
func New(env *command.Env) *cobra.Command {
	var o Options
	var entrypoint string
	var variables, envFiles []string
	cmd := &cobra.Command{
		Use:   "run [flags] SERVICE -- COMMAND [ARG…]",
		Short: "Run a one-off command in a new container of a service",
		Long:  help,
		Example: `  ctl service run web -- rake db:migrate
  ctl service run -u root -w /app -e VERBOSE=1 web -- rake assets:clean
  ctl service run -i db -- psql -h db <dump.sql
  ctl service run --slot 2 --entrypoint sh db -- -c 'du -s /data'`,
		Args: checkArgs,
	}

	fs := cmd.Flags()
	fs.BoolVarP(&o.Interactive, "interactive", "i", false, "pass the standard input to the command")
	fs.BoolVarP(&o.TTY, "tty", "t", false, "run the command in a pseudo-terminal")
	fs.Uint64Var(&o.Slot, "slot", 0, "use the node and the volumes of the task with this `NUMBER`")
	fs.StringVar(&o.Node, "node", "", "run on this `NODE`, for example to choose among the volumes of a global service")
	fs.BoolVar(&o.ShareVolumes, "share-volumes", false, "run even if another task writes to the same volume or bind mount")
	fs.StringVar(&entrypoint, "entrypoint", "", "pass the command to this `PROGRAM` instead of the entrypoint; if empty, run it directly")
	fs.StringArrayVarP(&variables, "env", "e", nil, "set an environment variable, `KEY[=VALUE]`; the value is no template")
	fs.StringArrayVar(&envFiles, "env-file", nil, "set the environment variables in a `FILE` of KEY=VALUE lines; --env overrides them")
	fs.StringVarP(&o.User, "user", "u", "", "run the command as `USER[:GROUP]`, given by name or ID")
	fs.StringVarP(&o.Dir, "workdir", "w", "", "run the command in the directory `DIR`")
	o.Auth.AddFlag(fs)

	cmd.RunE = env.RunLong(func(ctx context.Context, c *client.Client, args []string) error {
		if fs.Changed("slot") && o.Slot == 0 {
			return cli.Usagef("--slot must be 1 or higher")
		}
		if o.Interactive && o.TTY && !env.Streams.InIsTerminal() {
			return &cli.UsageError{Msg: "the input is not a terminal", Hint: "to pipe data into the command, use -i without -t"}
		}
		o.Service, o.Command = args[0], args[1:]
		o.SkipEntrypoint = fs.Changed("entrypoint")
		if entrypoint != "" {
			o.Command = append([]string{entrypoint}, o.Command...)
		}

		var err error
		if o.Env, err = readVariables(env, envFiles, variables); err != nil {
			return err
		}

		signal.Ignore(syscall.SIGPIPE) // ctl must live to say that the command goes on
		ctx, stop := catchInterrupt(ctx)
		defer stop()
		if o.isAttached() {
			var release context.CancelFunc
			ctx, release = tty.UntilHangup(ctx)
			defer release()
		}
		return (&Runner{Env: env, Client: c, Logs: c.ReadLogs}).Run(ctx, o)
	})
	return cmd
}

// readVariables returns the variables of some files, followed by those of the flag --env.
func readVariables(env *command.Env, files, variables []string) ([]string, error) {
	fromFiles, err := values.ReadEnvFiles(files, env.Lookup)
	if err != nil {
		return nil, cli.Usagef("--env-file: %v", err)
	}
	fromFlags, err := values.ParseEnv(variables, env.Lookup)
	if err != nil {
		return nil, cli.Usagef("--env: %v", err)
	}
	return append(fromFiles, fromFlags...), nil
}

// checkArgs insists on the "--". Without it, ctl would take flags such as -q away from the command.
func checkArgs(cmd *cobra.Command, args []string) error {
	if cmd.ArgsLenAtDash() == 1 && len(args) > 1 {
		return nil
	}
	return &cli.UsageError{
		Msg:  `"ctl service run" takes a service, then "--", and then a command`,
		Hint: "for example: ctl service run web -- rake db:migrate",
	}
}

// catchInterrupt returns a context that Ctrl-C cancels with the cause Interrupted. It replaces the handler of package main, which would
// exit before the container has stopped. A second Ctrl-C ends ctl at once.
func catchInterrupt(parent context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(parent)
	signals := make(chan os.Signal, 1)
	signal.Reset(os.Interrupt)
	signal.Notify(signals, os.Interrupt)

	go func() {
		defer signal.Stop(signals)
		select {
		case <-signals:
			cancel(Interrupted)
		case <-ctx.Done():
		}
	}()
	return ctx, func() { cancel(nil) }
}
