package reconcile

import (
	"math"
	"slices"

	"holdfast/api"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/servicespec"
)

// serviceSpec is the spec of a service with its defaults filled in. It is empty if the service was removed.
type serviceSpec struct{ api.ServiceSpec }

func newServiceSpec(s *api.Service) *serviceSpec {
	if s == nil {
		return &serviceSpec{}
	}
	return &serviceSpec{servicespec.WithDefaults(s).Spec}
}

func (s *serviceSpec) isJob() bool { return servicespec.IsJob(&s.ServiceSpec) }

// isGlobal reports whether the service or job has one slot on each node.
func (s *serviceSpec) isGlobal() bool { return s.GetGlobal() != nil || s.GetGlobalJob() != nil }

// exclusive reports whether the service has replace-after never: a slot never has two copies, whatever that costs.
func (s *serviceSpec) exclusive() bool { return s.NodeLoss.GetWait() }

// needsHostPortOf reports whether the service's new tasks need a host port that a task has. They cannot run on its node until it has ended.
func (s *serviceSpec) needsHostPortOf(t *draft) bool {
	return slices.ContainsFunc(t.Endpoint.GetPorts(), func(has *api.PortConfig) bool {
		return slices.ContainsFunc(s.Endpoint.GetPorts(), func(needs *api.PortConfig) bool {
			onHost := has.GetPublishMode() == api.PortConfig_HOST && needs.GetPublishMode() == api.PortConfig_HOST
			return onHost && has.PublishedPort != 0 && has.PublishedPort == needs.PublishedPort && has.Protocol == needs.Protocol
		})
	})
}

// hasOtherEndpointMode reports whether a task is in a network with another endpoint mode than its service asks for. An engine keeps the
// mode of a service's first task until the last one has ended: after a rolling update from dnsrr to vip, the name would not resolve.
func (s *serviceSpec) hasOtherEndpointMode(t *draft) bool {
	if t.Endpoint.GetSpec().GetMode() == s.Endpoint.GetMode() || !task.OnNode(t.Task) {
		return false
	}
	hasAddress := func(a *api.NetworkAttachment) bool { return len(a.GetAddresses()) > 0 && !a.Network.GetSpec().Ingress }
	return slices.ContainsFunc(t.Networks, hasAddress)
}

// count converts a number from a spec, which may be absurdly large.
func count(n uint64) int { return int(min(n, math.MaxInt32)) }
