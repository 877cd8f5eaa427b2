package allocator

import (
	"holdfast/api"
	"holdfast/internal/model/errcode"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state/store"
)

// Concerns reports whether a service has, or needs, something that an allocator gives out.
func Concerns(s *api.Service) bool {
	return s.Endpoint != nil || s.Spec.Endpoint != nil || len(kinds.NetworksOf(&s.Spec)) > 0
}

// Service completes a service before it is written: with its published ports, and a virtual IP in each of its networks. It keeps what the
// service has already, and gives back what it had before.
func (a *Allocator) Service(s *api.Service) error {
	spec := s.Spec.Endpoint
	e := &endpoint{Allocator: a, service: s, next: &api.Endpoint{Spec: spec.Copy()}}
	for _, p := range spec.GetPorts() {
		p = p.Copy()
		if p.PublishMode == api.PortConfig_INGRESS && p.PublishedPort == 0 {
			var err error
			if p.PublishedPort, err = e.port(p); err != nil {
				return err
			}
		}
		e.next.Ports = append(e.next.Ports, p)
	}
	if spec.GetMode() == api.EndpointSpec_VIP {
		if err := e.addVirtualIPs(); err != nil {
			return err
		}
	}
	s.Endpoint = e.next
	if spec == nil && len(e.next.VirtualIPs) == 0 {
		s.Endpoint = nil
	}
	return nil
}

// ingress returns the ID of the ingress network.
func (a *Allocator) ingress() (string, error) {
	id, err := Ingress(a.tx)
	if err == nil && id == "" {
		err = errcode.NoIngress.New().
			WithHint("publish the ports in host mode, or create an ingress network: ctl network create --ingress ingress")
	}
	return id, err
}

// Ingress returns the ID of the ingress network, or "" if there is none.
func Ingress(tx store.ReadTx) (string, error) {
	found, err := store.Networks.FindAll(tx, store.ByField("ingress", "true"))
	if err != nil || len(found) == 0 {
		return "", err
	}
	return found[0].ID, nil
}
