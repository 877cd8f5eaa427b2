package store

import (
	"cmp"
	"slices"
	"strings"

	memdb "github.com/hashicorp/go-memdb"

	"holdfast/internal/model/kinds"
	"holdfast/manager/state"
	"holdfast/manager/state/store/internal/indexes"
	"holdfast/manager/state/store/internal/pipeline"
	"holdfast/manager/state/store/internal/records"
)

// ReadTx is a read-only view of the store at one revision. It can be kept for any time, and never changes.
type ReadTx interface {
	// Revision returns the view's revision.
	Revision() uint64
	view() view
}

// view is what finders read: the objects of a root, of which some are replaced.
type view struct {
	txn  *memdb.Txn // reads the root
	root *root
	over overlay   // may be nil
	last *lastRead // nil unless only one goroutine uses the view
}

// lastRead is the object of a root that was decoded last. A write reads the object that it changes several times.
type lastRead struct {
	table  *AnyTable
	record records.Record
	object state.Object
}

func (l *lastRead) is(t *AnyTable, id string) bool {
	return l != nil && l.table == t && l.record.ID == id
}

// overlay has some objects in other versions than a root.
type overlay interface {
	// get returns an object, and whether the overlay has another version of it. r is the root's.
	get(t *AnyTable, id string, r records.Record) (o state.Object, other bool)
	// hides reports whether the overlay has another version of an object.
	hides(t *AnyTable, r records.Record) bool
	// matching returns the overlay's objects that match a search, in the order of the index.
	matching(t *AnyTable, x *field, value string, prefix bool) []hit
}

// readTx is a view of a root.
type readTx struct{ root *root }

// Revision returns the view's revision.
func (tx readTx) Revision() uint64 { return tx.root.Revision }

func (tx readTx) view() view {
	return view{txn: tx.root.reader(), root: tx.root}
}

func (r *root) read() ReadTx { return readTx{r} }

// view returns a view of an earlier revision, or of the root's own. The caller has checked the revision.
func (r *root) view(revision uint64) ReadTx {
	if revision == r.Revision {
		return r.read()
	}
	return &pastTx{root: r, txn: r.reader(), revision: revision}
}

// check returns an error if a revision cannot be read.
func (r *root) check(revision uint64) error { return r.log.Check(revision, r.Revision) }

// reader returns a transaction that reads the root's objects.
func (r *root) reader() *memdb.Txn { return r.directories.Reader(r.db) }

// pageOf returns the page of a view's root that an ID belongs to.
func (t *AnyTable) pageOf(v view, id string) *records.Page {
	return v.root.directories.PageOf(v.root.db, v.txn, t.objects, id)
}

const indexID = kinds.FieldID

// field is a field of objects by which they can be selected.
type field = kinds.Field[kinds.Object]

// matches reports whether an object has the value in a field or, with prefix, a value that begins with it.
func matches(f *field, o state.Object, value string, prefix bool) bool {
	_, ok := match(f, o, value, prefix)
	return ok
}

// match is like matches, and returns the object's value that matched.
func match(f *field, o state.Object, value string, prefix bool) (v string, ok bool) {
	for _, v := range f.Values(o) {
		if v == value || prefix && strings.HasPrefix(v, value) {
			return v, true
		}
	}
	return "", false
}

// overlay returns what a finder that begins now sees, whatever the transaction changes meanwhile.
func (tx *Tx) overlay() overlay {
	if seen, ok := tx.seen.(aheadView); !ok || seen.until != tx.ahead.Mark() { // a new one takes an allocation
		tx.seen = aheadView{tx.ahead, tx.ahead.Mark()}
	}
	return tx.seen
}

// aheadView is the overlay of a write transaction: the objects that are ahead of ROOT.
type aheadView struct {
	*pipeline.Ahead
	until int
}

// get implements overlay.
func (a aheadView) get(t *AnyTable, id string, _ records.Record) (o state.Object, other bool) {
	n := a.At(t.objects.Key(id))
	if n == nil {
		return nil, false
	}
	return n.Decoded, true
}

// hides implements overlay.
func (a aheadView) hides(t *AnyTable, r records.Record) bool {
	return a.WasAt(t.objects.Key(r.ID), a.until)
}

// matching implements overlay.
func (a aheadView) matching(t *AnyTable, x *field, value string, prefix bool) (found []hit) {
	try := func(n *pipeline.Object) {
		if n.Decoded == nil {
			return
		}
		if h, ok := hitOf(x, n.Decoded, value, prefix); ok {
			found = append(found, h)
		}
	}
	if at := slices.Index(t.kept, x); at >= 0 && !prefix {
		for _, id := range a.Having(t.Kind(), indexes.Value(at, value)) {
			try(a.At(t.objects.Key(id)))
		}
	} else {
		for _, n := range a.OfKind(t.Kind()) {
			try(n)
		}
	}
	return sortHits(found)
}

// hit is an object of an overlay that matches a search. An object of the past is decoded only when the reader gets to it, because a
// reader often stops after a few.
type hit struct {
	value   string // in the index
	id      string
	version uint64

	object state.Object // nil if it is not decoded
	data   []byte
}

// hitOf returns the hit for a decoded object. ok is false if the object does not match.
func hitOf(x *field, o state.Object, value string, prefix bool) (h hit, ok bool) {
	h = hit{id: o.GetID(), version: o.GetMeta().Version.Index, object: o}
	h.value, ok = match(x, o, value, prefix)
	return h, ok
}

// encodedHit is like hitOf, for an encoded object. It decodes the object only if the index needs that, and does not keep the result.
func (t *AnyTable) encodedHit(x *field, r records.Record, value string, prefix bool) (h hit, ok bool) {
	h = hit{id: r.ID, version: r.Version, data: r.Data}
	switch {
	case x.Name == indexID:
		h.value = r.ID
	case x == t.derived:
		h.value = t.objects.QualifiedName(r)
	case x.Name == kinds.FieldName && (t.config.Kind.UniqueNames || t.derived != nil): // name cannot read every kind
		h.value = strings.ToLower(string(t.objects.Name(r.Data)))
		if h.value == "" {
			return h, false
		}
	default:
		h.value, ok = match(x, t.objects.Decode(r), value, prefix)
		return h, ok
	}
	return h, h.value == value || prefix && strings.HasPrefix(h.value, value)
}

func (h hit) decoded(t *AnyTable) state.Object {
	if h.object != nil {
		return h.object
	}
	return t.objects.Decode(records.Record{ID: h.id, Data: h.data, Version: h.version})
}

// compareHits compares two hits by their position in an index.
func compareHits(a, b hit) int { return cmp.Or(cmp.Compare(a.value, b.value), cmp.Compare(a.id, b.id)) }

// isBefore reports whether a hit comes before another object that matches the same search.
func (h hit) isBefore(x *field, o state.Object, value string, prefix bool) bool {
	other, _ := match(x, o, value, prefix)
	return compareHits(h, hit{value: other, id: o.GetID()}) < 0
}

func sortHits(found []hit) []hit {
	slices.SortFunc(found, compareHits)
	return found
}
