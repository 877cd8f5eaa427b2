package pipeline

import (
	"bytes"
	"fmt"

	"holdfast/api/holdfast"
	"holdfast/manager/state/store/internal/changelog"
)

// Decode returns the transactions of an entry. The leader has made them itself, and need not decode them again.
func (q *Queue) Decode(encoded [][]byte) ([]*holdfast.Transaction, error) {
	all := make([]*holdfast.Transaction, len(encoded))
	q.mu.Lock()
	for i, p := range q.waiting[:min(len(q.waiting), len(all))] {
		if bytes.Equal(p.raw, encoded[i]) {
			all[i] = p.made
		}
	}
	q.mu.Unlock()
	for i, data := range encoded {
		if all[i] != nil {
			continue
		}
		const usualChange, mostChanges = 512, 512 // in bytes; in a transaction
		all[i] = &holdfast.Transaction{Changes: make([]holdfast.ObjectChange, 0, min(len(data)/usualChange, mostChanges))}
		if err := all[i].Unmarshal(data); err != nil {
			return nil, fmt.Errorf("decode transaction: %w", err)
		}
	}
	return all, nil
}

// WaitingAt returns the n-th transaction in the queue if it has the given ID, or else nil.
func (q *Queue) WaitingAt(n int, txnID []byte) *Pending {
	q.mu.Lock()
	defer q.mu.Unlock()
	if n >= len(q.waiting) || q.waiting[n].Entry.ID() != string(txnID) {
		return nil
	}
	return q.waiting[n]
}

// Commit removes the first transactions, which an entry has applied. publish replaces ROOT. Both happen in one step, so whoever holds the
// lock finds a transaction in exactly one of them. ROOT comes first, because a writer that is woken reads it at once.
func (q *Queue) Commit(entry *holdfast.Entry, term uint64, count int, publish func()) {
	q.mu.Lock()
	defer q.mu.Unlock()

	publish()
	for range count {
		q.popLocked(nil)
	}
	if own := q.proposedRecords; own != nil && own.term == term && len(entry.TimesLeft) > 0 {
		endRecords(&q.proposedRecords, nil)
	}
}

// Drop fails a transaction that an entry could not apply, if it is the first in the queue.
func (q *Queue) Drop(txnID []byte) {
	q.mu.Lock()
	defer q.mu.Unlock()

	if q.firstLocked(txnID) != nil {
		q.popLocked(ErrNotLeading("the write was based on a state that was not committed"))
	}
}

// CountRefusedOwn counts a transaction that this leader has made, and then could not apply.
func (q *Queue) CountRefusedOwn() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.refusedOwn++
}

// FailBefore fails the transactions of the terms before one.
func (q *Queue) FailBefore(term uint64) {
	q.mu.Lock()
	defer q.mu.Unlock()

	for len(q.waiting) > 0 && q.waiting[0].Entry.Term < term {
		q.popLocked(ErrNotLeading("another leader was elected before the write was replicated"))
	}
}

// Reset fails all transactions, because HEAD is reset to ROOT.
func (q *Queue) Reset(why error) {
	q.mu.Lock()
	defer q.mu.Unlock()

	q.resets++
	q.cutLocked(0, func(*Pending) error { return why })
}

// Restore sets the outcome of each transaction that a snapshot decides, which has a log and ends in a term. publish makes the snapshot
// ROOT. It is called first, because a writer may read as soon as it is woken.
func (q *Queue) Restore(log *changelog.Log, term uint64, publish func()) {
	q.mu.Lock()
	defer q.mu.Unlock()

	q.opened = 0
	publish()

	var keep []*Pending
	for _, p := range q.waiting {
		e := log.Entry(p.Entry.Revision)
		// The floor comes first: up to it, a committed transaction has no entry, and the later cases would report it as not done.
		switch {
		case p.Entry.Revision <= log.Floor():
			p.Outcome.Set(ErrUnknown("the transaction's revision was compacted before this manager applied it", nil))
		case e != nil && e.ID() == p.Entry.ID():
			p.Outcome.Set(nil)
		case e != nil || term > p.Entry.Term:
			p.Outcome.Set(ErrNotLeading("another leader was elected before the write was replicated"))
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
