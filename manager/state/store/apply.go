package store

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"holdfast/api/holdfast"
	"holdfast/manager/state"
)

// Apply applies committed entries, in the order of the log. The result depends only on the entries and the state before
// them, so it is the same on every member. After an error the process must end.
func (s *MemoryStore) Apply(entries []state.Committed) error {
	for _, e := range entries {
		cur := s.root.Load()
		if e.Index <= cur.index {
			return fmt.Errorf("apply: entry %d after entry %d", e.Index, cur.index)
		}
		if e.Term > cur.term {
			s.failEarlierTerms(e.Term)
		}
		next := *cur
		next.index, next.term = e.Index, e.Term
		var err error
		switch {
		case e.Change != state.NoChange:
			if err = next.changePeers(e); err == nil {
				s.publish(&next)
			}
		case len(e.Data) > 0:
			err = s.applyEntry(&next, e)
		default:
			s.publish(&next)
		}
		if err != nil {
			return fmt.Errorf("apply entry %d of term %d: %w", e.Index, e.Term, err)
		}
		// Not at the election: the log may hold entries of earlier terms, and ROOT is final only after one of the leader's own.
		s.acceptWrites(e.Term)
	}
	return nil
}

// failEarlierTerms fails the waiting transactions of earlier terms, and discards a HEAD of an earlier term. An entry of
// a later term is applied, so transactions that were not committed before it never will be.
func (s *MemoryStore) failEarlierTerms(term uint64) {
	s.mu.Lock()
	if s.head != nil && s.head.term < term {
		s.head = nil
	}
	s.mu.Unlock()
	q := &s.queue
	q.mu.Lock()
	defer q.mu.Unlock()
	for len(q.waiting) > 0 && q.waiting[0].entry.term < term {
		q.popLocked(errNotLeading("another leader was elected before the write was replicated"))
	}
}

// acceptWrites accepts writes once the first entry of this leader's term is applied. It takes the write lock only for
// that entry, since a running writer must not delay commits.
func (s *MemoryStore) acceptWrites(term uint64) {
	s.queue.mu.Lock()
	opens := s.queue.leadsLocked(term) && s.queue.opened < term
	if opens {
		s.queue.opened = term
	}
	s.queue.mu.Unlock()
	if !opens {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.head == nil || s.head.term < term {
		s.resetHead(term, errNotLeading("a new Raft term began"))
	}
}

// resetHead sets HEAD to ROOT and fails all waiting transactions. The caller holds the write lock.
func (s *MemoryStore) resetHead(term uint64, why error) {
	s.queue.mu.Lock()
	s.queue.resets++
	s.queue.cutLocked(0, func(*pending) error { return why })
	s.queue.mu.Unlock()
	s.head = newHead(s.root.Load(), term)
}

// applyEntry applies an entry's transactions to next, and publishes next.
func (s *MemoryStore) applyEntry(next *root, e state.Committed) error {
	entry, err := openEntry(e.Data)
	if err != nil {
		return err
	}
	transactions, err := s.queue.decode(entry.Transactions)
	if err != nil {
		return err
	}
	changes := 0
	for _, t := range transactions {
		changes += len(t.Changes)
	}
	next.log.pack(s.opts.UnpackedLogBytes, &s.packer) // first, so that the new entries are not packed before watchers have seen them
	a := applying{store: s, next: next, batch: newBatch(next, changes), versions: versionEditor{versions: next.versions}, limits: entry.Versions}
	for i, t := range transactions {
		if !a.fits(t, e.Term) {
			a.refused = append(a.refused, t)
			continue
		}
		if err := a.apply(t, entry.Transactions[i]); err != nil {
			return fmt.Errorf("transaction for revision %d: %w", t.Revision, err)
		}
	}
	if a.limits != nil {
		a.versions.trim(a.limits, next.format, next.at, a.batch.exists)
	}
	untrimmed := next.log
	next.log.trim(min(entry.Compact, next.revision), s.opts.MaxLog, s.opts.MaxLogBytes)
	a.batch.forget(&untrimmed, next.log.floor)
	if next.db, err = a.batch.commit(); err != nil {
		return err
	}
	next.directories = next.directories.after(&a.batch, next.db)
	next.keys, next.versions, next.usage = a.batch.editedKeys(), a.versions.versions, a.batch.usage
	next.timesLeft = next.timesLeft.after(&a.batch, a.done, entry.TimesLeft)
	// ROOT and the queue change in one step, so whoever holds queue.mu finds a transaction in exactly one of them. ROOT comes first,
	// because a writer that is woken reads it at once.
	s.queue.mu.Lock()
	s.publish(next, a.done...)
	for range a.kept {
		s.queue.popLocked(nil)
	}
	if own := s.queue.proposedRecords; own != nil && own.term == e.Term && len(entry.TimesLeft) > 0 {
		endRecords(&s.queue.proposedRecords, nil)
	}
	s.queue.mu.Unlock()
	if entry.Compact > 0 {
		s.compacted(next.log.floor)
	}
	for _, t := range a.refused {
		s.refuse(t, e.Term)
	}
	if a.kept < len(a.done) {
		s.resetStaleHead(e.Term)
	}
	return nil
}

// applying is the state of applying one entry.
type applying struct {
	store   *MemoryStore
	next    *root
	batch   batch
	done    []*logEntry
	kept    int // how many of done came from this member's queue
	refused []*holdfast.Transaction

	versions versionEditor
	limits   *holdfast.VersionLimits // may be nil if the entry has no transactions
}

// apply brings next to the state after a transaction that fits. data is its encoding.
func (a *applying) apply(t *holdfast.Transaction, data []byte) error {
	var e *logEntry
	if p := a.waiting(t); p != nil { // made here: its changes are decoded already
		a.kept++
		e = p.entry
	} else {
		e = entryOf(t, len(data))
	}
	e.changes = make([]change, len(t.Changes))
	for i := range t.Changes {
		var err error
		if e.changes[i], err = a.batch.apply((*StoreAction)(&t.Changes[i]), t.Revision); err != nil {
			return err
		}
		a.versions.follow(e.changes[i], t, t.Changes[i].Purge, a.limits)
	}
	e.hash = chain(a.next.hash, data)
	a.next.position = position{revision: t.Revision, txnID: t.ID, at: e.time()}
	a.next.hash, a.next.format = e.hash, max(a.next.format, t.Format)
	a.next.followed = cmp.Or(t.Followed, a.next.followed) // it goes back if the swarm was restored
	a.next.log.push(e)
	if record := e.record(); record != nil {
		a.next.requests.push(record, a.store.opts.MaxRequests)
	}
	a.done = append(a.done, e)
	return nil
}

// waiting returns the next transaction in this member's queue if it is t, or else nil.
func (a *applying) waiting(t *holdfast.Transaction) *pending {
	if p := a.store.queue.waitingAt(a.kept, t.ID); p != nil && p.entry.term == t.Term {
		return p
	}
	return nil
}

// fits reports whether a transaction was made on exactly the current state, by the leader of the entry's term.
// Comparing the revision is not enough: a leader that lost and regained leadership may have proposed a transaction that
// was made on a state that was never committed.
func (a *applying) fits(t *holdfast.Transaction, term uint64) bool {
	return t.Revision == a.next.revision+1 && bytes.Equal(t.Parent, a.next.txnID) && t.Term == term
}

// refuse drops a transaction that does not fit. Every member does the same.
func (s *MemoryStore) refuse(t *holdfast.Transaction, term uint64) {
	s.queue.mu.Lock()
	if s.queue.firstLocked(t.ID) != nil {
		s.queue.popLocked(errNotLeading("the write was based on a state that was not committed"))
	}
	own := s.queue.leadsLocked(term)
	s.queue.mu.Unlock()
	if !own {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.head == nil || s.head.term != term || t.Term != term {
		return
	}
	// This leader made the transaction in this term, so this is a bug.
	s.queue.mu.Lock()
	s.queue.refusedOwn++
	s.queue.mu.Unlock()
	s.resetHead(term, errUnknown("the leader refused its own transaction", nil))
}

// resetStaleHead resets HEAD to ROOT after a transaction of this leader was applied that is no longer in the queue.
// This happens if HEAD was reset after a bug, and raft then committed what it had already accepted.
func (s *MemoryStore) resetStaleHead(term uint64) {
	if !s.queue.leads(term) {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.head != nil && s.head.term == term {
		s.resetHead(term, errUnknown("the leader applied a transaction that it had discarded", nil))
	}
}

// changePeers applies a membership change.
func (r *root) changePeers(e state.Committed) error {
	peers := slices.DeleteFunc(slices.Clone(r.peers), func(p holdfast.Peer) bool { return p.RaftID == e.Peer.RaftID })
	switch e.Change {
	case state.AddLearner, state.AddVoter:
		p := e.Peer
		p.Learner = e.Change == state.AddLearner
		peers = append(peers, p)
	case state.UpdatePeer:
		if old, ok := (state.Applied{Peers: r.peers}).Peer(e.Peer.RaftID); ok {
			p := e.Peer
			p.Learner = old.Learner
			peers = append(peers, p)
		}
	case state.RemovePeer:
		if !slices.Contains(r.removed, e.Peer.RaftID) {
			r.removed = append(slices.Clone(r.removed), e.Peer.RaftID)
		}
	default:
		return fmt.Errorf("unknown kind of membership change: %d", e.Change)
	}
	slices.SortFunc(peers, func(a, b holdfast.Peer) int {
		if a.RaftID < b.RaftID {
			return -1
		}
		return 1
	})
	r.peers = peers
	return nil
}
