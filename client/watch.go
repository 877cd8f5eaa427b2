package client

import (
	"context"
	"iter"

	"github.com/gogo/protobuf/types"

	"holdfast/api/holdfast"
)

// WatchOptions select what to watch. The zero value watches all changes from now on.
type WatchOptions struct {
	// Kinds and Actions limit the watch. If Kinds is empty, it covers all kinds that have the
	// fields used in the selector. If Actions is empty, it covers all actions.
	Kinds   []holdfast.Kind
	Actions []holdfast.Action
	// Selector limits the watch to matching objects. An object that starts to match is reported
	// as created, and one that no longer matches as removed.
	Selector holdfast.Selector
	// Start is the revision to start at. The default is now.
	Start Start
	// Initial sends the existing objects first. It cannot be combined with Start.
	Initial bool
	// Previous adds the previous version of the object to each change.
	Previous bool
	// Progress adds Progressed events, which show how far the watch is while nothing changes.
	Progress bool
	// AskProgress, if set, makes the watch ask its manager for a Progressed event each time that a value is received. It requires Progress.
	// A manager that is behind answers with its own revision, and a request can be lost with its connection, so ask again if necessary.
	AskProgress <-chan struct{}

	// AwaitCertificate makes a watch that has begun outlast the expiry of the certificate in Options.CertificateFile, and the rotation of its
	// CA. The watch reports a break, and continues once the file has been replaced.
	AwaitCertificate bool

	// OnConnect, if set, is called with the endpoint when the watch starts, and each time that
	// it continues after a break. OnBreak, if set, is called at each break. Both are called
	// between events, in the goroutine that runs the loop.
	OnConnect func(endpoint string)
	OnBreak   func(err error)
}

// Start is the revision at which a watch starts. The zero value is the current revision: only later changes are sent.
type Start struct {
	kind     startKind
	revision uint64
}

type startKind int

const (
	startNow startKind = iota
	startFrom
	startAfter
)

// From starts a watch at a revision, and includes the changes of that revision.
func From(revision uint64) Start { return Start{startFrom, revision} }

// After starts a watch after a revision. The first change sent is of a later one.
func After(revision uint64) Start { return Start{startAfter, revision} }

// position returns the last revision before the start, or 0 if the watch starts now and the
// revision is not known yet.
func (s Start) position() uint64 {
	if s.kind == startFrom && s.revision > 0 {
		return s.revision - 1
	}
	return s.revision
}

// EventType is the type of an Event.
type EventType int

// The types of events.
const (
	// Changed reports that an object was changed.
	Changed EventType = iota + 1
	// Present reports an object that existed at the start. Only with WatchOptions.Initial.
	Present
	// Synced is sent once, after all objects that existed at the start and all changes since a
	// past start were sent. The events that follow are live.
	Synced
	// Restarted cancels all Present events so far: the connection was lost before the list was
	// complete, and the list starts again, possibly at another revision.
	Restarted
	// Progressed reports that all changes up to its revision were sent.
	Progressed
)

// Event is one event of a watch.
type Event struct {
	Type EventType
	// Revision is the revision of the change, or the one at which a Present object was read.
	// For Synced and Progressed, all changes up to it were sent. Restarted has none.
	Revision uint64
	// Action, Kind and Object describe the change. An object that was removed has only its ID,
	// name, last meta and kind of resource. Previous is the object before the change, if there was one and
	// WatchOptions.Previous is set.
	Action           holdfast.Action
	Kind             holdfast.Kind
	Object, Previous *holdfast.Object
	// Left is set on a removal if the object still exists but no longer matches the selector.
	Left bool
	// More is set on a change if the next event is another change of the same revision.
	More bool
	// At, Actor and Message say when the change was made, by whom, and the reason that was given for it.
	At             *types.Timestamp
	Actor, Message string
}

// Watch streams changes in the order of their revisions, each exactly once. The changes of one
// revision follow each other.
//
// When the connection is lost, or the manager is silent for three seconds, the watch continues through the next endpoint,
// exactly where it stopped, and retries until ctx ends. Only the first connection fails like any
// other call if no manager can be reached. The watch ends with an error when ctx ends
// (errkind.Canceled or errkind.DeadlineReached) or when a manager refuses it. errkind.OutOfRange
// means that changes it has not seen yet were compacted; the error's Now is the floor.
//
// A slow loop makes the manager wait; no events are dropped, and no other watch is delayed. Leaving the loop ends the watch.
// Each loop over the sequence is a new watch. The client opens another connection for every 500 watches.
func (c *Client) Watch(ctx context.Context, opts WatchOptions) iter.Seq2[Event, error] {
	return func(yield func(Event, error) bool) {
		w := &watcher{
			c: c, opts: opts, yield: yield, position: opts.Start.position(),
			call: newCall(c, false, ""), scope: newWatchScope(c.certificate, opts),
		}
		w.call.onRetry = w.streamLost
		w.call.isStream, w.call.impatient = true, true
		w.call.awaitsCertificate = opts.AwaitCertificate && c.certificate.file != ""
		if err := w.call.run(ctx, w.run); err != nil {
			yield(Event{}, w.finalError(ctx, err))
		}
	}
}
