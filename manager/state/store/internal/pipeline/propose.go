package pipeline

import (
	"fmt"
	"math"
	"math/bits"

	"holdfast/api/holdfast"
)

// Elect notes that this member leads since a term.
func (q *Queue) Elect(term uint64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.elected = max(q.elected, term)
}

// Open reports whether this member leads in a term, and has not begun to accept writes in it until now.
func (q *Queue) Open(term uint64) bool {
	q.mu.Lock()
	defer q.mu.Unlock()

	opens := q.leadsLocked(term) && q.opened < term
	if opens {
		q.opened = term
	}
	return opens
}

// Lose notes that this member no longer leads in a term, and fails the transactions that were not proposed.
func (q *Queue) Lose(term uint64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.lost = max(q.lost, term)
	if q.proposed < len(q.waiting) && q.waiting[q.proposed].Entry.Term <= term {
		q.cutLocked(q.proposed, func(*Pending) error { return ErrNotLeading("leadership was lost before the write was proposed") })
	}
	if q.lost >= q.opened {
		q.endCompaction(ErrCompaction("leadership was lost", nil))
		q.failRecords("leadership was lost")
	}
	q.signalLocked() // wake writers that wait for room, or they would wait for raft
}

// Next returns the data of the next entry to propose, or nil. The functions return the limits of versions for an entry with transactions,
// and for one without. They are called under the lock.
func (q *Queue) Next(term uint64, limits, idleLimits func() *holdfast.VersionLimits) []byte {
	q.mu.Lock()
	defer q.mu.Unlock()
	var entry holdfast.Entry
	size := 0
	for _, p := range q.waiting[q.proposed:] {
		add := fieldSize(len(p.raw))
		isFull := size > 0 && size+add > q.maxEntry
		if p.Entry.Term != term || isFull {
			break
		}
		size += add
		entry.Transactions = append(entry.Transactions, p.raw)
		entry.Format = max(entry.Format, p.made.Format)
	}
	if q.leadsLocked(term) {
		entry.Compact, entry.TimesLeft = q.takeCompaction(), q.takeRecords(term)
	}
	if len(entry.Transactions) == 0 && entry.Compact == 0 && len(entry.TimesLeft) == 0 {
		return nil
	}
	if q.proposedRecords != nil {
		q.proposedRecords.isLast = len(entry.TimesLeft) > 0
	}
	if len(entry.Transactions) > 0 {
		entry.Versions = limits()
	} else if entry.Compact > 0 && len(q.waiting) == 0 { // otherwise the time of the last transaction is not that of ROOT
		entry.Versions = idleLimits()
	}
	data, err := entry.Marshal()
	if err != nil { // impossible: the fields are encoded already
		panic(fmt.Sprintf("store: encode entry: %v", err))
	}
	q.lastProposed = len(entry.Transactions)
	q.proposed += q.lastProposed
	return data
}

// fieldSize returns the size of an entry's field of n bytes, with its tag and length.
func fieldSize(n int) int { return 1 + (bits.Len(uint(n)|1)+6)/7 + n } //nolint:gosec // a length

// TakeBack fails the last proposal and everything after it. If that changes the queue, it calls rebuild with the remaining transactions,
// under the lock, so that none of them enters ROOT meanwhile.
func (q *Queue) TakeBack(term uint64, rebuild func(accepted []*Pending)) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.compact != nil && q.compact.proposed {
		q.endCompaction(ErrCompaction("raft did not accept the proposal", nil))
	}
	if q.proposedRecords != nil && q.proposedRecords.isLast {
		endRecords(&q.proposedRecords, ErrNotLeading("raft did not accept the proposal"))
	}
	n := q.proposed - q.lastProposed
	if q.lastProposed == 0 || n < 0 || n >= len(q.waiting) || q.waiting[n].Entry.Term != term {
		return // a newer term has already failed them
	}
	q.cutLocked(n, func(*Pending) error { return ErrNotLeading("raft did not accept the write") })
	rebuild(q.waiting)
}

// Stop fails all transactions, and accepts no more.
func (q *Queue) Stop() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.lost = math.MaxUint64
	q.endCompaction(ErrCompaction("this manager stopped", nil))
	q.failRecords("this manager stopped")
	q.cutLocked(q.proposed, func(*Pending) error { return ErrNotLeading("this manager stopped before the write was proposed") })
	q.cutLocked(0, func(*Pending) error { return ErrUnknown("this manager stopped before the write was committed", nil) })
}
