package client

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"holdfast/errkind"
	"holdfast/internal/host/sleep"
	"holdfast/internal/wire"
)

const (
	// After each round through all endpoints, a call pauses for 1/16 of the time that it has
	// taken so far, within these bounds. So a retry comes soon after a short outage, and a long
	// outage is not polled often.
	pauseShare = 16
	minPause   = 20 * time.Millisecond
	maxPause   = time.Second

	// maxLost is how many managers may be lost while they handle one call. The first may have
	// died for any reason. After the second, the request itself may be the cause, so no third
	// manager must get it.
	maxLost = 2
	// electionTime is shorter than any election of a new leader after the old one is lost.
	electionTime = time.Second
)

// call is the state of one call and its attempts. Only the goroutine that makes the call uses it.
type call struct {
	c         *Client
	request   any  // nil for a stream
	isStream  bool // each attempt lasts as long as its stream
	write     bool
	requestID string
	fixedID   bool // requestID was set by the caller

	start             time.Time
	contact           time.Time // when a manager was last reached, or start
	uncertain         bool      // an attempt may have been done although no answer came
	lost              int       // managers that were lost while they handled the call
	lostAt            time.Time // when the last of them was lost
	reported          bool      // the last loss was that of a leader, reported by a follower
	impatient         bool      // leave a manager that has fallen silent
	awaitsCertificate bool      // an endless call outlasts a certificate that is outdated, until its file is replaced
	endless           bool      // retry until the context ends
	tried             []attempt // one per endpoint, in the order of the first attempts
	failures          int       // number of failed attempts
	waiting           notice

	// onRetry, if set, is called after each failure that will be retried.
	onRetry func(e *endpoint, err error)
}

// attempt is the result of the attempts at one endpoint.
type attempt struct {
	endpoint string
	err      error // of the last attempt
	sent     bool  // whether the last attempt was sent
	refused  bool  // an attempt since the last one that was sent has failed because of a certificate
}

func newCall(c *Client, write bool, requestID string) *call {
	now := time.Now()
	return &call{c: c, write: write, requestID: requestID, fixedID: requestID != "", start: now, contact: now}
}

// run tries the endpoints in turn, starting with the one that answered last, until an attempt
// succeeds or fails with an error that a retry would not change.
func (l *call) run(ctx context.Context, do func(context.Context, *endpoint) error) error {
	defer l.waiting.end()
	for i := int(l.c.preferred.Load()); ; i++ {
		e := l.c.endpoints[i%len(l.c.endpoints)]
		if onWait := l.c.opts.OnWait; onWait != nil && l.failures > 0 {
			l.waiting.update(l.pending(ctx, e), l.start, onWait)
		}
		sent, err := l.tryWithNewestCertificate(ctx, e, do)
		if err == nil {
			l.c.prefer(e)
			return nil
		}
		if !l.canRetry(ctx, e, err, sent) {
			if errors.Is(ctx.Err(), context.DeadlineExceeded) {
				l.c.avoid(e)
			}
			return l.finalError(ctx, err, sent)
		}
		if l.onRetry != nil {
			l.onRetry(e, err)
		}
		if !l.pause(ctx) {
			return l.retryError(ctx)
		}
	}
}

// pause counts a failure, and waits after each round through all endpoints. It returns false if the call must end.
func (l *call) pause(ctx context.Context) bool {
	l.failures++
	if l.suspect() {
		return false
	}
	if l.failures%len(l.c.endpoints) != 0 {
		return true
	}
	return !l.gaveUp() && wait(ctx, min(max(time.Since(l.start)/pauseShare, minPause), maxPause))
}

// suspect reports whether the request itself may be crashing managers.
func (l *call) suspect() bool { return l.lost >= maxLost && !l.endless }

// countLost counts a manager that was lost while it handled the call. When a follower reports
// the loss of its leader, that may be the manager that was counted just before. It is another
// one only after an election.
func (l *call) countLost(reported bool) {
	now := time.Now()
	if (reported || l.reported) && now.Sub(l.lostAt) < electionTime {
		return
	}
	l.lost++
	l.lostAt, l.reported = now, reported
}

// resetRetries starts the retries over. A watch calls it after a stream that worked, however
// long it has been running.
func (l *call) resetRetries() { l.tried, l.failures, l.start = nil, 0, time.Now() }

// tryWithNewestCertificate is try, and repeats an attempt that was refused with a certificate which has been replaced since.
func (l *call) tryWithNewestCertificate(
	ctx context.Context, e *endpoint, do func(context.Context, *endpoint) error,
) (sent bool, err error) {
	for {
		replacements := l.c.certificate.refresh()
		sent, err = l.tryUntilSilent(ctx, e, do)
		if err == nil {
			return sent, nil
		}
		isWorthAnother := l.c.certificate.curesRefusal(err, replacements) || l.c.certificate.mayBeStale(err) && wait(ctx, minPause)
		if !isWorthAnother {
			return sent, err
		}
		if l.onRetry != nil {
			l.onRetry(e, err)
		}
	}
}

// tryUntilSilent is try. An impatient call ends the attempt if the manager falls silent, and makes later calls begin at the next one.
func (l *call) tryUntilSilent(ctx context.Context, e *endpoint, do func(context.Context, *endpoint) error) (sent bool, err error) {
	if l.isStream {
		lane, release := e.lanes.take()
		defer release()
		e = lane
	}
	if !l.impatient {
		return l.try(ctx, e, do)
	}
	isSilent, err := e.silence.guard(ctx, func(ctx context.Context) (err error) {
		sent, err = l.try(ctx, e, do)
		return err
	})
	if isSilent {
		l.c.avoid(e)
		// The progress of an upload cannot be seen through a tunnel, or on every system. The next manager would seem silent, too.
		l.impatient = !mayUploadSlowly(l.request)
	}
	return sent, err
}

// try makes one attempt, and reports whether any of it was sent.
func (l *call) try(ctx context.Context, e *endpoint, do func(context.Context, *endpoint) error) (sent bool, err error) {
	if n := len(l.c.endpoints); n > 1 {
		patience := connectPatience
		if l.failures >= n {
			patience = 0 // every endpoint had time to connect in the first round
		}
		if err := e.connect(ctx, patience); err != nil {
			return false, err
		}
	}
	if l.write && l.requestID == "" {
		if err := l.c.learnRevision(ctx, e); err != nil {
			return false, err
		}
		l.requestID = l.c.NewRequestID()
	}
	ctx, wasSent := withSent(ctx)
	err = do(ctx, e)
	return wasSent.Load(), err
}

// withHeaders returns a context for one attempt, with the headers of the call.
func (l *call) withHeaders(ctx context.Context) context.Context {
	if !l.write {
		return l.c.expecting(ctx)
	}
	if l.uncertain {
		ctx = metadata.AppendToOutgoingContext(ctx, wire.Retry, "true")
	}
	return l.c.expecting(ctx, wire.RequestID, l.requestID, wire.Format, strconv.Itoa(wire.KnownFormat))
}

// canRetry records a failed attempt, and reports whether the call may be retried.
func (l *call) canRetry(ctx context.Context, e *endpoint, err error, sent bool) bool {
	if sent {
		l.contact = time.Now()
	}
	if hasEnded(ctx) || l.c.closed.Load() {
		l.noteAborted(e.name, err, sent)
		return false
	}
	kind := errkind.Of(errkind.FromStatus(err))
	now, forgotten := wire.IsForgottenID(err)
	switch {
	case isUnavailable(err):
		if sent {
			l.uncertain = true
			l.countLost(false)
		}
	case kind == errkind.NoLeader, l.endless && l.awaitsCertificate && l.c.AwaitsCertificate(errkind.FromStatus(err)):
	case forgotten:
		// Retry with a new ID, but only if no attempt can have been done: the old ID will never be accepted.
		if l.fixedID || l.uncertain {
			return false
		}
		l.c.sawRevision(now)
		l.requestID = l.c.NewRequestID()
	case kind == errkind.UnknownOutcome && fromManager(err):
		l.uncertain = true
		if wire.IsBrokeOff(err) {
			l.countLost(true)
		}
	case kind == errkind.Canceled, kind == errkind.DeadlineReached: // the manager's deadline, or ours, which the manager noticed first
		l.uncertain = true
		err = l.earlierError(e.name, err)
	default:
		return false
	}
	l.note(e.name, err, sent)
	return true
}

// hasEnded reports whether ctx has ended. A manager knows the deadline, too, and may notice it a moment before ctx does.
func hasEnded(ctx context.Context) bool {
	if at, ok := ctx.Deadline(); ok && !time.Now().Before(at) {
		<-ctx.Done()
	}
	return ctx.Err() != nil
}

func (l *call) note(endpoint string, err error, sent bool) {
	for i := range l.tried {
		if a := &l.tried[i]; a.endpoint == endpoint {
			a.err, a.sent = err, sent
			a.refused = !sent && (a.refused || isRefusal(err)) // a refusal may also arrive as a broken connection
			return
		}
	}
	l.tried = append(l.tried, attempt{endpoint: endpoint, err: err, sent: sent, refused: isRefusal(err)})
}

// noteAborted records an attempt that the end of our own context interrupted. An earlier answer
// from the same endpoint is more useful, and is kept.
func (l *call) noteAborted(endpoint string, err error, sent bool) {
	if l.earlierError(endpoint, nil) == nil {
		l.note(endpoint, err, sent)
	}
}

// earlierError returns the error of an earlier attempt at an endpoint, which says more than
// that the time ran out. Without one it returns err.
func (l *call) earlierError(endpoint string, err error) error {
	for _, a := range l.tried {
		if a.endpoint == endpoint {
			return a.err
		}
	}
	return err
}

// gaveUp reports, after a round through all endpoints, whether the call must end.
func (l *call) gaveUp() bool {
	now := time.Now()
	if l.endless {
		return !l.awaitsCertificate && l.refused() && now.Sub(l.contact) >= l.c.opts.ConnectWait
	}
	if !slices.ContainsFunc(l.tried, func(a attempt) bool { return !a.refused }) && !l.uncertain {
		return true
	}
	if r := l.c.opts.RetryFor; r != 0 && now.Sub(l.start) >= r {
		return true
	}
	// If a write may have been done, it is worth waiting for a manager to come back and say so.
	return !(l.write && l.uncertain) && now.Sub(l.contact) >= l.c.opts.ConnectWait && !l.reached()
}

// reached reports whether a manager was reached in the last round.
func (l *call) reached() bool {
	for _, a := range l.tried {
		if a.sent {
			return true
		}
	}
	return false
}

// isUnavailable reports whether err is gRPC's own error for a connection that failed or broke.
func isUnavailable(err error) bool {
	return status.Code(err) == codes.Unavailable && !fromManager(err)
}

// fromManager reports whether err was sent by a manager, with details, and not made by gRPC.
func fromManager(err error) bool {
	if _, ok := errors.AsType[*errkind.Error](err); ok { // from a message of a watch stream
		return true
	}
	s, ok := status.FromError(err)
	return ok && len(s.Details()) > 0
}

// wait pauses for between d/2 and 3d/2. It returns false if ctx ended.
func wait(ctx context.Context, d time.Duration) bool {
	return sleep.For(ctx, d/2+rand.N(d))
}
