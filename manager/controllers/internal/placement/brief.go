package placement

import (
	"iter"

	"github.com/gogo/protobuf/types"
	"google.golang.org/protobuf/encoding/protowire"

	"holdfast/api"
	"holdfast/internal/protofield"
	"holdfast/internal/task"
	"holdfast/manager/state/store"
)

// Tasks yields all tasks with their IDs, services, nodes and states. The rest may be missing: decoding many tasks as a whole takes ten
// times as long.
func Tasks(tx store.ReadTx) iter.Seq[*api.Task] {
	return scan(tx, func(*api.Task, bool) bool { return false })
}

// tasks yields all tasks, with what a cluster needs to know of them. Those for which whole is true are complete.
func (v *view) tasks(whole func(*api.Task) bool) iter.Seq[*api.Task] {
	return scan(v.tx, func(t *api.Task, plain bool) bool { return !plain && task.OnNode(t) || suspect(t) || whole(t) })
}

func scan(tx store.ReadTx, whole func(t *api.Task, plain bool) bool) iter.Seq[*api.Task] {
	return func(yield func(*api.Task) bool) {
		all, ok := store.Tasks.Encoded(tx, store.All(), "")
		if !ok { // the view has some tasks only decoded
			for o := range store.Tasks.After(tx, "") {
				if t, ok := o.(*api.Task); ok && !yield(t) {
					return
				}
			}
			return
		}
		for e := range all {
			t := &api.Task{ID: e.ID}
			if whole(t, brief(t, e.Data)) {
				t = store.Tasks.Get(tx, e.ID)
			}
			if !yield(t) {
				return
			}
		}
	}
}

// Fields of the API's messages.
const (
	taskSpec, taskService, taskNode, taskStatus, taskDesired, taskEndpoint, taskRunning, taskMoves = 3, 4, 6, 9, 10, 12, 1000, 1002
	specResources, statusState, endpointPorts                                                      = 2, 2, 2
)

// brief decodes where an encoded task runs, whether it is to run, and whether it has run. plain is false if the task may have
// reservations or ports, moves, or is not valid.
func brief(t *api.Task, data []byte) (plain bool) {
	plain = true
	for f, err := range protofield.All(data) {
		if err != nil {
			return false
		}
		switch f.Number {
		case taskService:
			t.ServiceID = string(f.Bytes)
		case taskNode:
			t.NodeID = string(f.Bytes)
		case taskDesired:
			t.DesiredState = api.TaskState(f.Varint) //nolint:gosec // an enum
		case taskStatus:
			state, valid := protofield.Last(f.Bytes, statusState)
			t.Status.State, plain = api.TaskState(state.Varint), plain && valid //nolint:gosec // an enum
		case taskSpec:
			plain = plain && lacks(f.Bytes, specResources)
		case taskEndpoint:
			plain = plain && lacks(f.Bytes, endpointPorts)
		case taskRunning:
			t.RunningAt = &types.Timestamp{} // only whether it has run matters
		case taskMoves:
			plain = plain && f.Varint == 0
		}
	}
	return plain
}

// lacks reports whether an encoded message is valid, and does not have a field.
func lacks(data []byte, field protowire.Number) bool {
	f, valid := protofield.Last(data, field)
	return valid && f.Raw == nil
}
