package reconcile

import (
	"cmp"
	"slices"
	"time"

	"holdfast/api"
	"holdfast/internal/task"
	"holdfast/manager/state/store"
)

// slot is where one task of a service runs at a time.
type slot struct {
	task.Slot
	tasks []*instance // the newest first
	// current is the task that stands for the slot, or nil if the slot is vacant. Older tasks that are still wanted are incumbents: they
	// run on until the current one takes over.
	current *instance
	// frozen means that the slot is a global service's on a node that is paused or down. It keeps its task, and gets no other.
	frozen bool
}

// instance is a task as it is to be after this pass.
type instance struct {
	*api.Task           // a shallow copy, with a SlotState of its own
	stored    *api.Task // nil for a new task
	node      *api.Node // nil if it has none, or if that was removed
	outdated  bool      // the service asks for something else now; set only for current tasks and incumbents
	deleted   bool
}

func (r *reconciler) loadSlots() {
	tasks := slices.Clone(r.Tasks)
	task.Sort(tasks)
	var s *slot
	for _, t := range tasks {
		if s == nil || s.Slot != task.SlotOf(t) {
			s = &slot{Slot: task.SlotOf(t)}
			r.slots = append(r.slots, s)
		}
		s.tasks = append(s.tasks, r.load(t))
	}
	if r.Service == nil {
		return
	}
	for _, s := range r.slots {
		r.adopt(s)
		for _, t := range s.tasks {
			if task.Current(t.Task) {
				s.current = cmp.Or(s.current, t)
				t.outdated = r.compareSpec(t)
			}
			if task.Live(t.Task) {
				t.SlotState.Exclusive = r.exclusive()
			}
		}
	}
}

func (r *reconciler) load(stored *api.Task) *instance {
	t := *stored
	t.SlotState = &api.SlotState{}
	if state := r.stateOf(stored); state != nil {
		*t.SlotState = *state
	}
	if t.AssignedAt == nil && t.Endpoint != nil && task.OnNode(stored) && !r.oldFormat() {
		t.AssignedAt = t.Meta.UpdatedAt // it is older than the format, and holds its virtual IPs and ports only with this field
	}
	return &instance{Task: &t, stored: stored, node: r.Cluster.Node(t.NodeID)}
}

// stateOf returns the state of a task, or nil if that is unknown.
func (r *reconciler) stateOf(t *api.Task) *api.SlotState {
	return cmp.Or(t.SlotState, r.Remembered[t.ID])
}

// incumbent returns the oldest task that runs on until the current one takes over, or nil.
func (s *slot) incumbent() *instance {
	for _, t := range slices.Backward(s.tasks) {
		if t != s.current && task.Live(t.Task) {
			return t
		}
	}
	return nil
}

// serving returns the task that does the slot's work, as far as the managers know, or nil.
func (s *slot) serving() *instance {
	for _, t := range s.tasks {
		if task.Wanted(t.Task) && t.runs() {
			return t
		}
	}
	return nil
}

// runs reports whether a task is known to run. On a node that is down, its state is only the last report.
func (t *instance) runs() bool { return task.Running(t.Task) && t.node != nil && !isDown(t.node) }

// mayRun reports whether a task may have a running container now or soon.
func (t *instance) mayRun() bool {
	return task.OnNode(t.Task) && t.node != nil && !task.Held(t.Task) && !t.SlotState.Withdrawn && !task.AwaitsVolumes(t.Task)
}

// mayHaveStarted reports whether a task's container may have been started.
func (t *instance) mayHaveStarted() bool {
	return task.Assigned(t.Task) && !task.Held(t.Task) && !task.Pruned(t.Task) && !task.AwaitsVolumes(t.Task)
}

// hasRun reports whether a task's container has worked. A short one may be complete before it was reported as running.
func (t *instance) hasRun() bool {
	return t.RunningAt != nil || task.Running(t.Task) || task.Complete(t.Task)
}

// endedAt returns when a task has ended. Other controllers do not record that; their tasks hardly change afterwards.
func (t *instance) endedAt() time.Time { return store.Time(cmp.Or(t.EndedAt, t.Meta.UpdatedAt)) }

// ranFor returns for how long a task that has ended was running.
func (t *instance) ranFor() time.Duration {
	if t.RunningAt == nil {
		return 0
	}
	return t.endedAt().Sub(store.Time(t.RunningAt))
}

func isDown(n *api.Node) bool { return n != nil && n.Status.State == api.NodeStatus_DOWN }

func isDrained(n *api.Node) bool { return n != nil && n.Spec.Availability == api.NodeSpec_DRAIN }
