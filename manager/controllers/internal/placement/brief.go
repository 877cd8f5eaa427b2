package placement

import (
	"iter"

	"github.com/gogo/protobuf/types"
	"google.golang.org/protobuf/encoding/protowire"

	"holdfast/api"
	"holdfast/manager/state/store"
)

// Tasks yields all tasks, with what a host needs to know of them: the rest is missing in most. Decoding many tasks as a whole takes ten times
// as long.
func Tasks(tx store.ReadTx) iter.Seq[*api.Task] {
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
			if !brief(t, e.Data) || weight(t) > 0 {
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

// brief decodes where an encoded task runs, whether it is to run, and whether it has run. It returns false if the task takes more of its node than a place, or is
// not valid.
func brief(t *api.Task, data []byte) bool {
	return fields(data, func(number protowire.Number, value []byte, n uint64) bool {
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
			return lacks(value, specResources)
		case taskEndpoint:
			return lacks(value, endpointPorts)
		case taskRunning:
			t.RunningAt = &types.Timestamp{} // only whether it has run matters
		case taskMoves:
			return n == 0
		}
		return true
	})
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
