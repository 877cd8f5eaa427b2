package store

import (
	"errors"
	"fmt"
	"io"
	"math"
	"slices"

	memdb "github.com/hashicorp/go-memdb"

	"holdfast/api/holdfast"
	"holdfast/manager/state"
	"holdfast/manager/state/store/internal/changelog"
	"holdfast/manager/state/store/internal/indexes"
	"holdfast/manager/state/store/internal/labelindex"
	"holdfast/manager/state/store/internal/records"
	"holdfast/manager/state/store/internal/requests"
	"holdfast/manager/state/store/internal/tallies"
	"holdfast/manager/state/store/internal/versions"
)

// Restore replaces the whole state with a snapshot. It reads the snapshot into a new database, checks it, and then
// publishes it. If it fails, nothing has changed.
func (s *MemoryStore) Restore(r state.SectionReader) error {
	next, err := s.load(r)
	if err != nil {
		return fmt.Errorf("restore snapshot: %w", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.head = nil
	s.queue.Restore(&next.log, next.term, func() { s.reset(next) })
	return nil
}

// Holds reports whether a snapshot of a later index was made from the current state, as far as the snapshot's log goes
// back.
func (s *MemoryStore) Holds(r state.SectionReader) (bool, error) {
	own := s.root.Load()
	for {
		section, data, err := r.Next()
		switch {
		case errors.Is(err, io.EOF):
			return true, nil
		case err != nil:
			return false, err
		case section == state.SectionHeader:
			var h holdfast.SnapshotHeader
			if err := h.Unmarshal(data); err != nil {
				return false, err
			}
			if h.Floor >= own.Revision {
				return true, nil
			}
			if h.Revision <= own.Revision {
				return h.Revision == own.Revision && string(h.Hash) == string(own.hash), nil
			}
		case section == state.SectionLog:
			var l holdfast.LogRecord
			if err := l.Unmarshal(data); err != nil {
				return false, err
			}
			if l.Transaction != nil && l.Transaction.Revision == own.Revision {
				return string(l.Hash) == string(own.hash), nil
			}
		}
	}
}

// load reads a snapshot into a new root. It decodes no object.
func (s *MemoryStore) load(r state.SectionReader) (*root, error) {
	db, err := newDB()
	if err != nil {
		return nil, err
	}
	next := &root{db: db, keys: indexes.New(len(tables)), versions: versions.New(), tallies: &tallies.Cache{}, labels: &labelindex.Cache{}}
	l := &loader{store: s, next: next, requests: map[string]uint64{}}
	l.txn, l.objects, l.last = db.Txn(true), map[*AnyTable]*records.Filler{}, map[*AnyTable]string{}
	for _, t := range tables {
		l.objects[t] = t.objects.NewFiller(l.txn)
	}
	defer l.txn.Abort() // does nothing after Commit
	for {
		section, record, err := r.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return nil, err
		}
		if err := l.record(section, record); err != nil {
			return nil, fmt.Errorf("section %s: %w", section, err)
		}
	}
	if err := l.check(); err != nil {
		return nil, err
	}
	return l.next, l.end()
}

type loader struct {
	store  *MemoryStore
	next   *root
	header *holdfast.SnapshotHeader

	txn     *memdb.Txn // writes the objects
	objects map[*AnyTable]*records.Filler
	last    map[*AnyTable]string // last key of each table
	derived []string             // keys of the resources that the snapshot does not have

	requests map[string]uint64  // revisions of the requests so far, by ID
	entries  []*changelog.Entry // of the log

	section int    // position of the last record's section
	version string // key of the last version
	request uint64 // revision of the last request
}

func (l *loader) record(section string, data []byte) error {
	at := sectionAt(section)
	switch {
	case l.header == nil && section == state.SectionHeader:
		return l.loadHeader(data)
	case l.header == nil:
		return errors.New("is before the header")
	case section == state.SectionHeader:
		return errors.New("appears twice")
	case at < l.section:
		return errors.New("is unknown to this version, or out of order")
	}
	l.section = at
	switch section {
	case state.SectionObjects:
		return l.loadObject(data)
	case state.SectionKeys:
		return l.loadKeys(data)
	case state.SectionLog:
		return l.loadLog(data)
	case state.SectionVersions:
		return l.loadVersion(data)
	case state.SectionTimesLeft:
		return l.loadTimeLeft(data)
	}
	return l.loadRequest(data)
}

func (l *loader) loadHeader(data []byte) error {
	h := &holdfast.SnapshotHeader{}
	if err := h.Unmarshal(data); err != nil {
		return err
	}
	if err := CheckFormat(h.Format); err != nil {
		return err
	}
	if h.ClusterID != l.store.opts.ClusterID {
		return fmt.Errorf("belongs to cluster %s, but this manager is in cluster %s", h.ClusterID, l.store.opts.ClusterID)
	}
	l.header = h
	n := l.next
	n.index, n.term, n.incarnation, n.removed, n.format = h.Index, h.Term, h.Incarnation, h.Removed, h.Format
	n.log, n.Revision = changelog.After(h.Floor), h.Floor
	n.requests, n.followed = requests.After(h.RequestsFloor), h.Followed
	for _, p := range h.Peers {
		n.peers = append(n.peers, *p)
	}
	return nil
}

func (l *loader) loadObject(data []byte) error {
	var o holdfast.StoredObject
	if err := o.Unmarshal(data); err != nil {
		return err
	}
	t, r, err := storedRecord(&o)
	if err != nil {
		return err
	}
	if !r.Exists() {
		return fmt.Errorf("%s %s has no content", t.Noun(), r.ID)
	}
	if value := t.objects.QualifiedName(r); value != "" {
		l.derived = append(l.derived, indexes.DerivedKey(value, r.ID))
		l.next.usage.CountEncoded(r, 1)
	}
	return l.objects[t].Add(r)
}

// storedRecord returns the table and the record of an object in a snapshot.
func storedRecord(o *holdfast.StoredObject) (*AnyTable, records.Record, error) {
	t := TableOf(o.Kind)
	if t == nil {
		return nil, records.Record{}, fmt.Errorf("object %s has kind %d, which this version does not know", o.ID, o.Kind)
	}
	if len(o.Object) == 0 {
		o.Object = nil
	}
	return t, records.Record{ID: o.ID, Data: o.Object, Version: o.Version}, nil
}

func (l *loader) loadKeys(data []byte) error {
	var k holdfast.IndexKeys
	if err := k.Unmarshal(data); err != nil {
		return err
	}
	t := TableOf(k.Kind)
	if t == nil {
		return fmt.Errorf("has keys of kind %d, which this version does not know", k.Kind)
	}
	for _, key := range k.Keys {
		if key <= l.last[t] {
			return fmt.Errorf("key %q of a %s appears twice, or out of order", key, t.Noun())
		}
		l.last[t] = key
	}
	l.next.keys.Fill(t.objects, k.Keys)
	return nil
}

func (l *loader) loadLog(data []byte) error {
	var r holdfast.LogRecord
	if err := r.Unmarshal(data); err != nil {
		return err
	}
	n := l.next
	if r.Transaction != nil {
		if r.Transaction.Revision != n.Revision+1 {
			return fmt.Errorf("revision %d follows revision %d", r.Transaction.Revision, n.Revision)
		}
		e := changelog.EntryOf(r.Transaction, int(r.SizeBytes)) //nolint:gosec // at most a transaction's size
		e.Hash = r.Hash
		n.Revision, n.hash, n.TxnID = e.Revision, e.Hash, []byte(e.ID())
		l.entries = append(l.entries, e)
	}
	if len(l.entries) == 0 {
		return errors.New("the first record has no transaction")
	}
	e := l.entries[len(l.entries)-1]
	for i := range r.Before {
		t, was, err := storedRecord(&r.Before[i])
		if err != nil {
			return err
		}
		e.Changes = append(e.Changes, changelog.Change{Table: t.objects, Old: was})
	}
	return nil
}

// loadVersion adds an earlier version of a spec. They must be in the order of their keys.
func (l *loader) loadVersion(data []byte) error {
	v := &holdfast.StoredVersion{}
	if err := v.Unmarshal(data); err != nil {
		return err
	}
	t := TableOf(v.Kind)
	if t == nil {
		return fmt.Errorf("has a version of kind %d, which this version does not know", v.Kind)
	}
	key := versions.Key(v)
	if key <= l.version {
		return fmt.Errorf("version %d of %s %s appears twice, or out of order", v.Number, t.Noun(), v.ID)
	}
	l.version = key
	l.next.versions.Add(v)
	return nil
}

// loadRequest adds a record to the request table. Records must be in the order of their revisions, and each request ID
// must be there only once.
func (l *loader) loadRequest(data []byte) error {
	r := &holdfast.RequestRecord{}
	if err := r.Unmarshal(data); err != nil {
		return err
	}
	if r.Revision <= max(l.request, l.header.RequestsFloor) || r.Revision > l.header.Revision {
		return fmt.Errorf("request of revision %d follows one of revision %d", r.Revision, l.request)
	}
	if known := l.requests[r.ID]; known != 0 {
		return fmt.Errorf("the request of revision %d appears again at revision %d", known, r.Revision)
	}
	l.requests[r.ID] = r.Revision
	l.request = r.Revision
	l.next.requests.Remember(r, math.MaxInt)
	return nil
}

func (l *loader) loadTimeLeft(data []byte) error {
	var r holdfast.TimeLeft
	if err := r.Unmarshal(data); err != nil {
		return err
	}
	l.next.timesLeft.Fill(r)
	return nil
}

// check compares the loaded state with the header.
func (l *loader) check() error {
	h, n := l.header, l.next
	switch {
	case h == nil:
		return errors.New("has no header")
	case n.Revision != h.Revision:
		return fmt.Errorf("the log ends at revision %d, but the header says %d", n.Revision, h.Revision)
	case len(l.entries) > 0 && (string(n.hash) != string(h.Hash) || string(n.TxnID) != string(h.TransactionID)):
		return fmt.Errorf("the log ends in a state that differs from its header, at revision %d", n.Revision)
	}
	n.hash, n.TxnID, n.At = h.Hash, h.TransactionID, Time(h.At)
	return nil
}

// end completes the objects and keys, and then the log.
func (l *loader) end() error {
	for _, t := range tables {
		if err := l.objects[t].Finish(); err != nil {
			return err
		}
	}
	l.txn.Commit()
	l.next.keys.Fill(Resources.objects, l.derived)
	if err := l.next.complete(l.entries); err != nil {
		return err
	}
	for i, e := range l.entries {
		l.next.log.Push(e)
		l.next.log.Pack(l.store.opts.UnpackedLogBytes, &l.store.packer)
		l.entries[i] = nil
	}
	return nil
}

// complete finds what the changes in a loaded log have made of each object: it is what the next change found, or the
// present version.
func (r *root) complete(entries []*changelog.Entry) error {
	txn := r.reader()
	later := map[records.Key]records.Record{}
	for _, e := range slices.Backward(entries) {
		for j := range e.Changes {
			c := &e.Changes[j]
			key := c.Key()
			now, ok := later[key]
			if !ok {
				now = c.Table.Get(txn, key.ID)
			}
			if !now.Exists() && !c.Old.Exists() {
				return fmt.Errorf("%s %s is missing, but revision %d wrote it", c.Table.Kind.Noun, key.ID, e.Revision)
			}
			later[key], c.New = c.Old, now
		}
	}
	return nil
}
