package store

import (
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/manager/state"
)

// changeLog holds the changes of the newest revisions. It is part of the root. Successive roots share one array, of
// which each sees its own part, and only Apply appends to it.
type changeLog struct {
	entries []*logEntry // revisions floor+1 up to the root's
	bytes   int
	floor   uint64 // oldest revision that can be read

	recent      int // number of the newest entries, whose objects may be kept decoded, too
	recentBytes int // their size
}

// Limits of the newest revisions, whose objects are kept decoded: they are those that watchers and writers need. Decoded objects take several
// times as much memory.
const (
	keepDecoded      = 256
	keepDecodedBytes = 2 << 20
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
}

// entryOf returns the entry of a transaction, without its changes.
func entryOf(t *holdfast.Transaction, size int) *logEntry {
	request := state.Request{ID: t.RequestID, Digest: t.Digest, Caller: t.Caller, Message: t.Message, Origin: t.Origin}
	return &logEntry{
		revision: t.Revision, term: t.Term, at: t.At, size: size, provenance: newProvenance(t.ID, t.Parent, request),
	}
}

func (e *logEntry) time() time.Time { return Time(e.at) }

// position returns the position after the entry.
func (e *logEntry) position() position {
	return position{revision: e.revision, txnID: e.bytes(partTxnID), at: e.time()}
}

// change is what a revision did to one object. Its records share their memory with the state.
type change struct {
	table    *AnyTable
	old, now record
}

func (c *change) key() objectKey {
	if c.now.exists() {
		return objectKey{c.table.config.Kind.Number, c.now.id}
	}
	return objectKey{c.table.config.Kind.Number, c.old.id}
}

// decode returns the change with the objects.
func (c change) decode() state.Change {
	d := state.Change{Kind: c.table.config.Kind.Number}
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

// push returns the log with e added.
func (l changeLog) push(e *logEntry) changeLog {
	l.entries = append(l.entries, e)
	l.bytes += e.size
	l.recent++
	l.recentBytes += e.size
	for l.recent > keepDecoded || l.recentBytes > keepDecodedBytes && l.recent > 1 {
		old := l.entries[len(l.entries)-l.recent]
		old.age()
		l.recent--
		l.recentBytes -= old.size
	}
	return l
}

// trim removes the entries up to a revision, and the oldest ones over the limits. Sizes and counts are the same on every
// member, so the floor is too.
func (l changeLog) trim(upTo uint64, maxEntries, maxBytes int) (rest changeLog, gone []*logEntry) {
	n := 0
	for n < len(l.entries) {
		e, left := l.entries[n], len(l.entries)-n
		if e.revision > upTo && left <= maxEntries && (left == 1 || l.bytes <= maxBytes) {
			break
		}
		l.bytes -= e.size
		if left == l.recent {
			l.recent--
			l.recentBytes -= e.size
		}
		l.floor = e.revision
		n++
	}
	gone, l.entries = l.entries[:n], l.entries[n:]
	if l.floor = max(l.floor, upTo); l.floor == upTo && n > 0 {
		l.entries = slices.Clone(l.entries) // so that the removed entries can be freed
	}
	return l, gone
}

// entry returns the entry of a revision, or nil if it is not in the log.
func (l changeLog) entry(revision uint64) *logEntry {
	if len(l.entries) == 0 || revision < l.entries[0].revision {
		return nil
	}
	i := revision - l.entries[0].revision
	if i >= uint64(len(l.entries)) {
		return nil
	}
	return l.entries[i]
}

// check returns an error if a revision cannot be read.
func (r *root) check(revision uint64) error { return r.log.check(revision, r.revision) }

// check returns an error if a revision cannot be read. now is the current revision.
func (l changeLog) check(revision, now uint64) error {
	switch {
	case revision > now:
		return &errkind.Error{
			Kind: errkind.OutOfRange, Seen: revision, Now: now,
			Msg:  fmt.Sprintf("future revision: %d was requested, the current revision is %d", revision, now),
			Hint: "wait for it, or read the current revision",
		}
	case revision < l.floor:
		return &errkind.Error{
			Kind: errkind.OutOfRange, Seen: revision, Now: l.floor,
			Msg:  fmt.Sprintf("compacted: revision %d is older than the oldest available revision, %d", revision, l.floor),
			Hint: "start again from the current revision",
		}
	}
	return nil
}
