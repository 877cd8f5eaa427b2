package follow

import (
	"context"
	"errors"
	"slices"

	"google.golang.org/grpc"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/manager/handlers/stackapi"
	"holdfast/internal/wire"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// Store is the store that the API services write to. If the cluster follows a Docker swarm, the swarm's objects change only through the
// swarm's leader: Store sends it what brings an earlier state back, and refuses all other changes of these objects.
//
//	s := &follow.Store{MemoryStore: memoryStore, ClusterID: id, Leader: member.Leader}
//	importer := s.Importer()
type Store struct {
	*store.MemoryStore
	ClusterID string
	// Leader returns a connection to the swarm's leader, which the caller does not close.
	Leader func(ctx context.Context) (grpc.ClientConnInterface, error)

	asked asked
}

// Importer returns the importer of the swarm's changes. It notes who has asked for those that Store has sent.
func (s *Store) Importer() Importer { return Importer{Store: s.MemoryStore, asked: &s.asked} }

// errSwarms ends a transaction that would change objects of the swarm.
var errSwarms = errors.New("these objects belong to the swarm")

// Update is store.MemoryStore.Update, unless fn changes objects of a swarm that the cluster follows. Then it returns once the swarm has made
// these changes and they are stored here, and result.Given is set.
func (s *Store) Update(ctx context.Context, fn func(*store.Tx) error) (store.Result, error) {
	if store.Clusters.Get(s.Root(), s.ClusterID).GetFollows() == "" {
		return s.MemoryStore.Update(ctx, fn)
	}
	request := state.RequestFrom(ctx)
	request.Verbatim = true
	ctx = store.WithQueued(state.WithRequest(ctx, request), nil)
	var own, swarms []state.Change
	result, err := s.MemoryStore.Update(ctx, func(tx *store.Tx) error {
		if err := fn(tx); err != nil {
			return err
		}
		own, swarms = divide(tx.Changes())
		if len(swarms) > 0 {
			return errSwarms
		}
		return nil
	})
	if !errors.Is(err, errSwarms) {
		return result, err
	}
	if !request.GoesBack {
		return store.Result{}, on(swarms[0], errkind.New(errkind.Refused, "this cluster follows a Docker swarm and is read-only")).
			WithHint("make the change with docker, on one of the swarm's managers")
	}
	if len(own) == 0 { // otherwise the request is recorded below
		if err := checkSeen(request.ID, swarms); err != nil {
			return store.Result{}, err
		}
	}
	if result, err = s.send(ctx, swarms); err != nil {
		return store.Result{}, err
	}
	return s.finish(ctx, own, result)
}

// divide returns the changes of Holdfast's own objects, and those of the swarm's.
func divide(changes []state.Change) (own, swarms []state.Change) {
	for _, c := range changes {
		if slices.ContainsFunc(swarmTables(), func(t *store.AnyTable) bool { return t.Kind() == c.Kind }) {
			swarms = append(swarms, c)
		} else {
			own = append(own, c)
		}
	}
	return own, swarms
}

// checkSeen fails if an object has changed since the client made its request. A client that sends a request again may have changed it
// itself, and going back twice could undo that.
func checkSeen(requestID string, changes []state.Change) error {
	if requestID == "" {
		return nil
	}
	seen, err := wire.ParseRequestID(requestID)
	if err != nil || seen == 0 {
		return err
	}
	for _, c := range changes {
		if c.Old == nil {
			continue
		}
		if m := c.Old.GetMeta(); m.SpecVersion.Index > seen {
			e := errkind.New(errkind.OutOfSequence, "was changed at revision %d, after this request was first sent, "+
				"possibly by an earlier attempt of this request", m.SpecVersion.Index)
			e.Seen, e.Now = seen, m.SpecVersion.Index
			return on(c, e).WithHint("check its history before you try again")
		}
	}
	return nil
}

// finish makes the changes of Holdfast's own objects, such as a new release, after the swarm has made the others.
func (s *Store) finish(ctx context.Context, own []state.Change, result store.Result) (store.Result, error) {
	if len(own) > 0 {
		done, err := s.MemoryStore.Update(ctx, func(tx *store.Tx) error {
			for _, c := range own {
				if err := repeat(tx, c, result.Given); err != nil {
					return err
				}
			}
			return nil
		})
		if err != nil {
			return store.Result{}, err
		}
		result.Revision, result.IDs = done.Revision, append(result.IDs, done.IDs...)
	} else if done := state.RequestFrom(ctx).Done; done != nil {
		done(result.Revision)
	}
	return result, nil
}

// repeat makes a change that an earlier transaction has computed, with the IDs that the swarm has given to new objects.
func repeat(tx *store.Tx, c state.Change, given map[string]string) error {
	t := store.TableOf(c.Kind)
	if c.New == nil {
		if _, err := t.Delete(tx, c.Old.GetID()); !errkind.Is(err, errkind.NotFound) {
			return err
		}
		return nil
	}
	o := t.Describe().Copy(c.New)
	if r, ok := o.(*api.Release); ok {
		stackapi.ReplaceIDs(r, given)
	}
	if c.Old == nil {
		_, err := t.Create(tx, o)
		return err
	}
	o.SetMeta(c.Old.GetMeta())
	_, err := t.Update(tx, o)
	return err
}

// on returns e as an error about the object of a change.
func on(c state.Change, e *errkind.Error) *errkind.Error {
	t := store.TableOf(c.Kind)
	return e.On(t.Noun(), t.Describe().Name(c.Object()))
}
