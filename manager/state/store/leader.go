package store

import (
	"fmt"

	"holdfast/api/holdfast"
	"holdfast/manager/state/store/internal/changelog"
	"holdfast/manager/state/store/internal/pipeline"
	"holdfast/manager/state/store/internal/records"
)

// Elected reports that this member leads since term.
func (s *MemoryStore) Elected(term uint64) { s.queue.Elect(term) }

// Lost makes Update fail from now on. Transactions that were not proposed fail at once and can be repeated. The outcome
// of the others comes through the log.
func (s *MemoryStore) Lost(term uint64) { s.queue.Lose(term) }

// Next packs waiting transactions into the data of one entry: as many as fit, but at least one. It adds a requested
// compaction, and records of the time left.
func (s *MemoryStore) Next(term uint64) []byte {
	return s.queue.Next(term, s.versionLimits, s.idleVersionLimits)
}

// Refused takes back the last proposal and everything after it. Those transactions fail and can be repeated, and HEAD
// is reset to the state after the last transaction that raft accepted.
func (s *MemoryStore) Refused(term uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.queue.TakeBack(term, func(accepted []*pipeline.Pending) {
		if s.head == nil || s.head.Term != term {
			return
		}
		s.head = s.headAtRoot(term)
		for _, p := range accepted {
			s.redo(p.Entry)
		}
	})
}

// redo puts a transaction on HEAD again that is not committed yet. The caller holds the write lock.
func (s *MemoryStore) redo(e *changelog.Entry) {
	var keys []records.Key
	for _, c := range e.Decoded() {
		key, t := records.Key{Kind: c.Kind, ID: c.Object().GetID()}, tableOf(c.Kind)
		now, err := t.newer(c.New, e.Revision)
		if err != nil { // impossible: it was encoded before
			panic(fmt.Sprintf("store: %v", err))
		}
		if c.New == nil {
			now.LastGeneration = c.Old.GetMeta().Generation
		}
		s.head.Ahead.Set(key, now)
		keys = append(keys, key)
	}
	s.head.Advance(e.Position(), e.Decoded(), keys)
}

// Stop makes Update fail for good. Transactions that were not proposed fail and can be repeated. The outcome of the
// others is unknown, since the other members may still commit them.
func (s *MemoryStore) Stop() { s.queue.Stop() }

// headAtRoot returns a HEAD that has nothing ahead of ROOT.
func (s *MemoryStore) headAtRoot(term uint64) *pipeline.Head {
	r := s.root.Load()
	return pipeline.NewHead(term, r.Position, r.usage)
}

// failEarlierTerms fails the waiting transactions of earlier terms, and discards a HEAD of an earlier term. An entry of
// a later term is applied, so transactions that were not committed before it never will be.
func (s *MemoryStore) failEarlierTerms(term uint64) {
	s.mu.Lock()
	if s.head != nil && s.head.Term < term {
		s.head = nil
	}
	s.mu.Unlock()
	s.queue.FailBefore(term)
}

// acceptWrites accepts writes once the first entry of this leader's term is applied. It takes the write lock only for
// that entry, since a running writer must not delay commits.
func (s *MemoryStore) acceptWrites(term uint64) {
	opens := s.queue.Open(term)
	if !opens {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.head == nil || s.head.Term < term {
		s.resetHead(term, pipeline.ErrNotLeading("a new Raft term began"))
	}
}

// resetHead sets HEAD to ROOT and fails all waiting transactions. The caller holds the write lock.
func (s *MemoryStore) resetHead(term uint64, why error) {
	s.queue.Reset(why)
	s.head = s.headAtRoot(term)
	s.late = max(s.late, s.head.Revision) // this member does not know what other leaders have answered
}

// refuse drops a transaction that does not fit. Every member does the same.
func (s *MemoryStore) refuse(t *holdfast.Transaction, term uint64) {
	s.queue.Drop(t.ID)
	if !s.queue.Leads(term) {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.head == nil || s.head.Term != term || t.Term != term {
		return
	}
	// This leader made the transaction in this term, so this is a bug.
	s.queue.CountRefusedOwn()
	s.resetHead(term, pipeline.ErrUnknown("the leader refused its own transaction", nil))
}

// resetStaleHead resets HEAD to ROOT after a transaction of this leader was applied that is no longer in the queue.
// This happens if HEAD was reset after a bug, and raft then committed what it had already accepted.
func (s *MemoryStore) resetStaleHead(term uint64) {
	if !s.queue.Leads(term) {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.head != nil && s.head.Term == term {
		s.resetHead(term, pipeline.ErrUnknown("the leader applied a transaction that it had discarded", nil))
	}
}
