package stackapi_test

import (
	"testing"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/manager/rules/jobrun"
	"holdfast/internal/model/servicespec"
	"holdfast/manager/state/store"
)

// control changes a service as the controllers do.
func (w *swarm) control(name string, change func(*api.Service)) {
	s := w.service(name).Copy()
	change(s)
	w.update(func(tx *store.Tx) error {
		_, err := store.Services.Update(tx, s)
		return err
	})
}

func TestJobIsDeployedAgain(t *testing.T) {
	same, other := shop(set{"job": "a"}, job), shop(set{"web": "a"})
	other.KeepOthers = true
	for name, c := range map[string]struct {
		outcome api.JobRun_Outcome
		next    *holdfast.DeployRequest
		runs    bool
	}{
		"failed":           {api.JobRun_FAILED, same, true},
		"complete":         {api.JobRun_COMPLETE, same, false},
		"not in the files": {api.JobRun_FAILED, other, false},
	} {
		w := newSwarm(t, true, true)
		w.deploy(same)
		w.control("shop_job", func(s *api.Service) { jobrun.End(s, c.outcome, "", time.Now()) })
		w.deploy(c.next)
		if s := w.service("shop_job"); servicespec.JobRuns(s) != c.runs {
			t.Errorf("%s: the runs are %v", name, s.JobRuns)
		}
	}
}

// The number of replicas in a file differs from the service's after any scaling, so it says nothing about what the user wants.
func TestDeploymentWithOtherReplicasRetries(t *testing.T) {
	w := newSwarm(t, true, true)
	w.deploy(shop(set{"web": "good"}))
	w.deploy(shop(set{"web": "bad"}))
	w.control("shop_web", func(s *api.Service) { s.UpdateStatus = &api.UpdateStatus{State: api.UpdateStatus_PAUSED} })
	w.deploy(shop(set{"web": "bad"}, func(s *api.ServiceSpec) { s.GetReplicated().Replicas = 3 }))
	s := w.service("shop_web")
	if s.UpdateStatus.GetState() != api.UpdateStatus_UPDATING || s.PreviousSpec.Task.GetContainer().Image != "good" {
		t.Errorf("got %v", s)
	}
}
