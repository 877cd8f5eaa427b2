package page

import (
	"context"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"holdfast/client"
	"holdfast/errkind"
)

// maxAttempts is the number of confirmed actions whose results are remembered.
const maxAttempts = 256

// attempts makes each action happen once. The address of a preview has a request ID, which is a serial number. Each start of the server has
// other addresses, so the numbers need not outlast it.
type attempts struct {
	mu        sync.Mutex
	issued    uint64 // the newest request ID
	forgotten uint64 // the IDs up to this one are refused, because their actions may have been done
	byID      map[uint64]*attempt
}

// attempt is what became of a request ID. Only the request that has acquired it may use its fields.
type attempt struct {
	turn    chan struct{} // full while a request has the attempt; unlike a mutex, it lets a waiter give up
	sent    *confirmView  // the plan that the managers have carried out, or may have; otherwise nil
	writeID string        // the request ID by which the managers recognize a repetition of that write
}

// issue returns a new request ID.
func (all *attempts) issue() string {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.issued++
	return decimal(all.issued)
}

// acquire returns the attempt that a request names, once no other request has it. The caller must release it. Only a confirmation takes up
// memory, so that looking at previews makes no result be forgotten.
func (all *attempts) acquire(ctx context.Context, q *request, confirms bool) (*attempt, error) {
	id, err := q.number("request")
	if err != nil {
		return nil, err
	}
	a, err := all.find(id, confirms)
	if err != nil {
		return nil, err
	}

	select {
	case a.turn <- struct{}{}:
		return a, nil
	case <-ctx.Done():
		return nil, errkind.New(errkind.UnknownOutcome, "this action is still being carried out").WithHint("load the page again")
	}
}

func (all *attempts) find(id uint64, remembers bool) (*attempt, error) {
	all.mu.Lock()
	defer all.mu.Unlock()

	const hint = "choose the action again on the object's page"
	switch {
	case id == 0 || id > all.issued:
		return nil, errkind.Field("request", "is not the ID of a preview").WithHint(hint)
	case all.byID[id] != nil:
		return all.byID[id], nil
	case id <= all.forgotten:
		return nil, errkind.New(errkind.Refused, "this preview is too old: it is no longer known whether its action was done").
			WithHint("look for the action in Changes, or " + hint)
	}

	a := &attempt{turn: make(chan struct{}, 1)}
	if !remembers {
		return a, nil
	}
	if len(all.byID) == maxAttempts {
		oldest := slices.Min(slices.Collect(maps.Keys(all.byID)))
		delete(all.byID, oldest)
		all.forgotten = max(all.forgotten, oldest)
	}
	if all.byID == nil {
		all.byID = map[uint64]*attempt{}
	}
	all.byID[id] = a
	return a, nil
}

func (a *attempt) release() { <-a.turn }

func (a *attempt) isDone() bool { return a.sent != nil && !a.sent.DoneAt.IsZero() }

// send makes the write of the attempt, and returns its result. If no answer comes, the attempt keeps the write. The managers carry it out
// at most once, however often it is sent, and whichever of them leads.
func (a *attempt) send(ctx context.Context, clock func() time.Time) (confirmView, error) {
	// A second click makes the browser drop its first request, and the second request needs the outcome.
	ctx, cancel := context.WithTimeout(client.WithRequestID(context.WithoutCancel(ctx), a.writeID), viewTimeout)
	defer cancel()
	v := a.sent
	if v.Reason != "" {
		ctx = client.WithMessage(ctx, v.Reason)
	}

	// The managers look for an earlier write with the same ID before they compare versions. Other refusals say nothing about that write.
	err := v.run(ctx)
	isUnanswered := err != nil && statusOf(err) == http.StatusServiceUnavailable
	staysInDoubt := v.Doubt != "" && !errkind.Is(err, errkind.OutOfSequence)
	switch {
	case err == nil:
		v.DoneAt, v.Doubt, v.run = clock(), "", nil
	case isUnanswered, staysInDoubt:
		v.Doubt, err = err.Error(), nil
	default:
		a.sent = nil
	}
	return *v, err
}
