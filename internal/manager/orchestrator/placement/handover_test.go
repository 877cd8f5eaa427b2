package placement

import (
	"fmt"
	"testing"

	"holdfast/api"
	"holdfast/manager/state/store"
)

// replacing makes a task the held successor of another one. It must come after home.
func replacing(id string) func(*api.Task) {
	return func(t *api.Task) {
		t.DesiredState, t.SlotState = api.TaskState_READY, &api.SlotState{Home: t.SlotState.GetHome(), Replaces: id}
	}
}

func rejected(t *api.Task) { t.Status.State = api.TaskState_REJECTED }

func onePerNode(s *api.ServiceSpec) { s.Task.Placement = &api.Placement{MaxReplicas: 1} }

func TestSuccessorCountsOnItsOldTask(t *testing.T) {
	oneGPU := func(s *api.ServiceSpec) {
		s.Task.Resources = &api.ResourceRequirements{Reservations: &api.Resources{Generic: []*api.GenericResource{discrete("GPU", 1)}}}
	}
	for name, needs := range map[string]func(*api.ServiceSpec){"CPUs": cpus(3), "a port": port80, "a GPU": oneGPU, "the maximum": onePerNode} {
		for how, finds := range map[string]func(*api.Task){
			"anywhere": func(*api.Task) {}, "at home": home("a"), "on its node": func(t *api.Task) { t.NodeID = "a" },
		} {
			t.Run(name+" "+how, func(t *testing.T) {
				w := newWorld(t, "a")
				change(w, store.Nodes, "a", func(n *api.Node) { n.Description.Resources.Generic = []*api.GenericResource{gpu("x")} })
				w.service("s", volume(""), needs)
				w.task("s.old")
				w.want("s.old", "on a")
				w.task("s.other", home(""))
				w.task("s.first", finds, replacing("s.old"))
				w.want("s.first", "on a")

				// No other task gets the room, whichever of the two ends.
				change(w, store.Tasks, "s.first", rejected)
				w.want("s.other", "its data is on node a")
				w.task("s.second", finds, replacing("s.old"))
				w.want("s.second", "on a")
				change(w, store.Tasks, "s.old", stopped)
				w.want("s.other", "its data is on node a")
			})
		}
	}
}

func TestSuccessorsOnAFullNode(t *testing.T) {
	w := newWorld(t, "a")
	w.service("s", cpus(2))
	w.task("s.old1", runsOn("a"))
	w.task("s.old2", runsOn("a"))
	w.task("s.lost", runsOn("gone"))
	w.task("s.0", replacing("s.lost"))
	w.task("s.1", replacing("s.old1"))
	w.task("s.2", replacing("s.old2"))
	w.want("s.0", full.String())
	w.want("s.1", "on a")
	w.want("s.2", "on a")

	// A successor that was withdrawn is not in the way of the next one.
	change(w, store.Tasks, "s.1", func(t *api.Task) { t.DesiredState, t.SlotState.Withdrawn = api.TaskState_SHUTDOWN, true })
	w.task("s.3", replacing("s.old1"))
	w.want("s.3", "on a")
}

func TestSuccessorsAreSpreadAsIfTheOldTasksHadEnded(t *testing.T) {
	const perNode = 4
	w := newWorld(t, "a", "b", "c")
	w.service("s")
	for i := range 3 * perNode {
		w.task(fmt.Sprint("s.old", i), runsOn("a"))
		w.task(fmt.Sprint("s.", i), replacing(fmt.Sprint("s.old", i)))
	}
	w.settle()
	on := map[string]int{}
	for i := range 3 * perNode {
		on[store.Tasks.Get(w.Root(), fmt.Sprint("s.", i)).NodeID]++
	}
	if on["a"] != perNode || on["b"] != perNode || on["c"] != perNode {
		t.Errorf("the nodes have %v", on)
	}
}

// The old task may stay, because its successor may be rejected.
func TestOldTaskCountsAgainstTheMaximum(t *testing.T) {
	w := newWorld(t, "a", "b")
	w.service("s", onePerNode)
	w.task("s.old", runsOn("b"))
	w.task("s.new", replacing("s.old"))
	w.want("s.new", "on a")
	w.task("s.added")
	w.want("s.added", crowded.String())
	change(w, store.Tasks, "s.old", stopping)
	w.want("s.added", "on b")
}
