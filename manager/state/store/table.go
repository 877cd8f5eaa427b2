package store

import (
	"iter"
	"slices"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state"
	"holdfast/manager/state/store/internal/indexes"
	"holdfast/manager/state/store/internal/records"
	"holdfast/manager/state/store/internal/tallies"
)

// AnyTable is the table of one kind of object. It stores, finds and replicates objects without knowing their type.
type AnyTable struct {
	config  ObjectStoreConfig
	kept    []*field // the indexed fields, except for the ID
	derived *field   // the index whose keys are not replicated, or nil
	objects *records.Table
}

// Describe returns the description of the table's kind.
func (t *AnyTable) Describe() *kinds.Kind { return t.config.Kind }

// Kind returns the kind of object in the table.
func (t *AnyTable) Kind() holdfast.Kind { return t.config.Kind.Number }

// Noun returns the kind's name for messages, such as "service".
func (t *AnyTable) Noun() string { return t.config.Name }

// Get returns the object with an ID, or nil.
func (t *AnyTable) Get(tx ReadTx, id string) state.Object {
	if t.Kind() == holdfast.Kind_KIND_CLUSTER && cachedCluster(tx) != nil {
		if c := ClusterOf(tx); c != nil && c.ID == id {
			return c
		}
	}
	v := tx.view()
	r := t.record(v, id)
	if v.over != nil {
		if o, other := v.over.get(t, id, r); other {
			return o
		}
	}
	if !r.Exists() {
		return nil
	}
	return t.objectIn(v, r)
}

// record returns the record that the root of a view has for an ID.
func (t *AnyTable) record(v view, id string) records.Record {
	if v.last.is(t, id) {
		return v.last.record
	}
	return t.pageOf(v, id).Get(id)
}

// objectIn is like object, for the root of a view.
func (t *AnyTable) objectIn(v view, r records.Record) state.Object {
	if v.last == nil {
		return t.object(v.root, r)
	}
	if !v.last.is(t, r.ID) {
		*v.last = lastRead{t, r, t.object(v.root, r)}
	}
	return v.last.object
}

// object returns the object of a record in a root. It is decoded only if the root does not have it decoded.
func (t *AnyTable) object(root *root, r records.Record) state.Object {
	if e := root.log.Unpacked(r.Version); e != nil && e.IsDecoded() {
		if c, ok := e.DecodedChange(t.objects.Key(r.ID)); ok {
			return c.New
		}
	}
	return t.objects.Decode(r)
}

// Data returns an object in its encoded form, or nil if there is none. Nobody may change it.
func (t *AnyTable) Data(tx *Tx, id string) []byte {
	if n := tx.ahead.At(t.objects.Key(id)); n != nil {
		return n.Data
	}
	return t.objects.Get(tx.txn, id).Data
}

// Encode is like Data, for any view. It encodes the object only if the view has another version of it than the root.
func (t *AnyTable) Encode(tx ReadTx, id string) []byte {
	v := tx.view()
	r := t.pageOf(v, id).Get(id)
	if v.over == nil {
		return r.Data
	}
	switch o, other := v.over.get(t, id, r); {
	case !other:
		return r.Data
	case o == nil:
		return nil
	default:
		return t.objects.Encode(o)
	}
}

// Version returns the revision of the last change to an object, or 0 if there is none. It does not decode the object.
func (t *AnyTable) Version(tx ReadTx, id string) uint64 {
	v := tx.view()
	r := t.pageOf(v, id).Get(id)
	if v.over != nil {
		if o, other := v.over.get(t, id, r); other && o != nil {
			return o.GetMeta().Version.Index
		} else if other {
			return 0
		}
	}
	return r.Version
}

// Find returns the objects that match a selector, in the order of the index that it uses; All gives the order of IDs.
// It fails with errkind.Invalid if the table does not have an index that the selector needs.
func (t *AnyTable) Find(tx ReadTx, by By) (iter.Seq[state.Object], error) {
	if err := t.Check(by); err != nil {
		return nil, err
	}
	return t.find(tx, by), nil
}

// Check fails with errkind.Invalid if the table does not have an index that the selector needs.
func (t *AnyTable) Check(by By) error {
	if by.op == opValue && t.index(by.index) == nil {
		return errkind.New(errkind.Invalid, "%ss cannot be selected by %s", t.Noun(), by.index)
	}
	for _, b := range by.of {
		if err := t.Check(b); err != nil {
			return err
		}
	}
	return nil
}

// After yields all objects whose ID is greater than id, in the order of IDs. It seeks to the first one, and does not
// scan those before it.
func (t *AnyTable) After(tx ReadTx, id string) iter.Seq[state.Object] {
	v := tx.view()
	return t.merge(v, t.objects.From(v.txn, id+"\x00"), t.index(indexID), "", true, id)
}

// Encoded is an object in its encoded form. Nobody may change it.
type Encoded struct {
	ID   string
	Data []byte
}

// Encoded yields the objects that match a selector and whose ID is greater than after, in the order of Find. ok is false if
// the selection needs decoded objects, or if the view has some objects only like that.
func (t *AnyTable) Encoded(tx ReadTx, by By, after string) (all iter.Seq[Encoded], ok bool) {
	v := tx.view()
	found := t.objects.From(v.txn, after+"\x00")
	if by.op == opValue {
		x := t.index(by.index)
		if x == nil || x.Scan {
			return nil, false
		}
		found = t.search(v, x, by.value, by.prefix)
	}
	return func(yield func(Encoded) bool) {
		for r := range found {
			if r.ID > after && !yield(Encoded{r.ID, r.Data}) {
				return
			}
		}
	}, v.over == nil && (by.op == opValue || by.All())
}

// CountBy returns the number of objects that have a value in an index, without reading them. It fails with errkind.Invalid if
// the selector is not one exact value in an index.
func (t *AnyTable) CountBy(tx ReadTx, by By) (int, error) {
	v := tx.view()
	if v.over != nil || by.index == indexID { // a transaction may have changed some of them
		versions, err := t.Versions(tx, by)
		return len(versions), err
	}
	x, err := t.exact(by)
	if err != nil {
		return 0, err
	}
	value := indexes.Value(slices.Index(t.kept, x), by.value)
	return v.root.keys.Count(t.objects, value+"\x00", value+"\x01"), nil
}

// exact returns the index of a selector that is one exact value in an index.
func (t *AnyTable) exact(by By) (*field, error) {
	x := t.index(by.index)
	if by.op != opValue || by.prefix || x == nil || x.Scan {
		return nil, errkind.New(errkind.Invalid, "%ss have no index for %v", t.Noun(), by)
	}
	return x, nil
}

// Versions returns the objects that have a value in an index: the revision of the last change of each, by ID. It decodes none of them. It
// fails with errkind.Invalid if the selector is not one exact value in an index.
func (t *AnyTable) Versions(tx ReadTx, by By) (map[string]uint64, error) {
	x, err := t.exact(by)
	if err != nil {
		return nil, err
	}
	v, found := tx.view(), map[string]uint64{}
	for r := range t.search(v, x, by.value, false) {
		if v.over == nil || !v.over.hides(t, r) {
			found[r.ID] = r.Version
		}
	}
	if v.over != nil {
		for _, h := range v.over.matching(t, x, by.value, false) {
			found[h.id] = h.version
		}
	}
	return found, nil
}

// Count returns the number of objects whose ID is greater than id. It decodes none of them.
func (t *AnyTable) Count(tx ReadTx, id string) (n int) {
	v := tx.view()
	for r := range t.objects.From(v.txn, id+"\x00") {
		if v.over == nil || !v.over.hides(t, r) {
			n++
		}
	}
	if v.over != nil {
		for _, h := range v.over.matching(t, t.index(indexID), "", true) {
			if h.id > id {
				n++
			}
		}
	}
	return n
}

// Values returns an object's values in an index of the table, or in that of a Cue.
func (t *AnyTable) Values(index string, o state.Object) []string {
	if x := t.wakingField(index); x != nil {
		return x.Values(o)
	}
	return nil
}

// Selects reports whether an object matches a selector. The selector must have passed Check.
func (t *AnyTable) Selects(by By, o state.Object) bool {
	switch by.op {
	case opValue:
		return matches(t.index(by.index), o, by.value, by.prefix)
	case opOr:
		for _, b := range by.of {
			if t.Selects(b, o) {
				return true
			}
		}
		return false
	case opAnd:
		for _, b := range by.of {
			if !t.Selects(b, o) {
				return false
			}
		}
	}
	return true
}

// Classifier sorts the objects of a table into classes. It and the classes must be comparable, and there should be few of both.
type Classifier interface {
	Class(o state.Object) any
}

// Tally returns how many objects are in each class. Only the first call reads the table: later ones cost as much as the changes since. The
// result must not be changed. In a transaction, it is valid until the next change.
func (t *AnyTable) Tally(tx ReadTx, by Classifier) map[any]int {
	q := tallies.Question{Table: t.objects, By: by}
	switch tx := tx.(type) {
	case *Tx:
		return tx.ahead.Tallies.Of(q, func() iter.Seq[state.Object] { return t.find(tx, All()) })
	case readTx:
		return tx.root.tallies.At(&tx.root.log, q, func() iter.Seq[state.Object] { return t.find(tx, All()) })
	}
	return q.Scan(t.find(tx, All()))
}
