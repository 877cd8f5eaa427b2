package store

import (
	"sync/atomic"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api/holdfast"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state"
)

// logEntry is one revision: a transaction and its changes.
type logEntry struct {
	revision uint64
	term     uint64
	provenance
	at      *types.Timestamp
	changes []change
	recent  atomic.Pointer[[]state.Change] // changes, decoded, if somebody needed them; nil once the entry is old
	old     atomic.Bool
	hash    []byte // state hash after the transaction
	size    int    // encoded size of the proposed transaction, in bytes

	siblings *[]*logEntry // all entries of its unpacked block; this reference keeps them in block.cached
}

// entryOf returns the entry of a transaction, without its changes.
func entryOf(t *holdfast.Transaction, size int) *logEntry {
	request := state.Request{ID: t.RequestID, Digest: t.Digest, Caller: t.Caller, Message: t.Message, Origin: t.Origin}
	return &logEntry{
		revision: t.Revision, term: t.Term, at: t.At, size: size, provenance: newProvenance(t.ID, t.Parent, request),
	}
}

// proposedEntry returns the entry of a transaction that is about to be proposed. It has its changes only in the decoded form, and no size.
func proposedEntry(txnID []byte, after position, term uint64, at *types.Timestamp, r state.Request, changes []state.Change) *logEntry {
	e := &logEntry{revision: after.revision + 1, term: term, at: at, provenance: newProvenance(txnID, after.txnID, r)}
	e.recent.Store(&changes)
	return e
}

// isDecoded reports whether the entry has its objects decoded at the moment.
func (e *logEntry) isDecoded() bool { return e.recent.Load() != nil }

// id returns the ID of the transaction. It does not allocate.
func (e *logEntry) id() string { return e.part(partTxnID) }

// requestID returns the ID of the request, or "". It does not allocate.
func (e *logEntry) requestID() string { return e.part(partRequestID) }

// time returns the time of the transaction.
func (e *logEntry) time() time.Time { return timeOfStamp(e.at) }

// stamp is what the limits of the history need to know of a revision.
type stamp struct {
	seconds int64
	nanos   int32
	size    uint32
}

func (s stamp) time() time.Time { return time.Unix(s.seconds, int64(s.nanos)) }

func (e *logEntry) stamp() stamp {
	at := e.time()
	return stamp{seconds: at.Unix(), nanos: int32(at.Nanosecond()), size: uint32(e.size)} //nolint:gosec // below 1e9; at most 4 MiB
}

// weight estimates how much memory the entry takes, if it shares none with the state.
func (e *logEntry) weight() int {
	const ofEntry, ofChange = 240, 136
	n := ofEntry + len(e.text)
	for i := range e.changes {
		n += ofChange + len(e.changes[i].old.data) + len(e.changes[i].now.data)
	}
	return n
}

// position returns the position after the entry.
func (e *logEntry) position() position {
	return position{revision: e.revision, txnID: e.bytes(partTxnID), at: e.time()}
}

// change is what a revision did to one object. Its records share their memory with the state.
type change struct {
	table    *tree
	old, now record
}

// key identifies the object.
func (c *change) key() objectKey {
	if c.now.exists() {
		return objectKey{c.table.kind.Number, c.now.id}
	}
	return objectKey{c.table.kind.Number, c.old.id}
}

// decode returns the change with the objects.
func (c change) decode() state.Change {
	d := state.Change{Kind: c.table.kind.Number}
	if c.old.exists() {
		d.Old = c.table.decode(c.old)
	}
	if c.now.exists() {
		d.New = c.table.decode(c.now)
	}
	return d
}

// decoded returns all changes with the objects. They are shared if the entry is recent.
func (e *logEntry) decoded() []state.Change {
	if recent := e.recent.Load(); recent != nil {
		return *recent
	}
	all := make([]state.Change, len(e.changes))
	for i, c := range e.changes {
		all[i] = c.decode()
	}
	if e.old.Load() || !e.recent.CompareAndSwap(nil, &all) {
		return all
	}
	if e.old.Load() { // since the first look
		e.recent.Store(nil)
	}
	return all
}

// values returns the values in an index that the object of a change had before it, and has after it. They may repeat. It decodes the
// objects only if the index needs that.
func (e *logEntry) values(change int, x *kinds.Field[kinds.Object]) (values []string) {
	c := &e.changes[change]
	if x == nil {
		return nil
	}
	if x.Number != 0 {
		for _, r := range [...]record{c.old, c.now} {
			if value := part(r.data, x.Number); len(value) > 0 && (values == nil || values[0] != string(value)) {
				values = append(values, string(value))
			}
		}
		return values
	}
	decoded := e.decodedAt(change)
	for _, o := range [...]state.Object{decoded.Old, decoded.New} {
		if o != nil {
			values = append(values, x.Values(o)...)
		}
	}
	return values
}

// decodedAt returns one change with the objects. For a recent entry, it decodes all changes, which others are likely to need.
func (e *logEntry) decodedAt(change int) state.Change {
	if e.old.Load() {
		return e.changes[change].decode()
	}
	return e.decoded()[change]
}

// age says that the entry is old: its objects are no longer kept decoded.
func (e *logEntry) age() {
	e.old.Store(true)
	e.recent.Store(nil)
}

// of returns the position of the change to an object, or -1 if there is none.
func (e *logEntry) of(key objectKey) int {
	for i := range e.changes { // not slices.IndexFunc, which copies each change
		if e.changes[i].key() == key {
			return i
		}
	}
	return -1
}

// decodedChange returns the change to an object, with the objects. ok is false if there is none.
func (e *logEntry) decodedChange(key objectKey) (c state.Change, ok bool) {
	i := e.of(key)
	if i < 0 {
		return c, false
	}
	if recent := e.recent.Load(); recent != nil {
		return (*recent)[i], true
	}
	return e.changes[i].decode(), true
}

// ids returns the IDs of the changed objects, in the order of the changes.
func (e *logEntry) ids() []string {
	var ids []string
	if recent := e.recent.Load(); recent != nil { // the entry may not be applied yet
		for _, c := range *recent {
			ids = append(ids, c.Object().GetID())
		}
		return ids
	}
	for _, c := range e.changes {
		ids = append(ids, c.key().id)
	}
	return ids
}

// record returns the record of the entry's request, or nil if it has none.
func (e *logEntry) record() *holdfast.RequestRecord {
	if e.part(partRequestID) == "" {
		return nil
	}
	return &holdfast.RequestRecord{
		ID: e.part(partRequestID), Digest: e.bytes(partDigest), Revision: e.revision, IDs: e.ids(),
	}
}
