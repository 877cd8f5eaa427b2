package client

import (
	"context"
	"errors"
	"io"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"holdfast/api/holdfast"
	"holdfast/errkind"
)

const (
	// watcherID is the ID of the only watcher in each stream.
	watcherID = 1
	// createWait limits how long a manager may take to confirm a watcher. ctx often has no
	// deadline that would end the wait for a manager that hangs.
	createWait = 10 * time.Second
)

// watcher is the state of one watch across all its streams. Only the goroutine that runs the loop uses it.
type watcher struct {
	c     *Client
	opts  WatchOptions
	yield func(Event, error) bool
	call  *call
	scope *watchScope

	// All changes up to position were sent to the loop. If resume is set, a new stream
	// continues there; otherwise it starts like the first one.
	position  uint64
	resume    bool
	synced    bool // a Synced event was sent
	listed    bool // Present events were sent, but no Synced event yet
	stopped   bool // the loop has ended
	connected bool // a manager has confirmed the present stream

	stream streamState
}

// streamState is the state of the present stream.
type streamState struct {
	endpoint  string
	synced    bool              // this watcher is synced, so progress for all synced watchers includes it
	advanced  bool              // position has advanced
	pending   []*holdfast.Event // changes of a revision that is not complete yet
	pendingOf uint64
}

// run watches through one endpoint until the stream breaks, or until the loop ends; then it returns nil.
func (w *watcher) run(parent context.Context, e *endpoint) error {
	ctx, cancel := context.WithCancel(parent)
	defer cancel() // also releases what gRPC holds for the stream
	slow := time.AfterFunc(createWait, cancel)
	w.stream = streamState{endpoint: e.name}

	s, err := w.open(ctx, e)
	if err == nil {
		err = w.receive(s, w.handleCreated)
	}
	if err == nil {
		header, _ := s.Header() // it has come before the message
		err = w.c.readTrailer(header)
	}
	if !slow.Stop() && err != nil && parent.Err() == nil {
		return status.Errorf(codes.DeadlineExceeded, "the watch was not confirmed within %v", createWait)
	}
	if err == nil {
		w.c.prefer(e)
		defer w.forwardAsks(ctx, cancel, s)()
	}
	began := time.Now()
	for err == nil && !w.stopped {
		err = w.receive(s, w.handleNext)
	}
	if w.connected && (w.stream.advanced || time.Since(began) >= maxPause) {
		w.call.resetRetries()
	}
	if w.stopped {
		return nil
	}
	return err
}

// forwardAsks sends the requests from WatchOptions.AskProgress. stop ends the stream with cancel, and waits for the sender.
func (w *watcher) forwardAsks(ctx context.Context, cancel func(), s holdfast.Watch_WatchClient) (stop func()) {
	asks := w.opts.AskProgress
	if asks == nil {
		return cancel
	}
	ask := &holdfast.WatchRequest{Request: &holdfast.WatchRequest_Progress{Progress: &holdfast.AskProgress{WatcherID: watcherID}}}
	var sending sync.WaitGroup
	sending.Go(func() {
		for {
			select {
			case _, isOpen := <-asks:
				if !isOpen || s.Send(ask) != nil { // Recv reports why the stream has ended
					return
				}
			case <-ctx.Done():
				return
			}
		}
	})
	return func() {
		cancel()
		sending.Wait()
	}
}

func (w *watcher) open(ctx context.Context, e *endpoint) (holdfast.Watch_WatchClient, error) {
	s, err := holdfast.NewWatchClient(e.conn).Watch(w.call.withHeaders(ctx))
	if err != nil {
		return nil, err
	}
	// If the stream has already ended, Send returns EOF, and Recv returns the reason.
	if err := s.Send(w.create()); err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	return s, nil
}

// create returns the request that starts or resumes the watcher.
func (w *watcher) create() *holdfast.WatchRequest {
	r := &holdfast.CreateWatcher{
		WatcherID: watcherID, Kinds: w.opts.Kinds, Actions: w.opts.Actions, Selector: w.opts.Selector,
		Initial: w.opts.Initial && !w.resume, Previous: w.opts.Previous,
		// Without progress, the position of a watch with few events would fall below the floor.
		Progress: true,
		// With their previous versions, the changes of one revision can exceed any message.
		Fragment: true,
	}
	switch start := w.opts.Start; {
	case w.resume:
		r.Start = &holdfast.CreateWatcher_After{After: w.position}
	case start.kind == startFrom:
		r.Start = &holdfast.CreateWatcher_From{From: start.revision}
	case start.kind == startAfter:
		r.Start = &holdfast.CreateWatcher_After{After: start.revision}
	}
	return &holdfast.WatchRequest{Request: &holdfast.WatchRequest_Create{Create: r}}
}

// receive reads one message and passes it to handle.
func (w *watcher) receive(s holdfast.Watch_WatchClient, handle func(*holdfast.WatchResponse) error) error {
	r, err := s.Recv()
	if err != nil {
		if other := w.c.readTrailer(s.Trailer()); other != nil {
			return other
		}
		if errors.Is(err, io.EOF) {
			return status.Error(codes.Unavailable, "the manager ended the stream")
		}
		return err
	}
	if m := r.GetCanceled(); m != nil {
		return canceled(m)
	}
	if err := w.scope.check(); err != nil {
		return err
	}
	ofAll := r.WatcherID == 0 && r.GetProgress() != nil
	if r.WatcherID != watcherID && !ofAll {
		return w.protocolError("received a message for unknown watcher %d", r.WatcherID)
	}
	if r.Revision > w.opts.Start.revision { // a manager repeats the start, which may be a revision that does not exist yet
		w.c.sawRevision(r.Revision)
	}
	return handle(r)
}

// canceled returns the error with which a manager ended the watcher.
func canceled(m *holdfast.WatcherCanceled) error {
	if m.Reason == "" && m.Message == "" {
		return errkind.New(errkind.Internal, "the manager ended the watch without a reason")
	}
	return errkind.FromInfo(m.Reason, m.Message, m.Details)
}

// handleCreated handles the first message of a stream.
func (w *watcher) handleCreated(r *holdfast.WatchResponse) error {
	if r.GetCreated() == nil {
		return w.protocolError("its first message did not confirm the watch")
	}
	w.call.endless, w.connected = true, true
	w.call.waiting.end()
	if w.opts.OnConnect != nil {
		w.opts.OnConnect(w.stream.endpoint)
	}
	switch {
	case w.listed: // the previous stream broke during the list
		w.listed = false
		w.emit(Event{Type: Restarted})
	case !w.resume && w.opts.Start.kind == startNow && !w.opts.Initial:
		w.stream.synced = true
		w.advance(r.Revision)
		w.emitSynced()
	}
	return nil
}

// handleNext handles every message after the first.
func (w *watcher) handleNext(r *holdfast.WatchResponse) error {
	if n := len(w.stream.pending); n > 0 && (r.GetEvents() == nil || r.Revision != w.stream.pendingOf) {
		return w.protocolError("revision %d ended after %d changes, although more were announced", w.stream.pendingOf, n)
	}
	listing := w.opts.Initial && !w.synced
	switch m := r.Message.(type) {
	case *holdfast.WatchResponse_Objects:
		if !listing {
			return w.protocolError("received objects that were not requested")
		}
		w.emitObjects(r.Revision, m.Objects.Objects)
	case *holdfast.WatchResponse_Synced:
		w.stream.synced = true
		w.advance(r.Revision)
		if w.synced { // it has caught up after a break, or repeats the revision of the created message
			w.emitProgress()
		} else {
			w.emitSynced()
		}
	case *holdfast.WatchResponse_Progress:
		if listing || r.WatcherID == 0 && !w.stream.synced {
			return nil // the progress does not include this watcher
		}
		w.advance(r.Revision)
		w.emitProgress()
	case *holdfast.WatchResponse_Events:
		if listing || r.Revision <= w.position {
			return w.protocolError("received the changes of revision %d out of order, after revision %d", r.Revision, w.position)
		}
		w.stream.pending, w.stream.pendingOf = append(w.stream.pending, m.Events.Events...), r.Revision
		if !m.Events.More {
			w.emitChanges(r.Revision, m.Events)
		}
	default:
		return w.protocolError("received a message of an unknown type, at revision %d", r.Revision)
	}
	return nil
}

// emitObjects sends objects that existed at the start.
func (w *watcher) emitObjects(revision uint64, objects []*holdfast.Object) {
	for _, o := range objects {
		w.listed = true
		if !w.emit(Event{Type: Present, Revision: revision, Kind: kindOf(o), Object: o}) {
			return
		}
	}
}

// emitChanges sends all changes of a revision. last is the last message for it, which has the time and the actor.
func (w *watcher) emitChanges(revision uint64, last *holdfast.WatcherEvents) {
	events := w.stream.pending
	w.stream.pending = nil
	for i, ev := range events {
		if !w.emit(Event{
			Type: Changed, Revision: revision, Action: ev.Action, Kind: kindOf(ev.Object),
			Object: ev.Object, Previous: ev.Previous, Left: ev.Left, More: i < len(events)-1,
			At: last.At, Actor: last.Actor, Message: last.Message,
		}) {
			return
		}
	}
	w.advance(revision)
}

// advance records that all changes up to a revision were sent. The revision may be an earlier
// one, from a member that is behind.
func (w *watcher) advance(revision uint64) {
	w.resume = true
	if revision > w.position {
		w.position, w.stream.advanced = revision, true
	}
}

func (w *watcher) emitSynced() {
	w.synced, w.listed = true, false
	w.emit(Event{Type: Synced, Revision: w.position})
}

func (w *watcher) emitProgress() {
	if w.opts.Progress {
		w.emit(Event{Type: Progressed, Revision: w.position})
	}
}

func (w *watcher) emit(ev Event) bool {
	w.stopped = w.stopped || !w.yield(ev, nil)
	return !w.stopped
}

// streamLost records that a stream has ended and that another endpoint will be tried.
func (w *watcher) streamLost(e *endpoint, err error) {
	if !w.connected { // a failed attempt to reconnect, which is not another break
		return
	}
	w.connected = false
	if w.opts.OnBreak != nil {
		w.opts.OnBreak(&errkind.Error{
			Kind: errkind.Of(errkind.FromStatus(err)), Msg: e.name + ": " + reason(err), Err: err,
		})
	}
}

// protocolError returns the error for a message that violates the watch protocol. It is not retried.
func (w *watcher) protocolError(format string, args ...any) error {
	e := errkind.New(errkind.Internal, format, args...)
	e.Msg = w.stream.endpoint + " violates the watch protocol: " + e.Msg
	return e
}

// finalError returns the error that the watch ends with.
func (w *watcher) finalError(ctx context.Context, err error) error {
	ended := ctx.Err()
	late := errors.Is(ended, context.DeadlineExceeded)
	if ended == nil || late && !w.call.endless { // it never started, and err lists the attempts
		return err
	}
	e := &errkind.Error{Kind: errkind.Canceled, Msg: "the watch was canceled", Err: ended}
	if late {
		e.Kind, e.Msg = errkind.DeadlineReached, "the deadline of the watch was reached"
	}
	if !w.connected && len(w.call.tried) > 0 {
		e.Msg += "; no manager accepted it: " + w.call.describe(false)
	}
	return e
}
