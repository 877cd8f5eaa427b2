package storage

import (
	"fmt"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// replay builds the state of a log from its records.
type replay struct {
	pos      position
	segments int // number of segments read

	// entries are the live entries. The first one has the index first, and prevTerm is the term of the entry
	// before it, if prevKnown is set.
	entries   []*raftpb.Entry
	first     uint64
	prevTerm  uint64
	prevKnown bool

	unknown unknown
}

// unknown says which parts of the log's state may have changed in skipped records. A later record must state each of them again.
type unknown struct{ last, hardState, marker bool }

// skip forgets what skipped records may have changed.
func (r *replay) skip() {
	r.unknown = unknown{last: true, hardState: true, marker: true}
	r.pos.last, r.pos.lastTerm = 0, 0
	r.restart(0, 0, false)
}

// record handles the next record of the log. begin is set for the first record of a segment.
func (r *replay) record(rec *record, begin bool) error {
	if begin != (rec.kind == kindBase) {
		return fmt.Errorf("record kind %d at the start of a segment or base record elsewhere", rec.kind)
	}
	switch rec.kind {
	case kindBase:
		return r.base(rec)
	case kindEntry:
		return r.entry(rec)
	case kindHardState:
		hs := &raftpb.HardState{}
		if err := decode(rec, hs); err != nil {
			return err
		}
		if hs.GetCommit() != rec.index || hs.GetTerm() != rec.term || rec.typ != 0 {
			return fmt.Errorf("hard state differs from its record's header")
		}
		r.unknown.hardState = false
		return r.pos.setHardState(hs)
	case kindMarker:
		return r.marker(rec)
	case kindOpened, kindClosed:
		return empty(rec)
	}
	return fmt.Errorf("unknown record kind %d", rec.kind)
}

func decode(rec *record, m proto.Message) error {
	if err := proto.Unmarshal(rec.body, m); err != nil {
		return fmt.Errorf("decode record of kind %d: %w", rec.kind, err)
	}
	return nil
}

func empty(rec *record) error {
	if len(rec.body) != 0 || rec.typ != 0 {
		return fmt.Errorf("record of kind %d with a body", rec.kind)
	}
	return nil
}

// base handles the first record of a segment, which says where the log ended before it.
func (r *replay) base(rec *record) error {
	r.segments++
	isFirst := r.segments == 1 || r.unknown.last
	if !isFirst && (rec.index != r.pos.last || rec.term != r.pos.lastTerm) {
		return fmt.Errorf("the segment continues a log that ends with entry %d of term %d, and it ended with %d of term %d",
			rec.index, rec.term, r.pos.last, r.pos.lastTerm)
	}
	if isFirst {
		r.pos.last, r.pos.lastTerm, r.unknown.last = rec.index, rec.term, false
		r.restart(rec.index, rec.term, true)
	}
	return empty(rec)
}

// restart drops all entries. The next one has the index prev+1.
func (r *replay) restart(prev, prevTerm uint64, known bool) {
	r.entries, r.first, r.prevTerm, r.prevKnown = nil, prev+1, prevTerm, known
}

func decodeEntry(rec *record) (*raftpb.Entry, error) {
	e := &raftpb.Entry{}
	if err := decode(rec, e); err != nil {
		return nil, err
	}
	if e.GetIndex() != rec.index || e.GetTerm() != rec.term || e.GetType() != raftpb.EntryType(rec.typ) {
		return nil, fmt.Errorf("entry differs from its record's header")
	}
	return e, nil
}

func (r *replay) entry(rec *record) error {
	e, err := decodeEntry(rec)
	if err != nil {
		return err
	}
	if r.unknown.last { // this entry replaces all skipped ones at and above its index
		r.pos.last, r.unknown.last = rec.index-1, false
		r.restart(rec.index-1, 0, false)
	}
	if err := r.pos.entry(rec.index, rec.term); err != nil {
		return err
	}
	if rec.index < r.first {
		// It replaces entries in segments that were removed.
		r.restart(rec.index-1, 0, false)
	}
	keep := rec.index - r.first
	if prev := r.at(rec.index - 1); prev != nil && prev.GetTerm() > rec.term {
		return fmt.Errorf("entry %d has term %d, the one before it term %d", rec.index, rec.term, prev.GetTerm())
	}
	clear(r.entries[keep:])
	r.entries = append(r.entries[:keep], e)
	return nil
}

// at returns the entry at an index, or nil.
func (r *replay) at(index uint64) *raftpb.Entry {
	if index < r.first || index-r.first >= uint64(len(r.entries)) {
		return nil
	}
	return r.entries[index-r.first]
}

func (r *replay) marker(rec *record) error {
	m := Marker{Index: rec.index, Term: rec.term, ConfState: &raftpb.ConfState{}}
	if err := decode(rec, m.ConfState); err != nil {
		return err
	}
	switch rec.typ {
	case markerRepeatedLocal, markerRepeatedReceived:
		m.Received = rec.typ == markerRepeatedReceived
		return r.repeatedMarker(m)
	case markerLocal:
	case markerReceived:
		m.Received = true
	default:
		return fmt.Errorf("unknown marker type %d", rec.typ)
	}
	r.unknown.marker = false
	if r.unknown.last && !m.Received { // skipped entries may follow the marker's, so the end of the log stays unknown
		r.pos.marker = m
		return nil
	}
	fresh := r.pos.last == 0
	r.unknown.last = false
	if err := r.pos.setMarker(m); err != nil {
		return err
	}
	if e := r.at(m.Index); e != nil && e.GetTerm() != m.Term && !m.Received {
		return fmt.Errorf("local snapshot marker %d has term %d, the entry there term %d", m.Index, m.Term, e.GetTerm())
	}
	if m.Received || fresh {
		r.restart(m.Index, m.Term, true)
	}
	return nil
}

// repeatedMarker handles the marker that is repeated at the start of a segment. It is new only in the first
// segment, and after skipped records.
func (r *replay) repeatedMarker(m Marker) error {
	if r.unknown.marker || r.segments == 1 && r.pos.marker.IsZero() {
		if m.Index == 0 || m.Index > r.pos.last {
			return fmt.Errorf("repeated snapshot marker %d in a log that ends at %d", m.Index, r.pos.last)
		}
		r.pos.marker, r.unknown.marker = m, false
		return nil
	}
	if was := r.pos.marker; m.Index != was.Index || m.Term != was.Term || m.Received != was.Received {
		return fmt.Errorf("repeated snapshot marker %d of term %d differs from the latest, %d of term %d",
			m.Index, m.Term, was.Index, was.Term)
	}
	return nil
}

// finish checks the result and returns the state. Errors use dir and the name of the oldest segment.
func (r *replay) finish(dir, oldest string) (*State, error) {
	if r.unknown != (unknown{}) {
		return nil, &InconsistentError{Dir: dir, Reason: "no snapshot follows its damaged part"}
	}
	if err := r.pos.consistent(); err != nil {
		return nil, &InconsistentError{Dir: dir, Reason: err.Error()}
	}
	m := r.pos.marker
	switch {
	case r.first-1 == m.Index && r.prevKnown && r.prevTerm != m.Term:
		return nil, &InconsistentError{Dir: dir, Reason: fmt.Sprintf(
			"the snapshot marker %d has term %d, the entry there had term %d", m.Index, m.Term, r.prevTerm)}
	case r.first-1 == m.Index:
		r.prevTerm, r.prevKnown = m.Term, true
	case !r.prevKnown && len(r.entries) > 0:
		// The term of the entry before the first one was lost with a removed segment. Use the first entry in
		// its place.
		r.prevTerm, r.prevKnown = r.entries[0].GetTerm(), true
		r.first++
		r.entries = r.entries[1:]
	}
	if r.first-1 > m.Index {
		return nil, &InconsistentError{Dir: dir, Reason: fmt.Sprintf(
			"entries %d to %d are missing: a segment older than %s was removed", m.Index+1, r.first-1, oldest)}
	}
	if e := r.at(m.Index); e != nil && e.GetTerm() != m.Term {
		return nil, &InconsistentError{Dir: dir, Reason: fmt.Sprintf(
			"the snapshot marker %d has term %d, the entry there term %d", m.Index, m.Term, e.GetTerm())}
	}
	s := &State{
		HardState:  r.pos.hardState(),
		Snapshot:   m,
		Entries:    r.entries,
		FirstIndex: r.first,
		PrevTerm:   r.prevTerm,
	}
	s.Snapshot.ConfState = cloneConf(m.ConfState)
	return s, nil
}
