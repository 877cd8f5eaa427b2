package orchestrator

import (
	"testing"
	"time"

	"holdfast/api"
	"holdfast/internal/manager/leader"
	"holdfast/internal/manager/orchestrator/reconcile"
	"holdfast/manager/state"
	"holdfast/manager/state/store/storetest"
)

// Only the progress of many new tasks waits, and not for long.
func TestAgendaIsPatient(t *testing.T) {
	for name, c := range map[string]struct {
		change func(in *reconcile.Input, next *api.Task)
		waits  bool
	}{
		"many tasks start": {func(*reconcile.Input, *api.Task) {}, true},
		"few tasks start":  {change: func(in *reconcile.Input, _ *api.Task) { in.Tasks = in.Tasks[:manyStarting] }},
		"one fails":        {change: func(_ *reconcile.Input, next *api.Task) { next.Status.State = api.TaskState_FAILED }},
		"one is held":      {change: func(in *reconcile.Input, _ *api.Task) { in.Tasks[1].DesiredState = api.TaskState_READY }},
		"a slot has two":   {change: func(in *reconcile.Input, _ *api.Task) { in.Service.Spec.GetReplicated().Replicas-- }},
		"an update": {change: func(in *reconcile.Input, _ *api.Task) {
			in.Service.UpdateStatus = &api.UpdateStatus{State: api.UpdateStatus_UPDATING}
		}},
	} {
		const replicas = 1000
		in := reconcile.Input{Service: &api.Service{ID: "s"}, Now: time.Unix(1, 0)}
		in.Service.Spec.Mode = &api.ServiceSpec_Replicated{Replicated: &api.ReplicatedService{Replicas: replicas}}
		for range replicas {
			in.Tasks = append(in.Tasks, &api.Task{ServiceID: "s", DesiredState: api.TaskState_RUNNING})
		}
		next := in.Tasks[0].Copy()
		next.Status.State = api.TaskState_RUNNING
		c.change(&in, next)

		a, tx := newAgenda(), storetest.New(t).Root()
		a.reconciled("s", in, reconcile.Result{})
		a.observe(tx, leader.Changes{Objects: []state.Change{{Old: in.Tasks[0], New: next}}}, in.Now)
		_, atOnce := a.next()
		a.observe(tx, leader.Changes{}, in.Now.Add(maxPatience))
		if _, later := a.next(); atOnce == c.waits || later != c.waits {
			t.Errorf("%s: reconciled at once: %v, later: %v", name, atOnce, later)
		}
	}
}
