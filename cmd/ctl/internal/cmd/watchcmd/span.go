package watchcmd

import (
	"cmp"
	"context"
	"errors"
	"math"

	"github.com/gogo/protobuf/types"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/objects/past"
	"holdfast/errkind"
	"holdfast/internal/cli"
)

// endOfTime is the last second that a timestamp can have.
const endOfTime = 253402300799

// errReachedEnd ends a watch that has an end.
var errReachedEnd = errors.New("the watch has reached its end")

// findEnd returns the last revision that --until lets the watch print, or 0 if the watch has no end. It never lies in the future.
func (o *options) findEnd(ctx context.Context, env *command.Env, c *client.Client) (uint64, error) {
	switch {
	case o.until == "":
		return 0, nil
	case !o.from.Given() && !o.after.Given():
		return 0, cli.Usagef("--until requires --from or --after")
	case o.until == "now":
		return math.MaxUint64, nil // the watch ends once it has caught up
	}

	point, err := past.ParsePoint(env, o.until)
	if err != nil {
		return 0, cli.Usagef("--until: %v", err)
	}
	end, err := point.Revision(ctx, c, nil, nil)
	if err != nil {
		return 0, err
	}
	latest, err := c.Objects().FindRevision(ctx, &holdfast.FindRevisionRequest{At: &types.Timestamp{Seconds: endOfTime}})
	if err != nil {
		return 0, err
	}
	if end == 0 || end > latest.Revision || point.Time().After(env.Clock()) {
		return 0, &cli.UsageError{Msg: "--until " + o.until + " is not in the past", Hint: "to watch for a while, use --timeout"}
	}
	return end, nil
}

// follow calls do for the events up to end. If --from is a time whose changes are gone, it starts with the oldest one that is kept.
func (o *options) follow(
	ctx context.Context, env *command.Env, c *client.Client, opts client.WatchOptions, end uint64, do func(client.Event) error,
) error {
	hasBegun, skipsSome := false, false
	handle := func(ev client.Event) error {
		if !hasBegun && skipsSome {
			env.Notef("warning: %s", describeGap(env, ev))
		}
		hasBegun = true

		if end != 0 && (ev.Type == client.Synced || (ev.Type == client.Changed && ev.Revision > end)) {
			return cmp.Or(do(client.Event{Type: client.Synced}), errReachedEnd)
		}
		return do(ev)
	}

	for {
		err := command.Watch(ctx, env, c, opts, handle)
		e, _ := errors.AsType[*errkind.Error](err)
		isCompacted := e != nil && e.Kind == errkind.OutOfRange && e.Seen < e.Now
		switch {
		case errors.Is(err, errReachedEnd):
			return nil
		case !isCompacted || hasBegun || o.from.Time().IsZero():
			return err
		}
		opts.Start, skipsSome = client.After(e.Now), true
	}
}

// describeGap says that the watch starts later than it was asked to. first is its first event.
func describeGap(env *command.Env, first client.Event) string {
	const gap = "the changes since that time are no longer all kept"
	if first.Type != client.Changed {
		return gap + ", and none that is kept matches"
	}
	return gap + "; the oldest one that matches is from " + cli.ShortTime(timeOf(first, env.Clock()), env.Clock())
}
