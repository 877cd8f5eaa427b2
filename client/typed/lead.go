package typed

import (
	"context"
	"errors"
	"slices"
	"time"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/errkind"
	"holdfast/internal/host/sleep"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/scope"
)

// Lead takes part in the election with a name, and runs fn while this process is the leader. It returns fn's result, or an error when ctx
// ends. Then it resigns, so that the next leader does not have to wait. While no manager can be reached, it keeps trying, and logs that
// with slog's default logger.
//
// Leadership is a Session whose item is in the table "leader". If this process stops or loses the cluster, another one takes over after
// ttl. If this process loses leadership, fn's context ends. Lead then waits for fn, ignores its result, and takes part in the election
// again.
//
// fn cannot notice the loss at once, for example while its process is suspended. So its writes through tables are fenced: once the
// leadership has ended, the cluster refuses them with errkind.Refused, and the first refusal ends fn's context. To fence
// effects outside of the cluster, use Term.
//
// If the leadership could not be given up at the end, the error is or contains errkind.UnknownOutcome, and the next leader waits for ttl.
func Lead(ctx context.Context, c *client.Client, name string, ttl time.Duration, fn func(context.Context) error) error {
	return lead(ctx, c, Item[published]{Name: name, TTL: ttl, Value: published{process: thisProcess()}}, fn)
}

// LeadAs is Lead for a process that publishes a value while it leads, such as its address. LeaderOf and FollowLeader return the value.
func LeadAs[T any](ctx context.Context, c *client.Client, name string, ttl time.Duration, value T, fn func(context.Context) error) error {
	encoded, err := marshal("value", value)
	if err != nil {
		return err
	}
	return lead(ctx, c, Item[published]{Name: name, TTL: ttl, Value: published{thisProcess(), encoded.Value}}, fn)
}

func lead(ctx context.Context, c *client.Client, item Item[published], fn func(context.Context) error) error {
	if err := checkSession(ctx, item.TTL); err != nil {
		return err
	}

	contact := &contactLog{election: item.Name}
	defer contact.close()

	for hasBegun := false; ; {
		// The table is opened each time, because a restored cluster may lack it.
		var leaders *Table[published]
		contact.await(nil)
		err := keepTrying(ctx, func() (err error) {
			leaders, err = Open[published](ctx, c, scope.LeaderKind)
			contact.await(err)
			return err
		})

		finished := false
		if err == nil {
			hasBegun = true
			finished, err = campaign(ctx, leaders, item, contact, fn)
		}
		switch mayPass := isTemporary(err) || hasBegun && c.AwaitsCertificate(err); {
		case finished, ctx.Err() != nil && errkind.Is(err, errkind.UnknownOutcome):
			return err
		case ctx.Err() != nil:
			return ended(ctx, "the election has ended")
		case mayPass:
			sleep.For(ctx, retryPause)
		case err != nil:
			return err
		}
	}
}

// Term returns the number of the leadership in a context from Lead, or 0 for any other context. Each leadership has a higher number than
// the earlier ones of its election. Send it with requests to other systems, so that they can refuse those of a former leader.
func Term(ctx context.Context) uint64 {
	for _, f := range slices.Backward(fencesIn(ctx)) {
		if f.version != 0 {
			return f.version
		}
	}
	return 0
}

// campaign waits for the name to be free, claims it, and runs fn. finished is true if fn has returned while it was the leader.
func campaign(
	ctx context.Context, leaders *Table[published], item Item[published], contact *contactLog, fn func(context.Context) error,
) (finished bool, err error) {
	claim, err := leaders.encode(item)
	if err != nil {
		return false, err
	}
	switch err := leaders.awaitVacancy(ctx, item.Name, contact); {
	case errkind.Is(err, errkind.OutOfRange): // the cluster may have been restored, so the table is opened again
		return false, nil
	case err != nil:
		return false, err
	}

	contact.await(nil)
	s, err := startSession(ctx, &lease{c: leaders.c, item: claim, ttl: kinds.TTL(claim), isLeadership: true})
	if errkind.Is(err, errkind.Exists) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	contact.confirm()

	defer func() {
		if errResign := s.Close(); errResign != nil {
			err = errors.Join(err, errMayBeHeld("the leadership", errResign))
		}
	}()
	err = fn(s.Context())
	if s.isLost(leaders.c, err) {
		return false, nil
	}
	return true, err
}

// awaitVacancy returns when no item has a name.
func (t *Table[T]) awaitVacancy(ctx context.Context, name string, contact *contactLog) error {
	opts := client.WatchOptions{
		Kinds: []holdfast.Kind{resources}, Selector: t.Named(name).part.selector(""), Initial: true,
		OnBreak: contact.await, OnConnect: func(string) { contact.confirm() },
	}
	for b, err := range batches(watchPatiently(latest(ctx), t.c, opts)) {
		if err != nil || b.last() == nil {
			return err
		}
	}
	return nil
}
