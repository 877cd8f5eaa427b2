package follow

import (
	"context"
	"errors"
	"fmt"
	"time"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// Caller is who has changed an object, as far as is known: the swarm's log does not say who asked for a change.
const Caller = "swarm"

// retryPause is the pause before an entry is stored again, if this manager does not lead its own cluster yet.
const retryPause = 100 * time.Millisecond

// Importer stores what a swarm's managers agree on.
type Importer struct {
	Store *store.MemoryStore
	asked *asked // may be nil
}

// Followed returns the index of the swarm's log up to which everything is stored.
func (i Importer) Followed() uint64 { return i.Store.Followed() }

// Apply stores the changes of one entry of the swarm's log, in one transaction.
func (i Importer) Apply(ctx context.Context, index uint64, actions []api.StoreAction) error {
	return i.update(ctx, index, i.asked.requestOf(actions), func(tx *store.Tx) error {
		var at time.Time
		for n := range actions {
			if o := actions[n].Value(); o != nil && actions[n].Action != api.StoreActionKind_STORE_ACTION_REMOVE {
				at = latest(at, store.Time(o.GetMeta().UpdatedAt))
			}
		}
		tx.Follow(index, at)
		for n := range actions {
			if err := apply(tx, &actions[n]); err != nil {
				return fmt.Errorf("change %d of entry %d in the swarm's log: %w", n+1, index, err)
			}
		}
		return nil
	})
}

func apply(tx *store.Tx, a *api.StoreAction) error {
	o := a.Value()
	if o == nil || o.GetID() == "" {
		return errkind.New(errkind.Invalid, "the object is missing, or is of an unknown kind")
	}
	o = own(o)
	t := tableOf(o)
	switch a.Action {
	case api.StoreActionKind_STORE_ACTION_CREATE, api.StoreActionKind_STORE_ACTION_UPDATE:
		// After a list, and when a watch resumes, a change may come that is stored already.
		if old := t.Get(tx, o.GetID()); old != nil && (same(old, o) || isNewer(old.GetMeta(), o.GetMeta())) {
			return nil
		}
		return t.Import(tx, o)
	case api.StoreActionKind_STORE_ACTION_REMOVE:
		return drop(tx, t, o.GetID())
	}
	return errkind.New(errkind.Invalid, "unknown action %v", a.Action)
}

func isNewer(stored, sent api.Meta) bool { return stored.SwarmVersion.GetIndex() > sent.Version.Index }

// drop removes an object, unless that was done already: a transaction whose outcome is unknown is repeated.
func drop(tx *store.Tx, t *store.AnyTable, id string) error {
	if _, err := t.Delete(tx, id); !errkind.Is(err, errkind.NotFound) {
		return err
	}
	return nil
}

// own returns an object in the form that it has here. The swarm's cluster object becomes a Swarm, because the only cluster object is that
// of the Holdfast cluster.
func own(o state.Object) state.Object {
	c, ok := o.(*api.Cluster)
	if !ok {
		return o
	}
	return &api.Swarm{ID: c.ID, Meta: c.Meta, Annotations: api.Annotations{Name: c.Spec.Annotations.Name}, Cluster: *c}
}

func tableOf(o state.Object) *store.AnyTable { return store.TableOf(store.KindOf(o).Number) }

func latest(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// update runs fn in a transaction that ends with everything up to an index. It waits while this manager does not lead its own cluster.
func (i Importer) update(ctx context.Context, index uint64, r state.Request, fn func(*store.Tx) error) error {
	ctx = state.WithRequest(ctx, r)
	for {
		if index != 0 && i.Store.Followed() >= index {
			return nil
		}
		_, err := i.Store.Update(ctx, fn)
		if !errkind.Is(err, errkind.NoLeader) && !errkind.Is(err, errkind.UnknownOutcome) {
			return err
		}
		select {
		case <-ctx.Done():
			return errors.Join(ctx.Err(), err)
		case <-time.After(retryPause):
		}
	}
}
