package orchestrator_test

import (
	"testing"
	"testing/synctest"
	"time"

	"holdfast/api"
)

func availability(a api.NodeSpec_Availability) func(*api.Node) {
	return func(n *api.Node) { n.Spec.Availability = a }
}

// Tasks leave a drained node when another one can have them, and stay if it is active again before.
func TestDrain(t *testing.T) {
	for _, order := range []api.UpdateConfig_UpdateOrder{api.UpdateConfig_STOP_FIRST, api.UpdateConfig_START_FIRST} {
		t.Run(order.String(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, "a")
				w.service("web", func(s *api.ServiceSpec) { s.Update = &api.UpdateConfig{Order: order} })
				w.settle()
				w.node("a", availability(api.NodeSpec_DRAIN))
				w.want("without another node", "web", "1@a:app:1")
				w.node("a", availability(api.NodeSpec_ACTIVE))
				w.pass(time.Minute)
				w.want("active again", "web", "1@a:app:1")
				for _, task := range w.tasks("web") {
					if task.Status.State != api.TaskState_RUNNING && task.DesiredState <= api.TaskState_RUNNING {
						t.Errorf("there is still a task that is %v", task.Status)
					}
				}
				w.node("a", availability(api.NodeSpec_DRAIN))
				w.node("b", func(*api.Node) {})
				w.want("with another node", "web", "1@b:app:1")
			})
		})
	}
}

// A service whose tasks all run on a drained node is never without a running task, whatever its update order is.
func TestDrainPace(t *testing.T) {
	for name, c := range map[string]struct {
		config *api.UpdateConfig
		least  int // tasks that run at any time
	}{
		"by default":            {nil, 3},
		"two at a time":         {&api.UpdateConfig{Parallelism: 2}, 2},
		"start-first":           {&api.UpdateConfig{Parallelism: 1, Order: api.UpdateConfig_START_FIRST}, 4},
		"all at once, as asked": {&api.UpdateConfig{}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, "a")
				w.service("web", func(s *api.ServiceSpec) {
					s.Update = c.config
					replicas(4)(s)
				})
				w.settle()
				w.node("b", func(*api.Node) {})
				w.node("a", availability(api.NodeSpec_DRAIN))
				if least := w.least("web"); least != c.least {
					t.Errorf("%d tasks ran at times, want %d", least, c.least)
				}
				w.want("drained", "web", "1@b:app:1 2@b:app:1 3@b:app:1 4@b:app:1")
			})
		})
	}
}

// least lets everybody work, and returns the lowest number of running tasks on the way.
func (w *world) least(service string) int {
	w.t.Helper()
	least := len(w.tasks(service))
	for worked := true; worked; worked = w.work() {
		synctest.Wait()
		n := 0
		for _, task := range w.tasks(service) {
			if task.Status.State == api.TaskState_RUNNING {
				n++
			}
		}
		least = min(least, n)
	}
	return least
}

// If the successors fail before they run, the tasks stay on the drained node. Those that keep failing for another reason hold up nobody.
func TestDrainWithFailures(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "a")
		w.service("web", replicas(3))
		w.settle()
		w.node("b", func(*api.Node) {})
		w.rejects["b"] = true
		w.node("a", availability(api.NodeSpec_DRAIN))
		w.pass(10 * time.Minute)
		if got := w.running("web"); got != "1@a:app:1 2@a:app:1 3@a:app:1" {
			t.Errorf("while the other node cannot pull the image: %s", got)
		}
		w.rejects["b"] = false
		w.pass(20 * time.Minute)
		w.want("after that", "web", "1@b:app:1 2@b:app:1 3@b:app:1")

		w.exit["crashes"] = api.TaskState_FAILED
		w.change("web", func(s *api.ServiceSpec) {
			s.Update = &api.UpdateConfig{Parallelism: 1}
			image("crashes")(s)
		})
		w.pass(time.Minute)
		w.node("a", availability(api.NodeSpec_ACTIVE))
		w.node("b", availability(api.NodeSpec_DRAIN))
		w.pass(10 * time.Minute)
		if got := w.running("web"); got != "2@a:app:1 3@a:app:1" {
			t.Errorf("with a paused update to an image that crashes: %s", got)
		}
	})
}
