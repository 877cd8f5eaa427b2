package reconcile

import (
	"cmp"
	"slices"

	"holdfast/api"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/servicespec"
)

// classifier is stage 1. It makes a draft of each task, groups the drafts by their slots, and finds the current and the outdated ones.
type classifier struct {
	service *api.Service // nil if it was removed
	spec    *serviceSpec
	homes   *homes
	clock   clock
	cluster Cluster
}

func (c classifier) classify(tasks, namesakes []*api.Task) *slotTable {
	table := &slotTable{all: c.group(tasks), namesakes: c.groupNamesakes(namesakes)}
	if c.service == nil { // all tasks are removed, so none is current
		return table
	}
	for _, s := range table.all {
		c.adopt(s)
		for _, t := range s.tasks {
			if task.Current(t.Task) {
				s.current = cmp.Or(s.current, t) // the newest comes first, and the others are incumbents
				t.outdated = c.isOutdated(t)
				t.lacksSuccessor = t.outdated && s.rejects(&c.service.Spec.Task)
			}
			// The task itself says whether it is exclusive, since that still matters after its service was removed.
			if task.Live(t.Task) {
				t.SlotState.Exclusive = c.spec.exclusive()
			}
		}
		s.linkOriginal()
	}
	return table
}

// group returns the slots that have any task, in order.
func (c classifier) group(tasks []*api.Task) (slots []*slot) {
	tasks = slices.Clone(tasks)
	task.Sort(tasks)
	var s *slot
	for _, t := range tasks {
		if s == nil || s.Slot != task.SlotOf(t) {
			s = &slot{Slot: task.SlotOf(t)}
			slots = append(slots, s)
		}
		s.tasks = append(s.tasks, c.draftOf(t))
	}
	return slots
}

// groupNamesakes returns the value for slotTable.namesakes.
func (c classifier) groupNamesakes(tasks []*api.Task) map[string][]*draft {
	found := map[string][]*draft{}
	for _, stored := range tasks {
		t := c.draftOf(stored)
		t.remove(c.clock) // the pass for their own service may still have to do that
		if t.mayRun() {
			found[""] = append(found[""], t)
			found[t.NodeID] = append(found[t.NodeID], t)
		}
	}
	return found
}

func (c classifier) draftOf(stored *api.Task) *draft {
	t := *stored
	t.SlotState = &api.SlotState{}
	if stored.SlotState != nil {
		*t.SlotState = *stored.SlotState
	}
	// A task that another scheduler has assigned lacks AssignedAt, and holds its virtual IPs and ports only with this field.
	if t.AssignedAt == nil && t.Endpoint != nil && task.OnNode(stored) {
		t.AssignedAt = t.Meta.UpdatedAt
	}
	return &draft{Task: &t, stored: stored, node: c.cluster.Node(t.NodeID)}
}

// isOutdated reports whether a task must be replaced because the spec of its service has changed.
func (c classifier) isOutdated(t *draft) bool {
	// A job's work that has begun is not interrupted. The next run gets the new spec.
	mayHaveBegun := t.Status.State >= api.TaskState_STARTING || c.spec.mustNotRepeat(t)
	if c.spec.isJob() && mayHaveBegun {
		return false
	}
	// The comparison is with the spec as the user gave it, because tasks are made from that.
	want := &c.service.Spec
	if !servicespec.SameWork(&t.Spec, &want.Task) {
		return true
	}
	// New credentials matter only to a task that could not pull its image.
	rejected := t.Status.State == api.TaskState_REJECTED
	if rejected && !t.Spec.GetContainer().GetPullOptions().Equal(want.Task.GetContainer().GetPullOptions()) {
		return true
	}
	// A task gets the service's ports with its node, unless it keeps those of an earlier spec.
	hasPorts := task.Assigned(t.Task) || t.Endpoint != nil
	if hasPorts && !task.HasPortsOf(c.service, t.Task) {
		return true
	}
	return !c.acceptPlacement(t, want.Task.Placement)
}

// acceptPlacement reports whether a task can stay under its service's present placement. If that has changed, and the task's node meets it,
// the task records it: a later change of the node must not look like a change of the spec.
func (c classifier) acceptPlacement(t *draft, want *api.Placement) bool {
	bothEmpty := t.placement().Size()+want.Size() == 0
	switch {
	case bothEmpty || t.placement().Equal(want):
		return true
	case !task.Assigned(t.Task): // the scheduler would look for a node by the earlier placement
		return false
	case t.node == nil: // it is evicted anyway
		return true
	case c.cluster.Evicts(t.node, want):
		return false
	}
	t.SlotState.Placement = cmp.Or(want, &api.Placement{})
	return true
}
