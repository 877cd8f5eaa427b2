package reconcile

import (
	"cmp"

	"holdfast/api"
	"holdfast/internal/kinds"
	"holdfast/internal/task"
)

// compareSpec reports whether a task must be replaced because the spec of its service has changed. If only the placement has changed, and
// the task's node meets the new one, it notes that: a later change of the node must not look like a change of the spec.
func (r *reconciler) compareSpec(t *instance) (outdated bool) {
	want := &r.Service.Spec
	if r.isJob() && !r.followsSpec(t) {
		return false
	}
	if !kinds.SameWork(&t.Spec, &want.Task) {
		return true
	}
	// New credentials matter only to a task that could not pull its image.
	if t.Status.State == api.TaskState_REJECTED && !t.Spec.GetContainer().GetPullOptions().Equal(want.Task.GetContainer().GetPullOptions()) {
		return true
	}
	samePlacement := t.placement().Equal(want.Task.Placement) || t.placement().Size()+want.Task.Placement.Size() == 0
	// A task gets the service's ports with its node, unless it keeps those of an earlier spec.
	hasPorts := task.Assigned(t.Task) || t.Endpoint != nil
	if hasPorts && !kinds.SamePorts(t.Endpoint.GetSpec(), want.Endpoint) {
		return true
	}
	if !task.Assigned(t.Task) {
		return !samePlacement
	}
	if samePlacement || t.node == nil {
		return false
	}
	if r.Cluster.Evicts(t.node, want.Task.Placement) {
		return true
	}
	t.SlotState.Placement = cmp.Or(want.Task.Placement, &api.Placement{})
	return false
}

// followsSpec reports whether a job's task is replaced if the spec changes during its run. Work that has begun is not interrupted.
func (r *reconciler) followsSpec(t *instance) bool {
	return t.Status.State < api.TaskState_STARTING && !r.mustNotRepeat(t)
}

// placement returns the newest placement that a task's node has met.
func (t *instance) placement() *api.Placement { return cmp.Or(t.SlotState.Placement, t.Spec.Placement) }
