package kinds

import (
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/internal/cli/display"
)

// FieldHeld is the field with what only one object can have: addresses in networks, and the IDs of VXLANs.
const FieldHeld = "held"

// FieldEndpoint is the field with what tasks share with their service: its virtual IPs, and the ports that it publishes through the
// ingress network. Engines use them for as long as a task lasts, whatever becomes of the service.
const FieldEndpoint = "endpoint"

// VXLANs is the option of an overlay network that lists the IDs of its VXLANs, one for each subnet, with commas.
const VXLANs = "com.docker.network.driver.overlay.vxlanid_list"

func held[T Typed[T]](values func(T) []string) Field[T] {
	return Field[T]{Name: FieldHeld, Values: values, Unique: true}
}

// HeldAddress returns the value of the field held for an address in a network. The address may have a prefix length, as in 10.0.1.5/24.
func HeldAddress(networkID, address string) string {
	ip, _, _ := strings.Cut(address, "/")
	return networkID + "/" + ip
}

// HeldVXLAN returns the value of the field held for the ID of a VXLAN.
func HeldVXLAN(id string) string { return "vxlan/" + id }

// heldByTask returns the addresses of a task, which are free once it has ended.
func heldByTask(t *api.Task) []string {
	if t.Status.State > api.TaskState_RUNNING {
		return nil
	}
	return attached(t.Networks)
}

// endpointOfTask returns the values of FieldEndpoint. A task without AssignedAt is not in this index. That must not change, because
// the replay of a log must find the keys that were stored with each task.
func endpointOfTask(t *api.Task) []string {
	if t.AssignedAt == nil || t.Status.State > api.TaskState_RUNNING {
		return nil
	}
	all := virtualIPs(t.Endpoint)
	for _, p := range IngressPorts(t.Endpoint) {
		all = append(all, display.Port(p.Protocol, p.PublishedPort))
	}
	return unique(len(all), func(i int) string { return all[i] })
}

// IngressPorts returns the ports of an endpoint that all nodes publish.
func IngressPorts(e *api.Endpoint) (all []*api.PortConfig) {
	for _, p := range e.GetPorts() {
		if p != nil && p.PublishMode == api.PortConfig_INGRESS {
			all = append(all, p)
		}
	}
	return all
}

func heldByNode(n *api.Node) []string { return attached(n.Attachments) }

func attached(networks []*api.NetworkAttachment) (all []string) {
	for _, a := range networks {
		for _, address := range a.GetAddresses() {
			all = append(all, HeldAddress(a.Network.GetID(), address))
		}
	}
	return all
}

func heldByService(s *api.Service) []string { return virtualIPs(s.Endpoint) }

func virtualIPs(e *api.Endpoint) (all []string) {
	for _, ip := range e.GetVirtualIPs() {
		if ip.GetAddr() != "" {
			all = append(all, HeldAddress(ip.NetworkID, ip.Addr))
		}
	}
	return all
}

func heldByNetwork(n *api.Network) (all []string) {
	for _, c := range n.IPAM.GetConfigs() {
		if c.GetGateway() != "" {
			all = append(all, HeldAddress(n.ID, c.Gateway))
		}
		for _, address := range c.GetReserved() {
			all = append(all, HeldAddress(n.ID, address))
		}
	}
	for _, id := range VXLANsOf(n) {
		all = append(all, HeldVXLAN(id))
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// VXLANsOf returns the IDs of a network's VXLANs.
func VXLANsOf(n *api.Network) []string {
	if list := n.DriverState.GetOptions()[VXLANs]; list != "" {
		return strings.Split(list, ",")
	}
	return nil
}
