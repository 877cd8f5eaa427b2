package managerengine

import (
	"maps"
	"slices"
	"time"

	"holdfast/api"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// Objects returns the engine's nodes, services, networks, secrets and configs, after LookClosely.
func (e *Engine) Objects() []state.Object { return e.objects }

// HasSeenMore reports whether the engine was fed a change that a state does not have, after LookClosely.
func (e *Engine) HasSeenMore(tx store.ReadTx) bool {
	if e.Newest > tx.Revision() {
		return true
	}
	// A removal leaves no version behind, and the mark in an old feed was not renewed after one.
	return slices.ContainsFunc(difference(e.objects, tx), func(a api.StoreAction) bool {
		return a.Action == api.StoreActionKind_STORE_ACTION_CREATE && a.Value().GetMeta().Version.Index < e.Newest
	})
}

// HasOtherObjects reports whether the engine has other services, networks, secrets or configs than a state, after LookClosely. It compares
// the times of their last changes, and not their versions. Nodes change without a user, so they do not count.
func (e *Engine) HasOtherObjects(tx store.ReadTx) bool {
	times := func(objects []state.Object) map[objectKey]time.Time {
		at := map[objectKey]time.Time{}
		for _, o := range objects {
			if _, isNode := o.(*api.Node); !isNode {
				at[keyOf(o)] = store.Time(o.GetMeta().UpdatedAt)
			}
		}
		return at
	}
	return !maps.EqualFunc(times(e.objects), times(slices.Collect(leanObjects(tx))), time.Time.Equal)
}

// ManagerAddr returns the address of a manager that has fed the engine, after Look. It is empty if none has.
func (e *Engine) ManagerAddr() string {
	if e.mark == nil || len(e.mark.Members) == 0 {
		return ""
	}
	return e.mark.Members[0].Addr
}
