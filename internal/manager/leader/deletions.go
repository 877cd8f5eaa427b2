package leader

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/manager/rules/ownership"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// The reasons that the history shows for the steps of a deletion.
const (
	reasonOwner        = "the owner %s is being deleted"
	reasonAnyOwner     = "the owner is being deleted"
	reasonChildrenGone = "the children are gone"
	reasonReleased     = "the finalizers are released"
)

// A transaction has one reason, so each owner gets transactions of its own, which name it. If more than fewOwners are waiting, they share
// transactions. Otherwise, a tree with thousands of owners would take thousands of commits.
const fewOwners = 16

// DeletionStore is the part of the store that Deletions uses.
type DeletionStore interface {
	Log() store.Log
	Update(ctx context.Context, fn func(*store.Tx) error) (store.Result, error)
}

// Deletions completes the deletion of resources that have children or finalizers. It deletes the children of marked resources, and removes
// those that wait for nothing more.
//
// Its state consists of hints, which it derives from committed revisions only. Each transaction decides again from the stored resources.
// It reads the change log itself between two transactions, so that a small deletion does not wait until a large one has ended.
type Deletions struct {
	Store DeletionStore

	seen  uint64 // the revision up to which the hints are complete, or 0 if they must be rebuilt
	hints deletionHints
}

// deletionHints says which marked resources need work.
type deletionHints struct {
	owners    map[string]*markedOwner // the marked resources that wait for children, by kinds.OwnerKey
	unswept   []*markedOwner          // those among them that may have children which are not deleted yet; they take turns
	childless []string                // IDs of owners whose last child may be gone
	released  []string                // IDs of marked resources without finalizers
}

// markedOwner is a marked resource that waits for its children.
type markedOwner struct {
	id, key string

	// The set of children only shrinks, so one pass in the order of their IDs finds all of them.
	cursor    string // the ID up to which all children are removed or marked
	isSwept   bool   // the pass has ended
	checkedAt uint64 // the revision at which a removed child has last added the owner to childless
}

// Name implements Task.
func (*Deletions) Name() string { return "complete the deletion of resources" }

// Kinds implements Task.
func (*Deletions) Kinds() []holdfast.Kind { return []holdfast.Kind{holdfast.Kind_KIND_RESOURCE} }

// Signal implements Task.
func (*Deletions) Signal() <-chan struct{} { return nil }

// Run implements Task.
func (d *Deletions) Run(ctx context.Context, _ Changes) (time.Duration, error) {
	for {
		if err := d.catchUp(); err != nil {
			return 0, err
		}

		h := &d.hints
		if len(h.unswept)+len(h.childless)+len(h.released) == 0 {
			return 0, nil
		}

		if err := d.deleteChildren(ctx); err != nil {
			return 0, err
		}
		if err := d.finish(ctx, &h.childless, reasonChildrenGone); err != nil {
			return 0, err
		}
		if err := d.finish(ctx, &h.released, reasonReleased); err != nil {
			return 0, err
		}
	}
}

// catchUp brings the hints up to the last committed revision. If no resource is marked, that takes one lookup in an index.
func (d *Deletions) catchUp() error {
	log := d.Store.Log()
	root, err := log.At(log.Revision())
	if err != nil {
		return err
	}
	isMarked := store.ByField(kinds.FieldDeleting, "true")
	count, err := store.Resources.CountBy(root, isMarked)
	if err != nil {
		return err
	}
	if count == 0 {
		d.seen, d.hints = 0, deletionHints{}
		return nil
	}

	if d.seen != 0 && log.Check(d.seen) == nil {
		for c := range log.NetChanges(store.Kinds(holdfast.Kind_KIND_RESOURCE), d.seen, log.Revision()) {
			old, _ := c.Old.(*api.Resource)
			now, _ := c.New.(*api.Resource)
			d.hints.note(old, now, log.Revision())
		}
		d.seen = log.Revision()
		return nil
	}

	marked, err := store.Resources.Find(root, isMarked)
	if err != nil {
		return err
	}
	d.seen, d.hints = log.Revision(), deletionHints{owners: map[string]*markedOwner{}}
	for r := range marked {
		d.hints.note(nil, r, d.seen)
	}
	return nil
}

// note follows the net change of a resource up to a revision. Either version may be nil.
func (h *deletionHints) note(old, now *api.Resource, revision uint64) {
	// A resource can be removed, restored and marked again within one net change.
	staysOwner := waitsForChildren(old) && waitsForChildren(now) && old.Meta.CreatedVersion.Index == now.Meta.CreatedVersion.Index

	if waitsForChildren(old) && !staysOwner {
		key := kinds.OwnerKey(old)
		if o := h.owners[key]; o != nil && o.id == old.ID { // a later resource may have its name already
			delete(h.owners, key)
		}
	}
	if waitsForChildren(now) && !staysOwner {
		o := &markedOwner{id: now.ID, key: kinds.OwnerKey(now)}
		h.owners[o.key], h.unswept = o, append(h.unswept, o)
	}
	if kinds.IsDeleting(now) && len(now.Finalizers) == 0 {
		h.released = append(h.released, now.ID)
	}

	hasLeftOwner := old.GetOwner() != "" && old.Owner != now.GetOwner()
	if !hasLeftOwner {
		return
	}
	if o := h.owners[strings.ToLower(old.Owner)]; o != nil && o.isSwept && o.checkedAt != revision {
		o.checkedAt, h.childless = revision, append(h.childless, o.id)
	}
}

func waitsForChildren(r *api.Resource) bool {
	return slices.Contains(r.GetFinalizers(), kinds.ChildrenFinalizer)
}

// deleteChildren makes one transaction that deletes children of the first unswept owners.
func (d *Deletions) deleteChildren(ctx context.Context) error {
	h := &d.hints
	if len(h.unswept) == 0 {
		return nil
	}

	owners, reason := h.unswept[:1], fmt.Sprintf(reasonOwner, h.unswept[0].key)
	if len(h.unswept) > fewOwners {
		owners, reason = h.unswept[:min(len(h.unswept), store.MaxOperations)], reasonAnyOwner
	}

	var advanced []markedOwner // copies, since the transaction may run several times, or fail
	err := d.update(ctx, reason, func(tx *store.Tx, batch *Batch) error {
		advanced = advanced[:0]
		for i := 0; i < len(owners) && batch.Room() > 0; i++ {
			advanced = append(advanced, *owners[i])
			if err := advanced[i].sweep(tx, batch); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return err
	}

	h.unswept = h.unswept[len(advanced):]
	for i, o := range advanced {
		*owners[i] = o
		if o.isSwept {
			h.childless = append(h.childless, o.id)
		} else {
			h.unswept = append(h.unswept, owners[i])
		}
	}
	return nil
}

// sweep deletes as many children as fit into a batch, and advances the cursor.
func (o *markedOwner) sweep(tx *store.Tx, batch *Batch) error {
	// The owner may be gone, and a living resource may have its name by now.
	named := tx.OwnersNamed(o.key)
	if len(named) == 0 || !named[0].IsDeleting {
		o.isSwept = true
		return nil
	}

	limit := batch.Room()
	ids := tx.ChildIDs(o.key, o.cursor, limit)
	for _, id := range ids {
		if batch.Room() == 0 {
			return nil
		}

		child := store.Resources.Get(tx, id)
		left, err := ownership.Delete(tx, child)
		if err != nil {
			return err
		}
		batch.Add(weightOf(child, kinds.IsDeleting(left)))
		o.cursor = id
	}
	o.isSwept = len(ids) < limit
	return nil
}

// finish makes one transaction that calls ownership.Finish for the first IDs in a queue, and takes those off the queue.
func (d *Deletions) finish(ctx context.Context, queue *[]string, reason string) error {
	ids := *queue
	if len(ids) == 0 {
		return nil
	}

	var done int
	err := d.update(ctx, reason, func(tx *store.Tx, batch *Batch) error {
		for done = 0; done < len(ids) && batch.Room() > 0; done++ {
			r := store.Resources.Get(tx, ids[done])
			batch.Add(weightOf(r, true))
			if err := ownership.Finish(tx, r); err != nil {
				return err
			}
		}
		return nil
	})
	if err == nil {
		*queue = ids[done:]
	}
	return err
}

// weightOf returns the size with which a resource counts in a batch. One that may stay counts twice, since watchers get both versions. That
// also leaves room for the marks and the index keys in the transaction.
func weightOf(r *api.Resource, mayStay bool) int {
	if mayStay {
		return 2 * r.Size()
	}
	return r.Size()
}

func (d *Deletions) update(ctx context.Context, reason string, fn func(*store.Tx, *Batch) error) error {
	ctx = state.WithRequest(ctx, state.Request{Caller: Caller, Message: reason})
	_, err := d.Store.Update(ctx, func(tx *store.Tx) error { return fn(tx, &Batch{}) })
	return err
}
