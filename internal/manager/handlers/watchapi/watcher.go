package watchapi

import (
	"context"
	"fmt"
	"iter"
	"slices"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/auth/rights"
	"holdfast/internal/manager/server/query"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// maxCreateBytes is the maximum size of a request for a watcher. It is limited because its selector stays in memory
// as long as the watcher.
const maxCreateBytes = 32 << 10

// watcher is a position in the log, with a selection of the changes after it. Only the handler of its stream uses it.
type watcher struct {
	id       uint64
	tables   []query.Filter // filter for each kind that it watches
	cues     []store.Cue    // for each filter; see cueUsers
	actions  uint8          // set of holdfast.Actions
	previous bool
	progress bool
	fragment bool

	// at is the position: all events up to it were sent, or come before the start.
	at      uint64
	initial *initial // objects to send before events, or nil
	synced  bool     // the client got the synced message
	grouped bool     // it belongs to the group; its position is that of the group, or at if that is later

	events []*holdfast.Event // events of the revision that is being read
	change uint64            // the last change that it has seen, so that it sees each only once
}

// newWatcher returns the watcher that a request describes. It may block to read the current revision.
func (s *Server) newWatcher(ctx context.Context, r *holdfast.CreateWatcher) (*watcher, error) {
	if n := r.Size(); n > maxCreateBytes {
		return nil, &errkind.Error{
			Kind: errkind.Limit, Field: "create.selector", Max: "32 KiB",
			Msg:  fmt.Sprintf("the request has %d bytes, at most 32 KiB are allowed", n),
			Hint: "use several watchers, or select by labels",
		}
	}
	w := &watcher{id: r.WatcherID, previous: r.Previous, progress: r.Progress, fragment: r.Fragment}
	if err := w.setTables(rights.Of(ctx), r); err != nil {
		s.cfg.Refused(ctx, err)
		return nil, err
	}
	if err := w.setActions(r.Actions); err != nil {
		return nil, err
	}
	switch start := r.Start.(type) {
	case *holdfast.CreateWatcher_After:
		w.at = start.After
	case *holdfast.CreateWatcher_From:
		if start.From == 0 {
			return nil, errkind.Field("create.from", "is 0, and the first revision is 1").WithHint("to see all revisions, use after: 0")
		}
		w.at = start.From - 1
	default:
		tx, err := s.cfg.Reader.Read(ctx)
		if err != nil {
			return nil, err
		}
		w.at = tx.Revision()
		if r.Initial {
			w.initial = &initial{tables: w.tables}
		}
		return w, nil
	}
	if r.Initial {
		return nil, errkind.Field("create.initial", "cannot be set together with after or from").
			WithHint("initial objects are sent only to a watcher that starts now")
	}
	return w, nil
}

// setTables sets the kinds to watch: those of the request, or else all kinds that have the selector's fields.
func (w *watcher) setTables(who *rights.Rights, r *holdfast.CreateWatcher) error {
	var all []*store.AnyTable
	for i, number := range r.Kinds {
		k, err := query.Table(fmt.Sprintf("create.kinds[%d]", i), number)
		if err != nil {
			return err
		}
		all = append(all, k)
	}
	if len(all) == 0 {
		all = store.Tables()
	}
	if err := who.CheckRead(all...); err != nil {
		return err
	}
	var lacking error
	for _, k := range all {
		f, err := who.Select(k, "selector", &r.Selector)
		switch {
		case err == nil && !w.has(k):
			w.tables = append(w.tables, f)
		case err != nil && len(r.Kinds) > 0:
			return err
		case err != nil:
			lacking = err
		}
	}
	if len(w.tables) == 0 {
		return lacking
	}
	return nil
}

func (w *watcher) has(k *store.AnyTable) bool {
	for _, t := range w.tables {
		if t.Table.Kind() == k.Kind() {
			return true
		}
	}
	return false
}

func (w *watcher) setActions(actions []holdfast.Action) error {
	if len(actions) == 0 {
		w.actions = 1<<holdfast.Action_ACTION_CREATE | 1<<holdfast.Action_ACTION_UPDATE | 1<<holdfast.Action_ACTION_REMOVE
	}
	for i, a := range actions {
		if a < holdfast.Action_ACTION_CREATE || a > holdfast.Action_ACTION_REMOVE {
			return errkind.Field(fmt.Sprintf("create.actions[%d]", i), "%d is not an action", a)
		}
		w.actions |= 1 << a
	}
	return nil
}

// read adds the events for some changes of a revision.
func (w *watcher) read(e store.Entry, changes iter.Seq2[int, state.Change]) {
	for i, c := range changes {
		for _, t := range w.tables {
			if t.Table.Kind() == c.Kind {
				w.see(&change{Change: c, encoded: e.Encoded(i)}, t)
			}
		}
	}
}

// see adds the event for a change. What enters the selection is created for this watcher, and what leaves it is
// removed.
func (w *watcher) see(c *change, t query.Filter) {
	was, is := t.Matches(c.Old), t.Matches(c.New)
	var action holdfast.Action
	switch {
	case is && !was:
		action = holdfast.Action_ACTION_CREATE
	case is:
		action = holdfast.Action_ACTION_UPDATE
	case was:
		action = holdfast.Action_ACTION_REMOVE
	default:
		return
	}
	if w.actions&(1<<action) != 0 {
		w.events = append(w.events, c.event(action, w.previous && c.Old != nil, t.Table.Describe()))
	}
}

// change is a change of the log, with the events that it was made into. Watchers that need the same event share it.
type change struct {
	state.Change
	encoded []byte // the object's new version
	events  []*holdfast.Event
}

func (c *change) event(action holdfast.Action, previous bool, k *kinds.Kind) *holdfast.Event {
	for _, e := range c.events {
		if e.Action == action && (e.Previous != nil) == previous {
			return e
		}
	}
	e := &holdfast.Event{Action: action}
	switch {
	case action == holdfast.Action_ACTION_REMOVE:
		e.Object, e.Left = query.Wrap(k.Keys(c.Object())), c.New != nil
	case k.Public(c.encoded):
		e.Object = query.Encoded(k.Number, c.encoded)
	default:
		e.Object = query.Public(c.New)
	}
	if previous {
		e.Previous = query.Public(c.Old)
	}
	c.events = append(c.events, e)
	return e
}

// gets reports whether another watcher gets the same messages for a revision.
func (w *watcher) gets(same *watcher) bool {
	return w.fragment == same.fragment && slices.Equal(w.events, same.events)
}

// take returns the messages for the events that were added, and clears these. The result is one message, or several
// if the client accepts fragments. It fails with errkind.Limit if a message is too large.
func (w *watcher) take(cfg *Config, e store.Entry) ([]*holdfast.WatchResponse, error) {
	events, revision := w.events, e.Revision()
	w.events = nil
	var all []*holdfast.WatchResponse
	for len(events) > 0 {
		n := len(events)
		if w.fragment {
			n = fitting(events, cfg.FragmentBytes)
		} else if bytes := size(events); bytes > cfg.MessageBytes {
			return nil, &errkind.Error{
				Kind: errkind.Limit, Field: "create.fragment", Max: fmt.Sprintf("%d bytes", cfg.MessageBytes),
				Seen: revision - 1,
				Msg:  fmt.Sprintf("the events of revision %d have %d bytes, too many for one message", revision, bytes),
				Hint: "resume the watch after the preceding revision, and either set fragment or unset previous",
			}
		}
		all = append(all, &holdfast.WatchResponse{
			WatcherID: w.id, Revision: revision, Message: &holdfast.WatchResponse_Events{
				Events: &holdfast.WatcherEvents{
					Events: events[:n], More: n < len(events),
					At: e.At(), Actor: e.Request().Caller, Message: e.Request().Message,
				},
			},
		})
		events = events[n:]
	}
	return all, nil
}

// fitting returns the number of events that fit into a number of bytes, but at least 1.
func fitting(events []*holdfast.Event, most int) int {
	bytes := 0
	for i, e := range events {
		bytes += e.Size()
		if bytes > most && i > 0 {
			return i
		}
	}
	return len(events)
}

func size(events []*holdfast.Event) (bytes int) {
	for _, e := range events {
		bytes += e.Size()
	}
	return bytes
}
