package controllers

import (
	"time"

	"holdfast/api"
	"holdfast/manager/controllers/internal/reconcile"
	"holdfast/manager/leader"
	"holdfast/manager/state/store"
)

// unstored keeps in the leader's memory what cluster format 1 cannot store, so that the reconciler has the same rules in both formats. It
// is lost in an election, as SwarmKit's restart history is. The reconciler then derives what it can from the task history.
type unstored struct {
	slots   map[string]*api.SlotState    // by task
	updates map[string]*api.UpdateStatus // by service
	nodes   map[string]api.NodeStatus    // of those without Status.Since; they get it with their next state
	now     time.Time                    // of the present pass
}

func newUnstored() *unstored {
	return &unstored{slots: map[string]*api.SlotState{}, updates: map[string]*api.UpdateStatus{}, nodes: map[string]api.NodeStatus{}}
}

// observe notes when nodes change their state, and forgets objects that were deleted.
func (u *unstored) observe(tx store.ReadTx, c leader.Changes, now time.Time) {
	u.now = now
	for _, change := range c.Objects {
		if n, ok := change.New.(*api.Node); ok {
			u.withSince(n)
		} else if change.New == nil {
			u.forgetDeleted(tx, change.Old.GetID())
		}
	}
	if c.All {
		for id := range u.slots {
			u.forgetDeleted(tx, id)
		}
	}
}

func (u *unstored) forgetDeleted(tx store.ReadTx, id string) {
	if u.slots[id] != nil && store.Tasks.Version(tx, id) == 0 {
		delete(u.slots, id)
	}
	if u.updates[id] != nil && store.Services.Version(tx, id) == 0 {
		delete(u.updates, id)
	}
	if _, ok := u.nodes[id]; ok && store.Nodes.Version(tx, id) == 0 {
		delete(u.nodes, id)
	}
}

// withSince returns a node with Status.Since. If that is not stored, it is the time of the first version that was seen with this state.
func (u *unstored) withSince(n *api.Node) *api.Node {
	if n == nil || n.Status.Since != nil {
		return n
	}
	if seen, ok := u.nodes[n.ID]; !ok || seen.State != n.Status.State {
		since := n.Meta.UpdatedAt
		if store.IsFuture(store.Time(since), u.now) { // a clock was ahead, and FutureTimes has no field to correct
			since = store.Timestamp(u.now)
		}
		u.nodes[n.ID] = api.NodeStatus{State: n.Status.State, Since: since}
	}
	with := *n
	with.Status.Since = u.nodes[n.ID].Since
	return &with
}

// complete adds to the objects of an input what was not stored with them.
func (u *unstored) complete(in *reconcile.Input) {
	for i, t := range in.Tasks {
		if state := u.slots[t.ID]; state != nil {
			in.Tasks[i] = new(*t)
			in.Tasks[i].SlotState = state
		}
	}
	status, kept := in.Service.GetUpdateStatus(), u.updates[in.Service.GetID()]
	if status != nil && kept != nil && kept.StartedAt.Equal(status.StartedAt) && kept.State == status.State {
		in.Service = new(*in.Service)
		in.Service.UpdateStatus = status.Copy()
		in.Service.UpdateStatus.Progress = kept.Progress
	}
}
