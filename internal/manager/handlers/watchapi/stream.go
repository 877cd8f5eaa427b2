package watchapi

import (
	"context"
	"time"

	"google.golang.org/grpc"

	"holdfast/api/holdfast"
	"holdfast/internal/wire"
	"holdfast/manager/state/store"
)

const (
	// batchSize is the number of revisions that are read from the log at once.
	batchSize = 64
	// maxPending is the number of requests that are received ahead of the handler.
	maxPending = 8
)

// stream is one call of Watch. Only receive, and job, which it calls, run outside of the handler's goroutine.
type stream struct {
	server *Server
	conn   grpc.BidiStreamingServer[holdfast.WatchRequest, holdfast.WatchResponse]
	jobs   chan func() error // the client's requests; closed when there will be no more

	ready chan struct{} // always closed, for a select that must not block

	watchers map[uint64]*watcher
	nextID   uint64
	group    group      // watchers at the stream's position, and those that start later
	future   []*watcher // watchers of the group that start at a later revision
	behind   []*watcher // all other watchers; the first one is read next

	at             uint64 // position of the group
	reported       uint64 // last progress of the group that was sent
	progressWanted bool   // the client waits for progress of the group
	waker          *store.Waker
	buffer         []store.Entry
	leader         leaderCheck
}

// Watch implements holdfast.WatchServer. It returns when the client disconnects, or has closed its side and has no
// watchers left.
func (s *Server) Watch(conn grpc.BidiStreamingServer[holdfast.WatchRequest, holdfast.WatchResponse]) error {
	local, err := readsLocally(conn.Context())
	if err != nil {
		return err
	}
	if err := s.streams.take(); err != nil {
		return err
	}
	defer s.streams.give(1)
	w := &stream{
		server: s, conn: conn, jobs: make(chan func() error, maxPending), ready: make(chan struct{}),
		watchers: map[uint64]*watcher{},
		at:       s.cfg.Store.Root().Revision(), waker: s.cfg.Store.NewWaker(),
		buffer: make([]store.Entry, 0, batchSize), leader: leaderCheck{cfg: &s.cfg},
	}
	close(w.ready)
	defer func() {
		for _, one := range w.watchers {
			w.forget(one)
		}
	}()
	go w.receive() // ends when the call does
	return w.run(local)
}

// readsLocally reports whether the caller accepts the state of this manager, however old it is.
func readsLocally(ctx context.Context) (bool, error) {
	fresh, err := wire.ParseFreshness(wire.Incoming(ctx, wire.Read))
	return fresh.Mode == wire.Local, err
}

// run handles requests and sends events in turn, and sleeps when there is nothing to do.
func (w *stream) run(local bool) error {
	ticker := time.NewTicker(w.server.cfg.Interval)
	defer ticker.Stop()
	for w.jobs != nil || len(w.watchers) > 0 {
		worked, err := w.work()
		if err != nil {
			return err
		}
		busy, wake := w.ready, (<-chan struct{})(nil)
		if !worked {
			busy = nil
			if w.group.members > 0 {
				if w.waker.Sleep(w.group.interest, w.at) {
					wake = w.waker.C
				} else {
					busy = w.ready // something has changed just now
				}
			}
		}
		do := func() error { return nil }
		select {
		case job, ok := <-w.jobs:
			do = func() error { return w.do(job, ok) }
		case <-ticker.C:
			do = func() error { return w.tick(local) }
		case <-w.conn.Context().Done():
			do = w.conn.Context().Err
		case <-wake:
		case <-busy:
		}
		if wake != nil { // before do: a new watcher may start at a revision that the group slept through
			w.at = max(w.at, w.waker.Wake())
		}
		if err := do(); err != nil {
			return err
		}
	}
	return nil
}

// do handles a request. ok is false if the client has closed its side; then its watchers continue.
func (w *stream) do(job func() error, ok bool) error {
	if !ok {
		w.jobs = nil
		return nil
	}
	return job()
}

// tick checks for a leader, and requests progress if a watcher wants it regularly.
func (w *stream) tick(local bool) error {
	if !local {
		if err := w.leader.tick(); err != nil {
			return err
		}
	}
	if w.at == w.reported {
		return nil
	}
	for _, one := range w.watchers {
		if one.progress && one.synced {
			w.progressWanted = true
			break
		}
	}
	return nil
}

// work sends some of the outstanding events, and reports whether there were any.
func (w *stream) work() (worked bool, err error) {
	if w.group.members > 0 {
		if worked, err = w.follow(); err != nil {
			return worked, err
		}
	}
	if len(w.behind) > 0 {
		one := w.behind[0]
		w.behind = w.behind[1:]
		if err := w.catchUp(one); err != nil {
			return true, err
		}
		worked = true
	}
	return worked, w.answerProgress()
}

// follow sends the next events to the watchers of the group, and advances its position.
func (w *stream) follow() (moved bool, err error) {
	entries, at, err := w.server.cfg.Store.Entries(w.at, w.buffer[:0])
	defer clear(w.buffer[:len(entries)]) // so that a sleeping stream keeps no objects in memory
	if err != nil {
		return true, w.skipCompacted(err)
	}
	for _, e := range entries {
		for touched := w.group.dispatch(e, &w.server.large); len(touched) > 0; {
			n := 1
			for n < len(touched) && touched[n].gets(touched[0]) {
				n++
			}
			if err := w.sendEvents(e, touched[:n]...); err != nil {
				return true, err
			}
			touched = touched[n:]
		}
		w.at = e.Revision()
	}
	moved = at > w.at || len(entries) > 0
	w.at = max(w.at, at)
	return moved, w.startFuture()
}

// startFuture reports as synced the watchers whose first revision has been reached.
func (w *stream) startFuture() error {
	waiting := w.future
	w.future = nil
	for _, one := range waiting {
		if one.at > w.at {
			w.future = append(w.future, one)
			continue
		}
		if err := w.sendSynced(one, w.at); err != nil {
			return err
		}
	}
	return nil
}

// catchUp sends the next events to a watcher that is behind the group. Once it has caught up, it joins the group.
func (w *stream) catchUp(one *watcher) error {
	if one.initial != nil {
		return w.sendInitial(one)
	}
	if w.group.members == 0 {
		w.at = max(w.at, w.server.cfg.Store.Root().Revision())
	}
	entries, _, err := w.server.cfg.Store.Entries(one.at, w.buffer[:0])
	defer clear(w.buffer[:len(entries)])
	if err != nil {
		return w.cancel(one, err)
	}
	interest := interestOf(one)
	for _, e := range entries {
		one.read(e, w.server.large.changes(e, interest))
		if err := w.sendEvents(e, one); err != nil {
			return err
		}
		if w.watchers[one.id] != one { // sendEvents has canceled it
			return nil
		}
		one.at = e.Revision()
	}
	return w.place(one)
}

// place adds a watcher to the group, or to those that are behind it.
func (w *stream) place(one *watcher) error {
	if one.initial != nil || one.at < w.at {
		w.behind = append(w.behind, one)
		return nil
	}
	w.group.add(one)
	one.grouped = true
	switch {
	case one.synced:
		return nil
	case one.at > w.at:
		w.future = append(w.future, one)
		return nil
	}
	return w.sendSynced(one, w.at)
}

// sendInitial sends the next of the objects that existed when the watcher started.
func (w *stream) sendInitial(one *watcher) error {
	found, done, err := one.initial.next(w.server.cfg.Store, one.at, w.server.cfg.FragmentBytes)
	if err != nil {
		return w.cancel(one, err)
	}
	if len(found) > 0 {
		if err := w.conn.Send(&holdfast.WatchResponse{
			WatcherID: one.id, Revision: one.at,
			Message: &holdfast.WatchResponse_Objects{Objects: &holdfast.WatcherObjects{Objects: found}},
		}); err != nil {
			return err
		}
	}
	if done {
		one.initial = nil
		if err := w.sendSynced(one, one.at); err != nil {
			return err
		}
	}
	return w.place(one)
}
