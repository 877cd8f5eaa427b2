package placement

import (
	"slices"
	"time"

	"holdfast/api"
	"holdfast/internal/manager/rules/allocator"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/localdata"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state/store"
)

// view is the store at one moment.
type view struct {
	tx        store.ReadTx
	now       time.Time
	logDriver *api.Driver // the cluster's default
	services  map[string]*api.Service
}

func newView(tx store.ReadTx, now time.Time) *view {
	v := &view{tx: tx, now: now, services: map[string]*api.Service{}}
	if c := store.ClusterOf(tx); c != nil {
		v.logDriver = c.Spec.TaskDefaults.LogDriver
	}
	return v
}

// service returns a service, or nil. It keeps some of them decoded, since many tasks ask for the same.
func (v *view) service(id string) *api.Service {
	const most = 1024
	s, known := v.services[id]
	if !known {
		if len(v.services) == most {
			clear(v.services)
		}
		s = store.Services.Get(v.tx, id)
		v.services[id] = s
	}
	return s
}

// nodes returns a cluster with all nodes, and no tasks yet.
func (v *view) nodes() (*cluster, error) {
	managers, err := ManagersOf(v.tx)
	if err != nil {
		return nil, err
	}
	nodes, err := store.Nodes.Find(v.tx, store.All())
	if err != nil {
		return nil, err
	}
	c := newCluster(managers)
	for n := range nodes {
		c.setNode(n.ID, n)
		c.host(n.ID).findLeftovers(v.tx)
	}
	return c, nil
}

// origin is the home to which a pending task should return.
type origin struct {
	id, hostname string
	// incumbent is the ID of the slot's task that runs there until this one takes over, or "".
	incumbent string
}

// homeOf returns the home of a pending task. It is empty if the task has none.
func (v *view) homeOf(s *api.Service, t *api.Task) (found origin, err error) {
	if t.Slot == 0 || t.NodeID != "" || !localdata.Binds(&s.Spec, &t.Spec) {
		return found, nil
	}
	history, err := store.Tasks.FindAll(v.tx, store.BySlot(t.ServiceID, t.Slot))
	task.Sort(history)
	if t.SlotState != nil {
		found.id, found.hostname = t.SlotState.Home, t.SlotState.HomeHostname
	} else if i := slices.IndexFunc(history, hasRun); i >= 0 { // the task was adopted
		found.id = history[i].NodeID
	}
	for _, other := range history {
		// Only an update lets its incumbent make room.
		if other.NodeID == found.id && task.Wanted(other) && task.Running(other) && s.UpdateStatus != nil && !task.UpToDate(s, other) {
			found.incumbent = other.ID
		}
	}
	return found, err
}

// networkStamp changes whenever an address of a network is taken or given back, and when the network comes or goes.
type networkStamp struct{ version, held uint64 }

func (v *view) stampOf(id string) networkStamp {
	if id == ingress {
		var err error
		id, err = allocator.Ingress(v.tx)
		if err != nil || id == "" {
			return networkStamp{}
		}
	}
	return networkStamp{store.Networks.Version(v.tx, id), store.CountHeld(v.tx, kinds.FieldHeld, kinds.HeldAddress(id, ""))}
}
