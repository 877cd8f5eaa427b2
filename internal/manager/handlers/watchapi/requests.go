package watchapi

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/model/errcode"
	"holdfast/manager/state/store"
)

// receive passes the client's requests to the handler, until the call ends or the client has closed its side. Work
// that may block is done here, so that it delays no watcher.
func (w *stream) receive() {
	defer close(w.jobs)
	ctx := w.conn.Context()
	for {
		r, err := w.conn.Recv()
		if err != nil { // the end, or an error that the handler also gets when it sends
			return
		}
		select {
		case w.jobs <- w.job(r):
		case <-ctx.Done():
			return
		}
	}
}

// job returns the function with which the handler answers a request.
func (w *stream) job(r *holdfast.WatchRequest) func() error {
	switch r := r.Request.(type) {
	case *holdfast.WatchRequest_Create:
		one, err := w.server.newWatcher(w.conn.Context(), r.Create)
		return func() error { return w.create(r.Create.WatcherID, one, err) }
	case *holdfast.WatchRequest_Cancel:
		return func() error { return w.cancelRequested(r.Cancel.WatcherID) }
	case *holdfast.WatchRequest_Progress:
		return func() error { return w.progressRequested(r.Progress.WatcherID) }
	}
	return func() error {
		return errcode.Empty.At("request").WithHint("set create, cancel or progress")
	}
}

// create starts a watcher, or sends err if it could not be created.
func (w *stream) create(id uint64, one *watcher, err error) error {
	if err == nil && w.watchers[id] != nil {
		// The ID belongs to a watcher that continues, so the reply must not use it.
		err = errkind.New(errkind.Exists, "the stream already has a watcher with this ID").On("watcher", fmt.Sprint(id)).
			WithHint("choose another ID, or 0 to get a new one")
		return w.sendCanceled(0, w.at, err)
	}
	if err == nil {
		err = w.admit()
	}
	if err != nil {
		return w.sendCanceled(id, w.at, err)
	}
	for one.id == 0 || id == 0 && w.watchers[one.id] != nil {
		w.nextID++
		one.id = w.nextID
	}
	w.watchers[one.id] = one
	w.server.cues.take(one)
	if err := w.conn.Send(&holdfast.WatchResponse{
		WatcherID: one.id, Revision: one.at,
		Message: &holdfast.WatchResponse_Created{Created: &holdfast.WatcherCreated{}},
	}); err != nil {
		return err
	}
	if w.group.members == 0 { // no other watcher depends on the stream's position
		w.at = max(w.at, w.server.cfg.Store.Root().Revision())
	}
	return w.place(one)
}

// admit counts a new watcher, or fails with errkind.Limit.
func (w *stream) admit() error {
	if most := w.server.cfg.MaxWatchers; len(w.watchers) == most {
		w.server.cfg.Full()
		return &errkind.Error{
			Kind: errkind.Limit, Max: fmt.Sprint(most),
			Msg:  fmt.Sprintf("the stream has reached its limit of %d watchers", most),
			Hint: "open another stream, or cancel a watcher",
		}
	}
	return w.server.watchers.take()
}

// cancelRequested cancels a watcher at the client's request.
func (w *stream) cancelRequested(id uint64) error {
	one, err := w.find(id)
	if err != nil {
		return w.sendCanceled(id, w.at, err)
	}
	return w.cancel(one, nil)
}

func (w *stream) find(id uint64) (*watcher, error) {
	if one := w.watchers[id]; one != nil {
		return one, nil
	}
	return nil, errkind.New(errkind.NotFound, "the stream has no such watcher").On("watcher", fmt.Sprint(id))
}

// progressRequested sends the progress of a watcher. For ID 0, the progress of the group follows once its watchers
// are synced.
func (w *stream) progressRequested(id uint64) error {
	if id == 0 {
		w.progressWanted = true
		return nil
	}
	one, err := w.find(id)
	switch {
	case err != nil:
		return w.sendCanceled(id, w.at, err)
	case one.initial != nil: // the synced message will have it
		return nil
	}
	return w.sendProgress(id, w.position(one))
}

// answerProgress sends the progress of the group if that was requested. It waits until no watcher that the client
// knows as synced is behind the group.
func (w *stream) answerProgress() error {
	if !w.progressWanted || slices.ContainsFunc(w.behind, func(one *watcher) bool { return one.synced }) {
		return nil
	}
	w.progressWanted, w.reported = false, w.at
	return w.sendProgress(0, w.at)
}

// position returns the revision up to which all events of a watcher were sent.
func (w *stream) position(one *watcher) uint64 {
	if one.grouped {
		return max(one.at, w.at)
	}
	return one.at
}

// cancel removes a watcher and tells the client why. why is nil if the client asked for it.
func (w *stream) cancel(one *watcher, why error) error {
	at := w.position(one)
	w.forget(one)
	is := func(o *watcher) bool { return o == one }
	w.future = slices.DeleteFunc(w.future, is)
	w.behind = slices.DeleteFunc(w.behind, is)
	if one.grouped {
		w.group.remove(one)
	}
	return w.sendCanceled(one.id, at, why)
}

// forget removes a watcher from the stream, and from the counts of the server.
func (w *stream) forget(one *watcher) {
	delete(w.watchers, one.id)
	w.server.watchers.give(1)
	w.server.cues.release(one)
}

// skipCompacted moves the group to the floor, and cancels those of its watchers that need earlier changes. why is the error of reading
// them. Other watchers start at or above the floor: their manager was behind, and has caught up by a snapshot.
func (w *stream) skipCompacted(why error) error {
	floor := uint64(math.MaxUint64)
	if e, ok := errors.AsType[*errkind.Error](why); ok && e.Kind == errkind.OutOfRange {
		floor = e.Now
	}
	for _, one := range w.watchers {
		if one.grouped && one.at < floor {
			_, own := w.server.cfg.Store.At(w.position(one)) // names the watcher's revision, and not the group's
			if err := w.cancel(one, cmp.Or(own, why)); err != nil {
				return err
			}
		}
	}
	if w.group.members > 0 {
		w.at = floor
	}
	return w.startFuture()
}

// sendEvents sends the events of a revision to watchers that all get the same. If these cannot be sent, it cancels the
// watchers.
func (w *stream) sendEvents(e store.Entry, to ...*watcher) error {
	messages, err := to[0].take(&w.server.cfg, e)
	var more []uint64
	for _, one := range to[1:] {
		one.events = nil
		more = append(more, one.id)
	}
	if err != nil {
		for _, one := range to {
			if err := w.cancel(one, err); err != nil {
				return err
			}
		}
		return nil
	}
	for _, m := range messages {
		m.AlsoFor = more
		if err := w.conn.Send(m); err != nil {
			return err
		}
	}
	return nil
}

func (w *stream) sendSynced(one *watcher, revision uint64) error {
	one.synced = true
	return w.conn.Send(&holdfast.WatchResponse{
		WatcherID: one.id, Revision: revision,
		Message: &holdfast.WatchResponse_Synced{Synced: &holdfast.WatcherSynced{}},
	})
}

func (w *stream) sendProgress(id, revision uint64) error {
	return w.conn.Send(&holdfast.WatchResponse{
		WatcherID: id, Revision: revision,
		Message: &holdfast.WatchResponse_Progress{Progress: &holdfast.WatcherProgress{}},
	})
}

func (w *stream) sendCanceled(id, revision uint64, why error) error {
	c := &holdfast.WatcherCanceled{}
	if why != nil {
		c.Reason, c.Message, c.Details = errkind.Info(why)
	}
	return w.conn.Send(&holdfast.WatchResponse{
		WatcherID: id, Revision: revision, Message: &holdfast.WatchResponse_Canceled{Canceled: c},
	})
}
