package placement

import (
	"iter"

	"github.com/gogo/protobuf/types"
	"google.golang.org/protobuf/encoding/protowire"

	"holdfast/api"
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
	valid := fields(data, func(number protowire.Number, value []byte, n uint64) bool {
		switch number {
		case taskService:
			t.ServiceID = string(value)
		case taskNode:
			t.NodeID = string(value)
		case taskDesired:
			t.DesiredState = api.TaskState(n) //nolint:gosec // an enum
		case taskStatus:
			return fields(value, func(number protowire.Number, _ []byte, n uint64) bool {
				if number == statusState {
					t.Status.State = api.TaskState(n) //nolint:gosec // an enum
				}
				return true
			})
		case taskSpec:
			plain = plain && lacks(value, specResources)
		case taskEndpoint:
			plain = plain && lacks(value, endpointPorts)
		case taskRunning:
			t.RunningAt = &types.Timestamp{} // only whether it has run matters
		case taskMoves:
			plain = plain && n == 0
		}
		return true
	})
	return valid && plain
}

// lacks reports whether an encoded message is valid, and does not have a field.
func lacks(data []byte, field protowire.Number) bool {
	return fields(data, func(number protowire.Number, _ []byte, _ uint64) bool { return number != field })
}

// fields calls fn for each field of an encoded message, with its bytes or its number, until fn returns false. It returns false then, and if the
// message is not valid.
func fields(data []byte, fn func(number protowire.Number, value []byte, n uint64) bool) bool {
	for len(data) > 0 {
		number, kind, size := protowire.ConsumeTag(data)
		if size < 0 {
			return false
		}
		data = data[size:]
		var value []byte
		var n uint64
		switch kind {
		case protowire.BytesType:
			value, size = protowire.ConsumeBytes(data)
		case protowire.VarintType:
			n, size = protowire.ConsumeVarint(data)
		default:
			size = protowire.ConsumeFieldValue(number, kind, data)
		}
		if size < 0 || !fn(number, value, n) {
			return false
		}
		data = data[size:]
	}
	return true
}
