package store

import (
	"bytes"
	"context"
	"fmt"
	"math"
	"math/bits"
	"sync"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/manager/state"
)

// pending is a transaction on HEAD that is not committed yet.
type pending struct {
	entry   *logEntry // its hash is set when the transaction is applied
	made    *holdfast.Transaction
	raw     []byte // made, encoded
	outcome *state.Outcome
}

// newPending encodes the transaction of an entry, and sets the entry's size.
func newPending(e *logEntry, t *holdfast.Transaction) (*pending, error) {
	raw, err := t.Marshal()
	if err != nil {
		return nil, fmt.Errorf("encode transaction: %w", err)
	}
	e.size = len(raw)
	return &pending{entry: e, made: t, raw: raw, outcome: state.NewOutcome()}, nil
}

// queue holds the uncommitted transactions, in order. The first ones are already proposed to raft.
type queue struct {
	maxCount, maxBytes, maxEntry int

	mu           sync.Mutex
	waiting      []*pending
	proposed     int // how many were proposed to raft
	lastProposed int // how many were in the last proposal
	bytes        int
	elected      uint64 // newest term in which this member was elected
	opened       uint64 // newest term in which writes were accepted
	lost         uint64 // newest term in which leadership was lost
	refusedOwn   uint64
	resets       int           // how often HEAD was reset to ROOT
	compact      *compaction   // nil if none is under way
	room         chan struct{} // closed when a transaction leaves the full queue; nil if nobody waits

	proposedRecords, nextRecords *timeRecords // nil if there are none
}

// init sets the limits for the number and the size of all transactions, and for the size up to which they are packed into one entry.
func (q *queue) init(maxCount, maxBytes, maxEntry int) {
	q.maxCount, q.maxBytes, q.maxEntry = maxCount, maxBytes, maxEntry
}

// status returns the number and the size of the transactions, and how many this leader has refused although it has made them.
func (q *queue) status() (count, bytes int, refusedOwn uint64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.waiting), q.bytes, q.refusedOwn
}

// leads reports whether this member was elected in a term, and has not lost it.
func (q *queue) leads(term uint64) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.leadsLocked(term)
}

// headValid reports whether this member still leads in term and HEAD was not reset since: then what was read from HEAD
// is still valid.
func (q *queue) headValid(term uint64, resets int) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.leadsLocked(term) && q.resets == resets
}

func (q *queue) leadsLocked(term uint64) bool { return term == q.elected && term > q.lost }

// full reports whether writers must wait. A queue that is not full accepts a transaction of any size.
func (q *queue) full() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.fullLocked()
}

func (q *queue) fullLocked() bool { return len(q.waiting) >= q.maxCount || q.bytes >= q.maxBytes }

// waitRoom blocks while the queue is full and this member leads, until ctx ends.
func (q *queue) waitRoom(ctx context.Context, wait state.Wait) error {
	for {
		q.mu.Lock()
		if !q.fullLocked() || q.elected <= q.lost {
			q.mu.Unlock()
			return nil
		}
		if q.room == nil {
			q.room = make(chan struct{})
		}
		room, count, bytes := q.room, len(q.waiting), q.bytes
		q.mu.Unlock()
		if ctx.Err() != nil {
			return &errkind.Error{
				Kind: errkind.Limit, Max: fmt.Sprintf("%d transactions, %d bytes", q.maxCount, q.maxBytes),
				Msg:  fmt.Sprintf("too many writes are waiting: %d, with %d bytes; nothing was done", count, bytes),
				Hint: "try again later", Err: ctx.Err(),
			}
		}
		wait(ctx, room, nil)
	}
}

// push adds a transaction. It returns false if the term was lost meanwhile, because then nobody would set the outcome.
func (q *queue) push(p *pending) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if !q.leadsLocked(p.entry.term) {
		return false
	}
	q.waiting = append(q.waiting, p)
	q.bytes += len(p.raw)
	return true
}

// newest returns the last transaction in the queue, or nil, and how often HEAD was reset to ROOT.
func (q *queue) newest() (last *pending, resets int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.waiting) == 0 {
		return nil, q.resets
	}
	return q.waiting[len(q.waiting)-1], q.resets
}

// byRequest returns the waiting transaction of a request, or nil.
func (q *queue) byRequest(id string) *pending {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, p := range q.waiting {
		if p.entry.requestID() == id {
			return p
		}
	}
	return nil
}

// waitingAt returns the n-th transaction in the queue if it has the given ID, or else nil.
func (q *queue) waitingAt(n int, txnID []byte) *pending {
	q.mu.Lock()
	defer q.mu.Unlock()
	if n >= len(q.waiting) || q.waiting[n].entry.id() != string(txnID) {
		return nil
	}
	return q.waiting[n]
}

// decode returns the transactions of an entry. The leader has made them itself, and need not decode them again.
func (q *queue) decode(encoded [][]byte) ([]*holdfast.Transaction, error) {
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

// firstLocked returns the first transaction in the queue if it has the given ID, or else nil.
func (q *queue) firstLocked(txnID []byte) *pending {
	if len(q.waiting) == 0 || q.waiting[0].entry.id() != string(txnID) {
		return nil
	}
	return q.waiting[0]
}

// popLocked removes the first transaction and sets its outcome.
func (q *queue) popLocked(outcome error) {
	p := q.waiting[0]
	q.waiting[0] = nil
	q.waiting = q.waiting[1:]
	q.proposed = max(q.proposed-1, 0)
	q.bytes -= len(p.raw)
	p.outcome.Set(outcome)
	q.signalLocked()
}

// cutLocked removes the n-th transaction and all after it, and sets their outcomes.
func (q *queue) cutLocked(n int, outcome func(*pending) error) {
	for i, p := range q.waiting[n:] {
		q.bytes -= len(p.raw)
		p.outcome.Set(outcome(p))
		q.waiting[n+i] = nil
	}
	q.waiting = q.waiting[:n]
	q.proposed = min(q.proposed, n)
	q.signalLocked()
}

func (q *queue) signalLocked() {
	if q.room != nil {
		close(q.room)
		q.room = nil
	}
}

// Elected reports that this member leads since term.
func (s *MemoryStore) Elected(term uint64) { s.queue.elect(term) }

// Lost makes Update fail from now on. Transactions that were not proposed fail at once and can be repeated. The outcome
// of the others comes through the log.
func (s *MemoryStore) Lost(term uint64) { s.queue.lose(term) }

// Next packs waiting transactions into the data of one entry: as many as fit, but at least one. It adds a requested
// compaction, and records of the time left.
func (s *MemoryStore) Next(term uint64) []byte {
	return s.queue.next(term, s.versionLimits, s.idleVersionLimits)
}

// elect notes that this member leads since a term.
func (q *queue) elect(term uint64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.elected = max(q.elected, term)
}

// open reports whether this member leads in a term, and has not begun to accept writes in it until now.
func (q *queue) open(term uint64) bool {
	q.mu.Lock()
	defer q.mu.Unlock()

	opens := q.leadsLocked(term) && q.opened < term
	if opens {
		q.opened = term
	}
	return opens
}

// lose notes that this member no longer leads in a term, and fails the transactions that were not proposed.
func (q *queue) lose(term uint64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.lost = max(q.lost, term)
	if q.proposed < len(q.waiting) && q.waiting[q.proposed].entry.term <= term {
		q.cutLocked(q.proposed, func(*pending) error { return errNotLeading("leadership was lost before the write was proposed") })
	}
	if q.lost >= q.opened {
		q.endCompaction(errCompaction("leadership was lost", nil))
		q.failRecords("leadership was lost")
	}
	q.signalLocked() // wake writers that wait for room, or they would wait for raft
}

// next returns the data of the next entry to propose, or nil. The functions return the limits of versions for an entry with transactions,
// and for one without. They are called under the lock.
func (q *queue) next(term uint64, limits, idleLimits func() *holdfast.VersionLimits) []byte {
	q.mu.Lock()
	defer q.mu.Unlock()
	var entry holdfast.Entry
	size := 0
	for _, p := range q.waiting[q.proposed:] {
		add := fieldSize(len(p.raw))
		if p.entry.term != term || size > 0 && size+add > q.maxEntry {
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

// Refused takes back the last proposal and everything after it. Those transactions fail and can be repeated, and HEAD
// is reset to the state after the last transaction that raft accepted.
func (s *MemoryStore) Refused(term uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.queue.takeBack(term, func(accepted []*pending) {
		if s.head == nil || s.head.term != term {
			return
		}
		s.head = s.headAtRoot(term)
		for _, p := range accepted {
			s.redo(p.entry)
		}
	})
}

// takeBack fails the last proposal and everything after it. If that changes the queue, it calls rebuild with the remaining transactions,
// under the lock, so that none of them enters ROOT meanwhile.
func (q *queue) takeBack(term uint64, rebuild func(accepted []*pending)) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.compact != nil && q.compact.proposed {
		q.endCompaction(errCompaction("raft did not accept the proposal", nil))
	}
	if q.proposedRecords != nil && q.proposedRecords.isLast {
		endRecords(&q.proposedRecords, errNotLeading("raft did not accept the proposal"))
	}
	n := q.proposed - q.lastProposed
	if q.lastProposed == 0 || n < 0 || n >= len(q.waiting) || q.waiting[n].entry.term != term {
		return // a newer term has already failed them
	}
	q.cutLocked(n, func(*pending) error { return errNotLeading("raft did not accept the write") })
	rebuild(q.waiting)
}

// redo puts a transaction on HEAD again that is not committed yet. The caller holds the write lock.
func (s *MemoryStore) redo(e *logEntry) {
	var keys []objectKey
	for _, c := range e.decoded() {
		key, t := objectKey{c.Kind, c.Object().GetID()}, tableOf(c.Kind)
		now, err := t.newer(c.New, e.revision)
		if err != nil { // impossible: it was encoded before
			panic(fmt.Sprintf("store: %v", err))
		}
		if c.New == nil {
			now.last = c.Old.GetMeta().Generation
		}
		s.head.ahead.set(key, now)
		keys = append(keys, key)
	}
	s.head.advance(e.position(), e.decoded(), keys)
}

// Stop makes Update fail for good. Transactions that were not proposed fail and can be repeated. The outcome of the
// others is unknown, since the other members may still commit them.
func (s *MemoryStore) Stop() { s.queue.stop() }

// stop fails all transactions, and accepts no more.
func (q *queue) stop() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.lost = math.MaxUint64
	q.endCompaction(errCompaction("this manager stopped", nil))
	q.failRecords("this manager stopped")
	q.cutLocked(q.proposed, func(*pending) error { return errNotLeading("this manager stopped before the write was proposed") })
	q.cutLocked(0, func(*pending) error { return errUnknown("this manager stopped before the write was committed", nil) })
}

// commit removes the first transactions, which an entry has applied. publish replaces ROOT. Both happen in one step, so whoever holds the
// lock finds a transaction in exactly one of them. ROOT comes first, because a writer that is woken reads it at once.
func (q *queue) commit(entry *holdfast.Entry, term uint64, count int, publish func()) {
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

// drop fails a transaction that an entry could not apply, if it is the first in the queue.
func (q *queue) drop(txnID []byte) {
	q.mu.Lock()
	defer q.mu.Unlock()

	if q.firstLocked(txnID) != nil {
		q.popLocked(errNotLeading("the write was based on a state that was not committed"))
	}
}

// countRefusedOwn counts a transaction that this leader has made, and then could not apply.
func (q *queue) countRefusedOwn() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.refusedOwn++
}

// failBefore fails the transactions of the terms before one.
func (q *queue) failBefore(term uint64) {
	q.mu.Lock()
	defer q.mu.Unlock()

	for len(q.waiting) > 0 && q.waiting[0].entry.term < term {
		q.popLocked(errNotLeading("another leader was elected before the write was replicated"))
	}
}

// reset fails all transactions, because HEAD is reset to ROOT.
func (q *queue) reset(why error) {
	q.mu.Lock()
	defer q.mu.Unlock()

	q.resets++
	q.cutLocked(0, func(*pending) error { return why })
}

// errNotLeading returns the error of a write that was certainly not committed.
func errNotLeading(why string) error {
	return &errkind.Error{
		Kind: errkind.NoLeader, Msg: "not committed: " + why,
		Hint: "nothing was done: it is safe to try again",
	}
}

// errUnknown returns the error of a write that may still be committed.
func errUnknown(why string, cause error) error {
	return &errkind.Error{
		Kind: errkind.UnknownOutcome, Msg: "unknown outcome: " + why, Err: cause,
		Hint: "try again with the same request ID, to get the outcome of the first attempt",
	}
}
