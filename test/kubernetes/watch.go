package kubernetes

import (
	"context"
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/apiserver/pkg/storage"
	"k8s.io/apiserver/pkg/util/flowcontrol"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
)

// resultBuffer is how many events may wait for the caller. Kubernetes expects that at least ten can still be received after Stop.
const resultBuffer = 100

// watcher is one watch. Its goroutine alone sends the results, and closes their channel.
type watcher struct {
	store    *Store
	opts     storage.ListOptions
	selector holdfast.Selector
	// revision is the one after which changes are sent. With initial, it is the oldest one that the existing objects may show.
	revision uint64
	initial  bool
	results  chan watch.Event
	stop     context.CancelFunc
}

// Watch implements storage.Interface.
func (s *Store) Watch(ctx context.Context, key string, opts storage.ListOptions) (watch.Interface, error) {
	key, err := storage.PrepareKey(s.prefix, key, opts.Recursive)
	if err != nil {
		return nil, err
	}
	w := &watcher{store: s, opts: opts, selector: s.selector(key, opts.Recursive), results: make(chan watch.Event, resultBuffer)}
	if w.revision, err = s.parseVersion(opts.ResourceVersion); err != nil {
		return nil, err
	}
	w.initial = w.revision == 0
	if opts.SendInitialEvents != nil {
		w.initial = *opts.SendInitialEvents
	}
	// The stream opens in the background, so a watch from now on has to fix its start before the caller writes.
	if w.revision == 0 && !w.initial {
		if w.revision, err = s.GetCurrentResourceVersion(ctx); err != nil {
			return nil, err
		}
	}
	ctx, w.stop = context.WithCancel(ctx)
	go w.run(ctx)
	flowcontrol.WatchInitialized(ctx)
	return w, nil
}

// RequestWatchProgress implements storage.Interface, which allows the answer to be late. The client cannot ask for progress, but each
// watch gets it once a second.
func (*Store) RequestWatchProgress(context.Context) error { return nil }

func (w *watcher) Stop() { w.stop() }

func (w *watcher) ResultChan() <-chan watch.Event { return w.results }

func (w *watcher) run(ctx context.Context) {
	defer close(w.results)
	defer w.stop()
	if err := w.follow(ctx); err != nil && !hasEnded(ctx) {
		w.send(ctx, watch.Error, watchStatus(err))
	}
}

// hasEnded reports whether the caller has ended a watch. A manager may notice the deadline before the timer of the context does.
func hasEnded(ctx context.Context) bool {
	deadline, ok := ctx.Deadline()
	return ctx.Err() != nil || ok && !time.Now().Before(deadline)
}

// follow sends events until the watch fails or ctx ends.
func (w *watcher) follow(ctx context.Context) error {
	opts := client.WatchOptions{
		Kinds: []holdfast.Kind{resources}, Selector: w.selector, Previous: true,
		Progress: w.opts.ProgressNotify || w.opts.Predicate.AllowWatchBookmarks,
	}
	switch {
	case !w.initial:
		opts.Start = client.After(w.revision)
	case !w.opts.Recursive:
		opts.Initial = true
	default: // Initial sends objects in the order of their IDs, but Kubernetes expects that of their keys, which a list has
		revision, err := w.sendList(ctx)
		if err != nil {
			return err
		}
		opts.Start = client.After(revision)
	}
	return w.relay(ctx, opts)
}

// relay translates the events of Holdfast's watch.
func (w *watcher) relay(ctx context.Context, opts client.WatchOptions) error {
	var present []*holdfast.Object
	for event, err := range w.store.client.Watch(ctx, opts) {
		if err != nil {
			return err
		}
		switch event.Type {
		case client.Present:
			present = append(present, event.Object)
		case client.Restarted:
			present = nil
		case client.Synced:
			if opts.Initial {
				err = w.sendPresent(ctx, present, event.Revision)
			}
		case client.Progressed:
			err = w.sendBookmark(ctx, event.Revision, false)
		case client.Changed:
			err = w.sendChange(ctx, event)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// sendList sends the existing objects from a list, and returns its revision.
func (w *watcher) sendList(ctx context.Context) (revision uint64, err error) {
	var present []*holdfast.Object
	for page, err := range w.store.pages(ctx, w.selector, "", 0, 0) {
		if err != nil {
			return 0, err
		}
		present, revision = append(present, page.Objects...), page.Revision
	}
	return revision, w.sendPresent(ctx, present, revision)
}

// sendPresent sends the objects that exist at a revision, and marks their end if the caller has asked for that.
func (w *watcher) sendPresent(ctx context.Context, present []*holdfast.Object, revision uint64) error {
	if revision < w.revision {
		return storage.NewTooLargeResourceVersionError(w.revision, revision, 1)
	}
	for _, o := range present {
		obj, err := w.matching(ctx, o.GetResource(), versionOf(o.GetResource()))
		if err != nil {
			return err
		}
		if obj != nil {
			w.send(ctx, watch.Added, obj)
		}
	}
	if w.opts.SendInitialEvents == nil || !w.opts.Predicate.AllowWatchBookmarks {
		return nil
	}
	return w.sendBookmark(ctx, revision, true)
}

// sendChange sends a change as the predicate sees it: an object that starts to match is added, and one that stops is deleted.
func (w *watcher) sendChange(ctx context.Context, event client.Event) (err error) {
	var before, after runtime.Object
	removed := event.Action == holdfast.Action_ACTION_REMOVE
	if !removed {
		if after, err = w.matching(ctx, event.Object.GetResource(), versionOf(event.Object.GetResource())); err != nil {
			return err
		}
	}
	if event.Action != holdfast.Action_ACTION_CREATE {
		// A deleted object has the version of its deletion, so that a watch can continue from there.
		before, err = w.matching(ctx, event.Previous.GetResource(), event.Revision)
	}
	switch {
	case removed && isCorrupt(err):
		return readError(fmt.Sprintf("saw a DELETED event, but object data is corrupt: %v", err))
	case err != nil:
		return err
	case before != nil && after != nil:
		w.send(ctx, watch.Modified, after)
	case after != nil:
		w.send(ctx, watch.Added, after)
	case before != nil:
		w.send(ctx, watch.Deleted, before)
	}
	return nil
}

func (w *watcher) matching(ctx context.Context, r *api.Resource, version uint64) (runtime.Object, error) {
	if r == nil {
		return nil, fmt.Errorf("an event of revision %d lacks its resource", version)
	}
	return w.store.matching(ctx, r, version, w.opts.Predicate)
}

func (w *watcher) sendBookmark(ctx context.Context, revision uint64, endsInitial bool) error {
	obj := w.store.config.NewObject()
	if err := w.store.versioner.UpdateObject(obj, revision); err != nil {
		return err
	}
	if endsInitial {
		if err := storage.AnnotateInitialEventsEndBookmark(obj); err != nil {
			return err
		}
	}
	w.send(ctx, watch.Bookmark, obj)
	return nil
}

// send waits until there is room for an event. Once ctx has ended it sends nothing, so that no event can follow one that was dropped.
func (w *watcher) send(ctx context.Context, what watch.EventType, obj runtime.Object) {
	if ctx.Err() != nil {
		return
	}
	select {
	case w.results <- watch.Event{Type: what, Object: obj}:
	case <-ctx.Done():
	}
}
