// Package lock is the command ctl lock, which runs a command while it holds a lock in the cluster.
package lock

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"holdfast/client"
	"holdfast/client/typed"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/errkind"
	"holdfast/internal/terminal/cli"
)

const (
	defaultTTL = 15 * time.Second
	// stopGrace is how long a command may take to end once the lock is lost. Another process may hold the lock by then, so it is short.
	stopGrace = 2 * time.Second
	// exitSignal plus the number of a signal is the exit code that shells report for it.
	exitSignal = 128
)

type options struct {
	env *command.Env
	ttl time.Duration
}

// New returns the command.
func New(env *command.Env) *cobra.Command {
	o := &options{env: env}
	cmd := &cobra.Command{
		Use:   "lock [flags] NAME -- COMMAND [ARG…]",
		Short: "Run a command while holding a lock",
		Long: `Wait for a lock, run a command on this machine, and release the lock. ctl exits with the command's exit code.

Callers get a lock in the order in which they have asked for it. --timeout limits only the wait. If ctl dies, the next
caller gets the lock after --ttl.

If the lock is lost, for example because the cluster cannot be reached for --ttl, ctl sends the command SIGTERM, and
SIGKILL two seconds later, and fails. The next holder may have started by then. To let other systems refuse a former
holder, pass them $CTL_LOCK_REVISION, which rises with each holder.`,
		Example: "  ctl lock migrations -- ./migrate.sh\n  ctl --timeout 1m lock --ttl 30s backup -- restic backup /data",
		Args:    checkArgs,
		RunE:    env.RunLong(o.run),
	}
	cmd.Flags().DurationVar(&o.ttl, "ttl", defaultTTL, "how long the lock outlasts a ctl that has died or lost the cluster")
	return cmd
}

func checkArgs(cmd *cobra.Command, args []string) error {
	if err := usage.MinArgs(2)(cmd, args); err != nil {
		return err
	}
	if cmd.ArgsLenAtDash() != 1 {
		return cli.Usagef("put -- between the name of the lock and the command")
	}
	return nil
}

func (o *options) run(ctx context.Context, c *client.Client, args []string) error {
	if o.ttl < time.Second {
		return cli.Usagef("--ttl must be at least 1s")
	}
	path, err := exec.LookPath(args[1]) // before the wait, which may be long
	if err != nil {
		return cli.Usagef("cannot run the command: %v", err)
	}
	if err := c.CheckResourceFormat(ctx); err != nil { // a mutex would wait forever at a wrong address
		return err
	}
	mutex, err := typed.NewMutex(ctx, c, args[0], o.ttl)
	if err != nil {
		return err
	}
	held, err := mutex.Lock(ctx)
	if err != nil {
		return err
	}
	err = o.runHolding(held, &exec.Cmd{Path: path, Args: args[1:]})
	if errRelease := held.Close(); errRelease != nil && !errors.Is(err, typed.ErrLost) {
		o.env.Notef("could not release the lock, so it expires within %v: %v", o.ttl, errRelease)
	}
	return err
}

// runHolding runs a command, and stops it if the lock is lost.
func (o *options) runHolding(held *typed.Session, cmd *exec.Cmd) error {
	cmd.Stdin, cmd.Stdout, cmd.Stderr = o.env.Streams.In, o.env.Streams.Out, o.env.Streams.Err
	cmd.Env = append(slices.Clone(o.env.Environ), fmt.Sprint("CTL_LOCK_REVISION=", held.Revision()))
	send := prepare(cmd, o.env.Streams.InIsTerminal())
	// Other commands end within a second of a signal. This one must hold the lock until its command has ended.
	signals := make(chan os.Signal, 1)
	signal.Reset(os.Interrupt, syscall.SIGTERM)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	defer signal.Stop(signals)
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("cannot run the command: %w", err)
	}
	var result error
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		result = cmd.Wait()
	}()
	for {
		select {
		case s := <-signals:
			send(s)
		case <-ended:
			return exitOf(result)
		case <-held.Context().Done():
			stop(send, ended)
			return &errkind.Error{Kind: errkind.Refused, Msg: "the lock was lost, so the command was stopped", Err: typed.ErrLost}
		}
	}
}

// stop ends a command, and whatever it has left in its process group.
func stop(send func(os.Signal), ended <-chan struct{}) {
	send(syscall.SIGTERM)
	select {
	case <-ended:
		send(os.Kill)
	case <-time.After(stopGrace):
		send(os.Kill)
		<-ended
	}
}

// exitOf returns the error with which ctl exits as a command has.
func exitOf(err error) error {
	failed, ok := errors.AsType[*exec.ExitError](err)
	if !ok {
		return err
	}
	if status, ok := failed.Sys().(syscall.WaitStatus); ok && status.Signaled() {
		return cli.Exited(exitSignal + int(status.Signal()))
	}
	return cli.Exited(failed.ExitCode())
}
