package placement

import (
	"context"
	"errors"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/task"
	"holdfast/manager/allocator"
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
	addresses := allocator.New(tx)
	for _, e := range edits {
		var err error
		switch {
		case e.old != nil && store.Tasks.Version(tx, e.old.ID) != e.old.Meta.Version.Index:
			return errStale
		case store.Services.Version(tx, e.now.ServiceID) == 0 && task.Wanted(e.now):
			return errStale
		case e.old.Status.State < api.TaskState_ASSIGNED && e.now.Status.State == api.TaskState_ASSIGNED:
			next := reserve(addresses, e.now.Copy(), store.Services.Get(tx, e.now.ServiceID))
			if next.Status.State < api.TaskState_ASSIGNED {
				next.NodeID = e.old.NodeID
			}
			_, err = store.Tasks.Update(tx, next)
		default:
			_, err = store.Tasks.Update(tx, e.now)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// reserve takes the addresses that a task with a new node needs there, and those of the node. If one is missing, the task waits, and says
// for what.
func reserve(addresses *allocator.Allocator, t *api.Task, s *api.Service) *api.Task {
	err := addresses.Task(t, s)
	if err == nil {
		return t
	}
	t.Status.State, t.Status.Message, t.Status.Err = api.TaskState_PENDING, "waits for an address", err.Error()
	return t
}
