package task

import "holdfast/api"

// Lost reports whether a task is on a node that is down, so that nobody knows what it does. node is the task's node, and may be nil.
func Lost(t *api.Task, node *api.Node) bool {
	return OnNode(t) && node.GetStatus().State == api.NodeStatus_DOWN
}

// Up reports whether a task is known to run. node is the task's node, and may be nil.
func Up(t *api.Task, node *api.Node) bool { return Running(t) && !Lost(t, node) }

// Starting reports whether an engine has accepted a task, and does not run it yet.
func Starting(t *api.Task) bool {
	return t.Status.State >= api.TaskState_ACCEPTED && t.Status.State < api.TaskState_RUNNING
}

// Unreplaced reports whether a task has ended, and no successor is planned. A followed swarm's tasks are never final, and neither is any
// task until the reconciler has seen the end. A task that has ended while it was held waits for its restart delay.
func Unreplaced(t *api.Task) bool {
	return Final(t) || Wanted(t) && Exited(t) && (!Held(t) || RunsOnce(t))
}

// RunsOnce reports whether a task has the restart condition none.
func RunsOnce(t *api.Task) bool {
	return t.Spec.Restart != nil && t.Spec.Restart.Condition == api.RestartPolicy_NONE
}

// Unsupported reports whether a task is held back because its spec asks for something that is not implemented.
func Unsupported(t *api.Task) bool {
	inFormat1 := t.Status.State == api.TaskState_NEW && t.Status.Err != "" && !Held(t)
	return t.SlotState.GetWait() == api.SlotState_UNSUPPORTED || inFormat1
}

// Parked reports whether a task only keeps the slot of a stopped service. It never gets an engine.
func Parked(t *api.Task) bool { return t.SlotState.GetWait() == api.SlotState_STOPPED }

// Reserved returns the sum of the reservations of those tasks that hold resources on their nodes.
func Reserved(tasks []*api.Task) (nanoCPUs, memory int64) {
	for _, t := range tasks {
		if OnNode(t) {
			reserved := t.Spec.Resources.GetReservations()
			nanoCPUs += reserved.GetNanoCPUs()
			memory += reserved.GetMemoryBytes()
		}
	}
	return nanoCPUs, memory
}
