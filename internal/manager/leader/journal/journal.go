// Package journal writes the leader's log lines about members, nodes, and the outcomes of updates, releases and jobs.
//
//	leader.Run(ctx, store, logger, &journal.Journal{Raft: node, Store: store, Logger: logger})
//
// Each line comes from the difference between two versions of an object, so nothing is stored, and the controllers do not know of the
// log. Changes of tasks and resources never reach this package. A change that is committed during an election may get no line.
//
// Lines have names, numbers and fixed texts only. The reason for a failure is left out, because it quotes an engine's error, which can
// contain a password from a command line or from the options of a mount. The line names the command that shows the reason instead.
package journal

import (
	"context"
	"log/slog"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/manager/leader"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// Raft is the part of the raft node that a Journal uses.
type Raft interface {
	// Changed returns a channel that is closed when the membership changes.
	Changed() <-chan struct{}
	// ReadIndex returns once all committed entries are applied.
	ReadIndex(ctx context.Context) error
}

// Store is the part of the store that a Journal uses.
type Store interface {
	Applied() state.Applied
	Root() store.ReadTx
}

// Journal implements leader.Task, for one term. All exported fields are required.
type Journal struct {
	Raft   Raft
	Store  Store
	Logger *slog.Logger

	log     *limitedLog     // nil before the first successful run
	since   uint64          // the revision at which the journal began
	initial map[string]bool // the IDs of the nodes at that revision
	peers   []holdfast.Peer // the members at the last run
}

// Name implements leader.Task.
func (*Journal) Name() string { return "log changes" }

// Kinds implements leader.Task.
func (*Journal) Kinds() []holdfast.Kind {
	return []holdfast.Kind{holdfast.Kind_KIND_NODE, holdfast.Kind_KIND_SERVICE, holdfast.Kind_KIND_RELEASE}
}

// Signal implements leader.Task.
func (j *Journal) Signal() <-chan struct{} { return j.Raft.Changed() }

// Run implements leader.Task.
func (j *Journal) Run(ctx context.Context, c leader.Changes) (again time.Duration, err error) {
	if j.log == nil {
		return 0, j.begin(ctx)
	}
	if c.All {
		j.Logger.Warn("an unknown number of lines was left out of the log, because too many objects changed at once")
	}

	peers := j.Store.Applied().Peers
	j.log.write(memberLines(j.peers, peers))
	j.peers = peers

	for _, change := range c.Objects {
		if j.isNew(change) {
			j.log.write(linesOf(change))
		}
	}
	return j.log.summarizeIfDue(), nil
}

// begin notes the state from which changes are logged.
func (j *Journal) begin(ctx context.Context) error {
	// A manager can be elected before it has applied its log, above all after a restart. Those changes were logged in their own time.
	if err := j.Raft.ReadIndex(ctx); err != nil {
		return err
	}

	tx := j.Store.Root()
	j.since = tx.Revision()
	j.peers = j.Store.Applied().Peers
	j.initial = map[string]bool{}
	for n := range store.Nodes.After(tx, "") {
		j.initial[n.GetID()] = true
	}

	j.log = newLimitedLog(j.Logger)
	context.AfterFunc(ctx, j.log.summarize) // the term may end before the summary is due
	return nil
}

// isNew reports whether a change was made after the journal began. A removal has no revision of its own, and only that of a node is logged.
func (j *Journal) isNew(c state.Change) bool {
	if c.New == nil && j.initial[c.Old.GetID()] {
		return true
	}
	return c.Object().GetMeta().Version.Index > j.since
}

// linesOf returns the lines about the change of an object.
func linesOf(c state.Change) []line {
	switch c.Object().(type) {
	case *api.Node:
		return nodeLines(versions[*api.Node](c))
	case *api.Service:
		return serviceLines(versions[*api.Service](c))
	case *api.Release:
		return releaseLines(versions[*api.Release](c))
	}
	return nil
}

// versions returns an object before and after a change. One of them is nil if the object was created or removed.
func versions[T state.Object](c state.Change) (before, after T) {
	before, _ = c.Old.(T)
	after, _ = c.New.(T)
	return before, after
}
