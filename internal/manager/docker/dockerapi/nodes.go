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
	"holdfast/internal/manager/docker/dockerview"
	"holdfast/internal/model/convert"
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
	show, view, err := s.showNode(ctx, q)
	if err != nil {
		return err
	}
	return replyList(q, only(s.client.Nodes(client.ReadLocal(ctx), asked), func(n *api.Node) bool { return !view.Hides(n) }), show)
}

func (s *Server) inspectNode(ctx context.Context, q *request) error {
	show, _, err := s.showNode(ctx, q)
	if err != nil {
		return err
	}
	return inspect(s, show)(client.ReadLocal(ctx), q)
}

// machineView returns which managers are shown as the manager engine on their machine, and the nodes of all managers.
func (s *Server) machineView(ctx context.Context) (dockerview.Machines, []*api.Node, error) {
	managers, err := client.Collect(s.client.Nodes(ctx, &api.ListNodesRequest_Filters{Roles: []api.NodeRole{api.NodeRole_MANAGER}}))
	return dockerview.MachinesOf(managers), managers, err
}

// showNode returns the function that converts nodes. Tools ask the node "self" about its machine, so a manager beside a plain worker shows
// what that reports.
func (s *Server) showNode(ctx context.Context, q *request) (func(*api.Node) swarm.Node, dockerview.Machines, error) {
	c, err := s.cluster(ctx, q)
	if err != nil {
		return nil, dockerview.Machines{}, err
	}
	ctx = client.ReadLocal(ctx)
	view, managers, err := s.machineView(ctx)
	if err != nil {
		return nil, view, err
	}
	var hostnames []string
	workers := map[string]swarm.NodeDescription{}
	for _, n := range managers {
		if n.ManagerStatus != nil {
			hostnames = append(hostnames, n.Description.GetHostname())
		}
	}
	for n, err := range s.engines(ctx, hostnames...) {
		if err != nil {
			return nil, view, err
		}
		if n.Status.State != api.NodeStatus_DOWN {
			workers[n.Description.Hostname] = convert.Node(n, c).Description
		}
	}
	return func(n *api.Node) swarm.Node {
		n = view.Show(n)
		out := convert.Node(n, c)
		if worker, ok := workers[out.Description.Hostname]; ok && n.ManagerStatus != nil && n.ManagerEngine == nil {
			out.Description = worker
		}
		if !q.state.HasLeader {
			forgetHealth(&out)
		}
		return out
	}, view, nil
}

// forgetHealth shows a node's status as unknown. Only a leader records it, so without one a dead node would stay ready.
func forgetHealth(n *swarm.Node) {
	n.Status.State, n.Status.Message = swarm.NodeStateUnknown, "this manager has no leader, so it does not know the status of the node"
	if m := n.ManagerStatus; m != nil {
		m.Leader, m.Reachability = false, swarm.ReachabilityUnknown
	}
}

// resolveMachine returns the node that a name means to Docker's clients.
func (s *Server) resolveMachine(ctx context.Context, name string) (*api.Node, error) {
	n, err := resolve[*api.Node](ctx, s, name)
	if err != nil || n.ManagerStatus == nil {
		return n, err
	}
	view, _, err := s.machineView(ctx)
	if err != nil {
		return nil, err
	}
	return resolve[*api.Node](ctx, s, view.ID(n.ID))
}

func (s *Server) updateNode(ctx context.Context, q *request) error {
	var in swarm.NodeSpec
	version, err := q.decodeUpdate("node", &in)
	if err != nil {
		return err
	}
	old, err := s.resolveMachine(ctx, q.name)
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
