package orchestrator

import (
	"fmt"
	"time"

	"holdfast/api"
	"holdfast/internal/manager/leader"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// concerned is what some changes concern.
type concerned struct {
	all      bool
	nodes    bool            // a node has changed
	services map[string]bool // IDs
	ofTasks  map[string]bool // IDs of services whose tasks, or the nodes of those, have changed
	names    map[string]bool // of both

	advancing map[string]string // names of the patient services whose tasks have come closer to running, by ID
}

func concernedBy(tx store.ReadTx, c leader.Changes, patient map[string]time.Time) concerned {
	found := concerned{
		all: c.All, services: map[string]bool{}, ofTasks: map[string]bool{}, names: map[string]bool{},
		advancing: map[string]string{},
	}
	for _, change := range c.Objects {
		switch o := change.Object().(type) {
		case *api.Service:
			found.services[o.ID], found.names[o.Spec.Annotations.Name] = true, true
		case *api.Task:
			if _, isPatient := patient[o.ServiceID]; isPatient && advances(change) {
				found.advancing[o.ServiceID] = o.ServiceAnnotations.Name
			} else {
				found.addTask(o)
			}
		case *api.Node:
			old, _ := change.Old.(*api.Node)
			found.addNode(tx, old, o, change.New == nil)
		case *api.Volume:
			if o.Spec.Availability == api.VolumeSpec_DRAIN {
				for _, t := range find(tx, store.Tasks, store.ByField("volume", o.ID)) {
					found.addTask(t)
				}
			}
		case *api.LocalVolume:
			if old, _ := change.Old.(*api.LocalVolume); o.Hold.GetID() != old.GetHold().GetID() {
				for _, t := range find(tx, store.Tasks, store.ByNodeID(o.NodeID)) {
					found.addTask(t)
				}
			}
		case *api.Cluster:
			old, _ := change.Old.(*api.Cluster)
			found.all = found.all || old == nil || old.Format != o.Format || !old.Spec.Equal(&o.Spec)
		}
	}
	found.addWaiting(tx)
	return found
}

// advances reports whether a change takes a task closer to running.
func advances(change state.Change) bool {
	old, _ := change.Old.(*api.Task)
	now, _ := change.New.(*api.Task)
	isWanted := old.GetDesiredState() == api.TaskState_RUNNING && now.GetDesiredState() == api.TaskState_RUNNING
	return isWanted && old.Status.State < now.Status.State && now.Status.State <= api.TaskState_RUNNING
}

// addWaiting adds the services that may wait for those that have changed.
func (c *concerned) addWaiting(tx store.ReadTx) {
	for _, name := range c.advancing {
		c.addServices(tx, store.ByDependency(name))
	}
	for name := range c.names {
		c.addServices(tx, store.ByDependency(name))
		c.addServices(tx, store.ByName(name)) // such a service may wait for the tasks of a removed one
	}
}

// addServices adds the services that have a value in an index, without decoding them.
func (c *concerned) addServices(tx store.ReadTx, by store.By) {
	ids, err := store.Services.Versions(tx, by)
	if err != nil { // impossible: services have these indexes
		panic(fmt.Sprintf("controllers: %v", err))
	}
	for id := range ids {
		c.ofTasks[id] = true
	}
}

func (c *concerned) addTask(t *api.Task) {
	if t.ServiceID != "" {
		c.ofTasks[t.ServiceID], c.names[t.ServiceAnnotations.Name] = true, true
	}
}

func (c *concerned) addNode(tx store.ReadTx, old, n *api.Node, removed bool) {
	updated := old != nil && !removed
	if !kinds.IsWorker(n) { // the address of a manager decides about node.role of the engine beside it
		c.all = c.all || !updated || old.ManagerStatus.GetAddr() != n.ManagerStatus.GetAddr()
		return
	}
	if updated && sameForTasks(old, n) {
		return
	}
	c.nodes = true
	for _, t := range find(tx, store.Tasks, store.ByNodeID(n.ID)) {
		c.addTask(t)
	}
}

// sameForTasks reports whether two versions of a node differ only in what the reconciler does not read, such as addresses in networks.
func sameForTasks(a, b *api.Node) bool {
	return a != nil && b != nil && a.Status.Equal(&b.Status) && a.Spec.Equal(&b.Spec) && a.Description.Equal(b.Description)
}
