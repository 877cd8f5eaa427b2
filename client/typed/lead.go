package typed

import (
	"context"
	"slices"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/errkind"
	"holdfast/internal/kinds"
	"holdfast/internal/scope"
)

// Lead takes part in the election with a name, and runs fn while this process is the leader. It returns fn's result, or an error when ctx
// ends. Then it resigns, so that the next leader does not have to wait. While no manager can be reached, it keeps trying.
//
// Leadership is a Session whose item is in the table "leader". If this process stops or loses the cluster, another one takes over after
// ttl. If this process loses leadership, fn's context ends. Lead then waits for fn, ignores its result, and takes part in the election
// again.
//
// fn cannot notice the loss at once, for example while its process is suspended. So its writes through tables are fenced: once the
// leadership has ended, the cluster refuses them with errkind.Refused. To fence effects outside of the cluster, use Term.
func Lead(ctx context.Context, c *client.Client, name string, ttl time.Duration, fn func(context.Context) error) error {
	if err := checkSession(ctx, ttl); err != nil {
		return err
	}
	for {
		leaders, err := openPatiently[process](ctx, c, scope.LeaderKind) // each time, because a restored cluster may lack the table
		if err != nil {
			return err
		}
		claim, err := leaders.encode(Item[process]{Name: name, TTL: ttl, Value: thisProcess()})
		if err != nil {
			return err
		}
		finished, err := campaign(ctx, leaders, claim, fn)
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
	ctx context.Context, leaders *Table[process], claim *api.Resource, fn func(context.Context) error,
) (finished bool, err error) {
	switch err := leaders.awaitVacancy(ctx, claim.Annotations.Name); {
	case errkind.Is(err, errkind.OutOfRange): // the cluster may have been restored, so the table is opened again
		return false, nil
	case err != nil:
		return false, err
	}
	s, err := startSession(ctx, &lease{c: leaders.c, item: claim.Copy(), ttl: kinds.TTL(claim), isLeadership: true})
	if errkind.Is(err, errkind.Exists) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	defer s.Close() //nolint:errcheck // then the item will expire
	err = fn(s.Context())
	if s.isLost(leaders.c, err) {
		return false, nil
	}
	return true, err
}

// awaitVacancy returns when no item has a name.
func (t *Table[T]) awaitVacancy(ctx context.Context, name string) error {
	opts := client.WatchOptions{Kinds: []holdfast.Kind{resources}, Selector: t.selector(""), Initial: true}
	opts.Selector.Names = []string{name}
	for b, err := range batches(t.c.Watch(latest(ctx), opts)) {
		switch {
		case err != nil:
			return err
		case len(b.events) == 0 || b.events[len(b.events)-1].Action == holdfast.Action_ACTION_REMOVE:
			return nil
		}
	}
	return nil
}
