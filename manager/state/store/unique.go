package store

import (
	"context"
	"maps"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state/store/internal/labelindex"
	"holdfast/manager/state/store/internal/lazymap"
)

// Unique labels are checked on the result of a transaction, so that two resources can swap their values. What is too slow for the write
// lock goes the way of the checks in schema.go: building an index, and searching it for duplicates before a label becomes unique.

// CheckLabels fails with errkind.Refused if two resources now have the same value in a unique label. Update calls it after a transaction's
// function has succeeded, so only a dry run needs to. It may return nil, and have Update run the transaction again.
func (tx *Tx) CheckLabels() error {
	var gains map[labelindex.Label][]string // the IDs of the resources with a new value
	for _, c := range tx.changelist() {
		switch now := c.New.(type) {
		case *api.Extension:
			if err := tx.checkDeclarations(as[*api.Extension](c.Old), now); err != nil {
				return err
			}
		case *api.Resource:
			for _, l := range tx.gainedLabels(as[*api.Resource](c.Old), now) {
				gains = lazymap.With(gains, l, append(gains[l], now.ID))
			}
		}
	}

	for l, ids := range gains {
		if r, holder := tx.findClash(l, ids); r != nil {
			return tx.errTaken(l.Key, r, holder)
		}
	}
	return nil
}

// gainedLabels returns the unique labels in which a resource has a new value. old may be nil.
func (tx *Tx) gainedLabels(old, now *api.Resource) (gained []labelindex.Label) {
	if len(now.Annotations.Labels) == 0 {
		return nil
	}

	kind := strings.ToLower(now.Kind)
	for _, d := range indexedLabels(tx, kind) {
		was, had := old.GetAnnotations().Labels[d.Key]
		if value, has := now.Annotations.Labels[d.Key]; d.Unique && has && (!had || was != value) {
			gained = append(gained, labelindex.Label{Kind: kind, Key: d.Key})
		}
	}
	return gained
}

// findClash returns one of some resources, and another one with the same value in a label. Both are nil if there is none, or if the
// transaction has to run again.
func (tx *Tx) findClash(l labelindex.Label, ids []string) (r, holder *api.Resource) {
	index := tx.root.labels.Ready(l)
	if index == nil || !index.Reaches(tx.root.Revision) {
		tx.checks.todo = append(tx.checks.todo, func(_ context.Context, s *MemoryStore) { tx.checks.holdIndex(s, l) })
		return nil, nil
	}

	claims := map[string][]string{} // the IDs, by value
	for _, id := range ids {
		if value, ok := l.ValueIn(Resources.Data(tx, id)); ok {
			claims[string(value)] = append(claims[string(value)], id)
		}
	}
	clashes := func(id string, data []byte) bool {
		value, ok := l.ValueIn(data)
		i := slices.IndexFunc(claims[string(value)], func(claimant string) bool { return claimant != id })
		if ok && i >= 0 {
			r, holder = Resources.Get(tx, claims[string(value)][i]), Resources.Get(tx, id)
		}
		return r != nil
	}

	for _, id := range index.Candidates(slices.Collect(maps.Keys(claims)), tx.root.Revision) {
		if clashes(id, Resources.Data(tx, id)) {
			return r, holder
		}
	}
	for id, n := range tx.ahead.OfKind(Resources.Kind()) {
		if clashes(id, n.Data) {
			break
		}
	}
	return r, holder
}

func (tx *Tx) errTaken(key string, r, holder *api.Resource) error {
	by := "another resource"
	if sees := tx.request.Sees; sees == nil || sees(holder) {
		by = kinds.QualifiedName(holder.Kind, holder.Annotations.Name)
		if kinds.IsDeleting(holder) {
			by += ", which is being deleted"
		}
	}

	e := errkind.New(errkind.Refused, "the value %.100q is taken by %s", r.Annotations.Labels[key], by)
	e.Field = kinds.LabelField(key)
	return e.On(Resources.Noun(), kinds.QualifiedName(r.Kind, r.Annotations.Name))
}

// duplicates is what a search of an index has found.
type duplicates struct {
	revision uint64
	ids      []string // at most fewChanges
}

// checkDeclarations fails if an extension makes a label unique in which two resources have the same value. old may be nil.
func (tx *Tx) checkDeclarations(old, now *api.Extension) error {
	for _, d := range now.IndexedLabels {
		isSame := func(earlier api.IndexedLabel) bool { return earlier.Equal(&d) }
		if !d.Unique || old == nil || slices.ContainsFunc(old.IndexedLabels, isSame) { // a new kind has only the transaction's resources
			continue
		}

		l := labelindex.Label{Kind: strings.ToLower(now.Annotations.Name), Key: d.Key}
		if r, other := tx.findDuplicate(l); r != nil {
			e := errkind.New(errkind.Refused, "%s cannot be unique, because %s and %s both have the value %.100q",
				d.Key, other.Annotations.Name, r.Annotations.Name, r.Annotations.Labels[d.Key])
			return e.WithHint("change or remove the label in one of them").On(Extensions.Noun(), now.Annotations.Name)
		}
	}
	return nil
}

// findDuplicate is findClash for all resources of a kind.
func (tx *Tx) findDuplicate(l labelindex.Label) (r, other *api.Resource) {
	c := tx.checks
	if found, isKnown := c.duplicates[l]; isKnown {
		r, other = tx.findClash(l, found.ids[:min(len(found.ids), 1)]) // alone, since thousands may share its value
		changed, ok := Resources.ChangedSince(tx, min(found.revision, tx.root.Revision))
		switch isComplete := ok && len(changed) <= fewChanges && len(found.ids) < fewChanges; {
		case r != nil:
			return r, other
		case isComplete:
			return tx.findClash(l, slices.Concat(found.ids, changed))
		}
	}

	c.todo = append(c.todo, func(_ context.Context, s *MemoryStore) {
		index := c.holdIndex(s, l)
		if index == nil {
			return
		}
		found := duplicates{revision: index.Revision()}
		for id := range index.Duplicates() {
			found.ids = append(found.ids, id)
			if len(found.ids) == fewChanges {
				break
			}
		}
		c.duplicates = lazymap.With(c.duplicates, l, found)
	})
	return nil, nil
}

// holdIndex builds an index, and keeps it until the transaction has ended, when it may be declared. The result may be nil.
func (c *checks) holdIndex(s *MemoryStore, l labelindex.Label) *labelindex.Index {
	root := s.root.Load()
	c.releases = append(c.releases, root.labels.Hold(l))
	return root.labelIndex(l)
}

// end drops the indexes that the transaction has built in vain.
func (c *checks) end(s *MemoryStore) {
	for _, release := range c.releases {
		release()
	}
	if root := s.root.Load(); len(c.releases) > 0 {
		root.labels.Sweep(root.declares)
	}
}
