package upgrade_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/manager/leader"
	"holdfast/internal/manager/upgrade"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state"
	"holdfast/manager/state/raft"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

// peer describes a member besides the leader.
type peer struct {
	reads             uint32
	isAway, isLearner bool
}

// cluster is a store behind the gate, with the Raft group of its leader.
type cluster struct {
	*store.MemoryStore
	t        *testing.T
	peers    []peer // their Raft IDs begin at 2
	handedTo uint64
}

func newCluster(t *testing.T, c api.Cluster, peers ...peer) *cluster {
	made := &cluster{t: t, peers: peers}
	l := storetest.NewLoop(t, store.Options{ClusterID: "c", Clock: time.Now, AdmitRequest: func(r state.Request, changes []state.Change,
	) error {
		return upgrade.Admit(store.ClusterOf(made.Root()), r, changes, false)
	}})
	made.MemoryStore = l.Store

	l.ChangePeer(t, state.AddVoter, holdfast.Peer{RaftID: 1, NodeID: "m1"})
	for i, p := range peers {
		change := state.AddVoter
		if p.isLearner {
			change = state.AddLearner
		}
		l.ChangePeer(t, change, holdfast.Peer{RaftID: uint64(i + 2), NodeID: fmt.Sprint("m", i+2), Learner: p.isLearner})
	}

	c.ID = "c"
	add(made, store.Clusters, &c)
	return made
}

// add stores objects as an earlier release has.
func add[T kinds.Typed[T]](c *cluster, table *store.Table[T], objects ...T) {
	c.t.Helper()
	for part := range slices.Chunk(objects, store.MaxOperations) {
		_, err := c.Update(c.t.Context(), func(tx *store.Tx) (err error) {
			tx.PrecedeUpgrade()
			for _, o := range part {
				_, errCreate := table.Create(tx, o)
				err = errors.Join(err, errCreate)
			}
			return err
		})
		if err != nil {
			c.t.Fatal(err)
		}
	}
}

func (*cluster) Changed() <-chan struct{} { return nil }

func (c *cluster) Status(context.Context) (raft.Status, error) {
	status := raft.Status{RaftID: 1, Leader: 1, Leading: true}
	for i, p := range c.peers {
		status.Followers = append(status.Followers, raft.Progress{RaftID: uint64(i + 2), Reachable: !p.isAway})
	}
	return status, nil
}

func (c *cluster) TransferTo(_ context.Context, raftID uint64) error {
	c.handedTo = raftID
	return nil
}

// lead runs a term of some length, in which the task writes through a store.
func (c *cluster) lead(s leader.Members, length time.Duration) {
	ctx, end := context.WithTimeout(c.t.Context(), length)
	defer end()

	logger := slog.New(slog.DiscardHandler)
	reads := func(raftID uint64) uint32 { return c.peers[raftID-2].reads }
	task := &upgrade.Task{Raft: c, Store: s, ClusterID: "c", Reads: reads, Logger: logger, KeepsLeadership: new(atomic.Bool)}
	leader.Run(ctx, c, logger, task)
}
