// Package lock is the command ctl lock, which runs a command while it holds a lock in the cluster.
package lock

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/client/typed"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/errkind"
	"holdfast/internal/cli"
	"holdfast/internal/cli/duration"
)

const (
	defaultTTL = 15 * time.Second
	// stopGrace is how long a command may take to end once the lock is lost. Another process may hold the lock by then, so it is short.
	stopGrace = 2 * time.Second
	// pollPause is the time between two checks for processes that the command has left.
	pollPause = 100 * time.Millisecond
	// confirmTimeout limits the question whether the lock was still held when the command ended.
	confirmTimeout = 3 * time.Second
	// quietWait is how long ctl waits for the processes that the command has left before it names them.
	quietWait = time.Second
)

type options struct {
	env   *command.Env
	ttl   time.Duration
	lists bool
}

// New returns the command.
func New(env *command.Env) *cobra.Command {
	o := &options{env: env}
	cmd := &cobra.Command{
		Use:   "lock [flags] NAME -- COMMAND [ARG…]",
		Short: "Run a command while holding a lock, or list the locks",
		Long: `Wait for a lock, run a command on this machine, and release the lock. ctl exits with the command's exit code.

Callers get a lock in the order in which they have asked for it. --timeout limits only the wait. If ctl dies, the next
caller gets the lock after --ttl.

If the lock is lost, for example because the cluster cannot be reached for --ttl, ctl sends the command SIGTERM, and
SIGKILL two seconds later, and fails. The next holder may have started by then. To let other systems refuse a former
holder, pass them $CTL_LOCK_REVISION, which rises with each holder.

ctl forwards SIGINT, SIGTERM, SIGHUP and SIGQUIT. On Linux, each signal goes to every process that the command has
started, and ctl then waits for all of them. If ctl is killed or suspended, so are they. Background processes keep
running without the lock only if the command exits by itself.

"ctl lock --list [NAME]" shows the holder and the waiters of each lock, or of one lock, in the order in which they get it.`,
		Example: "  ctl lock migrations -- ./migrate.sh\n  ctl --timeout 1m lock --ttl 30s backup -- restic backup /data\n  ctl lock --list",
		Args:    o.checkArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			if o.lists {
				return env.Run(o.list)(cmd, args)
			}
			return env.RunLong(o.run)(command.WithoutOutput(cmd, ""), args)
		},
	}
	// A subcommand would take its name away from the locks.
	cmd.Flags().BoolVar(&o.lists, "list", false, "list the holders and the waiters of all locks, or of the lock NAME")
	duration.Var(cmd.Flags(), &o.ttl, "ttl", defaultTTL, "how long the lock outlasts a ctl that has died or lost the cluster")
	return cmd
}

func (o *options) checkArgs(cmd *cobra.Command, args []string) error {
	switch {
	case o.lists && cmd.ArgsLenAtDash() >= 0:
		return cli.Usagef("--list cannot be used with a command")
	case o.lists:
		return usage.MaxArgs(1)(cmd, args)
	case len(args) == 1 && (args[0] == "ls" || args[0] == "list"):
		return &cli.UsageError{Msg: fmt.Sprintf("the lock %q needs a command", args[0]), Hint: "to list the locks: ctl lock --list"}
	}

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

	// A mutex would wait forever at a wrong address, so a plain read comes first.
	_, err = c.Objects().Get(ctx, &holdfast.GetRequest{Kind: holdfast.Kind_KIND_EXTENSION, Name: queueKind})
	if err != nil && !errkind.Is(err, errkind.NotFound) {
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
	result, err := o.runHolding(held, &exec.Cmd{Path: path, Args: args[1:]})
	err = cmp.Or(err, result.asError())
	if err == nil && isLost(c, held) {
		err = &errkind.Error{Kind: errkind.Refused, Msg: "the command has succeeded, but the lock was lost while it ran", Err: typed.ErrLost}
	}
	if errRelease := held.Close(); errRelease != nil && !errors.Is(err, typed.ErrLost) {
		o.env.Notef("could not release the lock, so it expires within %v: %v", o.ttl, errRelease)
	}

	if result.signal == syscall.SIGINT && isFromKeyboard(os.Interrupt) {
		dieOfInterrupt()
	}
	return err
}

// dieOfInterrupt ends ctl as Ctrl-C has ended its command. After a mere exit code, a shell would go on with its script. It returns if the
// signal is ignored.
func dieOfInterrupt() {
	signal.Reset(os.Interrupt)
	if self, err := os.FindProcess(os.Getpid()); err == nil && self.Signal(os.Interrupt) == nil {
		time.Sleep(time.Second) // another thread may handle it
	}
}

// runHolding runs a command, and stops it if the lock is lost.
//
// After a signal or the loss of the lock, it waits for all processes of the command. A shell exits at once, but its children may not.
func (o *options) runHolding(held *typed.Session, cmd *exec.Cmd) (result exit, _ error) {
	cmd.Stdin, cmd.Stdout, cmd.Stderr = o.env.Streams.In, o.env.Streams.Out, o.env.Streams.Err
	cmd.Env = append(slices.Clone(o.env.Environ), fmt.Sprint("CTL_LOCK_REVISION=", held.Revision()))
	signals := takeSignals()
	defer signal.Stop(signals)
	all, err := start(cmd)
	if err != nil {
		return result, fmt.Errorf("cannot run the command: %w", err)
	}
	defer all.release()

	ended := make(chan exit, 1)
	go func() { ended <- all.wait() }()
	ticker := time.NewTicker(pollPause)
	defer ticker.Stop()

	var lostAt time.Time
	var overdue <-chan time.Time
	hasEnded, isStopping, lost := false, false, held.Context().Done()
	for !hasEnded || (isStopping && len(all.left()) > 0) {
		select {
		case s := <-signals:
			isStopping = true
			all.send(s)
		case result = <-ended:
			// A signal for the whole job can end the command before ctl sees it.
			hasEnded, isStopping = true, isStopping || len(signals) > 0 || result.signal != 0
			overdue = time.After(quietWait)
		case <-overdue:
			o.noteLeft(all.left())
		case <-lost:
			isStopping, lostAt, lost = true, time.Now(), nil
			all.send(syscall.SIGTERM)
		case <-ticker.C:
			if !lostAt.IsZero() && time.Since(lostAt) >= stopGrace {
				all.send(os.Kill)
			}
		}
	}
	if !lostAt.IsZero() {
		return exit{}, &errkind.Error{Kind: errkind.Refused, Msg: "the lock was lost, so the command was stopped", Err: typed.ErrLost}
	}
	return result, nil
}

func (o *options) noteLeft(names []string) {
	if len(names) > 0 {
		o.env.Notef("the command has ended; waiting for the processes that it has left: %s", cli.Clean(strings.Join(names, ", ")))
	}
}

// takeSignals returns the signals that would end ctl. Other commands end within a second of one, but this one must hold the lock until its
// command has ended.
func takeSignals() chan os.Signal {
	taken := []os.Signal{os.Interrupt, syscall.SIGTERM, syscall.SIGQUIT}
	if !signal.Ignored(syscall.SIGHUP) { // under nohup, the command must inherit that
		taken = append(taken, syscall.SIGHUP)
	}
	signals := make(chan os.Signal, 1)
	signal.Reset(taken...)
	signal.Notify(signals, taken...)
	return signals
}

// isLost reports whether a lock was lost. A session notices that only at its next renewal, so the cluster is asked. If that does not
// answer, the lock lasts as long as the session.
func isLost(c *client.Client, held *typed.Session) bool {
	ctx, cancel := context.WithTimeout(held.Context(), confirmTimeout)
	defer cancel()
	_, err := c.Objects().Get(ctx, &holdfast.GetRequest{Kind: holdfast.Kind_KIND_RESOURCE, ID: held.ID()})
	return errkind.Is(err, errkind.NotFound) || errors.Is(context.Cause(held.Context()), typed.ErrLost)
}
