package handback

import (
	"context"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/manager/leader"
	"holdfast/internal/model/clusterstate"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// State is the state of a hand-back, as the cluster object stores it.
type State string

// The states of a hand-back.
const (
	// None is the state of a cluster that is not being handed back.
	None State = ""
	// Announcing means that workers learn the addresses of the manager engines. It ends by itself unless a call goes on to commit.
	Announcing State = "announcing"
	// Committed means that the cluster takes no writes, and that the engines get its state. It can be repeated and aborted.
	Committed State = "committed"
	// Found means that the engines have got a state from another directory or a backup. The cluster takes no writes.
	Found State = "found"
)

// StateOf returns the state of a cluster's hand-back. c may be nil.
func StateOf(c *api.Cluster) State {
	switch h := c.GetHandBack(); {
	case h == nil:
		return None
	case h.Index == 0:
		return Announcing
	case h.Term == 0:
		return Found
	}
	return Committed
}

// Name implements leader.Task.
func (*Server) Name() string { return "end an interrupted hand-back" }

// Kinds implements leader.Task.
func (*Server) Kinds() []holdfast.Kind { return []holdfast.Kind{holdfast.Kind_KIND_CLUSTER} }

// Signal implements leader.Task.
func (*Server) Signal() <-chan struct{} { return nil }

// Run implements leader.Task. It ends an announcement that no call continues, so that the workers learn the managers' addresses again.
func (s *Server) Run(ctx context.Context, _ leader.Changes) (again time.Duration, err error) {
	if StateOf(store.Clusters.Get(s.Store.Root(), s.ClusterID)) != Announcing {
		return 0, nil
	}
	if !s.busy.TryLock() {
		return returnPoll, nil
	}
	defer s.busy.Unlock()
	return 0, s.set(ctx, "the hand-back was interrupted", func(c *api.Cluster) {
		if StateOf(c) == Announcing {
			c.HandBack = nil
		}
	})
}

// DockerLeads ends all writes, because the engine of a node is in a swarm that has this cluster's state. Docker would never see them.
func (s *Server) DockerLeads(ctx context.Context, nodeID string) error {
	return s.set(ctx, "node "+nodeID+" shows that Docker leads the swarm", func(c *api.Cluster) {
		if !clusterstate.IsHandedBack(c) {
			c.HandBack = &api.HandBack{Index: 1}
		}
	})
}

// set changes the cluster object in the leader's name.
func (s *Server) set(ctx context.Context, why string, change func(*api.Cluster)) error {
	_, err := s.Store.Update(state.WithRequest(ctx, state.Request{Caller: leader.Caller, Message: why}), func(tx *store.Tx) error {
		old := store.Clusters.Get(tx, s.ClusterID)
		c := old.Copy()
		change(c)
		if c.Equal(old) {
			return nil
		}
		_, err := store.Clusters.Update(tx, c)
		return err
	})
	return err
}
