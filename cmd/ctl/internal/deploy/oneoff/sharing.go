package oneoff

import (
	"cmp"
	"context"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/errkind"
	"holdfast/internal/model/kinds"
	"holdfast/internal/orchestration/localdata"
	"holdfast/internal/orchestration/task"
)

// checkSharing fails if a task of any service writes to a volume or a bind mount to which the job can write too.
func (r *Runner) checkSharing(ctx context.Context, p *plan) error {
	job := &p.spec.Task
	if hasWritableMount := task.WriteToSameVolume(job, job); p.isShared || !hasWritableMount {
		return nil
	}

	for o, err := range command.Find(ctx, r.Client, kinds.Task(), &holdfast.ListRequest{}) {
		if err != nil {
			return err
		}
		t, _ := o.(*api.Task)
		if m := sharedMount(job, p.at, t); m != nil {
			return errkind.New(errkind.Refused, "the command would share %s with the task %s, and both can write to it",
				m.Source, kinds.TaskName(t)).WithHint("stop the service %s first, or add --share-volumes", t.ServiceAnnotations.Name)
		}
	}
	return nil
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
