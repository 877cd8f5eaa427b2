package store

import (
	"fmt"
	"slices"

	"holdfast/api/holdfast"
	"holdfast/manager/state"
	"holdfast/manager/state/store/internal/changelog"
	"holdfast/manager/state/store/internal/indexes"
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
		Index: r.index, Term: r.term, Revision: r.Revision, Hash: r.hash, Peers: r.peers, Removed: r.removed,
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
		Index: r.index, Term: r.term, Revision: r.Revision, Floor: r.log.Floor(), Incarnation: r.incarnation,
		TransactionID: r.TxnID, Hash: r.hash, Removed: r.removed, At: Timestamp(r.At),
		ClusterID: m.clusterID, RequestsFloor: r.requests.Floor(), Format: r.format, Followed: r.followed,
	}
	for i := range r.peers {
		h.Peers = append(h.Peers, &r.peers[i])
	}
	return h
}

func (m *image) saveObjects(emit func(marshaler) error) error {
	txn := m.root.reader()
	for _, t := range tables {
		for r := range t.objects.From(txn, "") {
			o := t.objects.Stored(r, r.ID)
			if err := emit(&o); err != nil {
				return err
			}
		}
	}
	return nil
}

// saveKeys writes the keys in groups.
func (m *image) saveKeys(emit func(marshaler) error) error {
	const enough = 16 << 10
	for _, t := range tables {
		group, bytes := holdfast.IndexKeys{Kind: t.Kind()}, 0
		for key := range m.root.keys.From(t.objects, "") {
			if key[0] == indexes.DerivedField {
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
	for e := range m.root.log.Forward(0, m.root.Revision, changelog.Any) {
		l := &holdfast.LogRecord{Transaction: e.Header(), Hash: e.Hash, SizeBytes: uint64(e.Size)} //nolint:gosec // a length
		bytes := 0
		for _, c := range e.Changes {
			bytes += len(c.Old.Data)
			if bytes > enough && len(l.Before) > 0 {
				if err := emit(l); err != nil {
					return err
				}
				l, bytes = &holdfast.LogRecord{}, len(c.Old.Data)
			}
			l.Before = append(l.Before, c.Table.Stored(c.Old, c.Key().ID))
		}
		if err := emit(l); err != nil {
			return err
		}
	}
	return nil
}

func (m *image) saveVersions(emit func(marshaler) error) error {
	var stored holdfast.StoredVersion
	var buffer []byte
	for v := range m.root.versions.All() {
		stored = v.Stored(&buffer)
		if err := emit(&stored); err != nil {
			return err
		}
	}
	return nil
}

func (m *image) saveRequests(emit func(marshaler) error) error {
	for r := range m.root.requests.All() {
		if err := emit(r); err != nil {
			return err
		}
	}
	return nil
}

func (m *image) saveTimesLeft(emit func(marshaler) error) error {
	for r := range m.root.timesLeft.All() {
		if err := emit(r); err != nil {
			return err
		}
	}
	return nil
}
