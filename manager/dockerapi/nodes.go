package dockerapi

import (
	"context"
	"net/http"

	"github.com/moby/moby/api/types/swarm"

	"holdfast/api"
	"holdfast/client"
	"holdfast/manager/dockerapi/convert"
)

func (s *Server) listNodes(ctx context.Context, q *request) error {
	f, err := q.filters("name", "id", "label", "node.label", "role", "membership")
	if err != nil {
		return err
	}
	asked := &api.ListNodesRequest_Filters{NamePrefixes: f["name"], IDPrefixes: f["id"], Labels: f.labels("label"), NodeLabels: f.labels("node.label")}
	if asked.Roles, err = enums[api.NodeRole](f, "role", api.NodeRole_value); err != nil {
		return err
	}
	if asked.Memberships, err = enums[api.NodeSpec_Membership](f, "membership", api.NodeSpec_Membership_value); err != nil {
		return err
	}
	c, err := s.cluster(ctx, q)
	if err != nil {
		return err
	}
	return replyList(q, s.client.Nodes(client.ReadLocal(ctx), asked), func(n *api.Node) swarm.Node { return convert.Node(n, c) })
}

func (s *Server) inspectNode(ctx context.Context, q *request) error {
	c, err := s.cluster(ctx, q)
	if err != nil {
		return err
	}
	return inspect(s, func(n *api.Node) swarm.Node { return convert.Node(n, c) })(client.ReadLocal(ctx), q)
}

func (s *Server) updateNode(ctx context.Context, q *request) error {
	var in swarm.NodeSpec
	version, err := q.decodeUpdate("node", &in)
	if err != nil {
		return err
	}
	old, err := resolve[*api.Node](ctx, s, q.name)
	if err != nil {
		return err
	}
	spec, err := convert.NodeSpec(&in, &old.Spec)
	if err == nil {
		_, err = s.client.Control().UpdateNode(ctx, &api.UpdateNodeRequest{NodeID: old.ID, NodeVersion: version, Spec: spec})
	}
	return q.done(http.StatusOK, err)
}

func (s *Server) removeNode(ctx context.Context, q *request) error {
	o, err := resolve[*api.Node](ctx, s, q.name)
	if err == nil {
		_, err = s.client.Control().RemoveNode(ctx, &api.RemoveNodeRequest{NodeID: o.ID, Force: q.flag("force")})
	}
	return q.done(http.StatusOK, err)
}
