package store

import (
	"iter"
	"slices"
	"strings"

	memdb "github.com/hashicorp/go-memdb"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state"
)

// AnyTable is the table of one kind of object. It stores, finds and replicates objects without knowing their type.
type AnyTable struct {
	config  ObjectStoreConfig
	kept    []*field // the indexed fields, except for the ID
	derived *field   // the index whose keys are not replicated, or nil
	objects *tree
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
	r := t.pageOf(v, id).get(id)
	if v.over != nil {
		if o, other := v.over.get(t, id, r); other {
			return o
		}
	}
	if !r.exists() {
		return nil
	}
	return t.object(v.root, r)
}

// object returns the object of a record in a root. It is decoded only if the root does not have it decoded.
func (t *AnyTable) object(root *root, r record) state.Object {
	if e := root.log.unpacked(r.version); e != nil && e.isDecoded() {
		if c, ok := e.decodedChange(objectKey{t.Kind(), r.id}); ok {
			return c.New
		}
	}
	return t.objects.decode(r)
}

// Data returns an object in its encoded form, or nil if there is none. Nobody may change it.
func (t *AnyTable) Data(tx *Tx, id string) []byte {
	if n := tx.ahead.at(objectKey{t.Kind(), id}); n != nil {
		return n.data
	}
	return t.objects.get(tx.txn, id).data
}

// Encode is like Data, for any view. It encodes the object only if the view has another version of it than the root.
func (t *AnyTable) Encode(tx ReadTx, id string) []byte {
	v := tx.view()
	r := t.pageOf(v, id).get(id)
	if v.over == nil {
		return r.data
	}
	switch o, other := v.over.get(t, id, r); {
	case !other:
		return r.data
	case o == nil:
		return nil
	default:
		return t.objects.encode(o)
	}
}

// Version returns the revision of the last change to an object, or 0 if there is none. It does not decode the object.
func (t *AnyTable) Version(tx ReadTx, id string) uint64 {
	v := tx.view()
	r := t.pageOf(v, id).get(id)
	if v.over != nil {
		if o, other := v.over.get(t, id, r); other && o != nil {
			return o.GetMeta().Version.Index
		} else if other {
			return 0
		}
	}
	return r.version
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
	return t.merge(v, t.objects.from(v.txn, id+"\x00"), t.index(indexID), "", true, id)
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
	found := t.objects.from(v.txn, after+"\x00")
	if by.op == opValue {
		x := t.index(by.index)
		if x == nil || x.Scan {
			return nil, false
		}
		found = t.search(v, x, by.value, by.prefix)
	}
	return func(yield func(Encoded) bool) {
		for r := range found {
			if r.id > after && !yield(Encoded{r.id, r.data}) {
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
	value := indexValue(slices.Index(t.kept, x), by.value)
	return v.root.keys.count(t.objects, value+"\x00", value+"\x01"), nil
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
			found[r.id] = r.version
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
	for r := range t.objects.from(v.txn, id+"\x00") {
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

func (t *AnyTable) find(tx ReadTx, by By) iter.Seq[state.Object] {
	switch by.op {
	case opValue:
		switch {
		case by.index == indexID:
			return t.scan(tx, t.index(indexID), by.value, by.prefix)
		case t.index(by.index).Scan:
			return t.find(tx, And(All(), by))
		}
		return t.scan(tx, t.index(by.index), by.value, by.prefix)
	case opOr:
		return func(yield func(state.Object) bool) {
			seen := map[string]struct{}{}
			for _, b := range distinct(by.of) {
				for o := range t.find(tx, b) {
					if _, dup := seen[o.GetID()]; dup {
						continue
					}
					seen[o.GetID()] = struct{}{}
					if !yield(o) {
						return
					}
				}
			}
		}
	case opAnd:
		if len(by.of) == 0 {
			return t.scan(tx, t.index(indexID), "", true)
		}
		return func(yield func(state.Object) bool) {
			for o := range t.find(tx, by.of[0]) {
				if t.Selects(And(by.of[1:]...), o) && !yield(o) {
					return
				}
			}
		}
	}
	return t.scan(tx, t.index(indexID), "", true)
}

// scan searches one index. A prefix search on an index with several values per object could yield an object twice;
// no selector does that.
func (t *AnyTable) scan(tx ReadTx, x *field, value string, prefix bool) iter.Seq[state.Object] {
	v := tx.view()
	if at := slices.Index(t.kept, x); at >= 0 && !prefix && t.nobodyHas(v, at, value) {
		return func(func(state.Object) bool) {}
	}
	return t.merge(v, t.search(v, x, value, prefix), x, value, prefix, "")
}

// nobodyHas reports whether it is cheap to see that no object has a value in an index. Many searches of the rules find nothing, and would
// spend most of their time preparing to merge results.
func (t *AnyTable) nobodyHas(v view, at int, value string) bool {
	begin := indexValue(at, value)
	switch over := v.over.(type) {
	case nil:
	case aheadView:
		if len(over.having(t.Kind(), begin)) > 0 {
			return false
		}
	default:
		return false
	}
	return !v.root.keys.hasPrefix(t.objects, begin+"\x00")
}

// search yields the records with a value in an index or, with prefix, those with a value that begins with it.
func (t *AnyTable) search(v view, x *field, value string, prefix bool) iter.Seq[record] {
	if x.Name == indexID {
		return t.byID(v.txn, value, prefix)
	}
	return t.byValue(v, slices.Index(t.kept, x), value, prefix)
}

func (t *AnyTable) byID(txn *memdb.Txn, id string, prefix bool) iter.Seq[record] {
	return func(yield func(record) bool) {
		for r := range t.objects.from(txn, id) {
			if !strings.HasPrefix(r.id, id) || !prefix && r.id != id || !yield(r) {
				return
			}
		}
	}
}

func (t *AnyTable) byValue(v view, at int, value string, prefix bool) iter.Seq[record] {
	begin := indexValue(at, value)
	if !prefix {
		begin += "\x00"
	}
	return t.recordsOf(v, v.root.keys.from(t.objects, begin))
}

// recordsOf yields the records that keys in an index refer to.
func (t *AnyTable) recordsOf(v view, keys iter.Seq[[]byte]) iter.Seq[record] {
	return func(yield func(record) bool) {
		var p *page
		var rest []record // of p, after the last one
		for key := range keys {
			// Objects that were created together often follow one another in an index, too.
			if isNext := len(rest) > 0 && rest[0].id == string(idIn(key)); !isNext {
				id := string(idIn(key))
				if !p.covers(id) {
					p = t.pageOf(v, id)
				}
				found := p.from(id)
				if found == nil {
					continue
				}
				rest = found
			}
			if !yield(rest[0]) {
				return
			}
			rest = rest[1:]
		}
	}
}

// merge yields the result of an index search in the order of the index. now is the result for the root. Objects that the
// view has in another version are replaced. It skips those up to the ID after.
func (t *AnyTable) merge(v view, now iter.Seq[record], x *field, value string, prefix bool, after string) iter.Seq[state.Object] {
	var replaced []hit // found now, since a transaction may change them while the result is read
	if v.over != nil {
		replaced = v.over.matching(t, x, value, prefix)
	}
	if after != "" {
		replaced = slices.DeleteFunc(replaced, func(h hit) bool { return h.id <= after })
	}
	return func(yield func(state.Object) bool) {
		others := replaced
		for r := range now {
			if v.over != nil && v.over.hides(t, r) {
				continue
			}
			o := t.object(v.root, r)
			for len(others) > 0 && others[0].isBefore(x, o, value, prefix) {
				if !yield(others[0].decoded(t)) {
					return
				}
				others = others[1:]
			}
			if !yield(o) {
				return
			}
		}
		for _, h := range others {
			if !yield(h.decoded(t)) {
				return
			}
		}
	}
}

// Values returns an object's values in an index of the table.
func (t *AnyTable) Values(index string, o state.Object) []string {
	if x := t.index(index); x != nil {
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
