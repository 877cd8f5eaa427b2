package controllers_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/manager/state/store"
)

// era is a state of the cluster and of the service web that decides which defaults the service has.
type era struct {
	name     string
	format   uint32
	recorded bool // in the service
	pending  bool // the leader has raised the format, and has not recorded it yet
	legacy   bool
}

func eras() []era {
	return []era{
		{name: "format 2", format: 2, legacy: true},
		{name: "just raised", format: store.Format, pending: true, legacy: true},
		{name: "recorded", format: store.Format, recorded: true, legacy: true},
		{name: "format 3", format: 3},
		{name: "new service", format: store.Format},
	}
}

// world returns a world with the service web and the node a. Its controllers run, and no engine has acted yet.
func (e era) world(t *testing.T, spec func(*api.ServiceSpec)) *world {
	w := newStore(t, "a")
	w.service("web", spec)
	w.update(func(tx *store.Tx) error {
		c, s := store.ClusterOf(tx).Copy(), store.Services.Get(tx, "web").Copy()
		c.Format, s.LegacyDefaults = e.format, e.recorded
		if e.pending {
			c.LegacyDefaultsUntil = tx.Revision()
		}
		if _, err := store.Clusters.Update(tx, c); err != nil {
			return err
		}
		_, err := store.Services.Update(tx, s)
		return err
	})
	t.Cleanup(w.run())
	synctest.Wait()
	return w
}

// Each scenario reports whether the service has behaved as in release 0.3.0.
func TestLegacyDefaults(t *testing.T) {
	off := types.DurationProto(0)
	for name, c := range map[string]struct {
		spec     func(*api.ServiceSpec)
		override func(*api.ServiceSpec) // turns the behavior off
		isLegacy func(*world) bool
	}{
		"restart backoff": {plain, func(s *api.ServiceSpec) { s.RestartMaxDelay = off }, backsOff},
		"progress deadline": {
			func(s *api.ServiceSpec) {
				s.Update = &api.UpdateConfig{Parallelism: 1, FailureAction: api.UpdateConfig_ROLLBACK}
			},
			func(s *api.ServiceSpec) { s.Update.ProgressDeadline = off },
			rollsBackStalledUpdate,
		},
		"start deadline": {plain, func(s *api.ServiceSpec) { s.StartDeadline = off }, leavesHangingPull},
		"home": {
			func(s *api.ServiceSpec) {
				s.Task.GetContainer().Mounts = []*api.Mount{{Type: api.Mount_VOLUME, Source: "data", Target: "/data"}}
			},
			nil, staysAtFailingHome,
		},
	} {
		for _, e := range eras() {
			t.Run(name+"/"+e.name, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					if got := c.isLegacy(e.world(t, c.spec)); got != e.legacy {
						t.Errorf("the service has the legacy default: %t, want %t", got, e.legacy)
					}
				})
			})
		}
		if c.override == nil {
			continue
		}
		t.Run(name+"/set by the user", func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := era{format: store.Format, recorded: true}.world(t, func(s *api.ServiceSpec) { c.spec(s); c.override(s) })
				if c.isLegacy(w) {
					t.Error("the legacy default has won")
				}
			})
		})
	}
}

func backsOff(w *world) bool {
	w.exit["app:1"] = api.TaskState_FAILED
	w.pass(4 * time.Minute)
	var attempts uint64
	for _, t := range w.tasks("web") {
		attempts = max(attempts, t.SlotState.GetAttempts())
	}
	return attempts < 10 // a constant delay allows more than 40
}

func rollsBackStalledUpdate(w *world) bool {
	w.settle()
	w.change("web", func(s *api.ServiceSpec) {
		s.Task.Resources = &api.ResourceRequirements{Reservations: &api.Resources{NanoCPUs: 100e9}}
	})
	w.pass(9 * time.Minute)
	if s := w.status("web"); s.GetState() != api.UpdateStatus_UPDATING {
		w.t.Errorf("before the deadline: %v", s)
	}
	w.pass(2 * time.Minute)
	return w.status("web").GetState() == api.UpdateStatus_ROLLBACK_COMPLETED
}

func leavesHangingPull(w *world) bool {
	w.report("web", api.TaskState_PREPARING)
	w.node("b", func(*api.Node) {})
	w.task("other", "b", api.TaskState_RUNNING) // only the missed deadline speaks for this node
	time.Sleep(29 * time.Minute)
	synctest.Wait()
	if n := len(w.tasks("web")); n != 1 {
		w.t.Errorf("before the deadline there are %d tasks", n)
	}
	time.Sleep(2 * time.Minute)
	w.settle()
	return w.running("web") == "1@b:app:1"
}

func staysAtFailingHome(w *world) bool {
	w.pass(2 * time.Minute)
	w.node("b", func(*api.Node) {})
	w.rejects["a"] = true
	w.crash("web", 1)
	w.pass(30 * time.Minute)
	return w.running("web") == ""
}
