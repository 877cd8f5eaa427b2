package placement

import (
	"slices"
	"time"

	"holdfast/api"
	"holdfast/internal/kinds"
	"holdfast/internal/task"
	"holdfast/manager/allocator"
	"holdfast/manager/state/store"
)

// view is the store at one moment.
type view struct {
	tx        store.ReadTx
	now       time.Time
	format    uint32
	logDriver *api.Driver // the cluster's default
	services  map[string]*api.Service
}

func newView(tx store.ReadTx, now time.Time) *view {
	v := &view{tx: tx, now: now, services: map[string]*api.Service{}}
	for o := range store.Clusters.After(tx, "") {
		if c, ok := o.(*api.Cluster); ok {
			v.format, v.logDriver = c.Format, c.Spec.TaskDefaults.LogDriver
		}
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

// homeOf returns the ID of the node to which a pending task should return, or "".
func (v *view) homeOf(s *api.Service, t *api.Task) (string, error) {
	returns := s.Spec.GetReplicated() != nil && (s.Spec.Sticky || task.HasLocalVolume(&t.Spec))
	switch {
	case !returns || t.NodeID != "":
		return "", nil
	case t.SlotState != nil:
		return t.SlotState.Home, nil
	}
	history, err := store.Tasks.FindAll(v.tx, store.BySlot(t.ServiceID, t.Slot)) // format 1 stores no home
	task.Sort(history)
	if i := slices.IndexFunc(history, hasRun); i >= 0 {
		return history[i].NodeID, nil
	}
	return "", err
}

// networkStamp changes whenever an address of a network is taken or given back, and when the network comes or goes.
type networkStamp struct{ version, held uint64 }

func (v *view) stampOf(id string) networkStamp {
	if id == ingress {
		var err error
		if id, err = allocator.Ingress(v.tx); err != nil || id == "" {
			return networkStamp{}
		}
	}
	return networkStamp{store.Networks.Version(v.tx, id), store.CountHeld(v.tx, kinds.FieldHeld, kinds.HeldAddress(id, ""))}
}
