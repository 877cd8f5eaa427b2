package upgrade

import (
	"context"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/manager/leader"
	"holdfast/internal/wire/clusterformat"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// settleTime is how long a new leader waits before it goes on without a member, or hands over to one. By then it has heard from all that
// run, and a former leader that has stepped down in order to stop or to be removed is gone.
const settleTime = 2 * time.Second

// Raft is the part of the raft node that Task uses.
type Raft interface {
	leader.Raft
	TransferTo(ctx context.Context, raftID uint64) error
}

// Task is the leader's task that migrates the data and raises the cluster's format. Each term needs a new one.
type Task struct {
	Raft      Raft
	Store     leader.Members
	ClusterID string
	// Reads returns the newest format that a peer can read, or 0 if the peer has not reported it yet.
	Reads  func(raftID uint64) uint32
	Logger *slog.Logger
	// KeepsLeadership is set by the task while the cluster awaits its upgrade, and no member of an earlier release can lead instead.
	KeepsLeadership *atomic.Bool

	began       time.Time // the first run
	hasRecorded bool      // recordVolumes has succeeded in this term
}

// Name implements leader.Task.
func (*Task) Name() string { return "raise the cluster format" }

// Kinds implements leader.Task.
func (*Task) Kinds() []holdfast.Kind { return []holdfast.Kind{holdfast.Kind_KIND_CLUSTER} }

// Signal implements leader.Task.
func (t *Task) Signal() <-chan struct{} { return t.Raft.Changed() }

// Run implements leader.Task.
func (t *Task) Run(ctx context.Context, _ leader.Changes) (again time.Duration, err error) {
	c := store.Clusters.Get(t.Store.Root(), t.ClusterID)
	if c == nil || t.hasRecorded {
		return 0, nil
	}
	if c.Format >= clusterformat.Newest {
		err := recordVolumes(asLeader(ctx, "the upgrade records the local volumes"), t.Store)
		t.hasRecorded = err == nil
		return 0, err
	}
	if t.began.IsZero() {
		t.began = time.Now()
	}
	others, err := t.survey(ctx)
	if err != nil {
		return 0, err
	}

	if IsAwaited(c) {
		return t.migrateOrHandOver(ctx, c, others)
	}
	// A member that is unreachable may come back with the last release.
	if c.Spec.HoldFormat || others.unreachable || others.leastFormat < clusterformat.Newest {
		return 0, nil
	}
	return 0, t.raise(ctx, c, clusterformat.Newest)
}

// migrateOrHandOver ends the wait of a cluster whose format this build cannot run, if anybody can.
func (t *Task) migrateOrHandOver(ctx context.Context, c *api.Cluster, others members) (again time.Duration, err error) {
	mayMigrate := !c.Spec.HoldFormat && others.leastFormat >= clusterformat.Oldest
	needsAllReports := !mayMigrate || others.unreachable
	if left := settleTime - time.Since(t.began); left > 0 && needsAllReports {
		return left, nil
	}

	t.KeepsLeadership.Store(others.earlierVoter == nil)
	switch {
	case mayMigrate:
		return 0, t.raise(ctx, c, clusterformat.Oldest)
	case others.earlierVoter != nil:
		t.Logger.Info("leaving the leadership to a manager that is not upgraded yet", "to", others.earlierVoter.Hostname, "format", c.Format)
		return 0, t.Raft.TransferTo(ctx, others.earlierVoter.RaftID)
	}
	t.Logger.Warn(Admit(c, state.Request{}, nil, false).Error())
	return 0, nil
}

// members describes the members besides the leader.
type members struct {
	unreachable  bool           // at least one is
	leastFormat  uint32         // the newest format that all reachable ones can read
	earlierVoter *holdfast.Peer // a reachable voter that runs an earlier release, or nil
}

func (t *Task) survey(ctx context.Context) (members, error) {
	status, err := t.Raft.Status(ctx)
	if err != nil {
		return members{}, err
	}

	found := members{leastFormat: clusterformat.Newest}
	for _, p := range t.Store.Applied().Peers {
		if p.RaftID == status.RaftID {
			continue
		}
		if !status.Reachable(p.RaftID) {
			found.unreachable = true
			continue
		}

		reads := t.Reads(p.RaftID)
		found.leastFormat = min(found.leastFormat, reads)
		if reads > 0 && reads < clusterformat.Newest && !p.Learner {
			found.earlierVoter = &p
		}
	}
	return found, nil
}

// raise carries out the steps that a cluster needs, and then gives it a format.
func (t *Task) raise(ctx context.Context, from *api.Cluster, to uint32) error {
	for _, s := range steps() {
		if from.Format >= s.before {
			continue
		}
		if err := s.run(asLeader(ctx, "the upgrade stores "+s.what), t.Store); err != nil {
			return fmt.Errorf("store %s: %w", s.what, err)
		}
	}

	result, err := t.Store.Update(asLeader(ctx, "the managers support the new cluster format"), func(tx *store.Tx) error {
		c := store.Clusters.Get(tx, t.ClusterID).Copy()
		if c.Spec.HoldFormat || c.Format >= to {
			return nil
		}
		tx.PrecedeUpgrade()
		c.Format = to
		_, err := store.Clusters.Update(tx, c)
		return err
	})
	if len(result.IDs) > 0 {
		t.Logger.Info("raised the cluster format", "format", to)
	}
	return err
}

// asLeader returns a context whose writes the history shows as the leader's, with a message.
func asLeader(ctx context.Context, message string) context.Context {
	return state.WithRequest(ctx, state.Request{Caller: leader.Caller, Message: message})
}
