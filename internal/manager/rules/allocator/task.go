package allocator

import (
	"slices"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/model/errcode"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state/store"
)

// Task completes a task that has got a node: with the endpoint of its service, and with an address in each network. The engine needs an
// address of its own in the same networks. Neither gets any if one is missing.
func (a *Allocator) Task(t *api.Task, s *api.Service) error {
	endpoint, err := a.endpoint(s)
	if earlier := task.ServiceFor(s, t); earlier != s && err == nil {
		// The task gets the addresses and ports that the other tasks with its spec have. It holds them itself.
		s, err = earlier, a.Service(earlier)
		endpoint = s.Endpoint
		delete(a.clear, s.ID)
		defer delete(a.clear, s.ID) // it is about other ports
	}
	if err != nil {
		return err
	}
	if err := a.portsReleased(s, endpoint); err != nil {
		return err
	}
	var networks []*api.NetworkAttachmentConfig
	if len(kinds.IngressPorts(endpoint)) > 0 {
		ingress, err := a.ingress()
		if err != nil {
			return err
		}
		networks = append(networks, &api.NetworkAttachmentConfig{Target: ingress})
	}
	if err := a.place(t, append(networks, networksOf(&s.Spec)...)); err != nil {
		return err
	}
	t.Endpoint = endpoint.Copy()
	return nil
}

// portsReleased fails with errkind.Refused while a task of another service answers at one of the ports. A service can ask for a port as
// soon as the other has given it up, as in Swarm. Tasks that are stopping, or whose node is down, get no new connections.
func (a *Allocator) portsReleased(s *api.Service, e *api.Endpoint) error {
	if a.clear[s.ID] {
		return nil
	}
	for _, p := range e.GetPorts() {
		for _, id := range a.otherTasks(s, portValue(p)) {
			if t := store.Tasks.Get(a.tx, id); task.Live(t) && store.Nodes.Get(a.tx, t.NodeID).GetStatus().State == api.NodeStatus_READY {
				return errkind.New(errkind.Refused, "a task of service %s still publishes port %s", t.ServiceAnnotations.Name, portValue(p))
			}
		}
	}
	a.clear[s.ID] = true
	return nil
}

// Attachment gives addresses to a task that stands for a container of a node, which is not part of a service.
func (a *Allocator) Attachment(t *api.Task) error { return a.place(t, t.Spec.Networks) }

// place takes an address for a task in each network, and for its node where it has none yet.
func (a *Allocator) place(t *api.Task, networks []*api.NetworkAttachmentConfig) error {
	if err := a.room(t.NodeID, networks); err != nil {
		return err
	}
	attachments, err := a.attach(networks)
	if err != nil {
		return err
	}
	var ids []string
	for _, at := range attachments {
		ids = append(ids, at.Network.ID)
	}
	if err := a.Node(t.NodeID, ids); err != nil {
		return err
	}
	t.Networks = attachments
	return nil
}

// room fails unless each network has an address for a task, and one for its node if that has none. Taking an address changes the network,
// so a task that has to wait must take none.
func (a *Allocator) room(nodeID string, networks []*api.NetworkAttachmentConfig) error {
	if len(networks) == 0 {
		return nil
	}
	has := store.Nodes.Get(a.tx, nodeID).GetAttachments()
	for _, c := range networks {
		n, err := a.network(c.Target)
		if err != nil {
			return err
		}
		needed := 0
		if len(c.Addresses) == 0 {
			needed++
		}
		if !slices.ContainsFunc(has, func(at *api.NetworkAttachment) bool { return at.GetNetwork().GetID() == n.ID }) {
			needed++
		}
		if _, err := a.free(n, needed); err != nil {
			return err
		}
	}
	return nil
}

// endpoint returns the endpoint of a service, and completes it if others ran the services when it was written.
func (a *Allocator) endpoint(s *api.Service) (*api.Endpoint, error) {
	if s.Endpoint != nil || s.Spec.Endpoint == nil && len(networksOf(&s.Spec)) == 0 {
		return s.Endpoint, nil
	}
	next := *store.Services.Get(a.tx, s.ID)
	if err := a.Service(&next); err != nil {
		return nil, err
	}
	_, err := store.Services.Update(a.tx, &next)
	return next.Endpoint, err
}

// attach takes an address in each network.
func (a *Allocator) attach(networks []*api.NetworkAttachmentConfig) (all []*api.NetworkAttachment, err error) {
	for _, c := range networks {
		n, err := a.network(c.Target)
		if err != nil {
			return nil, err
		}
		given := &api.NetworkAttachment{Network: short(n), Aliases: c.Aliases, DriverAttachmentOpts: c.DriverAttachmentOpts}
		address := ""
		if len(c.Addresses) > 0 {
			address, err = a.chosen(n, c.Addresses[0])
		} else {
			address, err = a.address(n)
		}
		if err != nil {
			return nil, err
		}
		if address != "" {
			given.Addresses = []string{address}
		}
		all = append(all, given)
	}
	return all, nil
}

// short returns a network as it is in the objects that are attached to it.
func short(n *api.Network) *api.Network {
	n = n.Copy()
	n.Meta, n.LastAddress, n.PendingDelete = api.Meta{}, "", false
	return n
}

// Node gives a node an address in each of the networks, unless it has one. An engine that runs a task needs one of its own in every network
// of the task.
func (a *Allocator) Node(id string, networks []string) error {
	if store.Nodes.Version(a.tx, id) == 0 {
		return errcode.NotFound.New().On(store.Nodes.Noun(), id)
	}
	if len(networks) == 0 {
		return nil
	}
	n := store.Nodes.Get(a.tx, id)
	next := *n
	next.Attachments = slices.Clone(n.Attachments)
	for _, network := range networks {
		if slices.ContainsFunc(n.Attachments, func(a *api.NetworkAttachment) bool { return a.GetNetwork().GetID() == network }) {
			continue
		}
		added, err := a.attach([]*api.NetworkAttachmentConfig{{Target: network}})
		if err != nil {
			return err
		}
		if len(added[0].Addresses) > 0 {
			next.Attachments = append(next.Attachments, added[0])
		}
	}
	if len(next.Attachments) == len(n.Attachments) {
		return nil
	}
	_, err := store.Nodes.Update(a.tx, &next)
	return err
}

// networksOf returns the networks of a service. Those of the spec itself are an older form. Of a network that is listed twice, the first
// entry counts: a container cannot join it again.
func networksOf(s *api.ServiceSpec) (once []*api.NetworkAttachmentConfig) {
	listed := s.Task.Networks
	if len(listed) == 0 {
		listed = s.Networks
	}
	seen := map[string]bool{}
	for _, a := range listed {
		if !seen[a.GetTarget()] {
			seen[a.GetTarget()], once = true, append(once, a)
		}
	}
	return once
}
