package rollout

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/containers/diagnosis"
	"holdfast/internal/cli"
	"holdfast/internal/cli/duration"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/progress"
)

// Help describes waiting, for the help of commands that do it.
const Help = `The command then waits until the service is stable: its tasks have outlasted the --update-monitor period (5s
by default). After a crash, they must also outlast the task that crashed. The command fails if tasks keep exiting, or
if there is no progress for twice the --timeout. While an engine is pulling an image or starting a task, the limit is
10 times the --timeout. --wait-timeout limits the whole wait. The change remains in effect even if the wait fails.
After --detach, you can still wait with "ctl service wait".

For an update with canaries, the command succeeds once the update is held, and prints the next step.

For a job, the command waits until the run has finished. If a scheduled job is not running, the command only shows
when the next run is due.`

// HelpRelease describes waiting for a release, for the help of commands that do it.
const HelpRelease = `The command then waits until the release succeeds or fails. A release succeeds when all services are stable and run
all their tasks, and all jobs have completed. It fails if an update fails or is rolled back, if
tasks keep exiting, or if the stack makes no progress for 10 minutes. The managers record the result even if no
command is waiting; see "ctl stack history".

--timeout limits only the requests that make the change. To limit the wait, use --wait-timeout. When that time is up,
the command exits with code 1, and the release continues. After --detach, you can still wait with "ctl stack wait".

If updates are held after their canaries, the command succeeds. The release stays pending until you run
"ctl stack promote".`

// Wait makes a command wait for the services that it has changed, unless --detach is given.
type Wait struct {
	detach bool
	limit  time.Duration // --wait-timeout
	ids    []string
	scaled []*api.Service // those of ids for which only a scaling is waited for
	asked  []*api.Service // those of ids that got a new spec, as they were stored
	// started are those of ids that were started in a paused update. Their tasks must run, with any spec.
	started []string
	stops   bool // the services are to stop
	// madeAt has the revisions of the changes that earlier commands have made, by the ID of the service.
	madeAt  map[string]uint64
	stack   string
	release uint64
	// releaseAsOf is the revision at which the release was deployed. Later rollbacks of services are reported.
	releaseAsOf uint64
	// knownAsOf is the revision at which the command has learned of the release. If the release had already succeeded then, its outcome
	// says nothing about the present, and the command waits for the services too.
	knownAsOf uint64
	canAsk    bool // the cluster lets admins ask its engines
}

// AddFlag adds --detach and --wait-timeout.
func (w *Wait) AddFlag(fs *pflag.FlagSet) {
	fs.BoolVarP(&w.detach, "detach", "d", false, "do not wait for the tasks")
	w.AddLimitFlag(fs)
}

// AddLimitFlag adds only --wait-timeout.
func (w *Wait) AddLimitFlag(fs *pflag.FlagSet) {
	duration.Var(fs, &w.limit, "wait-timeout", 0,
		"fail if the wait for the tasks takes longer than this; the change continues (default: no limit)")
}

// For adds the ID of a service to wait for.
func (w *Wait) For(id string) { w.ids = append(w.ids, id) }

// Expect makes the wait for a service fail if somebody replaces the spec that was just stored, before its tasks have stayed up. The service
// must have been added.
func (w *Wait) Expect(s *api.Service) { w.asked = append(w.asked, s) }

// ForScaling adds a service that was just scaled. The command waits only for the tasks that it adds or removes, unless they are
// the first to try the service's spec. An update that is under way or paused stays so.
func (w *Wait) ForScaling(env *command.Env, s *api.Service) {
	w.For(s.ID)
	hasVerdict := s.Verdict != nil && s.Verdict.State != api.Verdict_TRYING
	if progress.IsUnfinished(s.UpdateStatus) || hasVerdict {
		w.scaled = append(w.scaled, s)
	}
	notePause(env, s)
}

func notePause(env *command.Env, s *api.Service) {
	switch {
	case env.Quiet():
	case progress.AwaitsPromotion(s.UpdateStatus):
		env.Notef("the update of %s stays held at the canary stage; to continue: ctl service promote %[1]s", s.Spec.Annotations.Name)
	case progress.IsPaused(s.UpdateStatus):
		env.Notef("the update of %s stays paused; to continue: ctl service resume %[1]s", s.Spec.Annotations.Name)
	}
}

// ForRelease makes the command wait for the outcome of a stack's release instead of services. revision is that of the response which has
// named the release.
func (w *Wait) ForRelease(stack string, number, revision uint64) {
	w.stack, w.release, w.releaseAsOf, w.knownAsOf = stack, number, revision, revision
}

// Run returns a cobra RunE that calls do, and then waits for the services that it has added, also if do has failed for others.
func (w *Wait) Run(env *command.Env, do command.Func) func(*cobra.Command, []string) error {
	var since uint64
	run := env.RunThen(func(ctx context.Context, c *client.Client, args []string) error {
		err := do(ctx, c, args)
		ctx, cancel := env.RestartTimeout(ctx) // do may have waited for the user's answer
		defer cancel()

		err = cmp.Or(err, unknown(w.skipStopped(ctx, env, c)))
		if w.detach || len(w.ids) == 0 && w.release == 0 {
			w.forget()
			return err
		}
		since = c.Revision()

		can, failed := w.canRun(ctx, env, c)
		if !can {
			w.forget()
		}
		return cmp.Or(err, unknown(failed))
	}, func(ctx context.Context, c *client.Client, _ []string) error {
		switch {
		case w.release != 0:
			return w.awaitRelease(ctx, env, c, since)
		case len(w.ids) > 0:
			return w.awaitServices(ctx, env, c, since)
		}
		return nil
	})

	return func(cmd *cobra.Command, args []string) error {
		switch {
		case w.limit < 0:
			return cli.Usagef("--wait-timeout %v is negative", w.limit)
		case w.limit > 0 && w.detach:
			return cli.Usagef("--detach and --wait-timeout cannot be used together")
		}
		return run(cmd, args)
	}
}

// awaitRelease waits for the outcome of the release. since is the revision at which waiting begins.
func (w *Wait) awaitRelease(ctx context.Context, env *command.Env, c *client.Client, since uint64) error {
	limited, cancel := withLimit(ctx, w.limit)
	defer cancel()

	waiter := newReleaseWaiter(env, w.stack, w.release)
	if !env.Quiet() {
		waiter.logs = &releaseLogs{reader: c, canAsk: w.canAsk, byService: map[string]*taskLog{}}
	}
	err := waiter.run(limited, c)
	waiter.noteRollbacks(ctx, c, w.releaseAsOf)

	if lacking := waiter.lackingSince(w.knownAsOf); err == nil && ctx.Err() == nil && len(lacking) > 0 {
		services := newWaiter(env, lacking, since)
		err = services.run(limited, c)
		if err == nil && ctx.Err() == nil {
			services.noteServices()
		}
		return err
	}
	if err == nil && ctx.Err() == nil {
		waiter.noteRelease()
	}
	waiter.warnOfCrashingServices()
	return err
}

// awaitServices waits until the services run as they should. since is the revision at which waiting begins.
func (w *Wait) awaitServices(ctx context.Context, env *command.Env, c *client.Client, since uint64) error {
	limited, cancel := withLimit(ctx, w.limit)
	defer cancel()

	waiter := newWaiter(env, w.ids, since)
	for id, s := range waiter.services {
		s.stops = w.stops
		if slices.Contains(w.started, id) {
			s.scaling = &scaling{kept: map[uint64]bool{}} // all slots count as added
		}
	}
	for _, s := range w.scaled {
		if one := waiter.services[s.ID]; one != nil { // otherwise it is stopped
			one.scaling = newScaling(s)
		}
	}
	for _, s := range w.asked {
		if one := waiter.services[s.ID]; one != nil {
			one.asked = s
		}
	}
	for id, revision := range w.madeAt {
		if one := waiter.services[id]; one != nil {
			one.since, since = revision, min(since, revision)
		}
	}

	err := waiter.run(limited, c)
	waiter.noteRollbacks(ctx, c, since)
	if err != nil && !env.Quiet() {
		waiter.addLogs(ctx, c, w.canAsk)
	}
	if err == nil && ctx.Err() == nil {
		waiter.noteServices()
	}
	return err
}

// UntilRunning waits for some services in the middle of a command.
func UntilRunning(ctx context.Context, env *command.Env, c *client.Client, ids []string) error {
	w := &Wait{ids: slices.Clone(ids)}
	if err := w.skipStopped(ctx, env, c); err != nil || len(w.ids) == 0 {
		return err
	}
	return w.awaitServices(ctx, env, c, c.Revision())
}

// forget makes the command not wait.
func (w *Wait) forget() { w.ids, w.release = nil, 0 }

// unknown says about an error that ended the waiting that the change was made.
func unknown(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("the change was made, but it is not known whether the tasks run: %w", err)
}

// canRun reports whether the managers run services on engines. If no engine has joined, it prints how to add one, unless only IDs are
// wanted. It also sets canAsk.
func (w *Wait) canRun(ctx context.Context, env *command.Env, c *client.Client) (bool, error) {
	clusters, err := command.FindAs[*api.Cluster](ctx, c, kinds.Cluster(), holdfast.Selector{})
	w.canAsk = slices.ContainsFunc(clusters, diagnosis.CanAsk)

	runsServices := func(cluster *api.Cluster) bool { return cluster.Spec.Controllers }
	if err != nil || !slices.ContainsFunc(clusters, runsServices) {
		return false, err
	}
	nodes, err := client.Collect(command.Find(ctx, c, kinds.Node(), &holdfast.ListRequest{}))
	isWorker := func(o kinds.Object) bool { return kinds.IsWorker(o.(*api.Node)) } //nolint:errcheck // Find has checked the kind
	if err != nil || slices.ContainsFunc(nodes, isWorker) {
		return err == nil, err
	}
	if !env.Quiet() {
		env.Notef("nothing is running yet, because no Docker Engine has joined the cluster")
		env.Notef("to add the one on this machine: ctl node join-engine; to add others: ctl cluster token worker")
	}
	return false, nil
}
