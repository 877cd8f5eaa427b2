package rules

import (
	"fmt"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/cli/display"
	"holdfast/internal/manager/rules/validate"
	"holdfast/internal/model/errcode"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state/store"
)

const maxPort = 65535

// port is a published port. The number 0 lets the cluster choose a port, so it never conflicts.
type port struct {
	protocol api.PortConfig_Protocol
	number   uint32
}

func publishedPort(p *api.PortConfig) port { return port{p.Protocol, p.PublishedPort} }

// String returns a text such as "80/tcp".
func (p port) String() string {
	return fmt.Sprintf("%d/%s", p.number, strings.ToLower(p.protocol.String()))
}

// checkEndpoint checks an endpoint without looking at other services.
func checkEndpoint(at string, e *api.EndpointSpec) error {
	if e == nil {
		return nil
	}
	if err := validate.Enum(at+".mode", e.Mode, api.EndpointSpec_ResolutionMode_name); err != nil {
		return err
	}
	if len(e.Ports) > kinds.MaxPorts {
		return errkind.Field(at+".ports", "has %d ports, the limit is %d", len(e.Ports), kinds.MaxPorts).
			WithHint("to expose more ports, attach the service to the host network")
	}
	seen := map[port]bool{}
	for i, p := range e.Ports {
		at := fmt.Sprintf("%s.ports[%d]", at, i)
		if err := checkPort(at, p); err != nil {
			return err
		}
		if e.Mode == api.EndpointSpec_DNSRR && p.PublishMode == api.PortConfig_INGRESS {
			return errcode.IngressWithDNSRR.At(at + ".publish_mode").
				WithHint("publish it in host mode, or use vip mode")
		}
		taken := publishedPort(p)
		if taken.number == 0 {
			continue
		}
		if seen[taken] {
			return errcode.PublishedTwice.At(at+".published_port", taken)
		}
		seen[taken] = true
	}
	return nil
}

func checkPort(at string, p *api.PortConfig) error {
	switch {
	case p.GetTargetPort() == 0:
		return errcode.Empty.At(at + ".target_port")
	case p.TargetPort > maxPort:
		return errkind.Field(at+".target_port", "is %d, must be at most 65535", p.TargetPort)
	case p.PublishedPort > maxPort:
		return errkind.Field(at+".published_port", "is %d, must be at most 65535", p.PublishedPort)
	}
	if err := validate.Enum(at+".protocol", p.Protocol, api.PortConfig_Protocol_name); err != nil {
		return err
	}
	return validate.Enum(at+".publish_mode", p.PublishMode, api.PortConfig_PublishMode_name)
}

// checkPortsFree checks that no service except the one with the given ID publishes the same ports. Two services may
// publish the same port only if both publish it on hosts, since a port of the ingress network is taken on every node.
func checkPortsFree(tx store.ReadTx, at, id string, ports []*api.PortConfig) error {
	if len(ports) == 0 {
		return nil
	}
	ingressOf := map[string]map[port]bool{} // by service
	for i, p := range ports {
		taken := publishedPort(p)
		if taken.number == 0 {
			continue
		}
		services, err := store.Services.Find(tx, store.ByPublishedPort(taken.protocol, taken.number))
		if err != nil {
			return err
		}
		for s := range services {
			if s.ID == id {
				continue
			}
			if ingressOf[s.ID] == nil {
				ingressOf[s.ID] = ingressPorts(s)
			}
			if p.PublishMode != api.PortConfig_INGRESS && !ingressOf[s.ID][taken] {
				continue
			}
			use := "a host-published port"
			if ingressOf[s.ID][taken] {
				use = "an ingress port"
			}
			e := errcode.PortInUse.New(taken.number, display.Word(taken.protocol), s.Spec.Annotations.Name, s.ID, use)
			e.Field = fmt.Sprintf("%s.ports[%d].published_port", at, i)
			return e.WithHint("publish another port, or remove it from that service first")
		}
	}
	return nil
}

// ingressPorts returns the ports that a service has, or asks for, on the ingress network.
func ingressPorts(s *api.Service) map[port]bool {
	found := map[port]bool{}
	for _, p := range slices.Concat(s.Spec.Endpoint.GetPorts(), s.Endpoint.GetPorts()) {
		if p.PublishMode == api.PortConfig_INGRESS {
			found[publishedPort(p)] = true
		}
	}
	return found
}
