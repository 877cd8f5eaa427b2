package pipeline

import (
	"context"
	"fmt"
	"sync"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/manager/state"
	"holdfast/manager/state/store/internal/changelog"
)

// Pending is a transaction on HEAD that is not committed yet.
type Pending struct {
	Entry   *changelog.Entry // its hash is set when the transaction is applied
	made    *holdfast.Transaction
	raw     []byte // made, encoded
	Outcome *state.Outcome
}

// NewPending encodes the transaction of an entry, and sets the entry's size.
func NewPending(e *changelog.Entry, t *holdfast.Transaction) (*Pending, error) {
	raw, err := t.Marshal()
	if err != nil {
		return nil, fmt.Errorf("encode transaction: %w", err)
	}
	e.Size = len(raw)
	return &Pending{Entry: e, made: t, raw: raw, Outcome: state.NewOutcome()}, nil
}

// Queue holds the uncommitted transactions, in order. The first ones are already proposed to raft.
type Queue struct {
	maxCount, maxBytes, maxEntry int

	mu           sync.Mutex
	waiting      []*Pending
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

// Init sets the limits for the number and the size of all transactions, and for the size up to which they are packed into one entry.
func (q *Queue) Init(maxCount, maxBytes, maxEntry int) {
	q.maxCount, q.maxBytes, q.maxEntry = maxCount, maxBytes, maxEntry
}

// Status returns the number and the size of the transactions, and how many this leader has refused although it has made them.
func (q *Queue) Status() (count, bytes int, refusedOwn uint64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.waiting), q.bytes, q.refusedOwn
}

// Leads reports whether this member was elected in a term, and has not lost it.
func (q *Queue) Leads(term uint64) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.leadsLocked(term)
}

// HeadValid reports whether this member still leads in term and HEAD was not reset since: then what was read from HEAD
// is still valid.
func (q *Queue) HeadValid(term uint64, resets int) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.leadsLocked(term) && q.resets == resets
}

func (q *Queue) leadsLocked(term uint64) bool { return term == q.elected && term > q.lost }

// Full reports whether writers must wait. A queue that is not full accepts a transaction of any size.
func (q *Queue) Full() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.fullLocked()
}

func (q *Queue) fullLocked() bool { return len(q.waiting) >= q.maxCount || q.bytes >= q.maxBytes }

// WaitRoom blocks while the queue is full and this member leads, until ctx ends.
func (q *Queue) WaitRoom(ctx context.Context, wait state.Wait) error {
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

// Push adds a transaction. It returns false if the term was lost meanwhile, because then nobody would set the outcome.
func (q *Queue) Push(p *Pending) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if !q.leadsLocked(p.Entry.Term) {
		return false
	}
	q.waiting = append(q.waiting, p)
	q.bytes += len(p.raw)
	return true
}

// Newest returns the last transaction in the queue, or nil, and how often HEAD was reset to ROOT.
func (q *Queue) Newest() (last *Pending, resets int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.waiting) == 0 {
		return nil, q.resets
	}
	return q.waiting[len(q.waiting)-1], q.resets
}

// ByRequest returns the waiting transaction of a request, or nil.
func (q *Queue) ByRequest(id string) *Pending {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, p := range q.waiting {
		if p.Entry.RequestID() == id {
			return p
		}
	}
	return nil
}

// firstLocked returns the first transaction in the queue if it has the given ID, or else nil.
func (q *Queue) firstLocked(txnID []byte) *Pending {
	if len(q.waiting) == 0 || q.waiting[0].Entry.ID() != string(txnID) {
		return nil
	}
	return q.waiting[0]
}

// popLocked removes the first transaction and sets its outcome.
func (q *Queue) popLocked(outcome error) {
	p := q.waiting[0]
	q.waiting[0] = nil
	q.waiting = q.waiting[1:]
	q.proposed = max(q.proposed-1, 0)
	q.bytes -= len(p.raw)
	p.Outcome.Set(outcome)
	q.signalLocked()
}

// cutLocked removes the n-th transaction and all after it, and sets their outcomes.
func (q *Queue) cutLocked(n int, outcome func(*Pending) error) {
	for i, p := range q.waiting[n:] {
		q.bytes -= len(p.raw)
		p.Outcome.Set(outcome(p))
		q.waiting[n+i] = nil
	}
	q.waiting = q.waiting[:n]
	q.proposed = min(q.proposed, n)
	q.signalLocked()
}

func (q *Queue) signalLocked() {
	if q.room != nil {
		close(q.room)
		q.room = nil
	}
}

// ErrNotLeading returns the error of a write that was certainly not committed.
func ErrNotLeading(why string) error {
	return &errkind.Error{
		Kind: errkind.NoLeader, Msg: "not committed: " + why,
		Hint: "nothing was done: it is safe to try again",
	}
}

// ErrUnknown returns the error of a write that may still be committed.
func ErrUnknown(why string, cause error) error {
	return &errkind.Error{
		Kind: errkind.UnknownOutcome, Msg: "unknown outcome: " + why, Err: cause,
		Hint: "try again with the same request ID, to get the outcome of the first attempt",
	}
}
