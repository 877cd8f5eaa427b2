package stackapi

import (
	"slices"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/manager/server/query"
	"holdfast/manager/state/store"
)

// replay finds out what a transaction that was committed before did to the objects of a stack, and which release was
// deployed after it. It compares the states before and after the transaction. As the history is compacted, it finds
// less: first only the IDs of removed objects, and later only the objects that still exist.
func (s *Server) replay(stack string, result store.Result) (changes []*holdfast.StackChange, release *api.Release) {
	p := pastTxn{stack: stack, revision: result.Revision, changed: map[string]bool{}}
	var err error
	if p.after, err = s.store.At(result.Revision); err != nil {
		if p.after, err = query.AtOrAfter(s.store, result.Revision); err != nil {
			return nil, nil
		}
		p.compacted = true
	}
	if before, err := s.store.At(result.Revision - 1); err == nil {
		p.before, p.released = before, usedBy(readReleases(before, stack))
	}
	all := slices.DeleteFunc(readReleases(p.after, stack), func(r *api.Release) bool {
		return r.Meta.CreatedVersion.Index > p.revision
	})
	ids, known := result.IDs, false
	if n := len(all); n > 0 {
		last := all[n-1]
		release = last
		if !last.Uninstalled {
			p.used = usedBy(all[n-1:])
		}
		// The transaction changes releases after all other objects, and the last one first.
		if i := slices.Index(ids, last.ID); i >= 0 {
			ids, known = ids[:i], true
		}
	}
	for _, id := range ids {
		p.changed[id] = true
	}
	services().addPast(&p)
	networks().addPast(&p)
	secrets().addPast(&p)
	configs().addPast(&p)
	p.addVolumes()
	if p.before == nil && !p.compacted && known {
		for _, id := range ids {
			if p.changed[id] { // the object does not exist after the transaction
				p.changes = append(p.changes, &holdfast.StackChange{Action: holdfast.StackChange_REMOVED, ID: id})
			}
		}
	}
	return p.changes, release
}

// rollbackIn returns the release to which a revision has returned by creating r, or 0. r may be nil.
func rollbackIn(r *api.Release, revision uint64) uint64 {
	if r.GetMeta().CreatedVersion.Index != revision {
		return 0
	}
	return r.GetRollbackOf()
}

// pastTxn is a transaction that was committed before.
type pastTxn struct {
	stack     string
	revision  uint64
	before    store.ReadTx // state before it, or nil if that is compacted
	after     store.ReadTx
	compacted bool            // the state right after it is compacted, and after is a later one
	changed   map[string]bool // IDs of the objects that it changed and that are not in changes yet
	used      map[string]bool // IDs of the secrets and configs that its release uses
	released  map[string]bool // IDs of those that earlier releases use; nil if before is nil
	changes   []*holdfast.StackChange
}

// addVolumes adds the volumes that the transaction created. It cannot have changed or removed any.
func (p *pastTxn) addVolumes() {
	for id := range p.changed {
		if o := store.Volumes.Get(p.after, id); o != nil {
			delete(p.changed, id)
			p.changes = append(p.changes, volumes().change(holdfast.StackChange_CREATED, o))
		}
	}
}

// addPast adds the changes to the stack's objects of one kind.
func (k kind[T, S]) addPast(p *pastTxn) {
	left := map[string]bool{}
	for _, o := range k.ofStack(p.after, p.stack) {
		id, created := o.GetID(), o.GetMeta().CreatedVersion.Index
		left[id] = true
		action := holdfast.StackChange_UNCHANGED
		switch {
		case created > p.revision:
			continue
		case p.changed[id] && created == p.revision:
			action = holdfast.StackChange_CREATED
		case p.used[id] && k.labels(o)[nameLabel] != "" && p.released != nil && !p.released[id]:
			action = holdfast.StackChange_CREATED // created by Stage for this deployment
		case p.changed[id]:
			action = holdfast.StackChange_UPDATED
		case k.data != nil && !p.used[id]:
			continue // an older release uses it
		}
		delete(p.changed, id)
		p.changes = append(p.changes, k.change(action, o))
	}
	if p.before == nil {
		return
	}
	for _, o := range k.ofStack(p.before, p.stack) {
		if !left[o.GetID()] {
			p.changes = append(p.changes, k.change(holdfast.StackChange_REMOVED, o))
		}
	}
}
