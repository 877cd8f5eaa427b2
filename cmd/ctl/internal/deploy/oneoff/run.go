package oneoff

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"strings"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/deploy/registry"
	"holdfast/cmd/ctl/internal/deploy/rollout"
	"holdfast/errkind"
	"holdfast/internal/cli"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/servicelabel"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/wire/supervised"
)

// Interrupted is the cause of a cancellation that stops the command. After any other, it runs to its end, unless it is attached.
const Interrupted = cli.ExitStatus(130)

// killed is the result of a command that got SIGKILL.
const killed = cli.ExitStatus(137)

// writeTimeout limits the creation and the removal of the job, which no cancellation may cut short.
const writeTimeout = 30 * time.Second

// Options say what to run, and where.
type Options struct {
	Service        string // its name or ID
	Command        []string
	SkipEntrypoint bool
	Interactive    bool // the command gets the standard input
	TTY            bool
	Slot           uint64 // 0 if the user has not chosen one
	Node           string // a name or ID, or empty
	ShareVolumes   bool
	Env            []string // KEY=VALUE sets a variable, and KEY unsets it; later ones win
	User, Dir      string   // empty for those of the service
	Auth           registry.Flag
}

// LogReader is the type of client.Client.ReadLogs.
type LogReader func(context.Context, *api.SubscribeLogsRequest) iter.Seq2[*api.SubscribeLogsMessage, error]

// Runner runs one-off commands. All fields are required.
type Runner struct {
	Env    *command.Env
	Client *client.Client
	Logs   LogReader
}

// Run runs a command to its end. If its exit code is not 0, the error is a cli.ExitStatus.
func (r *Runner) Run(ctx context.Context, o Options) error {
	p, err := r.plan(ctx, o)
	if err != nil {
		return err
	}
	spec := p.spec

	in := newUnusedInput(r.Env, o)
	if err := in.checkBefore(ctx); err != nil {
		return err
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}

	writing, cancel := context.WithTimeout(context.WithoutCancel(ctx), writeTimeout)
	defer cancel()
	created, err := r.Client.Control().CreateService(writing, &api.CreateServiceRequest{Spec: spec})
	if cli.ExitCode(err) == cli.ExitNoAnswer {
		return leave(spec, "the command may have started", err)
	}
	if err != nil {
		return err
	}

	r.Env.Notef("created the job %s with the image %s", spec.Annotations.Name, spec.Task.GetContainer().Image)
	if err := r.attend(ctx, p, created.Service, o); err != nil {
		return err
	}
	return in.checkAfter(ctx)
}

// plan prepares the job. It changes nothing.
func (r *Runner) plan(ctx context.Context, o Options) (*plan, error) {
	s, err := command.ResolveAs[*api.Service](ctx, r.Client, kinds.Service(), o.Service)
	if err != nil {
		return nil, err
	}
	name := s.Spec.Annotations.Name
	if s.Spec.Task.GetContainer() == nil {
		return nil, errkind.New(errkind.Invalid, "does not run containers").On("service", name)
	}

	tasks, err := r.tasksOf(ctx, s.ID)
	if err != nil {
		return nil, err
	}
	nodes, err := rollout.NodesByID(ctx, r.Client)
	if err != nil {
		return nil, err
	}

	at, err := r.findPlace(ctx, s, tasks, nodes, o)
	if err != nil {
		return nil, err
	}

	p := &plan{service: s, tasks: tasks, at: at, preference: r.findPreference(ctx, s, tasks, nodes)}
	if p.spec, err = jobSpec(s, at, o); err != nil {
		return nil, errkind.Naming(err, "service", name)
	}

	// The scheduler knows no preference for a node, so it is a constraint that amend can take back.
	if preferred := p.preference.nodeID(); at.nodeID == "" && preferred != "" {
		p.isPreferring = true
		p.spec.Task.Placement.Constraints = append(p.spec.Task.Placement.Constraints, "node.id=="+preferred)
	}

	if err := r.planSupervisor(ctx, p); err != nil {
		return nil, err
	}
	return p, o.Auth.Apply(ctx, r.Env, p.spec.Task.GetContainer())
}

// attend prints the output of a job until it ends, and decides whether the job is removed.
func (r *Runner) attend(ctx context.Context, p *plan, job *api.Service, o Options) error {
	out := newOutput(r.Env, r.Logs, job.ID)
	defer out.stopFollowing()

	// A command may print forever. It is not stopped, since it may be a migration whose output was only piped to head.
	waiting, stopWaiting := context.WithCancelCause(ctx)
	defer stopWaiting(nil)

	var node *api.Node
	watch := func(t *api.Task, on *api.Node) bool {
		if on != nil && on.ID != node.GetID() {
			node = on
			r.warnOfOtherNode(p.preference, node)
		}
		if task.Running(t) && !o.isAttached() {
			out.follow(ctx, stopWaiting)
		}
		return task.Running(t) && o.isAttached()
	}

	t, err := r.awaitAmending(waiting, p, job.ID, watch)
	err = explainStop(ctx, waiting, err)
	if err == nil && !task.Ended(t) {
		if err = r.attach(ctx, t, o); err != nil {
			err = attachError{err}
		} else {
			t, err = r.awaitEnd(ctx, p, job.ID, func(*api.Task, *api.Node) bool { return false })
		}
	}

	var outputErr error
	if err == nil && t.Status.State != api.TaskState_REJECTED {
		outputErr = finishOutput(ctx, p, t, out)
	}

	switch {
	case errors.Is(context.Cause(ctx), Interrupted):
		return r.stop(context.WithoutCancel(ctx), job, "the command was interrupted", Interrupted)
	case errors.As(err, new(attachError)):
		return r.stop(context.WithoutCancel(ctx), job, servicelabel.OneOffFailed+"it has lost its caller", err)
	case errors.As(err, new(unplacedError)), errkind.Is(err, errkind.Refused):
		if removeErr := r.remove(ctx, job, servicelabel.OneOffFailed+"it was not allowed to start"); removeErr != nil {
			return cli.Errors{err, leave(&job.Spec, "the command may still start", removeErr)}
		}
		return err
	case errkind.Is(err, errkind.NotFound):
		return fmt.Errorf("the job %s was removed before the command had ended", job.Spec.Annotations.Name)
	case err != nil:
		return leave(&job.Spec, "the command may still be running", err)
	case outputErr != nil:
		// The job has the only copy of the output, and a script must not take a part of it for the whole.
		how := cmp.Or(outcome(t), error(cli.ExitStatus(0)))
		return leave(&job.Spec, fmt.Sprintf("the command has ended (%v), but its output is incomplete", how), outputErr)
	}

	if err := r.remove(ctx, job, describeOutcome(t)); err != nil {
		r.Env.Notef("warning: cannot remove the job: %v; to try again: ctl service rm %s", err, job.Spec.Annotations.Name)
	}
	return r.explainOutcome(t)
}

// finishOutput prints the rest of the log of a task that has ended. It fails if a part of the output is missing.
func finishOutput(ctx context.Context, p *plan, t *api.Task, out *output) error {
	mode := p.supervisorMode()
	if mode == supervised.Attached && task.Complete(t) { // the log has only the errors of the supervisor
		return nil
	}
	if err := out.finish(ctx); err != nil || mode != supervised.Logged {
		return err
	}

	// A supervisor that was killed, or has never started, has written no summary. The result then says more than a complaint about that.
	const firstEngineCode = 125
	code := t.Status.GetContainer().GetExitCode()
	hasExited := task.Complete(t) || (code > 0 && code < firstEngineCode)
	if out.summary == nil && !hasExited {
		return nil
	}
	return out.checkSummary()
}

// explainStop replaces the error of a wait with the cause for which it was stopped, unless ctx has ended too.
func explainStop(ctx, waiting context.Context, err error) error {
	if err == nil || ctx.Err() != nil {
		return err
	}
	return cmp.Or(context.Cause(waiting), err)
}

// explainOutcome returns the result of a task that has ended, and prints what else is known about it.
func (r *Runner) explainOutcome(t *api.Task) error {
	// An exit status is not printed, but the engine may know more than the code, for example that the program does not exist.
	result := outcome(t)
	isPlainExit := t.Status.Err == "" || strings.HasPrefix(t.Status.Err, "task: non-zero exit")
	if errors.As(result, new(cli.ExitStatus)) && !isPlainExit {
		r.Env.Notef("error: %s", t.Status.Err)
	}
	if limit := t.Spec.Resources.GetLimits().GetMemoryBytes(); limit > 0 && errors.Is(result, killed) {
		r.Env.Notef("the command was killed, possibly for exceeding the service's memory limit of %d MiB", limit>>20)
	}
	return result
}

// outcome returns the result of a task that has ended.
func outcome(t *api.Task) error {
	why := cmp.Or(t.Status.Err, t.Status.Message, "no reason was given")
	code := int(t.Status.GetContainer().GetExitCode())

	switch {
	case task.Complete(t):
		return nil
	case t.Status.State == api.TaskState_REJECTED:
		return errkind.New(errkind.Invalid, "the command could not start: %s", why).
			WithHint("if the image is private, add --with-registry-auth")
	case code <= 0 || code > 255: // a shell would read 256 as a success
		return fmt.Errorf("the command did not complete: %s", why)
	}
	return cli.ExitStatus(code)
}

// describeOutcome returns the result of a task for the history. It leaves out the engine's text, which can have any length.
func describeOutcome(t *api.Task) string {
	switch result := outcome(t); {
	case result == nil:
		return servicelabel.OneOffSucceeded
	case errors.As(result, new(cli.ExitStatus)):
		return servicelabel.OneOffFailed + result.Error()
	case t.Status.State == api.TaskState_REJECTED:
		return servicelabel.OneOffFailed + "it could not start"
	}
	return servicelabel.OneOffFailed + "it did not complete"
}

// stop removes a job whose command has not ended, and returns the cause. It waits for the container, so that the user can start the next
// command safely.
func (r *Runner) stop(ctx context.Context, job *api.Service, reason string, cause error) error {
	if err := r.remove(ctx, job, reason); err != nil {
		left := leave(&job.Spec, "the command may still be running", err)
		if errors.Is(cause, Interrupted) {
			return left
		}
		return cli.Errors{cause, left}
	}

	r.Env.Notef("removed the job %s; waiting for its container to stop", job.Spec.Annotations.Name)
	if err := r.awaitStop(ctx, job); err != nil {
		r.Env.Notef("warning: the container may still be running: %v", err)
	}
	return cause
}

func (r *Runner) remove(ctx context.Context, job *api.Service, reason string) error {
	ctx, cancel := context.WithTimeout(client.WithMessage(context.WithoutCancel(ctx), reason), writeTimeout)
	defer cancel()

	_, err := r.Client.Control().RemoveService(ctx, &api.RemoveServiceRequest{ServiceID: job.ID})
	if errkind.Is(err, errkind.NotFound) {
		return nil
	}
	return err
}

// leave returns the error for a job that remains, with the commands that the user needs next.
func leave(job *api.ServiceSpec, state string, cause error) error {
	name := job.Annotations.Name
	return &cli.Detailed{Err: fmt.Errorf("%s: %w", state, cause), Lines: []string{
		"to see its state: ctl service ps " + name,
		"to see its output: ctl service logs --raw " + name,
		"to remove it: ctl service rm " + name,
	}}
}

func (r *Runner) tasksOf(ctx context.Context, serviceID string) ([]*api.Task, error) {
	return rollout.TasksOf(ctx, r.Client, holdfast.Selector{ServiceIDs: []string{serviceID}})
}
