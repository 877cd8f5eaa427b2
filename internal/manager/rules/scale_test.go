package rules_test

import (
	"testing"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/internal/manager/rules"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// stored changes a service past the rules, as the controllers do, or as an earlier release did.
func (w *world) stored(s *api.Service, change func(*api.Service)) *api.Service {
	w.t.Helper()
	s = s.Copy()
	change(s)
	w.must(func(tx *store.Tx) (err error) {
		s, err = store.Services.Update(tx, s)
		return err
	})
	return s
}

func fiveReplicas(s *api.ServiceSpec) { s.GetReplicated().Replicas = 5 }

func TestScalingResumesNoUpdate(t *testing.T) {
	emptyParts := func(s *api.ServiceSpec) {
		s.Endpoint, s.Task.Placement, s.Task.Resources = &api.EndpointSpec{}, &api.Placement{}, &api.ResourceRequirements{}
	}
	placed := func(s *api.ServiceSpec) { s.Task.Placement = &api.Placement{MaxReplicas: 1} }
	for name, c := range map[string]struct {
		state  api.UpdateStatus_UpdateState
		change func(*api.ServiceSpec)
		kept   bool
	}{
		"under way":         {api.UpdateStatus_UPDATING, fiveReplicas, true},
		"paused":            {api.UpdateStatus_PAUSED, fiveReplicas, true},
		"rollback":          {api.UpdateStatus_ROLLBACK_STARTED, fiveReplicas, true},
		"paused rollback":   {api.UpdateStatus_ROLLBACK_PAUSED, fiveReplicas, true},
		"with empty parts":  {api.UpdateStatus_PAUSED, both(fiveReplicas, emptyParts), true},
		"another placement": {api.UpdateStatus_PAUSED, both(fiveReplicas, placed), false},
		"completed":         {api.UpdateStatus_COMPLETED, fiveReplicas, false},
	} {
		w := newWorld(t).withPresentFormat()
		old := w.stored(w.service(serviceSpec("web")), func(s *api.Service) {
			s.PreviousSpec, s.UpdateStatus, s.Homes = s.Spec.Copy(), &api.UpdateStatus{State: c.state}, []*api.SlotHome{{Slot: 3}}
			s.Spec.Task.GetContainer().Image = "bad"
		})
		var status *api.UpdateStatus
		previous := &old.Spec
		if c.kept {
			status, previous = old.UpdateStatus.Copy(), serviceSpec("web")
			status.Dismissed = progress.HasFailed(status) // no failing task is left
			fiveReplicas(previous)
		}
		s, err := w.updateService(old, c.change)
		if err != nil || !s.UpdateStatus.Equal(status) || s.Spec.GetReplicated().Replicas != 5 {
			t.Fatalf("%s: got %v, %v", name, s, err)
		}
		if s, err = w.rollback(s); err != nil || !s.Spec.Equal(previous) || len(s.Homes) != 1 {
			t.Errorf("%s: rolled back to %v, %v", name, s, err)
		}
	}
}

// writeAll creates the objects that have no ID, and updates the others.
func writeAll(objects ...state.Object) func(*store.Tx) error {
	return func(tx *store.Tx) (err error) {
		for _, o := range objects {
			if o.GetID() == "" {
				_, err = rules.Create(tx, o)
			} else {
				_, err = rules.Update(tx, o, false)
			}
			if err != nil {
				return err
			}
		}
		return nil
	}
}

func TestOlderClientResumes(t *testing.T) {
	w := newWorld(t).withPresentFormat()
	s := w.stored(w.service(serviceSpec("web")), func(s *api.Service) {
		s.Homes, s.UpdateStatus = []*api.SlotHome{{Slot: 3}}, &api.UpdateStatus{State: api.UpdateStatus_PAUSED, PausedByUser: true}
	}).Copy()
	s.Homes, s.UpdateStatus.State = nil, api.UpdateStatus_UPDATING
	w.must(writeAll(s))
	if got := store.Services.Get(w.Root(), s.ID); len(got.Homes) != 1 || got.UpdateStatus.PausedByUser {
		t.Errorf("got %v", got)
	}
}

func TestScalingDismissesFailedUpdate(t *testing.T) {
	failed := api.UpdateStatus{State: api.UpdateStatus_PAUSED}
	held := api.UpdateStatus{State: api.UpdateStatus_PAUSED, Canary: &api.CanaryStatus{HeldAt: types.TimestampNow()}}
	for name, c := range map[string]struct {
		status   api.UpdateStatus
		newTask  api.TaskState
		replicas uint64
		want     bool
	}{
		"to zero":              {failed, api.TaskState_FAILED, 0, true},
		"the new task runs":    {failed, api.TaskState_RUNNING, 5, true},
		"the new task is down": {failed, api.TaskState_FAILED, 5, false},
		"paused by a user":     {api.UpdateStatus{State: api.UpdateStatus_PAUSED, PausedByUser: true}, api.TaskState_RUNNING, 0, false},
		"held canaries":        {held, api.TaskState_RUNNING, 0, false},
	} {
		w := newWorld(t).withPresentFormat()
		old := w.stored(w.service(serviceSpec("web")), func(s *api.Service) {
			s.UpdateStatus, s.Spec.Task.GetContainer().Image = &c.status, "bad"
		})
		w.must(func(tx *store.Tx) error {
			for slot, spec := range []api.TaskSpec{serviceSpec("web").Task, old.Spec.Task} {
				one := &api.Task{ServiceID: old.ID, Slot: uint64(slot + 1), Spec: spec, DesiredState: api.TaskState_RUNNING}
				one.Status.State = []api.TaskState{api.TaskState_RUNNING, c.newTask}[slot]
				if _, err := store.Tasks.Create(tx, one); err != nil {
					return err
				}
			}
			return nil
		})
		s, err := w.updateService(old, func(s *api.ServiceSpec) { s.GetReplicated().Replicas = c.replicas })
		if err != nil || s.UpdateStatus.GetState() != api.UpdateStatus_PAUSED || s.UpdateStatus.Dismissed != c.want {
			t.Errorf("%s: got %v, %v", name, s.GetUpdateStatus(), err)
		}
	}
}
