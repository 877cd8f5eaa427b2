package handback

import (
	"context"
	"errors"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/docker/managerengine"
	"holdfast/manager/state/store"
)

// Abort implements holdfast.HandBacksServer.
func (s *Server) Abort(ctx context.Context, r *holdfast.AbortHandBackRequest) (_ *holdfast.AbortHandBackResponse, err error) {
	s.busy.Lock() // no snapshot of this manager is on its way while the engines are asked
	defer s.busy.Unlock()
	tx := s.Store.Root()
	if StateOf(store.Clusters.Get(tx, s.ClusterID)) == None {
		return nil, errkind.New(errkind.Refused, "this cluster is not being handed back")
	}
	g, err := managerengine.GroupOf(tx, s.Keys)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, g.Close()) }()
	lost, err := checkAbort(ctx, g, r.Force)
	if err != nil {
		return nil, err
	}
	if !r.DryRun {
		_, err = s.Store.Update(ctx, func(tx *store.Tx) error { return abort(tx, s.ClusterID, lost) })
	}
	return &holdfast.AbortHandBackResponse{Demoted: lost.Names()}, err
}

// checkAbort returns the engines that do not show that they still have a feed's state. It fails if there are any, unless force is true.
func checkAbort(ctx context.Context, g managerengine.Group, force bool) (lost managerengine.Group, err error) {
	unreachable := g.Look(ctx)
	taken := g.Only(func(e *managerengine.Engine) bool { return e.Unreachable == nil && e.IsDockers() })
	switch {
	case force:
	case len(taken) > 0:
		return nil, errkind.New(errkind.Refused, "these engines have accepted the hand-back, so Docker may already lead the swarm: %s",
			strings.Join(taken.Names(), ", ")).
			WithHint("finish the hand-back, or add --force to abandon these engines and all changes that were made through them")
	case unreachable != nil:
		return nil, errkind.New(errkind.Refused, "cannot verify that no engine has accepted the hand-back: %v", unreachable).
			WithHint("start the unreachable engines, or add --force to abandon them")
	}
	return g.Only(func(e *managerengine.Engine) bool { return e.Unreachable != nil || e.IsDockers() }), nil
}

// abort ends the hand-back. It demotes the lost engines, since finding one of them in Docker's swarm would end all writes again.
func abort(tx *store.Tx, clusterID string, lost managerengine.Group) error {
	tx.PrecedeUpgrade() // a cluster that is handed back cannot be upgraded
	for _, e := range lost {
		n := store.Nodes.Get(tx, e.NodeID).Copy()
		if n == nil {
			continue
		}
		// Without a Raft ID, the engine gets no messages. They could not reach it, or would disturb its swarm.
		n.Role, n.Spec.DesiredRole, n.ManagerEngine.RaftID = api.NodeRole_WORKER, api.NodeRole_WORKER, 0
		if _, err := store.Nodes.Update(tx, n); err != nil {
			return err
		}
	}
	c := store.Clusters.Get(tx, clusterID).Copy()
	c.HandBack = nil
	_, err := store.Clusters.Update(tx, c)
	return err
}
