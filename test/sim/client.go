package sim

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"google.golang.org/grpc/metadata"

	"holdfast/errkind"
	"holdfast/internal/wire"
)

// client does one operation after another, each at a random member.
type client struct {
	*cluster
	number   int
	ops      int    // number of operations so far
	seen     uint64 // newest revision in an answer
	lastSeen map[int]Seen
}

func (c *client) run(ctx context.Context) {
	for !c.ending {
		c.clients.sleep(ctx, c.upTo(2*c.profile.think))
		if !c.ending && c.now >= c.quietUntil {
			c.runRandomOp(ctx)
		}
	}
}

// runRandomOp does a random operation.
func (c *client) runRandomOp(ctx context.Context) {
	c.ops++
	op := Op{ID: fmt.Sprintf("%d-%d", c.number, c.ops), Key: c.rng.IntN(keys)}
	switch n := c.rng.IntN(100); {
	case c.chance(c.profile.reads):
		op.Verb = Get
	case n < 14:
		op.Verb = Create
	case n < 28:
		op.Verb = Set
	case n < 42:
		op.Verb, op.Version = Swap, c.lastSeen[op.Key].Version
		if op.Version == 0 || c.chance(10) {
			op.Version = c.seen + 1
		}
	case n < 48:
		op.Verb = Remove
	case n < 53:
		op.Verb = Same
	case n < 58:
		op.Verb = Refuse
	case n < 68:
		op.Verb, op.Key = Transfer, c.rng.IntN(accounts)
		op.Other, op.Amount = (op.Key+1+c.rng.IntN(accounts-1))%accounts, c.between(1, 2*money/accounts)
	case n < 70:
		c.count(ctx, op)
		return
	case n < 75:
		op.Verb, op.Key = Balances, 0
	case n < 95:
		op.Verb = Get
	default:
		c.readPast(ctx, op)
		return
	}
	if op.Verb == Get || op.Verb == Balances {
		c.read(ctx, op)
		return
	}
	c.write(ctx, op)
}

// historyKey returns the object that an operation is about: a key, or the bank with all accounts.
func (o Op) historyKey() string {
	switch o.Verb {
	case Open, Transfer, Balances:
		return bank
	default:
		return keyID(o.Key)
	}
}

// answer is the result of one attempt.
type answer struct {
	reply Reply
	err   error
}

// ask sends an operation to a random member, once.
func (c *client) ask(ctx context.Context, method string, op Op, md metadata.MD) answer {
	return c.askAt(ctx, c.anyMember(), method, op, md)
}

func (c *client) askAt(ctx context.Context, to uint64, method string, op Op, md metadata.MD) answer {
	data, err := json.Marshal(op)
	if err != nil {
		c.fail("operations can be encoded", "%v", err)
	}
	ctx, sc := newScope(ctx)
	limit := c.upTo(c.profile.patience) + time.Millisecond
	if c.calm {
		limit = 10 * time.Second
	}
	c.after(limit, func() {
		sc.end()
		c.clients.poll()
	})
	data, trailer, err := c.call(ctx, &c.clients, 0, to, method, data, md)
	a := answer{err: errkind.FromStatus(err)}
	if len(data) > 0 {
		if err := json.Unmarshal(data, &a.reply); err != nil {
			c.fail("replies can be decoded", "%v", err)
		}
	}
	if at := trailer.Get(wire.Revision); len(at) > 0 {
		if _, revision, err := wire.ParseRevision(at[0]); err == nil {
			c.seen = max(c.seen, revision)
		}
	}
	c.tracef("client %d %+v at n%d: %+v %v", c.number, op, to, a.reply, a.err)
	return a
}

// mayBeDone reports whether the operation may have been done, or may still be done, despite the error.
func mayBeDone(err error) bool {
	return err != nil && slices.Contains([]errkind.Kind{
		errkind.UnknownOutcome, errkind.Canceled, errkind.DeadlineReached, errkind.Internal,
	}, errkind.Of(err))
}

// notDone reports whether the error means that nothing was done, and says nothing about the objects.
func notDone(err error) bool {
	return errkind.Is(err, errkind.NoLeader) || errkind.Is(err, errkind.Limit)
}

// details returns err as an errkind.Error, or an empty one.
func details(err error) *errkind.Error {
	e, ok := errors.AsType[*errkind.Error](err)
	if !ok {
		return &errkind.Error{}
	}
	return e
}

// attempt is a write, with all its tries.
type attempt struct {
	op        Op
	request   string // request ID, or empty
	began     int64
	lastTry   int64  // start of the last try
	floor     uint64 // newest revision that any client had seen when the write began
	mayBeDone bool   // an earlier try may have been done, or may still be done
}

// write does a write with retries. They have the same request ID; without one, a try with an unknown outcome
// is the last. It reports whether there was an outcome.
func (c *client) write(ctx context.Context, op Op) bool {
	md := metadata.MD{}
	w := attempt{op: op, began: c.history.tick(), floor: c.truth.newestSeen}
	if op.Verb == Remove || !c.chance(4) {
		w.request = wire.FormatRequestID(c.seen, fmt.Sprintf("%016s", op.ID))
		md.Set(wire.RequestID, w.request)
	}
	for range 1 + c.rng.IntN(8) {
		c.stats.Ops++
		w.lastTry = c.history.tick()
		a := c.ask(ctx, methodWrite, op, md)
		if a.err == nil || !mayBeDone(a.err) && !notDone(a.err) {
			c.recordOutcome(w, a)
			return true
		}
		w.mayBeDone = w.mayBeDone || mayBeDone(a.err)
		if w.request == "" && mayBeDone(a.err) {
			break
		}
		c.clients.sleep(ctx, c.upTo(c.profile.think))
	}
	c.recordFailure(w, "nothing was done")
	return false
}

func (o Op) writes() bool { return o.Verb != Same && o.Verb != Refuse }

// recordFailure records a write that failed. If an earlier try may still be done, the outcome stays unknown:
// a write that was not done leaves no request record, so the answer to a later try does not prevent it.
func (c *client) recordFailure(w attempt, why string) {
	switch {
	case !w.op.writes():
	case w.mayBeDone:
		c.stats.Unknown++
		c.history.add(w.op.historyKey(), c.number, w.began, callSeen{op: w.op, out: unknown, request: w.request})
	default:
		c.truth.forbid(w.op.ID, why)
	}
}

// recordOutcome records a write that got an outcome.
func (c *client) recordOutcome(w attempt, a answer) {
	op := w.op
	seen := callSeen{op: op, version: a.reply.Revision, seen: a.reply.Seen}
	began := w.lastTry
	switch {
	case a.err == nil && op.writes():
		began = w.began
		c.checkAcknowledged(op, w.floor, a.reply)
		c.lastSeen[op.Key] = Seen{Version: a.reply.Revision}
	case a.err == nil:
		c.checkFresh(w.floor, a.reply.Revision)
	case errkind.Is(a.err, errkind.Exists):
		seen.out = exists
	case errkind.Is(a.err, errkind.NotFound):
		seen.out = missing
	case errkind.Is(a.err, errkind.OutOfSequence):
		now := Seen{Version: details(a.err).Now}
		seen.out, seen.seen = stale, []Seen{now}
		c.lastSeen[op.Key] = now
	case errkind.Is(a.err, errkind.Refused):
		version, value, _ := strings.Cut(details(a.err).Msg, "/")
		n, err := strconv.ParseUint(version, 10, 64)
		if err != nil {
			c.fail("errors can be read", "%v", a.err)
		}
		seen.out, seen.seen = refused, []Seen{{Version: n, Value: value}}
	default:
		c.fail("errors are of known kinds", "%+v: %v", op, a.err)
	}
	if a.err != nil {
		c.recordFailure(w, a.err.Error())
	}
	c.history.add(op.historyKey(), c.number, began, seen)
}

// checkAcknowledged checks an acknowledged write against the truth.
func (c *client) checkAcknowledged(op Op, floor uint64, r Reply) {
	if r.Revision > c.truth.newestRevision() {
		c.fail("what is acknowledged is there", "%s is acknowledged at revision %d, but the newest applied revision is %d",
			op.ID, r.Revision, c.truth.newestRevision())
	}
	if made, ok := c.truth.byOp[op.ID]; op.Verb != Remove && (!ok || made != r.Revision) {
		c.fail("what is acknowledged is there", "%s is acknowledged at revision %d, but was done at %d",
			op.ID, r.Revision, made)
	}
	if r.Revision <= floor {
		c.fail("real time is kept", "%s began after a client had seen revision %d, but made revision %d",
			op.ID, floor, r.Revision)
	}
	c.checkFresh(floor, r.Revision)
}

// checkFresh records the revision of an answer, which must not be older than floor, the newest revision that
// any client had seen before the call.
func (c *client) checkFresh(floor, revision uint64) {
	if revision < floor {
		c.fail("real time is kept", "an answer has revision %d, but a client had seen revision %d before the call",
			revision, floor)
	}
	c.truth.newestSeen = max(c.truth.newestSeen, revision)
}

// read does a read with a random freshness.
func (c *client) read(ctx context.Context, op Op) {
	f := wire.Freshness{}
	switch c.rng.IntN(5) {
	case 0:
		f.Mode = wire.Local
	case 1:
		f.Mode, f.Revision = wire.Min, c.seen
	}
	c.readAt(ctx, c.anyMember(), op, f)
}

func (c *client) readAt(ctx context.Context, to uint64, op Op, f wire.Freshness) answer {
	md := metadata.Pairs(wire.Read, f.String())
	began, floor := c.history.tick(), c.truth.newestSeen
	a := c.askAt(ctx, to, methodRead, op, md)
	c.stats.Ops++
	if a.err != nil {
		if !mayBeDone(a.err) && !notDone(a.err) {
			c.fail("errors are of known kinds", "%+v: %v", op, a.err)
		}
		return a
	}
	for i, s := range a.reply.Seen {
		id := keyID(op.Key)
		if op.Verb == Balances {
			id = accountID(i)
		}
		c.truth.checkRead(fmt.Sprintf("a %s read", f), id, a.reply.Revision, s)
	}
	switch f.Mode {
	case wire.Linearizable:
		c.checkFresh(floor, a.reply.Revision)
		c.history.add(op.historyKey(), c.number, began, callSeen{op: op, seen: a.reply.Seen})
	case wire.Min:
		if a.reply.Revision < f.Revision {
			c.fail("reads are as fresh as asked for", "a read of at least %d shows %d", f.Revision, a.reply.Revision)
		}
	}
	c.truth.newestSeen = max(c.truth.newestSeen, a.reply.Revision) // reads show committed revisions only
	if op.Verb == Get {
		c.lastSeen[op.Key] = a.reply.Seen[0]
	}
	return a
}

// readPast reads a past revision, the newest one that the client has seen, or one that does not exist.
func (c *client) readPast(ctx context.Context, op Op) {
	if c.seen == 0 {
		return
	}
	switch c.rng.IntN(4) {
	case 0:
		c.readRevision(ctx, op, c.seen)
	case 1:
		c.readRevision(ctx, op, c.seen+1_000_000)
	default:
		c.readRevision(ctx, op, c.seen-min(c.seen-1, uint64(c.rng.IntN(30))))
	}
}

// readRevision reads a key at exactly one revision.
func (c *client) readRevision(ctx context.Context, op Op, revision uint64) {
	op.Verb = Get
	seen, compacted := c.seen, c.truth.compacted
	a := c.ask(ctx, methodRead, op, metadata.Pairs(wire.Read, wire.Freshness{Mode: wire.At, Revision: revision}.String()))
	c.stats.Ops++
	isOutOfRange := errkind.Is(a.err, errkind.OutOfRange)
	switch {
	case a.err == nil && a.reply.Revision != revision:
		c.fail("reads are as fresh as asked for", "a read at %d shows %d", revision, a.reply.Revision)
	case a.err == nil && revision < compacted && !a.reply.Leaderless:
		c.fail("real time is kept", "a read at %d succeeds after a compaction to %d was acknowledged", revision, compacted)
	case a.err == nil:
		c.truth.checkRead("a read of the past", keyID(op.Key), revision, a.reply.Seen[0])
	case isOutOfRange && details(a.err).Now < revision && revision <= seen:
		c.fail("real time is kept", "revision %d is refused as a future one, but the client had seen revision %d", revision, seen)
	case !mayBeDone(a.err) && !notDone(a.err) && !isOutOfRange:
		c.fail("errors are of known kinds", "%+v: %v", op, a.err)
	}
}

// count runs a batch that increments the counter.
func (c *client) count(ctx context.Context, op Op) {
	op.Verb, op.Amount = Count, c.between(1, 6)
	if c.chance(8) {
		op.Amount = c.between(195, 410) // more than one transaction
	}
	md := metadata.Pairs(wire.RequestID, wire.FormatRequestID(c.seen, fmt.Sprintf("%016s", op.ID)))
	open := false
	for range 1 + c.rng.IntN(6) {
		c.stats.Ops++
		a := c.ask(ctx, methodWrite, op, md)
		switch {
		case a.err == nil:
			c.counted.least += op.Amount
			c.counted.most += op.Amount
			return
		case mayBeDone(a.err), notDone(a.err): // a part of the batch may have been done
			open = true
		case errkind.Is(a.err, errkind.NotFound): // there is no counter yet, so nothing was done, except by an earlier try
			if !open {
				return
			}
		default:
			c.fail("errors are of known kinds", "%+v: %v", op, a.err)
		}
		c.clients.sleep(ctx, c.upTo(c.profile.think))
	}
	c.counted.most += op.Amount
}

// openBank creates the accounts and the counter, and then runs the client.
func (c *client) openBank(ctx context.Context) {
	for i := 0; !c.ending; i++ {
		if c.write(ctx, Op{ID: fmt.Sprintf("open-%d", i), Verb: Open}) {
			break
		}
	}
	c.run(ctx)
}

// watch follows the change log from a cursor, at random members.
func (c *client) watch(ctx context.Context) {
	cursor := uint64(0)
	for !c.ending {
		c.clients.sleep(ctx, c.upTo(2*c.profile.think))
		a := c.ask(ctx, methodChanges, Op{Verb: Changes, After: cursor, Amount: c.between(1, 20)}, metadata.MD{})
		if errkind.Is(a.err, errkind.OutOfRange) {
			floor := details(a.err).Now
			if floor <= cursor {
				c.fail("watchers see the log", "revision %d is refused as compacted, but the floor is %d", cursor, floor)
			}
			cursor = floor
			continue
		}
		for _, l := range a.reply.Log {
			cursor++
			if l.Revision != cursor || l.Revision > c.truth.newestRevision() {
				c.fail("watchers see the log", "revision %d comes after %d; the newest applied revision is %d",
					l.Revision, cursor-1, c.truth.newestRevision())
			}
			if was := c.truth.revisions[l.Revision-1]; was.hash != string(l.Hash) || was.ids != l.IDs {
				c.fail("watchers see the log", "revision %d is shown with changes of%s, but changed%s", l.Revision, l.IDs, was.ids)
			}
		}
	}
}
