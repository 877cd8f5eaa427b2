package controlapi

import (
	"context"
	"errors"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/manager/rules"
	"holdfast/internal/manager/server/query"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// GetNode returns a node.
func (s *Server) GetNode(ctx context.Context, req *api.GetNodeRequest) (*api.GetNodeResponse, error) {
	o, err := get(ctx, s, store.Nodes, req.NodeID)
	if err != nil {
		return nil, err
	}
	return &api.GetNodeResponse{Node: o}, nil
}

// UpdateNode replaces the spec of a node, and the address of a manager engine if the request has one.
func (s *Server) UpdateNode(ctx context.Context, req *api.UpdateNodeRequest) (*api.UpdateNodeResponse, error) {
	o, err := write(ctx, s, store.Nodes, func(tx *store.Tx) (*api.Node, error) {
		n, err := rules.UpdateNode(tx, req.NodeID, req.NodeVersion, req.Spec)
		if err != nil || req.ManagerEngineAddr == "" {
			return n, err
		}
		return rules.MoveEngine(tx, req.NodeID, req.ManagerEngineAddr)
	})
	if err != nil {
		return nil, err
	}
	return &api.UpdateNodeResponse{Node: o}, nil
}

// RemoveNode removes a node and orphans its unfinished tasks. If there are too many tasks for one transaction, it
// first ends them in several others. Those have no request ID, so that a retry continues with the remaining tasks,
// and the outcome of the request is that of the removal.
func (s *Server) RemoveNode(ctx context.Context, req *api.RemoveNodeRequest) (*api.RemoveNodeResponse, error) {
	by := state.RequestFrom(ctx)
	withoutID := state.WithRequest(ctx, state.Request{Caller: by.Caller, Message: by.Message})
	for begun := false; ; begun = true {
		_, err := s.store.Update(ctx, func(tx *store.Tx) error {
			_, err := rules.RemoveNode(tx, req.NodeID, req.Force)
			return err
		})
		if err == nil {
			return &api.RemoveNodeResponse{}, nil
		}
		if errors.Is(err, rules.ErrManyTasks) {
			_, err = s.store.Update(withoutID, func(tx *store.Tx) error { return rules.EmptyNode(tx, req.NodeID, req.Force) })
		}
		if begun && errkind.Is(err, errkind.NoLeader) { // NoLeader would mean that nothing was done
			err = (&errkind.Error{
				Kind: errkind.UnknownOutcome, Msg: "is drained, but not removed yet: " + err.Error(), Err: err,
				Hint: "repeat the removal to end the node's remaining tasks",
			}).On(store.Nodes.Noun(), req.NodeID)
		}
		if err != nil {
			return nil, err
		}
	}
}

// ListNodes returns nodes in the order of their IDs. The labels filter matches the labels of a node's engine,
// node_labels those of its spec, and roles the observed role.
func (s *Server) ListNodes(ctx context.Context, req *api.ListNodesRequest) (*api.ListNodesResponse, error) {
	asked := selector(req.Filters)
	asked.Labels = req.Filters.GetNodeLabels()
	asked.Roles, asked.Memberships = req.Filters.GetRoles(), req.Filters.GetMemberships()
	f, err := query.Select(store.Nodes.AnyTable, "filters", asked)
	if err != nil {
		return nil, err
	}
	p, err := list(ctx, s, req, f, func(_ store.ReadTx, n *api.Node) bool {
		return query.HasLabels(n.Description.GetEngine().GetLabels(), req.Filters.GetLabels())
	})
	if err != nil {
		return nil, err
	}
	return &api.ListNodesResponse{Nodes: p.objects, Continue: p.next, Remaining: p.remaining}, nil
}
