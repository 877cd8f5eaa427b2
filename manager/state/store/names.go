package store

import (
	"iter"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state"
	"holdfast/manager/state/store/internal/indexes"
	"holdfast/manager/state/store/internal/records"
)

// kindAndName returns the derived index of a table, or nil if it has none.
func kindAndName(kind holdfast.Kind) *field {
	if kind != holdfast.Kind_KIND_RESOURCE {
		return nil
	}
	return &field{Name: "kind-name", Values: func(o kinds.Object) []string {
		r := as[*api.Resource](o)
		return []string{records.Qualify(r.Kind, r.Annotations.Name)}
	}}
}

// NameRange selects resources of one kind by their names, ignoring case. It yields them in the order of their names, and reads no
// resource before the first one.
type NameRange struct {
	Kind   string
	Prefix string // of all names in the range
	From   string // lowest name in the range
	Before string // lowest name above the range, or "" for no such bound
}

func (r NameRange) prefix() string { return records.Qualify(r.Kind, r.Prefix) }

func (r NameRange) first() string { return max(r.prefix(), records.Qualify(r.Kind, r.From)) }

func (r NameRange) contains(value string) bool {
	return strings.HasPrefix(value, r.prefix()) && value >= r.first() && !r.endsBefore(value)
}

func (r NameRange) endsBefore(value string) bool {
	return r.Before != "" && value >= records.Qualify(r.Kind, r.Before)
}

func (r NameRange) isWholeKind() bool { return r.Prefix == "" && r.From == "" && r.Before == "" }

// keys returns the lowest key of the range in the derived index, and the lowest one above it.
func (r NameRange) keys() (first, end string) {
	end = indexes.Value(indexes.DerivedField, r.prefix()) + indexes.AfterAll
	if r.Before != "" {
		end = min(end, indexes.Value(indexes.DerivedField, records.Qualify(r.Kind, r.Before)))
	}
	return indexes.Value(indexes.DerivedField, r.first()), end
}

// records yields the records of the view's root that are in the range.
func (r NameRange) records(v view) iter.Seq[records.Record] {
	t := Resources.AnyTable
	prefix, first := indexes.Value(indexes.DerivedField, r.prefix()), indexes.Value(indexes.DerivedField, r.first())
	all := t.recordsOf(v, v.root.keys.Within(t.objects, prefix, first))
	if r.Before == "" {
		return all
	}
	return func(yield func(records.Record) bool) {
		for found := range all {
			if r.endsBefore(t.objects.QualifiedName(found)) || !yield(found) {
				return
			}
		}
	}
}

// Objects yields the resources in the range.
func (r NameRange) Objects(tx ReadTx) iter.Seq[state.Object] {
	v, t := tx.view(), Resources.AnyTable
	return func(yield func(state.Object) bool) {
		for o := range t.merge(v, r.records(v), t.derived, r.prefix(), true, "") {
			// merge also yields the resources outside the range that the view has in another version.
			if (v.over == nil || r.contains(t.derived.Values(o)[0])) && !yield(o) {
				return
			}
		}
	}
}

// Encoded is like Objects, but does not decode the resources. ok is false if the view has some of them only in the decoded form.
func (r NameRange) Encoded(tx ReadTx) (all iter.Seq[Encoded], ok bool) {
	v := tx.view()
	return func(yield func(Encoded) bool) {
		for found := range r.records(v) {
			if !yield(Encoded{found.ID, found.Data}) {
				return
			}
		}
	}, v.over == nil
}

// Unsorted yields the encoded resources of a committed revision in the order that is the fastest to read. ok is false for other views.
func (r NameRange) Unsorted(tx ReadTx) (all iter.Seq[Encoded], ok bool) {
	return r.mergeReplaced(tx, r.unsortedRecords(tx.view()), nil), isCommitted(tx)
}

// scannedShare is the part of all resources, as 1 in so many, from which scanning the table finds a kind faster than its index does.
const scannedShare = 4

// unsortedRecords is like records. It yields a whole kind in the order in which it is stored.
func (r NameRange) unsortedRecords(v view) iter.Seq[records.Record] {
	t, kind := Resources.AnyTable, strings.ToLower(r.Kind)
	if !r.isWholeKind() {
		return r.records(v)
	}
	if v.root.usage.Count(kind)*scannedShare < v.root.usage.CountAll() {
		return t.search(v, t.index(kinds.FieldResourceKind), kind, false)
	}
	return func(yield func(records.Record) bool) {
		for found := range t.objects.Scan(v.txn) {
			if records.IsOfKind(found.Data, kind) && !yield(found) {
				return
			}
		}
	}
}

// Ascending is like Unsorted, but yields the resources in the order of their names. Equal names are in the order of their IDs.
func (r NameRange) Ascending(tx ReadTx) (all iter.Seq[Encoded], ok bool) {
	return r.mergeReplaced(tx, r.records(tx.view()), compareHits), isCommitted(tx)
}

// Descending is like Ascending, but begins with the highest name. Equal names are still in the ascending order of their IDs.
func (r NameRange) Descending(tx ReadTx) (all iter.Seq[Encoded], ok bool) {
	v, t := tx.view(), Resources.AnyTable
	first, end := r.keys()
	backward := t.recordsOf(v, v.root.keys.Backward(t.objects, first, end))
	return reverseNamesakes(r.mergeReplaced(tx, backward, func(a, b hit) int { return compareHits(b, a) })), isCommitted(tx)
}

// isCommitted reports whether a view shows a committed revision, whose objects all exist in the encoded form.
func isCommitted(tx ReadTx) bool {
	switch tx.(type) {
	case readTx, *pastTx:
		return true
	}
	return false
}

// mergeReplaced turns the records of the root into the resources of a committed view, which may have earlier versions of some. compare is
// the order of the records, or nil if the order does not matter.
func (r NameRange) mergeReplaced(tx ReadTx, now iter.Seq[records.Record], compare func(a, b hit) int) iter.Seq[Encoded] {
	v, t := tx.view(), Resources.AnyTable
	return func(yield func(Encoded) bool) {
		var earlier []hit
		if v.over != nil {
			earlier = slices.DeleteFunc(v.over.matching(t, t.derived, r.prefix(), true), func(h hit) bool { return !r.contains(h.value) })
		}
		if compare != nil {
			slices.SortFunc(earlier, compare)
		}

		for found := range now {
			if found.Version > tx.Revision() {
				continue
			}
			for compare != nil && len(earlier) > 0 && compare(earlier[0], hit{value: t.objects.QualifiedName(found), id: found.ID}) < 0 {
				if !yield(Encoded{earlier[0].id, earlier[0].data}) {
					return
				}
				earlier = earlier[1:]
			}
			if !yield(Encoded{found.ID, found.Data}) {
				return
			}
		}

		for _, h := range earlier {
			if !yield(Encoded{h.id, h.data}) {
				return
			}
		}
	}
}

// reverseNamesakes reverses each run of resources with the same name. Only an early release has stored such duplicates.
func reverseNamesakes(all iter.Seq[Encoded]) iter.Seq[Encoded] {
	name := func(e Encoded) string { return strings.ToLower(string(Resources.objects.Name(e.Data))) }
	return func(yield func(Encoded) bool) {
		var run []Encoded
		flush := func() bool {
			for _, e := range slices.Backward(run) {
				if !yield(e) {
					return false
				}
			}
			run = run[:0]
			return true
		}

		for e := range all {
			if len(run) > 0 && name(e) != name(run[0]) && !flush() {
				return
			}
			run = append(run, e)
		}
		flush()
	}
}

// Count returns the number of resources in the range. For a committed revision, it reads none of them.
func (r NameRange) Count(tx ReadTx) (n int) {
	v, t := tx.view(), Resources.AnyTable
	if _, isPast := tx.(*pastTx); v.over != nil && !isPast {
		for range r.Objects(tx) {
			n++
		}
		return n
	}

	first, end := r.keys()
	switch {
	case first >= end:
		return 0
	case r.isWholeKind(): // counting the keys would take longer as the kind grows
		n = v.root.usage.Count(strings.ToLower(r.Kind))
	default:
		n = v.root.keys.Count(t.objects, first, end)
	}

	for c := range (Log{root: v.root, revision: v.root.Revision}).changesOf(t, tx.Revision()) { // undo what has happened since
		if r.contains(t.objects.QualifiedName(c.New)) {
			n--
		}
		if r.contains(t.objects.QualifiedName(c.Old)) {
			n++
		}
	}
	return n
}
