package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"holdfast/errkind"
	"holdfast/internal/wire"
)

const (
	textRefused      = "the certificate is refused: it has expired, or was not issued by the cluster's current CA"
	textNoLeader     = "the cluster has no leader"
	hintCheckOutcome = "check whether the change was made before you try again"
)

// isRefusal reports whether a connection has failed because of a certificate. gRPC keeps nothing of that but the text.
func isRefusal(err error) bool {
	return isUnavailable(err) && slices.ContainsFunc([]string{
		"remote error: tls: bad certificate", "remote error: tls: unknown certificate", "remote error: tls: expired certificate",
		"tls: failed to verify certificate",
	}, func(text string) bool { return strings.Contains(err.Error(), text) })
}

// AwaitsCertificate reports whether a call has failed only because the certificate has expired or its CA was rotated, and the client has a
// file from which it will read the next one. A revoked certificate does not count.
func (c *Client) AwaitsCertificate(err error) bool {
	isIn := func(text string) bool { return strings.Contains(err.Error(), text) }
	return c.certificate.file != "" && errkind.Is(err, errkind.NotAllowed) &&
		slices.ContainsFunc([]string{textRefused, wire.CertificateExpired, wire.CertificateRetired}, isIn)
}

// refused reports whether a manager has refused the certificate, and no other one was reached.
func (l *call) refused() bool {
	return !l.reached() && slices.ContainsFunc(l.tried, func(a attempt) bool { return a.refused })
}

// finalError returns the error of a call that ended without another retry.
func (l *call) finalError(ctx context.Context, err error, sent bool) error {
	if ctx.Err() != nil {
		l.uncertain = l.uncertain || sent
		return l.retryError(ctx)
	}
	if l.c.closed.Load() {
		if mayBeCommitted := l.write && (sent || l.uncertain); mayBeCommitted {
			return &errkind.Error{
				Kind: errkind.UnknownOutcome, Hint: hintCheckOutcome, Err: err,
				Msg: fmt.Sprintf("the client was closed before the answer came; the outcome is unknown (request ID %s)", l.requestID),
			}
		}
		return &errkind.Error{Kind: errkind.Canceled, Msg: "the client is closed", Err: err}
	}
	err = errkind.FromStatus(err)
	if e, ok := errors.AsType[*errkind.Error](err); ok && e.Kind == errkind.UnknownOutcome && l.write && l.requestID != "" {
		named := *e // writes that were sent together may share it
		named.Msg += fmt.Sprintf(" (request ID %s)", l.requestID)
		return &named
	}
	return err
}

// retryError returns the error of a call whose retries all failed, with a list of the endpoints and their answers.
func (l *call) retryError(ctx context.Context) *errkind.Error {
	e := &errkind.Error{Err: ctx.Err()}
	var noLeader *errkind.Error
	for _, a := range l.tried {
		if ours, ok := errors.AsType[*errkind.Error](errkind.FromStatus(a.err)); ok && ours.Kind == errkind.NoLeader {
			noLeader = ours
		}
	}
	switch {
	case l.suspect():
		e.Kind = errkind.UnknownOutcome
		e.Msg = fmt.Sprintf("the connection to %d managers was lost while they were handling the request, "+
			"so the request was not sent to another manager", l.lost)
		if l.write {
			e.Msg += fmt.Sprintf("; its outcome is unknown (request ID %s)", l.requestID)
		}
		e.Hint = "the request itself may be the cause: check the managers' logs before you try again"
	case l.write && l.uncertain:
		e.Kind = errkind.UnknownOutcome
		e.Msg = fmt.Sprintf("no answer; the outcome is unknown (request ID %s)", l.requestID)
		e.Hint = hintCheckOutcome
	case noLeader != nil:
		e.Kind, e.Msg, e.Hint = errkind.NoLeader, textNoLeader, noLeader.Hint
		switch {
		case noLeader.Object != "": // the cluster has a leader, but something that the object needs is not available
			e.Msg = "nothing was done"
		case l.write:
			e.Msg += ", and nothing was done"
		}
	case ctx.Err() == context.Canceled:
		e.Kind, e.Msg = errkind.Canceled, "canceled"
	case l.refused():
		e.Kind, e.Msg = errkind.NotAllowed, textRefused
		e.Hint = renewalHint(l.c.certificate.describe())
	case len(l.tried) > 0 && !l.reached():
		e.Kind, e.Msg = errkind.NoLeader, wire.NoConnection
		e.Hint = "is managerd running, and is this its address?"
	default:
		e.Kind, e.Msg = errkind.DeadlineReached, "no answer in time"
	}
	if ctx.Err() == context.DeadlineExceeded {
		e.Msg += fmt.Sprintf("; gave up after %v", roundWait(time.Since(l.start)))
	}
	if len(l.tried) > 0 {
		e.Msg += ": " + l.describe(strings.HasPrefix(e.Msg, textNoLeader))
	}
	return e
}

// roundWait rounds the duration of a call, so that it reads like the timeout that has ended it.
func roundWait(d time.Duration) time.Duration {
	switch {
	case d >= 10*time.Second:
		return d.Round(time.Second)
	case d >= time.Second:
		return d.Round(100 * time.Millisecond)
	}
	return d.Round(time.Millisecond)
}

// pending returns the error that the call would end with if e, which is being asked now, did not answer.
func (l *call) pending(ctx context.Context, e *endpoint) *errkind.Error {
	before := l.tried
	defer func() { l.tried = before }()
	l.tried = slices.Clone(before)
	l.noteAborted(e.name, errkind.New(errkind.DeadlineReached, "no answer yet"), true)
	return l.retryError(ctx)
}

// describe lists the endpoints that failed, grouped by their error. saidNoLeader reports that the text before the list says that already.
func (l *call) describe(saidNoLeader bool) string {
	var reasons []string
	endpoints := map[string][]string{} // by error
	for _, a := range l.tried {
		why := reason(a.err)
		if saidNoLeader {
			why = strings.TrimPrefix(why, "there is no leader: ")
		}
		if endpoints[why] == nil {
			reasons = append(reasons, why)
		}
		endpoints[why] = append(endpoints[why], a.endpoint)
	}
	for i, why := range reasons {
		reasons[i] = strings.Join(endpoints[why], ", ") + ": " + why
	}
	return strings.Join(reasons, "; ")
}

// reason returns the text of an error.
func reason(err error) string {
	// A manager that notices the deadline first sends Go's text for it.
	return strings.ReplaceAll(errkind.FromStatus(err).Error(), context.DeadlineExceeded.Error(), "no answer in time")
}
