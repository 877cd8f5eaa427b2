package store

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"holdfast/api/holdfast"
	"holdfast/manager/state"
	"holdfast/manager/state/store/internal/batch"
	"holdfast/manager/state/store/internal/changelog"
	"holdfast/manager/state/store/internal/pipeline"
	"holdfast/manager/state/store/internal/records"
	"holdfast/manager/state/store/internal/versions"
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

// applyEntry applies an entry's transactions to next, and publishes next.
func (s *MemoryStore) applyEntry(next *root, e state.Committed) error {
	entry, err := openEntry(e.Data)
	if err != nil {
		return err
	}
	transactions, err := s.queue.Decode(entry.Transactions)
	if err != nil {
		return err
	}

	a := s.beginApplying(next, &entry, transactions)
	for i, t := range transactions {
		if !a.fits(t, e.Term) {
			a.refused = append(a.refused, t)
			continue
		}
		if err := a.apply(t, entry.Transactions[i]); err != nil {
			return fmt.Errorf("transaction for revision %d: %w", t.Revision, err)
		}
	}
	if err := a.finish(); err != nil {
		return err
	}

	s.queue.Commit(&entry, e.Term, a.kept, func() { s.publish(next, a.done...) })
	if entry.Compact > 0 {
		s.queue.Compacted(next.log.Floor())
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
	store *MemoryStore
	entry *holdfast.Entry
	next  *root

	batch    batch.Batch
	versions versions.Editor

	done    []*changelog.Entry
	kept    int // how many of done came from this member's queue
	refused []*holdfast.Transaction
}

func (s *MemoryStore) beginApplying(next *root, entry *holdfast.Entry, transactions []*holdfast.Transaction) applying {
	// Packing comes first, so that the new revisions are not packed before watchers have seen them.
	next.log.Pack(s.opts.UnpackedLogBytes, &s.packer)

	changes := 0
	for _, t := range transactions {
		changes += len(t.Changes)
	}
	return applying{store: s, entry: entry, next: next, batch: next.newBatch(changes), versions: next.versions.Editor()}
}

// apply brings next to the state after a transaction that fits. data is its encoding.
func (a *applying) apply(t *holdfast.Transaction, data []byte) error {
	var e *changelog.Entry
	if p := a.waiting(t); p != nil { // made here: its changes are decoded already
		a.kept++
		e = p.Entry
	} else {
		e = changelog.EntryOf(t, len(data))
	}

	// The batch has the records, their keys and their usage.
	e.Changes = make([]changelog.Change, len(t.Changes))
	for i := range t.Changes {
		var err error
		if e.Changes[i], err = (*StoreAction)(&t.Changes[i]).apply(&a.batch, t.Revision); err != nil {
			return err
		}
	}
	e.Hash = changelog.Chain(a.next.hash, data)

	// The other parts follow the same changes, one after another.
	a.versions.Follow(e, t, a.entry.Versions)
	a.next.log.Push(e)
	a.next.requests.Remember(e.RequestRecord(), a.store.opts.MaxRequests)

	a.next.Position = changelog.Position{Revision: t.Revision, TxnID: t.ID, At: e.Time()}
	a.next.hash, a.next.format = e.Hash, max(a.next.format, t.Format)
	a.next.followed = cmp.Or(t.Followed, a.next.followed) // it goes back if the swarm was restored
	a.done = append(a.done, e)
	return nil
}

// formatWithVersionsByKind is the first format in which each kind has its own limit for the size of versions. The replay of an older log
// must drop the versions that its writer has dropped.
const formatWithVersionsByKind = 3

// finish applies the limits of the history, and then gives next the new state of each part.
func (a *applying) finish() (err error) {
	next, opts := a.next, &a.store.opts
	if limits := a.entry.Versions; limits != nil { // an entry without transactions may have none
		a.versions.Trim(limits, next.format >= formatWithVersionsByKind, next.At, a.exists)
	}
	untrimmed := next.log
	next.log.Trim(min(a.entry.Compact, next.Revision), opts.MaxLog, opts.MaxLogBytes)
	a.batch.Forget(&untrimmed, next.log.Floor())

	before := next.db
	if next.db, err = a.batch.Commit(); err != nil {
		return err
	}
	next.directories = next.directories.After(before, next.db, len(tables), a.batch.Tables())
	next.keys = a.batch.Keys()
	next.usage = a.batch.Usage()
	next.versions = a.versions.Result()
	next.timesLeft = next.timesLeft.After(a.done, a.entry.TimesLeft, a.resource)
	return nil
}

// exists reports whether there is an object after the changes so far.
func (a *applying) exists(kind holdfast.Kind, id string) bool {
	return a.batch.Get(tableOf(kind).objects, id).Exists()
}

// resource returns a resource as it is after the changes so far.
func (a *applying) resource(id string) records.Record { return a.batch.Get(Resources.objects, id) }

// waiting returns the next transaction in this member's queue if it is t, or else nil.
func (a *applying) waiting(t *holdfast.Transaction) *pipeline.Pending {
	if p := a.store.queue.WaitingAt(a.kept, t.ID); p != nil && p.Entry.Term == t.Term {
		return p
	}
	return nil
}

// fits reports whether a transaction was made on exactly the current state, by the leader of the entry's term.
// Comparing the revision is not enough: a leader that lost and regained leadership may have proposed a transaction that
// was made on a state that was never committed.
func (a *applying) fits(t *holdfast.Transaction, term uint64) bool {
	return t.Revision == a.next.Revision+1 && bytes.Equal(t.Parent, a.next.TxnID) && t.Term == term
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
