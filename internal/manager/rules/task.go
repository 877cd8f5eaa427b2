package rules

import (
	"cmp"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/manager/rules/olderclient"
	"holdfast/internal/manager/rules/validate"
	"holdfast/internal/model/errcode"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state/store"
)

// CreateTask creates a task. Its service and node must exist.
func CreateTask(tx *store.Tx, t *api.Task) (*api.Task, error) {
	if t == nil {
		return nil, errcode.Empty.At("task")
	}
	if s := store.Services.Get(tx, t.ServiceID); s != nil {
		c := *t
		KeepCredentials(&c.Spec, &s.Spec.Task)
		t = &c
	}
	err := validate.First(
		func() error { return checkTask(t) },
		func() error { return checkFormat(tx, t) },
		func() error { return checkTaskSpec(tx, "spec", &t.Spec, false) },
		func() error { return checkTaskPlace(tx, t, &api.Task{}) },
	)
	if err != nil {
		return nil, errkind.Naming(err, store.Tasks.Noun(), kinds.TaskName(t))
	}
	return store.Tasks.Create(tx, t)
}

// UpdateTask replaces a task, whose version must be the current one. The task's service cannot be changed.
func UpdateTask(tx *store.Tx, t *api.Task) (*api.Task, error) {
	if t == nil {
		return nil, errcode.Empty.At("task")
	}
	old, err := get(tx, store.Tasks, t.ID)
	if err != nil {
		return nil, err
	}
	c := *t
	KeepCredentials(&c.Spec, &old.Spec)
	// A client that does not know these fields sends the task back without them.
	c.AssignedAt, c.SlotState = cmp.Or(c.AssignedAt, old.AssignedAt), olderclient.KeptSlotState(tx, old.SlotState, c.SlotState)
	c.VolumeWait = cmp.Or(c.VolumeWait, old.VolumeWait) // only the volume controller lets a task use its volumes
	c.StartedLate = cmp.Or(c.StartedLate, old.StartedLate)
	if task.Ended(&c) && !task.Ended(old) && c.EndedAt == nil { // restart delays count from it
		c.EndedAt = store.Timestamp(tx.Now())
	}
	t = &c
	err = validate.First(
		func() error { return checkTask(t) },
		func() error { return checkFormat(tx, t) },
		func() error {
			if t.Spec.Equal(&old.Spec) { // an unchanged spec may refer to objects that were removed
				return nil
			}
			return checkTaskSpec(tx, "spec", &t.Spec, false)
		},
		func() error {
			if t.ServiceID != old.ServiceID {
				return errcode.Immutable.At("service_id")
			}
			return checkTaskPlace(tx, t, old)
		},
	)
	if err != nil {
		return nil, errkind.Naming(err, store.Tasks.Noun(), t.ID)
	}
	return store.Tasks.Update(tx, t)
}

// RemoveTask removes a task.
func RemoveTask(tx *store.Tx, id string) (*api.Task, error) {
	if _, err := get(tx, store.Tasks, id); err != nil {
		return nil, err
	}
	return store.Tasks.Delete(tx, id)
}

// checkTask checks the fields of a task except its spec.
func checkTask(t *api.Task) error {
	return validate.First(
		func() error { return validate.Labels("annotations", &t.Annotations) },
		func() error { return validate.Labels("service_annotations", &t.ServiceAnnotations) },
		func() error { return validate.Enum("desired_state", t.DesiredState, api.TaskState_name) },
		func() error { return validate.Enum("status.state", t.Status.State, api.TaskState_name) },
	)
}

// checkTaskPlace checks that the service and the node of a task exist, unless they are the same as in old.
func checkTaskPlace(tx store.ReadTx, t, old *api.Task) error {
	if t.ServiceID != old.ServiceID && store.Services.Get(tx, t.ServiceID) == nil {
		return errkind.Field("service_id", "service %s not found", t.ServiceID)
	}
	if t.NodeID != "" && t.NodeID != old.NodeID && store.Nodes.Get(tx, t.NodeID) == nil {
		return errkind.Field("node_id", "node %s not found", t.NodeID)
	}
	return nil
}
