package placement

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/manager/rules"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state/store"
)

const (
	engines = 3
	cpus    = 6e9 // of each node
)

// engine is a Docker Engine. While it is not connected, its containers run on.
type engine struct {
	*world
	id         string
	machine    string // as a CSI driver knows it; it outlasts the node
	connected  bool
	badDisk    bool                  // containers with a volume fail
	revision   uint64                // of its assignments
	containers map[string]*container // by task
}

type container struct {
	state, desired api.TaskState
	image          string
	task           *api.Task // as it was assigned
	stopsAt        time.Time // when its grace period ends, once it was told to stop
	doneAt         time.Time // when a batch has done its work; zero if it is done at once
	dead           bool      // it has ended with its engine, which has not noticed yet
	removed        bool      // a backup has it as prepared; its engine notices that it is gone when it tries to start it
}

// What the containers of an image do.
const (
	server = "server" // runs until it is stopped
	batch  = "batch"  // does its work and ends
	absent = "absent" // cannot be pulled
)

// join adds a node with an engine.
func (w *world) join() { w.joinAs(fmt.Sprint("machine", w.names+1)) }

// joinAs adds a node for a machine, which may have been in the cluster before.
func (w *world) joinAs(machine string) {
	w.names++
	e := &engine{world: w, id: fmt.Sprint("node", w.names), machine: machine, containers: map[string]*container{}}
	w.engines = append(w.engines, e)
	w.update(e.id+" joins", func(tx *store.Tx) error {
		_, err := store.Nodes.Create(tx, &api.Node{ID: e.id})
		return err
	})
	e.connect()
}

// connect begins a session, unless the leader cannot record it. The engine reports all its tasks again.
func (e *engine) connect() {
	e.tracef("%s connects", e.id)
	e.connected = e.report(&holdfast.WorkersReport{Nodes: []*holdfast.NodeReport{{NodeID: e.id, Addr: "10.0.0.1", Description: &api.NodeDescription{
		Hostname: e.id, Platform: &api.Platform{Os: "linux", Architecture: "x86_64"},
		Resources: &api.Resources{NanoCPUs: cpus, Generic: gpus("a", "b", "c", "d")},
		CSIInfo:   []*api.NodeCSIInfo{{PluginName: "csi:latest", NodeID: e.machine}},
	}}}})
	if e.connected && e.storage != nil { // each session begins with the assignments, which the wait after a restore relies on
		e.assignments()
	}
	for _, id := range slices.Sorted(maps.Keys(e.containers)) {
		e.tell(id)
	}
}

// work gets the newest assignments, and takes one step with one container, or with all if nothing breaks any more.
func (e *engine) work() {
	if e.connected {
		e.assignments()
	}
	var busy []string
	for _, id := range slices.Sorted(maps.Keys(e.containers)) {
		if c := e.containers[id]; e.next(c) != c.state {
			busy = append(busy, id)
		}
	}
	if len(busy) > 0 && !e.calm {
		at := e.pick(len(busy))
		busy = busy[at : at+1]
	}
	for _, id := range busy {
		c := e.containers[id]
		c.state = e.next(c)
		switch breaks := !e.calm && c.state < api.TaskState_COMPLETE && e.pick(12) == 11; {
		case breaks && c.state < api.TaskState_RUNNING: // also while its desired state is READY
			c.state = api.TaskState_REJECTED
		case breaks:
			c.state = api.TaskState_FAILED
		case c.state == api.TaskState_RUNNING && e.storage != nil:
			e.storage.checkStart(e, c.task)
		case c.state == api.TaskState_RUNNING:
			e.started(c.task)
			e.checkData(c.task)
			if c.task.JobIteration != nil && task.RunsOnce(c.task) { // long enough to meet a drain or an outage, which must not repeat it
				c.doneAt = e.now.Add(30 * time.Second)
			}
		}
		e.tell(id)
	}
}

// next returns the state of a container that follows on this engine, or the same one.
func (e *engine) next(c *container) api.TaskState {
	if e.badDisk && c.state == api.TaskState_RUNNING && len(c.task.Spec.GetContainer().Mounts) > 0 {
		return api.TaskState_FAILED
	}
	waitsForMount := e.storage != nil && c.desired < api.TaskState_SHUTDOWN && !e.storage.hasMounts(e, c.task)
	if waitsForMount && c.state == api.TaskState_PREPARING {
		return c.state
	}
	return c.next(e.now)
}

// next returns the state that follows, or the same one.
func (c *container) next(now time.Time) api.TaskState {
	steps := []api.TaskState{api.TaskState_ASSIGNED, api.TaskState_PREPARING, api.TaskState_READY, api.TaskState_RUNNING}
	runs := c.state == api.TaskState_RUNNING
	switch {
	case c.state > api.TaskState_RUNNING:
		return c.state
	case c.dead:
		return api.TaskState_ORPHANED // as dispatcher.Server calls it
	case c.desired >= api.TaskState_SHUTDOWN && (!runs || !now.Before(c.stopsAt)):
		return api.TaskState_SHUTDOWN
	case runs && c.image == batch && !now.Before(c.doneAt):
		return api.TaskState_COMPLETE
	case runs, c.state >= c.desired:
		return c.state
	case c.removed:
		return api.TaskState_ORPHANED
	case c.state == api.TaskState_PREPARING && c.image == absent:
		return api.TaskState_REJECTED
	}
	return steps[slices.Index(steps, c.state)+1]
}

// restart ends the engine with its containers, and starts it again. At first, it repeats the states that it has stored.
func (e *engine) restart() {
	e.tracef("%s is restarted", e.id)
	for _, c := range e.containers {
		c.dead = c.state == api.TaskState_RUNNING
	}
	e.connect()
}

func gpus(names ...string) (all []*api.GenericResource) {
	for _, name := range names {
		named := &api.NamedGenericResource{Kind: "GPU", Value: name}
		all = append(all, &api.GenericResource{Resource: &api.GenericResource_NamedResourceSpec{NamedResourceSpec: named}})
	}
	return all
}

func grace(t *api.Task) time.Duration {
	return time.Duration(t.Spec.GetContainer().GetStopGracePeriod().GetSeconds()) * time.Second
}

// tell reports the state of a task, some time later.
func (e *engine) tell(task string) {
	if e.connected {
		e.late = append(e.late, &holdfast.TaskReport{TaskID: task, NodeID: e.id, Status: &api.TaskStatus{
			State: e.containers[task].state, Timestamp: &types.Timestamp{Seconds: e.now.Unix()},
		}})
	}
}

// assignments brings the engine up to date with its tasks, as dispatcher.Server does.
func (e *engine) assignments() {
	if e.revision == e.store.Root().Revision() {
		return
	}
	e.revision = e.store.Root().Revision()
	if e.storage != nil {
		e.storage.tell(e)
	}
	has := map[string]bool{}
	for _, t := range find(e.store.Root(), store.ByNodeID(e.id)) {
		if t.Status.State < api.TaskState_ASSIGNED || task.AwaitsVolumes(t) && task.Live(t) {
			continue
		}
		if c := e.containers[t.ID]; task.AwaitsVolumes(t) && c != nil && c.state == api.TaskState_RUNNING && !c.dead {
			e.storage.stopUnknown(e, new(*c)) // it has started after a backup, and ends within its grace period like an unknown one
			c.dead = true
		}
		has[t.ID] = true
		if e.containers[t.ID] == nil {
			e.containers[t.ID] = &container{state: t.Status.State, image: t.Spec.GetContainer().GetImage(), task: t}
			e.containers[t.ID].dead = task.Running(t) // it is from a backup
			e.containers[t.ID].removed = t.Status.State == api.TaskState_READY
		}
		c := e.containers[t.ID]
		if c.desired = t.DesiredState; c.desired >= api.TaskState_SHUTDOWN && c.stopsAt.IsZero() {
			c.stopsAt = e.now.Add(grace(t))
		}
		if e.storage != nil && task.Live(t) && e.storage.isInDoubt(t) {
			c.desired = api.TaskState_READY
		}
	}
	for _, id := range slices.Sorted(maps.Keys(e.containers)) {
		if has[id] {
			continue
		}
		if e.storage != nil {
			e.storage.stopUnknown(e, e.containers[id])
		}
		delete(e.containers, id)
	}
}

// trouble breaks or mends a node.
func (w *world) trouble() {
	e := w.engines[w.pick(len(w.engines))]
	switch w.pick(9) {
	case 0, 1:
		if e.connected = !e.connected; e.connected {
			e.connect()
		} else {
			w.tracef("%s is cut off", e.id)
		}
	case 2:
		w.available(e, api.NodeSpec_DRAIN)
	case 3:
		w.available(e, api.NodeSpec_PAUSE)
	case 4:
		w.available(e, api.NodeSpec_ACTIVE)
	case 5:
		w.update(e.id+" is removed", func(tx *store.Tx) error {
			_, err := rules.RemoveNode(tx, e.id, true)
			return err
		})
		w.engines = slices.DeleteFunc(w.engines, func(o *engine) bool { return o == e })
		w.join()
	case 6:
		e.restart()
	case 7:
		w.label(e, []string{"no", "yes"}[w.pick(2)])
	case 8:
		w.drainAsDocker(e)
	}
}

// label sets the label that keeps the service with a constraint away from a node.
func (w *world) label(e *engine, avoid string) {
	w.changeNode(e, "avoid="+avoid, func(s *api.NodeSpec) { s.Annotations.Labels = map[string]string{"avoid": avoid} })
}

func (w *world) drainAsDocker(e *engine) {
	w.available(e, api.NodeSpec_ACTIVE)
	w.changeNode(e, "drained by docker", func(s *api.NodeSpec) { s.Availability = api.NodeSpec_DRAIN })
}

// available sets the availability of a node. A drain has no deadline, as that of ctl.
func (w *world) available(e *engine, a api.NodeSpec_Availability) {
	w.changeNode(e, a.String(), func(s *api.NodeSpec) {
		if s.Availability, s.Drain = a, nil; a == api.NodeSpec_DRAIN {
			s.Drain = &api.Drain{}
		}
	})
}

func (w *world) changeNode(e *engine, what string, change func(*api.NodeSpec)) {
	w.update(e.id+": "+what, func(tx *store.Tx) error {
		n := store.Nodes.Get(tx, e.id).Copy()
		change(&n.Spec)
		_, err := rules.UpdateNode(tx, n.ID, &n.Meta.Version, &n.Spec)
		return err
	})
}

// find returns tasks.
func find(tx store.ReadTx, by store.By) []*api.Task {
	all, err := store.Tasks.FindAll(tx, by)
	if err != nil {
		panic(err) // the index exists
	}
	return all
}
