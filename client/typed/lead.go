package typed

import (
	"context"
	"errors"
	"os"
	"slices"
	"sync"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/errkind"
	"holdfast/internal/id"
)

// leaderKind is the table of elections. It has an item for each election that has a leader.
const leaderKind = "leader"

const (
	// retryPause is the time between attempts while the cluster cannot be reached.
	retryPause = 200 * time.Millisecond
	// resignTimeout limits how long a leader tries to remove its item. If it cannot, the item expires.
	resignTimeout = 3 * time.Second
	// renewalsPerTTL leaves a leader two thirds of its time to live to find a manager that answers.
	renewalsPerTTL = 3
)

// leader tells operators which process leads.
type leader struct {
	Host string `json:"host"`
	PID  int    `json:"pid"`
}

// Lead takes part in the election with a name, and runs fn while this process is the leader. It returns fn's result, or an error when ctx
// ends. Then it resigns, so that the next leader does not have to wait.
//
// Leadership is an item with a time to live in the table "leader", which Lead renews. If this process stops or loses the cluster, another
// one takes over after ttl. If this process loses leadership, fn's context ends. Lead then waits for fn, ignores its result, and takes part
// in the election again.
//
// fn cannot notice the loss at once, for example while its process is suspended. So its writes through tables are fenced: once the
// leadership has ended, the cluster refuses them with errkind.Refused. Effects outside of the cluster are not fenced.
func Lead(ctx context.Context, c *client.Client, name string, ttl time.Duration, fn func(context.Context) error) error {
	if ttl < time.Second {
		return errkind.Field("ttl", "is %v, must be at least 1s", ttl)
	}
	if transactionIn(ctx) != nil {
		return errkind.New(errkind.Invalid, "an election cannot be part of a transaction")
	}
	leaders, err := Open[leader](ctx, c, leaderKind)
	if err != nil {
		return err
	}
	host, _ := os.Hostname() // it is only for operators
	claim, err := leaders.encode(Item[leader]{Name: name, TTL: ttl, Value: leader{host, os.Getpid()}})
	if err != nil {
		return err
	}
	for {
		t := &term{leaders: leaders, ttl: ttl}
		finished, err := t.run(ctx, claim, fn)
		switch {
		case finished:
			return err
		case ctx.Err() != nil:
			return ended(ctx, "the election has ended")
		case err != nil && !isTemporary(err):
			return err
		case err != nil:
			pause(ctx, retryPause)
		}
	}
}

// isTemporary reports whether a call may succeed later, because no manager could answer it.
func isTemporary(err error) bool {
	return err != nil && slices.Contains([]errkind.Kind{errkind.NoLeader, errkind.UnknownOutcome, errkind.DeadlineReached}, errkind.Of(err))
}

// term is one attempt to lead.
type term struct {
	leaders *Table[leader]
	ttl     time.Duration
	item    *api.Resource // stands for the leadership
	renewed time.Time     // when the last confirmed renewal was sent
}

// run waits for the name to be free, claims it, and runs fn. finished is true if fn has returned while it was the leader.
func (t *term) run(ctx context.Context, claim *api.Resource, fn func(context.Context) error) (finished bool, err error) {
	if err := t.awaitVacancy(ctx, claim.Annotations.Name); err != nil {
		return false, err
	}
	t.item, t.renewed = claim.Copy(), time.Now()
	t.item.ID = id.New() // so that the item can be removed even if the answer is lost
	created, err := commit(ctx, t.leaders.c, nil, create(t.item))
	if errkind.Is(err, errkind.Exists) {
		return false, nil
	}
	defer t.resign(ctx)
	if err != nil {
		return false, err
	}
	t.item = created[0].GetResource()

	var renewing sync.WaitGroup
	defer renewing.Wait()
	leading, end := context.WithCancelCause(context.WithValue(ctx, fencesKey{}, append(Fences(ctx), hasVersion(t.item))))
	defer end(nil)
	renewing.Go(func() {
		t.keepAlive(leading)
		end(errDeposed(t.item.ID))
	})
	err = fn(leading)
	deposed := deposedError{t.item.ID} // a refused write may show the loss before a renewal does
	if errors.Is(context.Cause(leading), deposed) || errors.Is(err, deposed) {
		return false, nil
	}
	return true, err
}

// awaitVacancy returns when the election has no leader.
func (t *term) awaitVacancy(ctx context.Context, name string) error {
	opts := client.WatchOptions{Kinds: []holdfast.Kind{resources}, Selector: t.leaders.selector(""), Initial: true}
	opts.Selector.Names = []string{name}
	for b, err := range batches(t.leaders.c.Watch(latest(ctx), opts)) {
		switch {
		case errkind.Is(err, errkind.OutOfRange): // the claim will show whether the name is free
			return nil
		case err != nil:
			return err
		case len(b.events) == 0 || b.events[len(b.events)-1].Action == holdfast.Action_ACTION_REMOVE:
			return nil
		}
	}
	return nil
}

// keepAlive renews the item. It returns when ctx ends, or when the item has changed or may have expired.
func (t *term) keepAlive(ctx context.Context) {
	for {
		valid, cancel := context.WithDeadline(ctx, t.renewed.Add(t.ttl))
		lost := !pause(valid, time.Until(t.renewed.Add(t.ttl/renewalsPerTTL))) || !t.renew(valid)
		cancel()
		if lost {
			return
		}
	}
}

// renew renews the item, and reports whether it is still the one that fences the writes.
func (t *term) renew(ctx context.Context) bool {
	for {
		// A manager that hangs must not use up the whole time.
		call, cancel := context.WithTimeout(ctx, t.ttl/renewalsPerTTL)
		sent := time.Now()
		reply, err := t.leaders.c.Expiry().Renew(call, &holdfast.RenewRequest{ID: t.item.ID})
		cancel()
		if err == nil {
			t.renewed = sent
			return reply.Version == t.item.Meta.Version.Index
		}
		if !isTemporary(err) || !pause(ctx, min(retryPause, t.ttl/10)) {
			return false
		}
	}
}

// resign removes the item, even if ctx has ended.
func (t *term) resign(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), resignTimeout)
	defer cancel()
	request := &holdfast.TxnRequest{Operations: []*holdfast.Operation{remove(t.item)}, KeysOnly: true}
	t.leaders.c.Objects().Txn(client.WithMessage(ctx, "resigned"), request) //nolint:errcheck // then it is gone, or will expire
}
