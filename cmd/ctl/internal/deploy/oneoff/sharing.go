package oneoff

import (
	"cmp"
	"context"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/errkind"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/servicespec"
	"holdfast/internal/orchestration/localdata"
	"holdfast/internal/orchestration/progress"
	"holdfast/internal/orchestration/servicelabel"
	"holdfast/internal/orchestration/task"
)

// stopPatience is how long a command waits for a stopping task to release its volume.
const stopPatience = 15 * time.Second

// checkSharing fails if a task of any service writes to a volume or a bind mount to which the job can write too.
func (r *Runner) checkSharing(ctx context.Context, p *plan) error {
	job := &p.spec.Task
	if hasWritableMount := task.WriteToSameVolume(job, job); p.isShared || !hasWritableMount {
		return nil
	}

	for began := time.Now(); ; {
		t, m, err := r.findWriter(ctx, p)
		if err != nil || t == nil {
			return err
		}
		if !p.isStopping(t) || time.Since(began) > stopPatience {
			return p.refuseSharing(t, m)
		}
		if err := pause(ctx); err != nil {
			return err
		}
	}
}

// findWriter returns a task that writes to a mount of the job, or nil. It prefers one that is not stopping.
func (r *Runner) findWriter(ctx context.Context, p *plan) (writer *api.Task, shared *api.Mount, _ error) {
	for o, err := range command.Find(ctx, r.Client, kinds.Task(), &holdfast.ListRequest{}) {
		if err != nil {
			return nil, nil, err
		}
		t, _ := o.(*api.Task)
		if m := sharedMount(&p.spec.Task, p.at, t); m != nil && (writer == nil || p.isStopping(writer)) {
			writer, shared = t, m
		}
	}
	return writer, shared, nil
}

// isStopping reports whether a task is about to stop. Right after a scaling to zero, its desired state may still be running.
func (p *plan) isStopping(t *api.Task) bool {
	hasStoppedService := t.ServiceID == p.service.ID && progress.IsStopped(p.service)
	return !task.Wanted(t) || hasStoppedService
}

func (p *plan) refuseSharing(t *api.Task, m *api.Mount) error {
	refusal := errkind.New(errkind.Refused, "the command would share %s with the task %s, and both can write to it",
		m.Source, kinds.TaskName(t))

	switch service := t.ServiceAnnotations; {
	case p.isStopping(t):
		return refusal.WithHint("that task is stopping, so try again when it has stopped, or add --share-volumes")
	case service.Labels[servicelabel.OneOff] != "":
		return refusal.WithHint("wait until that command has ended, or stop it: ctl service rm %s", service.Name)
	default:
		return refusal.WithHint("stop the service %s first, or add --share-volumes", service.Name)
	}
}

// WarnOfWriters warns of each one-off command that has the volumes of a service to itself, if the service's name passes a test. It is for
// rollbacks, which the managers let through.
func WarnOfWriters(ctx context.Context, env *command.Env, c *client.Client, isAffected func(service string) bool) {
	labels := map[string]string{servicelabel.OneOff: ""}
	jobs, _ := command.FindAs[*api.Service](ctx, c, kinds.Service(), holdfast.Selector{Labels: labels}) // nothing may block a rollback

	for _, job := range jobs {
		a, spec := job.Spec.Annotations, &job.Spec.Task
		isExclusive := a.Labels[servicelabel.OneOffShares] == "" && task.WriteToSameVolume(spec, spec)
		if service := a.Labels[servicelabel.OneOff]; isExclusive && servicespec.JobRuns(job) && isAffected(service) {
			env.Notef("warning: the one-off command %s still writes to the volumes of %s, and a rollback can start that service beside it",
				a.Name, service)
		}
	}
}

// sharedMount returns a mount of the job to which a task writes too, or nil.
func sharedMount(job *api.TaskSpec, at place, t *api.Task) *api.Mount {
	// A task that waits for its restart counts, because it would start while the command runs.
	mayRun := task.Live(t) || task.OnNode(t)
	if !mayRun || len(t.Spec.GetContainer().GetMounts()) == 0 {
		return nil
	}

	theirs := t.Spec.Copy()
	values := newTemplateValues(t.ServiceID, t.ServiceAnnotations, place{slot: t.Slot, nodeID: t.NodeID})
	for _, m := range theirs.GetContainer().Mounts {
		m.Source, _ = values.expand(m.Source) // a source that cannot be expanded is compared as it is
	}

	mayShareNode := at.nodeID == "" || at.nodeID == cmp.Or(t.NodeID, localdata.HomeOf(t).NodeID)
	for _, m := range job.GetContainer().Mounts {
		ours := &api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: &api.ContainerSpec{Mounts: []*api.Mount{m}}}}
		spansNodes := m.Type != api.Mount_BIND && !task.HasLocalVolume(ours)
		if (mayShareNode || spansNodes) && task.WriteToSameVolume(ours, theirs) {
			return m
		}
	}
	return nil
}
