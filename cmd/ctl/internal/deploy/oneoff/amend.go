package oneoff

import (
	"context"
	"errors"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/internal/model/kinds"
)

// plan is a job that is ready to be created.
type plan struct {
	spec         *api.ServiceSpec
	service      *api.Service // whose settings the job has
	tasks        []*api.Task  // of that service
	at           place
	preference   preference
	isPreferring bool // the last constraint only expresses the preference
}

// awaitAmending is awaitEnd for a job that has not started. It submits the job again for as long as amendments help.
func (r *Runner) awaitAmending(ctx context.Context, p *plan, jobID string, watch watcher) (*api.Task, error) {
	for {
		t, err := r.awaitEnd(ctx, p, jobID, watch)
		if why := p.missingSupervisor(t); why != nil {
			if err := r.forgoSupervisor(p, why); err != nil {
				return nil, err
			}
		} else if !p.amend(t, err) {
			return t, err
		}

		if err := r.resubmit(ctx, p, jobID); err != nil {
			return nil, err
		}
	}
}

// amend changes the spec if the command could not start because of a setting that ctl has added. It reports whether it has. t and err
// are the results of awaitEnd. No container has started in these cases, so the command still runs at most once.
func (p *plan) amend(t *api.Task, err error) bool {
	spec := &p.spec.Task
	isRejected := err == nil && t.Status.State == api.TaskState_REJECTED
	switch {
	case isRejected && strings.Contains(t.Status.Err, bufferOption) && spec.LogDriver.Options[bufferOption] == "":
		spec.LogDriver = bufferedLog()
		return true

	case p.isPreferring && (isRejected || errors.As(err, new(unplacedError))):
		last := len(spec.Placement.Constraints) - 1
		spec.Placement.Constraints = slices.Delete(spec.Placement.Constraints, last, last+1)
		p.isPreferring = false
		return true
	}
	return false
}

// resubmit gives a job the amended spec, with which the managers create another task.
func (r *Runner) resubmit(ctx context.Context, p *plan, jobID string) error {
	job, err := command.ResolveAs[*api.Service](ctx, r.Client, kinds.Service(), jobID)
	if err != nil {
		return err
	}
	request := &api.UpdateServiceRequest{ServiceID: jobID, ServiceVersion: &job.Meta.Version, Spec: p.spec}
	_, err = r.Client.Control().UpdateService(ctx, request)
	return err
}
