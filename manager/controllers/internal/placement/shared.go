package placement

import (
	"fmt"

	"holdfast/api"
	"holdfast/internal/task"
	"holdfast/manager/state/store"
)

// ServiceTasks returns all tasks of a service, complete. What they have copied from the service is decoded once, and shared: a decoded spec
// can take ten times the memory of an encoded one, which is all that the task limit counts.
func ServiceTasks(tx store.ReadTx, serviceID string) (tasks []*api.Task) {
	all, ok := store.Tasks.Encoded(tx, store.ByServiceID(serviceID), "")
	if !ok { // the view has some tasks only decoded
		tasks, err := store.Tasks.FindAll(tx, store.ByServiceID(serviceID))
		if err != nil { // impossible: tasks have that index
			panic(fmt.Sprintf("placement: %v", err))
		}
		return tasks
	}
	var d task.Decoder
	for e := range all {
		tasks = append(tasks, d.DecodeStored(e.ID, e.Data))
	}
	return tasks
}
