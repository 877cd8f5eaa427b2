package orchestrator_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/manager/state/store"
)

// An update that gets nowhere fails, and says what it waited for.
func TestProgressDeadline(t *testing.T) {
	const impossible = 100e9 // nanoseconds of processor time per second: no node has that
	for _, c := range []struct {
		name   string
		config api.UpdateConfig
		state  api.UpdateStatus_UpdateState
	}{
		{"pause", api.UpdateConfig{Parallelism: 1}, api.UpdateStatus_PAUSED},
		{"roll back", api.UpdateConfig{Parallelism: 1, FailureAction: api.UpdateConfig_ROLLBACK}, api.UpdateStatus_ROLLBACK_COMPLETED},
		{"continue", api.UpdateConfig{Parallelism: 1, FailureAction: api.UpdateConfig_CONTINUE}, api.UpdateStatus_UPDATING},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, "a")
				w.service("web", replicas(3))
				w.pass(time.Second)
				c.config.ProgressDeadline = types.DurationProto(time.Minute)
				w.change("web", func(s *api.ServiceSpec) {
					s.Update = &c.config
					s.Task.Resources = &api.ResourceRequirements{Reservations: &api.Resources{NanoCPUs: impossible}}
				})
				w.pass(50 * time.Second)
				if s := w.status("web"); s.GetState() != api.UpdateStatus_UPDATING {
					t.Errorf("before the deadline: %v", s)
				}
				w.pass(2 * time.Minute)
				s := w.status("web")
				if s.GetState() != c.state || w.running("web") != "1@a:app:1 2@a:app:1 3@a:app:1" ||
					!strings.Contains(s.GetMessage(), "no progress for 1m0s: no suitable node: 1 node is without enough free resources") {
					t.Errorf("%s, %v", w.running("web"), s)
				}
			})
		})
	}
}

// Pauses between tasks, and tasks that are watched, are no lack of progress.
func TestProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "a")
		w.service("web", replicas(3))
		w.settle()
		w.change("web", func(s *api.ServiceSpec) {
			s.Update = &api.UpdateConfig{
				Parallelism: 1, Delay: types.DurationProto(5 * time.Minute), Monitor: types.DurationProto(5 * time.Minute), ProgressDeadline: types.DurationProto(time.Minute),
			}
			image("app:2")(s)
		})
		w.pass(20 * time.Minute)
		if s := w.status("web"); s.GetState() != api.UpdateStatus_COMPLETED {
			t.Errorf("%s, %v", w.running("web"), s)
		}
	})
}

func (w *world) status(service string) *api.UpdateStatus {
	return store.Services.Get(w.store.Root(), service).UpdateStatus
}

// A node that does not get a task ready within the deadline of the service loses it to another one.
func TestStartDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newStore(t, "a")
		t.Cleanup(w.run())
		w.service("web", func(s *api.ServiceSpec) { s.StartDeadline = types.DurationProto(5 * time.Minute) })
		synctest.Wait()
		w.report("web", api.TaskState_PREPARING) // its engine pulls for ever
		w.node("b", func(*api.Node) {})
		w.node("c", func(*api.Node) {})
		w.task("other", "b", api.TaskState_RUNNING)
		w.task("other", "c", api.TaskState_RUNNING)
		time.Sleep(4 * time.Minute)
		synctest.Wait()
		if n := len(w.tasks("web")); n != 1 {
			t.Errorf("before the deadline there are %d tasks", n)
		}
		time.Sleep(2 * time.Minute)
		synctest.Wait()
		w.want("after the deadline", "web", "1@b:app:1")
	})
}

// report lets the engines report a state for all tasks of a service.
func (w *world) report(service string, s api.TaskState) {
	w.t.Helper()
	for _, t := range w.tasks(service) {
		w.update(func(tx *store.Tx) error {
			now := store.Tasks.Get(tx, t.ID).Copy()
			now.Status.State = s
			_, err := store.Tasks.Update(tx, now)
			return err
		})
	}
}

// Tasks that keep failing on a node go to others, and come back once that is forgotten, or with another version of the service.
func TestFailuresAreRemembered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "a", "b")
		w.task("other", "b", api.TaskState_RUNNING)
		w.update(func(tx *store.Tx) error {
			c := store.Clusters.Get(tx, "c").Copy()
			c.Spec.Orchestration.TaskHistoryRetentionLimit = 5
			_, err := store.Clusters.Update(tx, c)
			return err
		})
		w.service("web", func(s *api.ServiceSpec) {
			s.Task.Restart = &api.RestartPolicy{Condition: api.RestartPolicy_ANY, Delay: types.DurationProto(time.Second)}
		})
		for i := range 3 {
			w.want(fmt.Sprint("after ", i, " failures"), "web", "1@a:app:1")
			w.end("web", "a")
			w.pass(10 * time.Second)
		}
		w.want("after 3 failures", "web", "1@b:app:1")
		w.change("web", image("app:2"))
		w.want("another version", "web", "1@a:app:2")
	})
}
