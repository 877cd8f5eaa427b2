package command

import (
	"context"
	"os"
	"slices"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/errkind"
	"holdfast/internal/model/kinds"
	"holdfast/internal/wire"
)

// ResolveOrSelf is Resolve, except that the node "self" is the one with this machine's hostname. If no node has it, the hostname of the
// manager that answers is used. If both a manager and an engine have the hostname, role decides.
func ResolveOrSelf(ctx context.Context, c *client.Client, k *kinds.Kind, arg string, role api.NodeRole) (kinds.Object, error) {
	if arg != "self" || k.Number != holdfast.Kind_KIND_NODE {
		return Resolve(ctx, c, k, arg)
	}
	hostname, err := os.Hostname()
	if err != nil {
		return nil, err
	}
	node, errOwn := resolveHostname(ctx, c, hostname, role)
	if !errkind.Is(errOwn, errkind.NotFound) {
		return node, errOwn
	}

	_, answering, err := LocalMembers(ctx, c)
	switch {
	case err != nil:
		return nil, err
	case answering == nil:
		return nil, errOwn
	case role == api.NodeRole_MANAGER: // several managers may have the same hostname
		return Resolve(ctx, c, k, answering.NodeID)
	}
	return resolveHostname(ctx, c, answering.Hostname, role)
}

// resolveHostname returns the node with a hostname, and prefers the one with a role.
func resolveHostname(ctx context.Context, c *client.Client, hostname string, role api.NodeRole) (kinds.Object, error) {
	request := &holdfast.ListRequest{Selector: holdfast.Selector{Names: []string{hostname}, Roles: []api.NodeRole{role}}}
	found, err := client.Collect(Find(ctx, c, kinds.Node(), request))
	switch {
	case err != nil:
		return nil, err
	case len(found) == 1:
		return found[0], nil
	}
	return Resolve(ctx, c, kinds.Node(), hostname)
}

// selfAmongManagers returns a function that reports whether a node is that of a manager with this machine's hostname or, if there is no
// such manager, of the manager that answers.
func selfAmongManagers(ctx context.Context, c *client.Client) (func(*api.Node) bool, error) {
	hostname, err := os.Hostname()
	if err != nil {
		return nil, err
	}
	members, self, err := LocalMembers(ctx, c)
	if err != nil {
		return nil, err
	}
	if i := slices.IndexFunc(members, func(m *holdfast.Member) bool { return m.Hostname == hostname }); i >= 0 {
		self = members[i]
	}

	return func(n *api.Node) bool {
		hasOwnHostname := n.ManagerStatus != nil && n.Description.GetHostname() == hostname // at a past revision, it may be a former member
		return hasOwnHostname || n.ID == self.GetNodeID()
	}, nil
}

// LocalMembers returns the members, and the one that has answered. That is nil if it does not list itself as a member.
func LocalMembers(ctx context.Context, c *client.Client) (members []*holdfast.Member, answering *holdfast.Member, _ error) {
	var trailer metadata.MD
	r, err := c.Cluster().Members(client.ReadLocal(ctx), &holdfast.MembersRequest{}, grpc.Trailer(&trailer))
	if err != nil {
		return nil, nil, err
	}
	for _, m := range r.Members {
		if slices.Contains(trailer.Get(wire.Node), m.NodeID) {
			answering = m
		}
	}
	return r.Members, answering, nil
}
