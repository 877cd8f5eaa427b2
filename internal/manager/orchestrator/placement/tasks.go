package placement

import (
	"fmt"
	"iter"
	"slices"

	"holdfast/api"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state/store"
)

// Tasks yields all tasks.
func Tasks(tx store.ReadTx) iter.Seq[*api.Task] { return findTasks(tx, store.All()) }

// ServiceTasks returns all tasks of a service.
func ServiceTasks(tx store.ReadTx, serviceID string) []*api.Task {
	return slices.Collect(findTasks(tx, store.ByServiceID(serviceID)))
}

// findTasks yields the tasks that match a selector. What they have copied from their services is decoded once, and shared: a decoded spec
// can take ten times the memory of an encoded one, which is all that the task limit counts.
func findTasks(tx store.ReadTx, by store.By) iter.Seq[*api.Task] {
	all, ok := store.Tasks.Encoded(tx, by, "")
	if !ok { // the view has some tasks only decoded
		tasks, err := store.Tasks.Find(tx, by)
		if err != nil { // impossible: tasks have these indexes
			panic(fmt.Sprintf("placement: %v", err))
		}
		return tasks
	}
	return func(yield func(*api.Task) bool) {
		var d task.Decoder
		for e := range all {
			if !yield(d.DecodeStored(e.ID, e.Data)) {
				return
			}
		}
	}
}
