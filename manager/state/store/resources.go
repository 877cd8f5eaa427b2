package store

import (
	"iter"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state"
)

// derivedField is the position of the index of resources by kind and name. It is above the position of any replicated index, and below
// removedField. Unlike the keys of other indexes, its keys are neither replicated nor saved: each member derives them from the encoded
// resources. So the index exists in every cluster format, and needs no migration.
const derivedField = 0x7e

// The numbers of fields in a resource.
const (
	fieldResourceAnnotations = 3
	fieldResourceKind        = 4
	fieldResourcePayload     = 5
	fieldResourceStatus      = 1000
	fieldResourceTTL         = 1001
	fieldResourceSession     = 1002
	fieldResourceOwner       = 1003
	fieldResourceFinalizers  = 1004
	fieldResourceDeletedAt   = 1005
)

// kindAndName returns the derived index of a table, or nil if it has none.
func kindAndName(kind holdfast.Kind) *field {
	if kind != holdfast.Kind_KIND_RESOURCE {
		return nil
	}
	return &field{Name: "kind-name", Values: func(o kinds.Object) []string {
		r := as[*api.Resource](o)
		return []string{qualified(r.Kind, r.Annotations.Name)}
	}}
}

// qualified returns a value in the derived index. A kind is the name of an extension, so it contains no slash.
func qualified(kind, name string) string { return strings.ToLower(kind + "/" + name) }

// resourceKind returns the kind of an encoded resource in lower case, or "" for an object of another table.
func (t *tree) resourceKind(data []byte) string {
	if !t.hasResources() {
		return ""
	}
	return kindOfResource(data)
}

// kindOfResource returns the kind of an encoded resource in lower case.
func kindOfResource(data []byte) string {
	return strings.ToLower(string(part(data, fieldResourceKind)))
}

// derivedValue returns the value of a record in the derived index, or "" if it has none.
func (t *tree) derivedValue(r record) string {
	if !t.hasResources() || !r.exists() {
		return ""
	}
	return qualified(string(part(r.data, fieldResourceKind)), string(t.name(r.data)))
}

// derivedKey returns the key for a resource with a qualified name.
func derivedKey(value, id string) string { return indexKey(indexValue(derivedField, value), id) }

// derive updates the derived index for a change.
func (b *batch) derive(c change) {
	was, now := c.table.derivedValue(c.old), c.table.derivedValue(c.now)
	if was != "" && was != now {
		b.edit(c.table, derivedKey(was, c.old.id), false)
	}
	if now != "" && was != now {
		b.edit(c.table, derivedKey(now, c.now.id), true)
	}
}

// NameRange selects resources of one kind by their names, ignoring case. It yields them in the order of their names, and reads no
// resource before the first one.
type NameRange struct {
	Kind   string
	Prefix string // of all names in the range
	From   string // lowest name in the range
	Before string // lowest name above the range, or "" for no such bound
}

func (r NameRange) prefix() string { return qualified(r.Kind, r.Prefix) }

func (r NameRange) first() string { return max(r.prefix(), qualified(r.Kind, r.From)) }

func (r NameRange) contains(value string) bool {
	return strings.HasPrefix(value, r.prefix()) && value >= r.first() && !r.endsBefore(value)
}

func (r NameRange) endsBefore(value string) bool {
	return r.Before != "" && value >= qualified(r.Kind, r.Before)
}

// records yields the records of the view's root that are in the range.
func (r NameRange) records(v view) iter.Seq[record] {
	t := Resources.AnyTable
	all := t.recordsOf(v, v.root.keys.within(t.objects, indexValue(derivedField, r.prefix()), indexValue(derivedField, r.first())))
	if r.Before == "" {
		return all
	}
	return func(yield func(record) bool) {
		for found := range all {
			if r.endsBefore(t.objects.derivedValue(found)) || !yield(found) {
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
			if !yield(Encoded{found.id, found.data}) {
				return
			}
		}
	}, v.over == nil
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
	start, end := indexValue(derivedField, r.first()), indexValue(derivedField, r.prefix())+afterAll
	if r.Before != "" {
		end = min(end, indexValue(derivedField, qualified(r.Kind, r.Before)))
	}
	if start >= end {
		return 0
	}
	n = v.root.keys.count(t.objects, start, end)
	for c := range (Log{root: v.root, revision: v.root.revision}).changesOf(t, tx.Revision()) { // undo what has happened since
		if r.contains(t.objects.derivedValue(c.now)) {
			n--
		}
		if r.contains(t.objects.derivedValue(c.old)) {
			n++
		}
	}
	return n
}
