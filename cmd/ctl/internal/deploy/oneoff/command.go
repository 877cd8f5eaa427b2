// Package oneoff implements "ctl service run", which runs one command in a new container with the settings of a service.
//
// The container belongs to an ordinary job, so the orchestrator has no rule for it. A Runner chooses the node (place.go), checks that no
// other task writes to the volumes (sharing.go), and derives the job's spec (spec.go, template.go). It then waits for the task (wait.go),
// prints its output (output.go), and removes the job (run.go).
package oneoff

import (
	"context"
	"io"
	"os"
	"os/signal"

	"github.com/spf13/cobra"

	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/internal/orchestration/servicelabel"
	"holdfast/internal/terminal/cli"
)

const help = `Run a command once, in a new container with the settings of a service. The service may be stopped or crashing.
ctl prints the output, removes the container, and exits with the command's code.

The container has the image, entrypoint, variables, secrets, configs, networks, mounts, limits and constraints that the
service declares, even if its tasks still run an earlier version. It has none of the service's ports, DNS names, labels,
health check, schedule, dependencies or reservations. Templates in variables and mounts get the service's values, but
those in secrets and configs do not. Stored registry credentials cannot be copied, so use --with-registry-auth.

With a local volume, the command runs on the node that has the data. If another task writes to one of its volumes or
bind mounts, or is about to, it needs --share-volumes. Without that flag, only a rollback can start the stopped service
before the command has ended. The command fails if no node accepts it for 10 seconds.

The command has no input and no terminal. Its output passes through the engine's log, which is not safe for binary data.
That log is a file on the node, whatever the service's log driver is.

It runs as a job outside of any stack, so you need the right to create services, and a deployment does not stop it. It
is never retried or moved. Ctrl-C stops and removes it. If ctl is killed, reaches --timeout, or finds the node down for
a minute, the command runs to its end, and the job remains. A job that has ended is removed together with any network,
secret or config that it uses. To find the remaining jobs:

  ctl service ls --filter label=` + servicelabel.OneOff

// New returns the command "run".
func New(env *command.Env) *cobra.Command {
	var o Options
	var entrypoint string
	cmd := &cobra.Command{
		Use:   "run [flags] SERVICE -- COMMAND [ARG…]",
		Short: "Run a one-off command in a new container of a service",
		Long:  help,
		Example: `  ctl service run web -- rake db:migrate
  ctl service run --slot 2 --entrypoint sh db -- -c 'du -s /data'`,
		Args: checkArgs,
	}

	fs := cmd.Flags()
	fs.Uint64Var(&o.Slot, "slot", 0, "use the node and the volumes of the task with this `NUMBER`")
	fs.StringVar(&o.Node, "node", "", "run on this `NODE`, for example to choose among the volumes of a global service")
	fs.BoolVar(&o.ShareVolumes, "share-volumes", false, "run even if another task writes to the same volume or bind mount")
	fs.StringVar(&entrypoint, "entrypoint", "", "pass the command to this `PROGRAM` instead of the entrypoint; if empty, run it directly")
	o.Auth.AddFlag(fs)

	cmd.RunE = env.RunLong(func(ctx context.Context, c *client.Client, args []string) error {
		if fs.Changed("slot") && o.Slot == 0 {
			return cli.Usagef("--slot must be 1 or higher")
		}
		o.Service, o.Command = args[0], args[1:]
		o.SkipEntrypoint = fs.Changed("entrypoint")
		if entrypoint != "" {
			o.Command = append([]string{entrypoint}, o.Command...)
		}

		if isFileWithData(env.Streams.In) {
			env.Notef("warning: the command does not get the standard input; for that, use ctl service exec -i")
		}

		ctx, stop := catchInterrupt(ctx)
		defer stop()
		return (&Runner{Env: env, Client: c, Logs: c.ReadLogs}).Run(ctx, o)
	})
	return cmd
}

// isFileWithData reports whether the input is redirected from a file. A pipe says nothing, because CI gives one to every command.
func isFileWithData(in io.Reader) bool {
	file, ok := in.(*os.File)
	if !ok {
		return false
	}
	info, err := file.Stat()
	return err == nil && info.Mode().IsRegular() && info.Size() > 0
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
