package oneoff

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/errkind"
	"holdfast/internal/cli"
	"holdfast/internal/cli/display"
	"holdfast/internal/host/sleep"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/task"
)

const (
	pollInterval = 250 * time.Millisecond

	refusalPatience   = 10 * time.Second // for a task that all nodes refuse
	holdPatience      = 15 * time.Second // for a task that is stopping, and still writes to a volume of the command
	placementPatience = 2 * time.Minute  // for a task that waits for the managers, or for a cluster volume
	nodePatience      = time.Minute      // for a node that does not report
	managerPatience   = time.Minute      // for managers that do not answer
)

// unplacedError says why the command has not started on any node.
type unplacedError string

func (e unplacedError) Error() string { return "the command cannot be placed: " + string(e) }

// watcher is called whenever ctl sees the task of a job, whose node may be nil. It reports whether the wait is over.
type watcher func(*api.Task, *api.Node) (isDone bool)

// awaitEnd returns the task of a job once it has ended, or once watch is done.
func (r *Runner) awaitEnd(ctx context.Context, p *plan, jobID string, watch watcher) (*api.Task, error) {
	began := time.Now()
	lastSeenUp, lastSeenFree, assigned := began, began, ""
	for {
		job, t, node, err := r.observePatiently(ctx, jobID)
		if err != nil {
			return nil, err
		}
		if assigned != "" && t.GetID() != assigned {
			return nil, errors.New("its job was changed")
		}
		if t != nil && task.Assigned(t) {
			assigned = t.ID
		}

		if t == nil || !task.Lost(t, node) {
			lastSeenUp = time.Now()
		}
		if !lacksHold(t) {
			lastSeenFree = time.Now()
		}

		switch {
		case t != nil && (watch(t, node) || task.Ended(t)):
			return t, nil
		case t == nil, !task.Assigned(t), task.AwaitsVolumes(t):
			if err := checkPlacement(job, t, time.Since(began)); err != nil {
				return nil, err
			}
		case lacksHold(t) && (time.Since(lastSeenFree) > holdPatience || p.servesOn(t.NodeID)):
			return nil, errkind.New(errkind.Refused, "the command cannot start, because %s", t.Status.Err)
		case time.Since(lastSeenUp) > nodePatience:
			return nil, errkind.New(errkind.UnknownOutcome, "its node %s is down", kinds.Node().Name(node))
		}

		if err := pause(ctx); err != nil {
			return nil, err
		}
	}
}

// lacksHold reports whether the managers keep a prepared task from starting, because another one has one of its mounts. t may be nil.
func lacksHold(t *api.Task) bool {
	return t != nil && t.SlotState.GetWait() == api.SlotState_DEPENDENCY && t.Status.State == api.TaskState_READY && t.Status.Err != ""
}

// servesOn reports whether the service had a task on a node that was not about to stop. There is no point in waiting for that one.
func (p *plan) servesOn(nodeID string) bool {
	isThere := func(t *api.Task) bool { return t.NodeID == nodeID && task.Live(t) && task.Running(t) }
	return !progress.WantsNoTasks(p.service) && slices.ContainsFunc(p.tasks, isThere)
}

// observePatiently is observe, but outlasts the restart of the only manager.
func (r *Runner) observePatiently(ctx context.Context, jobID string) (*api.Service, *api.Task, *api.Node, error) {
	for began := time.Now(); ; {
		job, t, node, err := r.observe(ctx, jobID)
		if cli.ExitCode(err) != cli.ExitNoAnswer || time.Since(began) > managerPatience || pause(ctx) != nil {
			return job, t, node, err
		}
	}
}

// observe reads a job, its task, and the node of that task. The last two can be nil.
func (r *Runner) observe(ctx context.Context, jobID string) (*api.Service, *api.Task, *api.Node, error) {
	tasks, err := r.tasksOf(ctx, jobID)
	if err != nil {
		return nil, nil, nil, err
	}
	job, err := command.ResolveAs[*api.Service](ctx, r.Client, kinds.Service(), jobID)
	if err != nil {
		return nil, nil, nil, err
	}

	// An amended job still has the task that could not start.
	i := slices.IndexFunc(tasks, func(t *api.Task) bool { return task.OfRun(job, t) })
	if i < 0 {
		return job, nil, nil, nil
	}
	t := tasks[i]
	if t.NodeID == "" {
		return job, t, nil, nil
	}
	nodes, err := command.FindAs[*api.Node](ctx, r.Client, kinds.Node(), holdfast.Selector{IDs: []string{t.NodeID}})
	return job, t, cmp.Or(nodes...), err
}

// checkPlacement fails if a task that cannot start yet has waited for too long. t is nil if the job has no task.
func checkPlacement(job *api.Service, t *api.Task, waited time.Duration) error {
	switch {
	case t != nil && task.Unplaced(t) && waited > refusalPatience:
		return unplacedError(t.Status.Err)
	case waited <= placementPatience:
		return nil
	case t == nil:
		return unplacedError("its job has no task; check whether the cluster's controllers are turned off")
	}
	return unplacedError(display.OneLine(progress.Explain(job, []*api.Task{t}, nil)))
}

// awaitStop returns when the container of a removed job has stopped.
func (r *Runner) awaitStop(ctx context.Context, job *api.Service) error {
	grace := time.Duration(job.Spec.Task.GetContainer().GetStopGracePeriod().GetSeconds()) * time.Second
	ctx, cancel := context.WithTimeout(ctx, grace+nodePatience)
	defer cancel()

	for {
		tasks, err := r.tasksOf(ctx, job.ID)
		if err != nil || !slices.ContainsFunc(tasks, task.OnNode) {
			return err
		}
		if err := pause(ctx); err != nil {
			return err
		}
	}
}

func pause(ctx context.Context) error {
	if sleep.For(ctx, pollInterval) {
		return nil
	}

	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return errkind.New(errkind.DeadlineReached, "the timeout was reached")
	}
	return errkind.New(errkind.Canceled, "ctl was terminated")
}
