// Package state defines the interfaces between the raft node and the store, and the events that the store
// publishes for committed changes. The two packages import this one, and not each other.
package state

import (
	"context"

	"holdfast/api"
	"holdfast/api/holdfast"
)

// Object is an object of any kind. Objects returned by a read are shared: copy one before you change it.
type Object = api.StoreObject

// Change describes what one transaction did to one object. Old is nil for a create, New for a remove.
type Change struct {
	Kind holdfast.Kind
	Old  Object
	New  Object
}

// Object returns the new version of the object, or the removed object.
func (c Change) Object() Object {
	if c.New != nil {
		return c.New
	}
	return c.Old
}

// Action returns the kind of the change: create, update or remove.
func (c Change) Action() api.StoreActionKind {
	switch {
	case c.Old == nil:
		return api.StoreActionKind_STORE_ACTION_CREATE
	case c.New == nil:
		return api.StoreActionKind_STORE_ACTION_REMOVE
	}
	return api.StoreActionKind_STORE_ACTION_UPDATE
}

// EventChange is published for each change of a committed transaction, in the transaction's order.
type EventChange struct {
	Revision uint64
	Change
}

// EventCommit is published after the last EventChange of a transaction.
type EventCommit struct{ Revision uint64 }

// Position implements watch.Positioner.
func (e EventCommit) Position() uint64 { return e.Revision }

// EventReset is published when a received snapshot replaced the state. The changes that led to it are not
// published as events; those above the floor are in the store's change log.
type EventReset struct{ Revision uint64 }

// Position implements watch.Positioner.
func (e EventReset) Position() uint64 { return e.Revision }

// Request identifies the request that a transaction carries out, for retries and for the history.
type Request struct {
	ID      string // if empty, a retry is run as a new request
	Digest  []byte // SHA-256 of method and message; the same ID with another digest is invalid
	Caller  string // the user who sent the request
	Message string // the caller's reason for the change
	Origin  holdfast.Origin

	// IsRetry is set if the caller got no answer to an earlier attempt with the same ID, which may therefore still arrive.
	IsRetry bool

	// IsUndeclared is set if the caller has not declared which cluster format it knows. An update then keeps the stored fields that such a
	// caller may have dropped.
	IsUndeclared bool
	// IsBehind is set if the caller does not know the newest cluster format. An update then keeps the stored fields of that format.
	IsBehind bool
	// FromSwarmKit is set if the caller knows only SwarmKit's fields. An update then keeps all stored fields that Holdfast has added.
	FromSwarmKit bool

	// Verbatim is set if the changes go to other managers, which have rules of their own and none of Holdfast's fields and labels. Specs are
	// then taken as they are, and secrets and configs are not kept for releases.
	Verbatim bool

	// GoesBack is set if the request brings an earlier state back. A cluster that follows a Docker swarm accepts no other changes of the
	// swarm's objects.
	GoesBack bool

	// PrecedesUpgrade is set if the changes are admitted even while the cluster waits for an upgrade.
	PrecedesUpgrade bool

	// Check is set if the caller has limited rights. The transaction fails with its error, before anything is proposed.
	Check func(changes []Change) error
	// Sees is set if the caller may not read all objects. An error names only those for which it returns true.
	Sees func(Object) bool

	// Done is called with the revision of the outcome, before Update returns. It may be nil.
	Done func(revision uint64)
}

type requestKey struct{}

// WithRequest returns a context that makes Update record r with the transaction.
func WithRequest(ctx context.Context, r Request) context.Context {
	return context.WithValue(ctx, requestKey{}, r)
}

// RequestFrom returns the request in ctx, or the zero Request.
func RequestFrom(ctx context.Context) Request {
	r, ok := ctx.Value(requestKey{}).(Request)
	if !ok {
		return Request{}
	}
	return r
}

// GoingBack returns a context whose request is one that brings an earlier state back.
func GoingBack(ctx context.Context) context.Context {
	r := RequestFrom(ctx)
	r.GoesBack = true
	return WithRequest(ctx, r)
}

// Proposer is the part of the raft node that the store uses.
type Proposer interface {
	// Wake signals that the store has transactions to propose. It does not block.
	Wake()
	// ReadIndex blocks until a quorum has confirmed a read index that was requested after the call, and everything
	// up to that index is applied here. It fails with errkind.NoLeader if there is no leader, and when ctx ends.
	ReadIndex(ctx context.Context) error
}

// ChangeType is the kind of a membership change.
type ChangeType int

// The membership changes.
const (
	NoChange ChangeType = iota
	AddLearner
	AddVoter // also promotes a learner
	RemovePeer
	UpdatePeer // a new address
)

// Committed is one committed raft log entry. It holds transactions, a membership change, or nothing.
type Committed struct {
	Index  uint64
	Term   uint64
	Data   []byte // encoded holdfast.Entry
	Change ChangeType
	Peer   holdfast.Peer
}

// Machine is the part of the store that raft uses: a replicated state machine. Apply and Restore are called from
// one goroutine, in the order of the log. Elected, Lost, Next and Refused are called from raft's main loop.
type Machine interface {
	// Apply applies committed entries. After an error the process must end.
	Apply(entries []Committed) error
	// Holds reports whether the snapshot r, of a later index, was made from the state that is applied here, as far as
	// the snapshot's log goes back. It may be called from any goroutine.
	Holds(r SectionReader) (bool, error)
	// Restore replaces the whole state with a snapshot.
	Restore(r SectionReader) error
	// Applied returns the last applied index, and the membership at that index. It may be called from any goroutine.
	Applied() Applied
	// Image returns the current state, to be saved as a snapshot. Raft calls it between two calls of Apply.
	Image() Image

	// Elected reports that this member leads since term. The store accepts writes once an entry of that term is
	// applied.
	Elected(term uint64)
	// Lost reports that this member no longer leads in term or any earlier one.
	Lost(term uint64)
	// Next packs waiting transactions into the data of one entry, and marks them as proposed. It returns nil if none
	// is waiting, or if they were made in another term.
	Next(term uint64) []byte
	// Refused reports that raft did not accept the data that Next returned last.
	Refused(term uint64)
	// Stop reports that nothing more will be applied. The outcome of proposed transactions stays unknown.
	Stop()
}

// Image is the whole replicated state at one log index. It never changes, so it can be saved at any time.
type Image interface {
	Applied() Applied
	Save(w SectionWriter) error
}

// Applied describes the replicated state at one log index, without the objects.
type Applied struct {
	Index    uint64
	Term     uint64 // of the entry at Index
	Revision uint64
	Hash     []byte // state hash at Revision
	Peers    []holdfast.Peer
	Removed  []uint64 // raft IDs that are never used again
}

// Peer returns the peer with a raft ID.
func (a Applied) Peer(raftID uint64) (holdfast.Peer, bool) {
	for _, p := range a.Peers {
		if p.RaftID == raftID {
			return p, true
		}
	}
	return holdfast.Peer{}, false
}

// The sections of a snapshot, in this order.
const (
	SectionHeader    = "header"     // one SnapshotHeader
	SectionObjects   = "objects"    // StoredObjects, in the order of kinds and IDs
	SectionKeys      = "keys"       // IndexKeys, in order
	SectionLog       = "log"        // LogRecords: the revisions after the floor
	SectionVersions  = "versions"   // StoredVersions, in the order of kinds, IDs and numbers
	SectionRequests  = "requests"   // RequestRecords, in the order of revisions
	SectionTimesLeft = "times-left" // TimeLefts, in the order of IDs
)

// SectionWriter writes a snapshot, which consists of named sections of records.
type SectionWriter interface {
	Section(name string) error
	// Record writes a record. It does not keep b.
	Record(b []byte) error
}

// SectionReader reads a snapshot in the order in which it was written.
type SectionReader interface {
	// Next returns the next record, which is valid until the next call. Sections without records are skipped.
	// io.EOF is returned only after the whole snapshot was verified.
	Next() (section string, record []byte, err error)
}
