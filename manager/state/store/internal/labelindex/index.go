package labelindex

import (
	"bytes"
	"crypto/sha256"
	"iter"

	"holdfast/internal/wire/annotations"
	"holdfast/manager/state/store/internal/changelog"
	"holdfast/manager/state/store/internal/indexes"
	"holdfast/manager/state/store/internal/keyset"
	"holdfast/manager/state/store/internal/records"
)

// Label names an index. Kind is that of the resources, in lower case.
type Label struct{ Kind, Key string }

// ValueIn returns the value of the label in an encoded resource, which may be nil. ok is false if it has none, or is of another kind.
func (l Label) ValueIn(data []byte) (value []byte, ok bool) {
	if data == nil || !records.IsOfKind(data, l.Kind) {
		return nil, false
	}
	return annotations.OfResource(data).Label(l.Key)
}

// follow appends the edits for a change of a resource.
func (l Label) follow(edits []keyset.Edit, c *changelog.Change) []keyset.Edit {
	was, had := l.ValueIn(c.Old.Data)
	now, has := l.ValueIn(c.New.Data)
	if had == has && bytes.Equal(was, now) {
		return edits
	}

	if had {
		edits = append(edits, keyset.Edit{Key: prefixOf(string(was)) + c.Old.ID, Remove: true})
	}
	if has {
		edits = append(edits, keyset.Edit{Key: prefixOf(string(now)) + c.New.ID})
	}
	return edits
}

// prefixOf returns what the keys for a value begin with. The ID follows. A label can be as large as its resource, and a key must not be.
func prefixOf(value string) string {
	const plain, hashed, maxPlain = 0, 1, 128
	if len(value) <= maxPlain {
		return indexes.Key(indexes.Value(plain, value), "")
	}
	sum := sha256.Sum256([]byte(value))
	return indexes.Key(indexes.Value(hashed, string(sum[:])), "")
}

// Index is the state of an index at the end of a log. It never changes.
type Index struct {
	label Label
	table *records.Table
	keys  keyset.Set
	log   changelog.Log
}

// Revision returns the revision that the index shows.
func (x *Index) Revision() uint64 { return x.log.Last() }

// Reaches reports whether Candidates works for a revision.
func (x *Index) Reaches(revision uint64) bool {
	return x.log.Floor() <= revision && revision <= x.Revision()
}

// Count returns the number of resources with a value.
func (x *Index) Count(value string) int {
	prefix := prefixOf(value)
	return x.keys.Count(prefix, prefix+indexes.AfterAll)
}

// Candidates returns the IDs of the resources that had one of some values at a revision, and of some that have got one since.
func (x *Index) Candidates(values []string, revision uint64) (ids []string) {
	wanted, seen := make(map[string]bool, len(values)), map[string]bool{}
	for _, value := range values {
		wanted[value] = true
	}

	for c := range x.log.ChangesOf(x.table, revision, x.Revision()) {
		if was, had := x.label.ValueIn(c.Old.Data); had && wanted[string(was)] && !seen[c.Old.ID] {
			seen[c.Old.ID], ids = true, append(ids, c.Old.ID)
		}
	}
	for value := range wanted {
		prefix := []byte(prefixOf(value))
		for key := range x.keys.From(string(prefix)) {
			id, hasValue := bytes.CutPrefix(key, prefix)
			if !hasValue {
				break
			}
			if !seen[string(id)] {
				ids = append(ids, string(id))
			}
		}
	}
	return ids
}

// Duplicates yields the ID of each resource that has the same value as one with a lower ID.
func (x *Index) Duplicates() iter.Seq[string] {
	return func(yield func(string) bool) {
		var last []byte
		for key := range x.keys.From("") {
			id := indexes.IDIn(key)
			prefix := key[:len(key)-len(id)]
			if bytes.Equal(prefix, last) && !yield(string(id)) {
				return
			}
			last = append(last[:0], prefix...)
		}
	}
}

// build returns the index of the resources at the end of a log.
func build(l Label, t *records.Table, log changelog.Log, all iter.Seq[records.Record]) *Index {
	var edits []keyset.Edit
	for r := range all {
		edits = l.follow(edits, &changelog.Change{New: r})
	}
	return &Index{label: l, table: t, keys: keyset.Set{}.With(edits), log: log}
}

// upTo returns the index at the end of a later log, or nil if that does not reach back to it. x may be nil.
func (x *Index) upTo(log changelog.Log) *Index {
	if x == nil || log.Floor() > x.Revision() {
		return nil
	}

	var edits []keyset.Edit
	for c := range log.ChangesOf(x.table, x.Revision(), log.Last()) {
		edits = x.label.follow(edits, c)
	}
	return &Index{label: x.label, table: x.table, keys: x.keys.With(edits), log: log}
}
