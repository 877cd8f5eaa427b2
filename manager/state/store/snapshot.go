package store

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"holdfast/api/holdfast"
	"holdfast/manager/state"
)

// sectionAt returns the position of a section in a snapshot, or -1 if it is unknown.
func sectionAt(name string) int {
	return slices.Index([]string{
		state.SectionHeader, state.SectionObjects, state.SectionKeys, state.SectionLog, state.SectionVersions, state.SectionRequests,
		state.SectionTimesLeft,
	}, name)
}

// image is a root that can be saved as a snapshot.
type image struct {
	root      *root
	clusterID string
}

// Image returns the state at the last applied index, to be saved as a snapshot or a backup. It may be called from any goroutine.
func (s *MemoryStore) Image() state.Image {
	return &image{root: s.root.Load(), clusterID: s.opts.ClusterID}
}

// Applied returns the image's log index, and the membership at that index.
func (m *image) Applied() state.Applied {
	r := m.root
	return state.Applied{
		Index: r.index, Term: r.term, Revision: r.revision, Hash: r.hash, Peers: r.peers, Removed: r.removed,
	}
}

// Save writes the image.
func (m *image) Save(w state.SectionWriter) error {
	var buffer []byte
	for _, section := range []struct {
		name string
		save func(emit func(marshaler) error) error
	}{
		{state.SectionHeader, func(emit func(marshaler) error) error { return emit(m.header()) }},
		{state.SectionObjects, m.saveObjects},
		{state.SectionKeys, m.saveKeys},
		{state.SectionLog, m.saveLog},
		{state.SectionVersions, m.saveVersions},
		{state.SectionRequests, m.saveRequests},
		{state.SectionTimesLeft, m.saveTimesLeft},
	} {
		if err := w.Section(section.name); err != nil {
			return fmt.Errorf("save section %s: %w", section.name, err)
		}
		err := section.save(func(r marshaler) error {
			size := r.Size()
			buffer = slices.Grow(buffer[:0], size)[:size]
			if _, err := r.MarshalToSizedBuffer(buffer); err != nil {
				return err
			}
			return w.Record(buffer)
		})
		if err != nil {
			return fmt.Errorf("save section %s: %w", section.name, err)
		}
	}
	return nil
}

type marshaler interface {
	Size() int
	MarshalToSizedBuffer(buffer []byte) (int, error)
}

func (m *image) header() *holdfast.SnapshotHeader {
	r := m.root
	h := &holdfast.SnapshotHeader{
		Index: r.index, Term: r.term, Revision: r.revision, Floor: r.log.floor, Incarnation: r.incarnation,
		TransactionID: r.txnID, Hash: r.hash, Removed: r.removed, At: Timestamp(r.at),
		ClusterID: m.clusterID, RequestsFloor: r.requests.floor, Format: r.format, Followed: r.followed,
	}
	for i := range r.peers {
		h.Peers = append(h.Peers, &r.peers[i])
	}
	return h
}

func (m *image) saveObjects(emit func(marshaler) error) error {
	txn := m.root.reader()
	for _, t := range tables {
		for r := range t.objects.from(txn, "") {
			o := t.objects.stored(r, r.id)
			if err := emit(&o); err != nil {
				return err
			}
		}
	}
	return nil
}

// stored returns a version of the object with an ID, as it is in a snapshot.
func (t *tree) stored(r record, id string) holdfast.StoredObject {
	return holdfast.StoredObject{Kind: t.kind.Number, ID: id, Version: r.version, Object: r.data}
}

// saveKeys writes the keys in groups.
func (m *image) saveKeys(emit func(marshaler) error) error {
	const enough = 16 << 10
	for _, t := range tables {
		group, bytes := holdfast.IndexKeys{Kind: t.Kind()}, 0
		for key := range m.root.keys.from(t.objects, "") {
			if key[0] == derivedField {
				continue
			}
			group.Keys = append(group.Keys, string(key))
			bytes += len(key)
			if bytes < enough {
				continue
			}
			if err := emit(&group); err != nil {
				return err
			}
			group.Keys, bytes = group.Keys[:0], 0
		}
		if len(group.Keys) == 0 {
			continue
		}
		if err := emit(&group); err != nil {
			return err
		}
	}
	return nil
}

// saveLog writes a record for each revision, or several if it has changed large objects.
func (m *image) saveLog(emit func(marshaler) error) error {
	const enough = 1 << 20
	for e := range m.root.log.forward(0, m.root.revision, allBlocks) {
		l := &holdfast.LogRecord{Transaction: e.header(), Hash: e.hash, SizeBytes: uint64(e.size)} //nolint:gosec // a length
		bytes := 0
		for _, c := range e.changes {
			bytes += len(c.old.data)
			if bytes > enough && len(l.Before) > 0 {
				if err := emit(l); err != nil {
					return err
				}
				l, bytes = &holdfast.LogRecord{}, len(c.old.data)
			}
			l.Before = append(l.Before, c.table.stored(c.old, c.key().id))
		}
		if err := emit(l); err != nil {
			return err
		}
	}
	return nil
}

func (m *image) saveVersions(emit func(marshaler) error) error {
	for v := range m.root.versions.all() {
		if err := emit(v); err != nil {
			return err
		}
	}
	return nil
}

func (m *image) saveRequests(emit func(marshaler) error) error {
	for r := range m.root.requests.all() {
		if err := emit(r); err != nil {
			return err
		}
	}
	return nil
}

func (m *image) saveTimesLeft(emit func(marshaler) error) error {
	for r := range m.root.timesLeft.all() {
		if err := emit(r); err != nil {
			return err
		}
	}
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
			if h.Floor >= own.revision {
				return true, nil
			}
			if h.Revision <= own.revision {
				return h.Revision == own.revision && string(h.Hash) == string(own.hash), nil
			}
		case section == state.SectionLog:
			var l holdfast.LogRecord
			if err := l.Unmarshal(data); err != nil {
				return false, err
			}
			if l.Transaction != nil && l.Transaction.Revision == own.revision {
				return string(l.Hash) == string(own.hash), nil
			}
		}
	}
}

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
	s.queue.restore(&next.log, next.term, func() { s.reset(next) })
	return nil
}

// restore sets the outcome of each transaction that a snapshot decides, which has a log and ends in a term. publish makes the snapshot
// ROOT. It is called first, because a writer may read as soon as it is woken.
func (q *queue) restore(log *changeLog, term uint64, publish func()) {
	q.mu.Lock()
	defer q.mu.Unlock()

	q.opened = 0
	publish()

	var keep []*pending
	for _, p := range q.waiting {
		e := log.entry(p.entry.revision)
		// The floor comes first: up to it, a committed transaction has no entry, and the later cases would report it as not done.
		switch {
		case p.entry.revision <= log.floor:
			p.outcome.Set(errUnknown("the transaction's revision was compacted before this manager applied it", nil))
		case e != nil && e.id() == p.entry.id():
			p.outcome.Set(nil)
		case e != nil || term > p.entry.term:
			p.outcome.Set(errNotLeading("another leader was elected before the write was replicated"))
		default: // the log may still commit it
			keep = append(keep, p)
			continue
		}
		q.bytes -= len(p.raw)
	}
	q.proposed -= len(q.waiting) - len(keep)
	q.proposed = max(q.proposed, 0)
	q.waiting = keep
	q.signalLocked()
}
