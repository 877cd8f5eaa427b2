package store

import (
	"iter"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/manager/state"
	"holdfast/manager/state/store/internal/changelog"
	"holdfast/manager/state/store/internal/labelindex"
)

// LabelSearch is a search for the resources of one kind that have one of some values in a label.
type LabelSearch struct {
	tx     ReadTx
	index  *labelindex.Index
	values []string
}

// SearchLabel returns a search in a committed revision. ok is false unless the kind declares an index for the key. The first call for an
// index builds it, which reads the whole kind.
func SearchLabel(tx ReadTx, kind, key string, values []string) (_ LabelSearch, ok bool) {
	root, l := tx.view().root, labelindex.Label{Kind: strings.ToLower(kind), Key: key}
	if !isCommitted(tx) || !root.declares(l) {
		return LabelSearch{}, false
	}
	index := root.labelIndex(l)
	return LabelSearch{tx, index, values}, index != nil && index.Reaches(tx.Revision())
}

// Estimate returns about how many resources the search finds.
func (s LabelSearch) Estimate() (n int) {
	for _, value := range s.values {
		n += s.index.Count(value)
	}
	return n
}

// Candidates yields the resources with one of the values, and maybe some others, in no order.
func (s LabelSearch) Candidates() iter.Seq[state.Object] {
	return func(yield func(state.Object) bool) {
		for _, id := range s.index.Candidates(s.values, s.tx.Revision()) {
			if o := Resources.AnyTable.Get(s.tx, id); o != nil && !yield(o) {
				return
			}
		}
	}
}

// indexedLabels returns what a kind declares. The kind is in lower case.
func indexedLabels(tx ReadTx, kind string) []api.IndexedLabel {
	for _, e := range extensionsNamed(tx, kind) {
		return as[*api.Extension](e).IndexedLabels
	}
	return nil
}

func (r *root) declares(l labelindex.Label) bool {
	return slices.ContainsFunc(indexedLabels(r.read(), l.Kind), func(d api.IndexedLabel) bool { return d.Key == l.Key })
}

// labelIndex returns an index, which shows the root's revision or a later one. It is nil if the root is too old to build it from.
func (r *root) labelIndex(l labelindex.Label) *labelindex.Index {
	if index := r.labels.Ready(l); index != nil {
		return index
	}
	return r.labels.Build(l, Resources.objects, r.log, NameRange{Kind: l.Kind}.unsortedRecords(r.read().view()))
}

// followLabels brings the indexes of labels to a root that is about to be published. entries have led to it.
func (r *root) followLabels(entries []*changelog.Entry) {
	r.labels.Follow(r.log, entries)

	changesExtension := func(e *changelog.Entry) bool { return e.ChangedKinds().Has(holdfast.Kind_KIND_EXTENSION) }
	if slices.ContainsFunc(entries, changesExtension) {
		r.labels.Sweep(r.declares)
	}
}
