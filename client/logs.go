package client

import (
	"context"
	"errors"
	"io"
	"iter"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/wire/logtail"
)

// ReadLogs streams what containers print. If the logs of a node are missing, it ends with an error that names the node, after the logs of
// the others. A message can also have notices for the user, such as that a node is down or silent.
//
// While following, it continues through the next endpoint when the connection or the manager is lost, and retries until ctx ends. Each
// loop over the sequence reads anew.
func (c *Client) ReadLogs(ctx context.Context, q *api.SubscribeLogsRequest) iter.Seq2[*api.SubscribeLogsMessage, error] {
	return func(yield func(*api.SubscribeLogsMessage, error) bool) {
		r := &logReader{request: q.Copy(), yield: yield, call: newCall(c, false, "")}
		r.options = r.request.Options
		if r.options == nil {
			r.options = &api.LogSubscriptionOptions{}
		}
		r.call.onRetry = r.lost
		r.call.isStream = true
		if err := r.call.run(ctx, r.run); err != nil && !r.stopped {
			yield(nil, r.finalError(ctx, err))
		}
	}
}

// logReader is the state of one ReadLogs. Only the goroutine that runs the loop uses it.
type logReader struct {
	request  *api.SubscribeLogsRequest
	options  *api.LogSubscriptionOptions
	yield    func(*api.SubscribeLogsMessage, error) bool
	call     *call
	position logtail.Position
	accepted bool // by a manager, since the connection was lost
	stopped  bool // the loop has ended
}

// run reads through one endpoint until the logs, the stream or the loop ends.
func (r *logReader) run(parent context.Context, e *endpoint) error {
	if r.stopped {
		return nil
	}
	ctx, cancel := context.WithCancel(parent)
	defer cancel() // also releases what gRPC holds for the stream
	slow := time.AfterFunc(createWait, cancel)
	r.request.Options = r.options
	if r.options.Follow {
		r.request.Options = r.position.Options(r.options)
	}
	s, err := api.NewLogsClient(e.conn).SubscribeLogs(r.call.withHeaders(ctx), r.request)
	if err != nil {
		return err
	}
	header, err := s.Header()
	if !slow.Stop() && parent.Err() == nil {
		return status.Errorf(codes.DeadlineExceeded, "the manager did not answer within %v", createWait)
	}
	r.accepted = err == nil && len(header) > 0
	if r.accepted {
		r.call.waiting.end()
		r.call.c.reportStale(header)
		r.call.c.prefer(e)
		r.call.endless = r.options.Follow
		r.call.resetRetries()
	}
	for {
		m, err := s.Recv()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			if other := r.call.c.readTrailer(s.Trailer()); other != nil {
				return other
			}
			return r.broken(err)
		}
		m.Messages = r.position.New(m.Messages)
		if len(m.Messages)+len(m.Notices) > 0 && !r.yield(m, nil) {
			r.stopped = true
			return nil
		}
	}
}

// broken returns the error of a stream that has ended. It is not retried if that would print the logs twice.
func (r *logReader) broken(err error) error {
	if r.options.Follow || !r.position.Begun() {
		return err
	}
	switch errkind.Of(errkind.FromStatus(err)) {
	case errkind.UnknownOutcome, errkind.NoLeader, errkind.Canceled, errkind.DeadlineReached:
		return errkind.New(errkind.Refused, "the connection was lost before the end of the logs: %s", reason(err)).WithHint("try again")
	}
	return err
}

// lost reports that the connection was lost, and that another manager will be tried.
func (r *logReader) lost(e *endpoint, err error) {
	if r.accepted && !r.stopped {
		notice := &api.SubscribeLogsMessage{Notices: []string{"reconnecting: " + e.name + ": " + reason(err)}}
		r.stopped = !r.yield(notice, nil)
	}
	r.accepted = false
}

// finalError returns the error that the loop ends with.
func (r *logReader) finalError(ctx context.Context, err error) error {
	if ended := ctx.Err(); ended != nil && (r.accepted || r.call.endless) {
		e := &errkind.Error{Kind: errkind.Canceled, Msg: "reading the logs was canceled", Err: ended}
		if errors.Is(ended, context.DeadlineExceeded) {
			e.Kind, e.Msg = errkind.DeadlineReached, "the deadline was reached before the end of the logs"
		}
		return e
	}
	return err
}
