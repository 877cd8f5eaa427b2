package changelog

import (
	"crypto/sha256"
	"sync/atomic"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api/holdfast"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state"
	"holdfast/manager/state/store/internal/records"
)

// Position is what the next transaction has to follow. It never changes.
type Position struct {
	Revision uint64
	TxnID    []byte    // the transaction's ID
	At       time.Time // the transaction's time
}

// Header returns the entry as a transaction without its changes.
func (e *Entry) Header() *holdfast.Transaction {
	r := e.Request()
	return &holdfast.Transaction{
		ID: e.bytes(partTxnID), Parent: e.bytes(partParent), Revision: e.Revision, Term: e.Term, At: e.At,
		RequestID: r.ID, Digest: r.Digest, Caller: r.Caller, Message: r.Message, Origin: r.Origin,
	}
}

// ChangedKinds returns the kinds of the entry's changes.
func (e *Entry) ChangedKinds() (set Kinds) {
	for i := range e.Changes {
		set |= KindsOf(e.Changes[i].Table.Kind.Number)
	}
	return set
}

// Chain returns the state hash after a transaction: the SHA-256 of the hash before it, and of the encoded transaction. What
// members store is part of the transaction, so members with the same hash have the same state.
func Chain(before, transaction []byte) []byte {
	h := sha256.New()
	h.Write(before)
	h.Write(transaction)
	return h.Sum(nil)
}

// Entry is one revision: a transaction and its changes.
type Entry struct {
	Revision uint64
	Term     uint64
	provenance
	At      *types.Timestamp
	Changes []Change
	recent  atomic.Pointer[[]state.Change] // changes, decoded, if somebody needed them; nil once the entry is old
	old     atomic.Bool
	Hash    []byte // state hash after the transaction
	Size    int    // encoded size of the proposed transaction, in bytes

	siblings *[]*Entry // all entries of its unpacked block; this reference keeps them in block.cached
}

// EntryOf returns the entry of a transaction, without its changes.
func EntryOf(t *holdfast.Transaction, size int) *Entry {
	request := state.Request{ID: t.RequestID, Digest: t.Digest, Caller: t.Caller, Message: t.Message, Origin: t.Origin}
	return &Entry{
		Revision: t.Revision, Term: t.Term, At: t.At, Size: size, provenance: newProvenance(t.ID, t.Parent, request),
	}
}

// ProposedEntry returns the entry of a transaction that is about to be proposed. It has its changes only in the decoded form, and no size.
func ProposedEntry(txnID []byte, after Position, term uint64, at *types.Timestamp, r state.Request, changes []state.Change) *Entry {
	e := &Entry{Revision: after.Revision + 1, Term: term, At: at, provenance: newProvenance(txnID, after.TxnID, r)}
	e.recent.Store(&changes)
	return e
}

// IsDecoded reports whether the entry has its objects decoded at the moment.
func (e *Entry) IsDecoded() bool { return e.recent.Load() != nil }

// ID returns the ID of the transaction. It does not allocate.
func (e *Entry) ID() string { return e.part(partTxnID) }

// RequestID returns the ID of the request, or "". It does not allocate.
func (e *Entry) RequestID() string { return e.part(partRequestID) }

// Time returns the time of the transaction.
func (e *Entry) Time() time.Time { return records.Time(e.At) }

// stamp is what the limits of the history need to know of a revision.
type stamp struct {
	seconds int64
	nanos   int32
	size    uint32
}

func (s stamp) time() time.Time { return time.Unix(s.seconds, int64(s.nanos)) }

func (e *Entry) stamp() stamp {
	at := e.Time()
	return stamp{seconds: at.Unix(), nanos: int32(at.Nanosecond()), size: uint32(e.Size)} //nolint:gosec // below 1e9; at most 4 MiB
}

// Weight estimates how much memory the entry takes, if it shares none with the state.
func (e *Entry) Weight() int {
	const ofEntry, ofChange = 240, 136
	n := ofEntry + len(e.text)
	for i := range e.Changes {
		n += ofChange + len(e.Changes[i].Old.Data) + len(e.Changes[i].New.Data)
	}
	return n
}

// Position returns the position after the entry.
func (e *Entry) Position() Position {
	return Position{Revision: e.Revision, TxnID: e.bytes(partTxnID), At: e.Time()}
}

// Change is what a revision did to one object. Its records share their memory with the state.
type Change struct {
	Table    *records.Table
	Old, New records.Record
}

// Key identifies the object.
func (c *Change) Key() records.Key {
	if c.New.Exists() {
		return c.Table.Key(c.New.ID)
	}
	return c.Table.Key(c.Old.ID)
}

// Decode returns the change with the objects.
func (c Change) Decode() state.Change {
	d := state.Change{Kind: c.Table.Kind.Number}
	if c.Old.Exists() {
		d.Old = c.Table.Decode(c.Old)
	}
	if c.New.Exists() {
		d.New = c.Table.Decode(c.New)
	}
	return d
}

// Decoded returns all changes with the objects. They are shared if the entry is recent.
func (e *Entry) Decoded() []state.Change {
	if recent := e.recent.Load(); recent != nil {
		return *recent
	}
	all := make([]state.Change, len(e.Changes))
	for i, c := range e.Changes {
		all[i] = c.Decode()
	}
	if e.old.Load() || !e.recent.CompareAndSwap(nil, &all) {
		return all
	}
	if e.old.Load() { // since the first look
		e.recent.Store(nil)
	}
	return all
}

// Values returns the values in an index that the object of a change had before it, and has after it. They may repeat. It decodes the
// objects only if the index needs that.
func (e *Entry) Values(change int, x *kinds.Field[kinds.Object]) (values []string) {
	c := &e.Changes[change]
	if x == nil {
		return nil
	}
	if x.Number != 0 {
		for _, r := range [...]records.Record{c.Old, c.New} {
			if value := records.Field(r.Data, x.Number); len(value) > 0 && (values == nil || values[0] != string(value)) {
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
func (e *Entry) decodedAt(change int) state.Change {
	if e.old.Load() {
		return e.Changes[change].Decode()
	}
	return e.Decoded()[change]
}

// age says that the entry is old: its objects are no longer kept decoded.
func (e *Entry) age() {
	e.old.Store(true)
	e.recent.Store(nil)
}

// IndexOf returns the position of the change to an object, or -1 if there is none.
func (e *Entry) IndexOf(key records.Key) int {
	for i := range e.Changes { // not slices.IndexFunc, which copies each change
		if e.Changes[i].Key() == key {
			return i
		}
	}
	return -1
}

// DecodedChange returns the change to an object, with the objects. ok is false if there is none.
func (e *Entry) DecodedChange(key records.Key) (c state.Change, ok bool) {
	i := e.IndexOf(key)
	if i < 0 {
		return c, false
	}
	if recent := e.recent.Load(); recent != nil {
		return (*recent)[i], true
	}
	return e.Changes[i].Decode(), true
}

// IDs returns the IDs of the changed objects, in the order of the changes.
func (e *Entry) IDs() []string {
	var ids []string
	if recent := e.recent.Load(); recent != nil { // the entry may not be applied yet
		for _, c := range *recent {
			ids = append(ids, c.Object().GetID())
		}
		return ids
	}
	for _, c := range e.Changes {
		ids = append(ids, c.Key().ID)
	}
	return ids
}

// RequestRecord returns the record of the entry's request, or nil if it has none.
func (e *Entry) RequestRecord() *holdfast.RequestRecord {
	if e.part(partRequestID) == "" {
		return nil
	}
	return &holdfast.RequestRecord{
		ID: e.part(partRequestID), Digest: e.bytes(partDigest), Revision: e.Revision, IDs: e.IDs(),
	}
}
