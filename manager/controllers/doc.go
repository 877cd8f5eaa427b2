// Package controllers decides what runs where. Services keeps the wanted number of tasks for each service, and Scheduler gives tasks to
// nodes. Both run as tasks of the leader:
//
//	leader.Run(ctx, s, logger, &controllers.Services{Store: s, ClusterID: id, Clock: time.Now}, …)
//
// Each looks at the committed state, plans what to change, and then writes that in transactions of bounded size. A plan is a function
// of the state and the time alone. If the state has changed since, the transaction is refused, and the plan made again. So a new leader
// has nothing to rebuild.
//
// A task that cannot run says why in its own status.
package controllers

import (
	"context"
	"errors"
	"slices"
	"time"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/manager/leader"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// Store is the part of the store that controllers use.
type Store interface {
	Root() store.ReadTx
	Update(ctx context.Context, fn func(*store.Tx) error) (store.Result, error)
}

// maxEdits is the number of tasks that one transaction changes, unless they are large, or more than tasks change with them.
const maxEdits = 400

// errStale says that a plan was made from an older state.
var errStale = errors.New("the state has changed since the plan was made")

// edit is a change of a task: from old to now, either of which may be nil.
type edit struct {
	old, now *api.Task
	// check returns errStale if something else that the plan was made from has changed. It may be nil.
	check func(*store.Tx) error
	// known are the tasks that a place already has when it gets a new one.
	known []*api.Task
	// service changes the service instead of a task, and is the last edit of its plan.
	service func(*store.Tx) error
}

// write applies a plan. stale is true if something has changed since, so that the plan must be made again.
func write(ctx context.Context, s Store, why string, edits []edit) (stale bool, err error) {
	ctx = state.WithRequest(ctx, state.Request{Caller: leader.Caller, Message: why})
	for most := maxEdits; len(edits) > 0; {
		some := edits[:min(len(edits), most)]
		_, err := s.Update(ctx, func(tx *store.Tx) error { return apply(tx, some) })
		switch {
		case errkind.Is(err, errkind.Limit) && len(some) > 1:
			most = len(some) / 2
		case err != nil:
			return errors.Is(err, errStale), err
		default:
			edits = edits[len(some):]
		}
	}
	return false, nil
}

func apply(tx *store.Tx, edits []edit) error {
	for _, e := range edits { // before the first change, since one plan may be made for what another one changes
		if e.check == nil {
			continue
		}
		if err := e.check(tx); err != nil {
			return err
		}
	}
	for _, e := range edits {
		var err error
		switch {
		case e.service != nil:
			err = e.service(tx)
		case e.old != nil && store.Tasks.Version(tx, e.old.ID) != e.old.Meta.Version.Index:
			return errStale
		case e.now == nil:
			_, err = store.Tasks.Delete(tx, e.old.ID)
		case store.Services.Version(tx, e.now.ServiceID) == 0 && e.now.DesiredState <= api.TaskState_RUNNING:
			return errStale
		case e.old == nil:
			err = create(tx, e.now, e.known)
		default:
			_, err = store.Tasks.Update(tx, e.now)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// create creates a task, unless its place has got another one meanwhile. A new leader may plan before it knows all tasks of the last one.
func create(tx *store.Tx, t *api.Task, known []*api.Task) error {
	by := store.BySlot(t.ServiceID, t.Slot)
	if t.Slot == 0 {
		by = store.ByNodeID(t.NodeID)
	}
	others, err := store.Tasks.FindAll(tx, by)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(others, func(o *api.Task) bool {
		return o.ServiceID == t.ServiceID && o.DesiredState <= api.TaskState_RUNNING && !slices.ContainsFunc(known, func(k *api.Task) bool { return k.ID == o.ID })
	}) {
		return errStale
	}
	_, err = store.Tasks.Create(tx, t)
	return err
}

// enabled reports whether the cluster's tasks belong to these controllers, and not to others.
func enabled(tx store.ReadTx, clusterID string) (*api.Cluster, bool) {
	c := store.Clusters.Get(tx, clusterID)
	return c, c != nil && c.Spec.Controllers
}

// retry is the pause before a plan is made again because the state has changed.
const retry = 10 * time.Millisecond
