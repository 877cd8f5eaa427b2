package call

import (
	"context"

	"holdfast/errkind"
	"holdfast/internal/wire"
	"holdfast/manager/state/raft"
	"holdfast/manager/state/store"
)

// Reader returns views of the store that are as fresh as the caller asked for.
type Reader struct {
	Node  *raft.Node
	Store *store.MemoryStore
}

// Read returns a view. It blocks until the view is as fresh as the call's Read header demands, or ctx ends.
func (r Reader) Read(ctx context.Context) (store.ReadTx, error) {
	fresh, err := wire.ParseFreshness(wire.Incoming(ctx, wire.Read))
	if err != nil {
		return nil, err
	}
	switch fresh.Mode {
	case wire.Local:
		return r.Store.Root(), nil
	case wire.Min:
		err = r.awaitRevision(ctx, fresh.Revision)
	case wire.At:
		return r.at(ctx, fresh.Revision)
	case wire.Linearizable:
		err = r.Node.ReadIndex(ctx)
	}
	if err != nil {
		return nil, err
	}
	return r.Store.Root(), nil
}

func (r Reader) awaitRevision(ctx context.Context, revision uint64) error {
	isReached := func() bool { return r.Store.Root().Revision() >= revision }
	err := r.Node.WaitFor(ctx, func() bool { return isReached() || r.Node.Behind() })
	if err == nil && !isReached() {
		return raft.ErrBehind()
	}
	return err
}

// at returns the state at a revision. It catches up with the leader first, because the revision or a compaction may have been
// acknowledged before this manager has applied it.
//
// Without a leader, it answers from the history that this manager has. The state at a revision is the same on all managers, and
// operators need the history most when the cluster has lost its quorum.
func (r Reader) at(ctx context.Context, revision uint64) (store.ReadTx, error) {
	err := r.Node.ReadIndex(ctx)
	isLeaderless := errkind.Is(err, errkind.NoLeader) && r.Node.Leader() == 0
	if err == nil || isLeaderless && revision <= r.Store.Root().Revision() {
		return r.Store.At(revision)
	}
	return nil, err
}
