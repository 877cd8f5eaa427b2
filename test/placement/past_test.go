package placement

import (
	"fmt"
	"maps"
	"time"

	"holdfast/api"
	"holdfast/manager/state/store"
)

// past is what the simulation has seen. The rules are checked against it, and not against the state that the reconciler stores.
type past struct {
	released, stopped map[string]time.Time // when tasks were told to start, and to stop
	down              map[string]time.Time // when nodes went down last
	failures          map[string]failures  // by slot
	starts            map[string]int       // by run of a job and slot
	worked            map[string]bool      // by version of a service
	served            map[string]bool      // by slot
	portClaimed       map[string]bool      // by task: another service has asked for one of its ports

	data     map[string]string   // by owner: the node with data that no user has given up
	relieved map[string]bool     // by task: it was stopped in favor of another that ran
	leftOut  map[string][]string // by service: the nodes that took no tasks when its spec became stable
}

// failures are those of one slot with one version of its service.
type failures struct {
	version string
	at      []time.Time
}

func newPast() past {
	return past{
		released: map[string]time.Time{}, stopped: map[string]time.Time{}, down: map[string]time.Time{},
		failures: map[string]failures{}, starts: map[string]int{}, worked: map[string]bool{},
		served: map[string]bool{}, data: map[string]string{},
		relieved: map[string]bool{}, portClaimed: map[string]bool{}, leftOut: map[string][]string{},
	}
}

func version(serviceID string, spec *api.TaskSpec) string {
	return fmt.Sprint(serviceID, spec.GetContainer().Env, spec.ForceUpdate)
}

// attempt identifies the tasks of a slot that count against the same restart policy.
func attempt(t *api.Task) string { return fmt.Sprint(version(t.ServiceID, &t.Spec), t.JobIteration) }

func mayStart(t *api.Task) bool {
	return t != nil && (t.DesiredState == api.TaskState_RUNNING || t.DesiredState == api.TaskState_COMPLETE)
}

func isDown(n *api.Node) bool { return n != nil && n.Status.State == api.NodeStatus_DOWN }

// remember adds a revision to the past.
func (w *world) remember(before, after store.ReadTx) {
	for _, e := range w.engines {
		if isDown(store.Nodes.Get(after, e.id)) && !isDown(store.Nodes.Get(before, e.id)) {
			w.past.down[e.id] = w.now
		}
	}
	w.rememberLeftOut(before, after)

	current := map[string]*api.Task{}
	tasks := find(after, store.All())
	for _, t := range tasks {
		if isCurrent(t) {
			current[place(t)] = t // IDs grow, so the newest is the last
		}
		if wanted(t) && t.Status.State == api.TaskState_RUNNING {
			w.past.served[place(t)] = true
		}
	}
	maps.DeleteFunc(w.past.served, func(slot string, _ bool) bool { return current[slot] == nil })
	for slot, f := range w.past.failures {
		if t := current[slot]; t == nil || attempt(t) != f.version || t.Status.State == api.TaskState_RUNNING {
			delete(w.past.failures, slot)
		}
	}
	for _, t := range tasks {
		old := store.Tasks.Get(before, t.ID)
		w.rememberTask(old, t, current[place(t)] == t)
		if mayStart(old) && !mayStart(t) {
			w.past.relieved[t.ID] = anotherHasRun(before, t) || isSentAway(after, t)
		}
	}
}

// isCurrent reports whether a task holds its slot, and is not only history.
func isCurrent(t *api.Task) bool {
	return t.DesiredState < api.TaskState_SHUTDOWN || t.SlotState.GetFinal()
}

func (w *world) rememberLeftOut(before, after store.ReadTx) {
	for _, s := range w.services() {
		if hasStableSpec(before, s.ID) || !hasStableSpec(after, s.ID) {
			continue
		}
		delete(w.past.leftOut, s.ID)
		for _, e := range w.engines {
			if !isOpen(store.Nodes.Get(before, e.id)) {
				w.past.leftOut[s.ID] = append(w.past.leftOut[s.ID], e.id)
			}
		}
	}
}

func (w *world) rememberTask(old, t *api.Task, current bool) {
	if mayStart(t) && !mayStart(old) {
		w.past.released[t.ID] = w.now
	}
	if t.DesiredState == api.TaskState_READY { // the scheduler may have held it back
		delete(w.past.released, t.ID)
	}
	if old == nil || !wanted(old) {
		return
	}
	if t.DesiredState >= api.TaskState_SHUTDOWN {
		w.past.stopped[t.ID] = w.now
	}
	switch t.Status.State {
	case api.TaskState_RUNNING, api.TaskState_COMPLETE:
		w.past.worked[version(t.ServiceID, &t.Spec)] = true
	case api.TaskState_FAILED, api.TaskState_REJECTED:
		if current {
			w.past.failures[place(t)] = failures{attempt(t), append(w.past.failures[place(t)].at, w.now)}
		}
	}
}
