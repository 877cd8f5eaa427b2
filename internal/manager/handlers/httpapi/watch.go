package httpapi

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/errkind"
)

// progressInterval is how long a watch is silent at most.
const progressInterval = 10 * time.Second

const hintRestart = "start a new watch with initial=true, and without " + headerPosition

// position is the ID of an event. "12" is after all changes of revision 12, and "12.2" is after two further changes, of revision 13. The
// changes of a revision have the same order on all managers, so a client can resume in the middle of a transaction.
type position struct {
	revision uint64
	changes  uint64
}

func (p position) String() string {
	if p.changes == 0 {
		return formatRevision(p.revision)
	}
	return fmt.Sprintf("%d.%d", p.revision, p.changes)
}

func parsePosition(field, text string) (p position, err error) {
	revision, changes, isWithin := strings.Cut(text, ".")
	p.revision, err = strconv.ParseUint(revision, 10, 64)
	if err == nil && isWithin {
		p.changes, err = strconv.ParseUint(changes, 10, 64)
	}
	if err != nil {
		return position{}, errkind.Field(field, "%.50q is neither a revision nor the ID of an event", text)
	}
	return p, nil
}

// stream is one watch.
type stream struct {
	*request
	kinds []string
	start position // the client has everything up to here; zero if it has given no start
	sent  uint64   // how many changes of the present revision have come from the store

	flushedAt time.Time
	silence   *time.Timer // fires progressInterval after flushedAt
}

func (s *Server) watch(ctx context.Context, q *request) error {
	w := &stream{request: q, kinds: strings.Split(q.target.kind, ",")}
	opts, err := w.options()
	if err != nil {
		return err
	}
	if !s.watches.TryAcquire(1) {
		return s.busy("has reached its limit of %d watches over HTTP", maxWatches)
	}
	defer s.watches.Release(1)

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if err := w.prepare(ctx, cancel, opts); err != nil {
		return err
	}
	defer w.stall.finishStart()

	// The store reports progress only while its revision rises, but proxies close silent connections.
	asks := make(chan struct{}, 1)
	opts.AskProgress, w.silence = asks, time.AfterFunc(progressInterval, func() {
		select {
		case asks <- struct{}{}:
		default:
		}
	})
	defer w.silence.Stop()
	// The Go client would wait for this manager to recover. The caller is better off at another one.
	var broken error
	opts.OnBreak = func(error) {
		broken = errkind.New(errkind.NoLeader, "this manager is stopping, or has lost its leader").WithHint("resume the watch at any manager")
		cancel()
	}
	for event, err := range s.client.Watch(ctx, opts) {
		switch {
		case broken != nil:
			return broken
		case err != nil:
			return withRestartHint(err)
		case q.Method == http.MethodHead:
			return w.beginStream()
		}
		if err := w.pass(event, opts.Initial); err != nil {
			return err
		}
	}
	return nil
}

// options reads the request. The header overrides the query, because an EventSource resumes with its original URL.
func (w *stream) options() (opts client.WatchOptions, err error) {
	if len(w.kinds) > maxWatchedKinds {
		return opts, errkind.Field("kind", "names %d kinds, at most %d are allowed", len(w.kinds), maxWatchedKinds)
	}
	opts = client.WatchOptions{Kinds: []holdfast.Kind{resources}, Progress: true}
	if opts.Selector, err = w.selector(w.kinds...); err != nil {
		return opts, err
	}
	if opts.Initial, err = w.flag("initial"); err != nil {
		return opts, err
	}
	if opts.Previous, err = w.flag("previous"); err != nil {
		return opts, err
	}

	switch last := w.Header.Get(headerPosition); {
	case opts.Initial && w.query.Has("after"):
		return opts, errkind.Field("after", "cannot be combined with initial")
	case last != "":
		w.start, err = parsePosition(headerPosition, last)
	case w.query.Has("after"):
		w.start, err = parsePosition("after", w.query.Get("after"))
	default:
		return opts, nil
	}
	opts.Initial, opts.Start = false, client.After(w.start.revision)
	return opts, err
}

// prepare waits until the watch can start. cancel ends it.
func (w *stream) prepare(ctx context.Context, cancel func(), opts client.WatchOptions) error {
	ctx, stop := context.WithTimeout(ctx, callTimeout)
	defer stop()

	s := w.server
	if err := s.catchUp(ctx, w.kinds, w.start.revision); err != nil {
		return err
	}

	w.stall = &stall{memory: &s.memory, drop: func() {
		s.cfg.Full()
		cancel()
		_ = http.NewResponseController(w.w).SetWriteDeadline(time.Now()) // it fails only if the connection is closed
	}}
	if startsNow := !opts.Initial && opts.Start == (client.Start{}); startsNow {
		return nil
	}

	if s.starters.Acquire(ctx, 1) != nil {
		return errWaited(ctx)
	}
	w.stall.leaveStarter = func() { s.starters.Release(1) }
	return nil
}

// catchUp waits until this manager is current, so that the event synced follows all changes that were made before the request. It refuses
// a start that the cluster has not reached. The store would wait for it, and so skip changes in silence if the client has its position from
// another cluster.
func (s *Server) catchUp(ctx context.Context, kinds []string, revision uint64) error {
	// Each read updates s.client.Revision, even if the kind does not exist. It fails if the kind is outside the caller's scope.
	for _, kind := range kinds {
		if _, err := (reader{s}).hasKind(ctx, kind); err != nil {
			return err
		}
	}
	if now := s.client.Revision(); revision > now {
		return errkind.New(errkind.OutOfRange, "revision %d is in the future; the cluster is at revision %d", revision, now).WithHint(hintRestart)
	}
	return nil
}

// withRestartHint tells a client whose position is compacted how to go on in this API.
func withRestartHint(err error) error {
	if !errkind.Is(err, errkind.OutOfRange) {
		return err
	}
	return errkind.New(errkind.OutOfRange, "%v", err).WithHint(hintRestart)
}

// pass sends an event of the store. The status is sent only with the first event, so that a watch which cannot start gets an error status.
func (w *stream) pass(e client.Event, listsFirst bool) error {
	if !w.hasBegun {
		if err := w.beginStream(); err != nil {
			return err
		}
		if listsFirst { // a client that has lost its connection during the list gets the list again
			if err := w.sendEvent("reset", "", struct{}{}); err != nil {
				return err
			}
		}
	}
	switch e.Type {
	case client.Present:
		return w.sendEvent("", "", change{Action: "present", Revision: e.Revision, Item: show(e.Object.GetResource())})
	case client.Changed:
		return w.passChange(e)
	case client.Synced:
		w.stall.finishStart()
		return w.passMark("synced", e.Revision)
	case client.Progressed:
		if time.Since(w.flushedAt) < progressInterval { // the store's progress would drown the changes in a terminal
			return nil
		}
		return w.passMark("progress", e.Revision)
	}
	return errkind.New(errkind.Internal, "the watch has an unexpected event of type %d", e.Type)
}

func (w *stream) passChange(e client.Event) error {
	w.sent++
	at := position{e.Revision - 1, w.sent}
	isKnown := at.revision == w.start.revision && at.changes <= w.start.changes
	if !e.More {
		at, w.sent = position{revision: e.Revision}, 0
	}
	if isKnown {
		return nil
	}
	err := w.sendEvent("", at.String(), w.changeOf(e))
	if err != nil || e.More {
		return err
	}
	return w.flush()
}

func (w *stream) changeOf(e client.Event) change {
	c := change{
		Action: actionOf(e.Action), Revision: e.Revision, Left: e.Left, More: e.More, At: timeOf(e.At), Actor: e.Actor, Message: e.Message,
	}
	if e.Action != holdfast.Action_ACTION_REMOVE {
		c.Item = show(e.Object.GetResource())
		return c
	}

	c.Item = itemOf(e.Object.GetResource())
	if last := e.Previous.GetResource(); last != nil {
		c.Previous = new(show(last))
	}
	return c
}

// passMark says that all changes up to a revision were sent. Its ID keeps a quiet watch ahead of compaction.
func (w *stream) passMark(name string, revision uint64) error {
	at := position{revision: revision}
	if revision <= w.start.revision { // a manager that is behind must not move the client back
		at = w.start
	}
	mark := struct {
		Revision uint64 `json:"revision,string"`
	}{at.revision}
	if err := w.sendEvent(name, at.String(), mark); err != nil {
		return err
	}
	return w.flush()
}

func (w *stream) flush() error {
	w.flushedAt = time.Now()
	w.silence.Reset(progressInterval)
	return w.stall.during(http.NewResponseController(w.w).Flush)
}
