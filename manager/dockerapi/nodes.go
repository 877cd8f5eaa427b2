package dockerapi

import (
	"context"
	"iter"
	"maps"
	"net/http"

	"github.com/moby/moby/api/types/swarm"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/manager/dockerapi/convert"
)

func (s *Server) listNodes(ctx context.Context, q *request) error {
	f, err := q.filters("name", "id", "label", "node.label", "role", "membership")
	if err != nil {
		return err
	}
	asked := &api.ListNodesRequest_Filters{
		NamePrefixes: f["name"], IDPrefixes: f["id"], Labels: f.Labels("label"), NodeLabels: f.Labels("node.label"),
	}
	if asked.Roles, err = enums[api.NodeRole](f, "role", api.NodeRole_value); err != nil {
		return err
	}
	if asked.Memberships, err = enums[api.NodeSpec_Membership](f, "membership", api.NodeSpec_Membership_value); err != nil {
		return err
	}
	show, err := s.showNode(ctx, q)
	if err != nil {
		return err
	}
	return replyList(q, s.client.Nodes(client.ReadLocal(ctx), asked), show)
}

func (s *Server) inspectNode(ctx context.Context, q *request) error {
	show, err := s.showNode(ctx, q)
	if err != nil {
		return err
	}
	return inspect(s, show)(client.ReadLocal(ctx), q)
}

// showNode returns the function that converts nodes. Tools ask the node "self" about its machine, so a manager shows what the engine with its hostname reports.
func (s *Server) showNode(ctx context.Context, q *request) (func(*api.Node) swarm.Node, error) {
	c, err := s.cluster(ctx, q)
	if err != nil {
		return nil, err
	}
	ctx = client.ReadLocal(ctx)
	members, err := s.client.Cluster().Members(ctx, &holdfast.MembersRequest{})
	if err != nil {
		return nil, err
	}
	var hostnames []string
	machines := map[string]swarm.NodeDescription{}
	for _, m := range members.Members {
		hostnames = append(hostnames, m.Hostname)
	}
	for n, err := range s.engines(ctx, hostnames...) {
		if err != nil {
			return nil, err
		}
		if n.Status.State != api.NodeStatus_DOWN {
			machines[n.Description.Hostname] = convert.Node(n, c).Description
		}
	}
	return func(n *api.Node) swarm.Node {
		out := convert.Node(n, c)
		if machine, ok := machines[out.Description.Hostname]; ok && n.ManagerStatus != nil {
			out.Description = machine
		}
		return out
	}, nil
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
	if err != nil {
		return err
	}
	changed := []*api.Node{{ID: old.ID, Meta: api.Meta{Version: *version}, Spec: *spec}}
	if old.ManagerStatus != nil { // scripts label or drain the node that docker info names, and mean its machine
		for n, err := range s.engines(ctx, old.Description.GetHostname()) {
			if err != nil {
				return err
			}
			repeat(&old.Spec, spec, &n.Spec)
			changed = append(changed, n)
		}
	}
	var operations []*holdfast.Operation
	for _, n := range changed {
		operations = append(operations, &holdfast.Operation{Op: &holdfast.Operation_Update{Update: &holdfast.Update{Object: wrap(n), SpecOnly: true}}})
	}
	return q.done(http.StatusOK, s.write(ctx, operations...))
}

// engines returns the nodes of the engines that have one of the hostnames.
func (s *Server) engines(ctx context.Context, hostnames ...string) iter.Seq2[*api.Node, error] {
	return only(s.client.Nodes(ctx, &api.ListNodesRequest_Filters{Names: hostnames}), func(n *api.Node) bool {
		return n.ManagerStatus == nil && n.Description.GetEngine() != nil
	})
}

// repeat makes the changes of labels and availability between two specs to a third one.
func repeat(was, now, other *api.NodeSpec) {
	if now.Availability != was.Availability {
		other.Availability = now.Availability
	}
	labels := map[string]string{}
	maps.Copy(labels, other.Annotations.Labels)
	for key := range was.Annotations.Labels {
		if _, kept := now.Annotations.Labels[key]; !kept {
			delete(labels, key)
		}
	}
	for key, value := range now.Annotations.Labels {
		if before, had := was.Annotations.Labels[key]; !had || before != value {
			labels[key] = value
		}
	}
	other.Annotations.Labels = labels
}

func (s *Server) removeNode(ctx context.Context, q *request) error {
	o, err := s.client.ResolveToRemove(ctx, holdfast.Kind_KIND_NODE, q.name)
	if err == nil {
		_, err = s.client.Control().RemoveNode(ctx, &api.RemoveNodeRequest{NodeID: o.GetNode().GetID(), Force: q.flag("force")})
	}
	return q.done(http.StatusOK, err)
}
