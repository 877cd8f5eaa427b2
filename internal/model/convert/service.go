package convert

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"

	"github.com/moby/moby/api/types/network"
	"github.com/moby/moby/api/types/swarm"

	"holdfast/api"
	"holdfast/internal/model/servicespec"
)

// DockerServiceSpec is Docker's spec with the place where old clients have the networks.
type DockerServiceSpec struct {
	swarm.ServiceSpec
	Networks []swarm.NetworkAttachmentConfig `json:",omitempty"`
}

// DockerService is Docker's service with such specs. Those of the embedded service are empty.
type DockerService struct {
	swarm.Service
	Spec         DockerServiceSpec
	PreviousSpec *DockerServiceSpec `json:",omitempty"`
}

// Service shows a service. Clients of all versions get all fields, because many ask for an older version than they know.
func Service(s *api.Service, v Version) DockerService {
	out := DockerService{
		Service: swarm.Service{ID: s.ID, Meta: showMeta(&s.Meta), Endpoint: showEndpoint(s)},
		Spec:    showServiceSpec(&s.Spec, v),
	}
	if s.PreviousSpec != nil {
		out.PreviousSpec = new(showServiceSpec(s.PreviousSpec, v))
	}
	if u := s.UpdateStatus; u != nil {
		out.UpdateStatus = &swarm.UpdateStatus{StartedAt: showTime(u.StartedAt), CompletedAt: showTime(u.CompletedAt), Message: u.Message}
		if u.State != api.UpdateStatus_UNKNOWN {
			out.UpdateStatus.State = swarm.UpdateState(strings.ToLower(u.State.String()))
		}
	}
	if servicespec.IsJob(&s.Spec) { // the docker CLI panics at a job without a status
		out.JobStatus = &swarm.JobStatus{
			JobIteration:  swarm.Version{Index: s.JobStatus.GetJobIteration().GetIndex()},
			LastExecution: orZero(showTime(s.JobStatus.GetLastExecution())),
		}
	}
	return out
}

// ServiceWithDefaults shows a service with defaults for what its spec does not set.
func ServiceWithDefaults(s *api.Service, v Version) DockerService {
	out := Service(servicespec.WithDefaults(s), v)
	t := &out.Spec.TaskTemplate
	t.Resources = cmp.Or(t.Resources, &swarm.ResourceRequirements{})
	t.Placement = cmp.Or(t.Placement, &swarm.Placement{})
	if c := t.ContainerSpec; c != nil {
		c.DNSConfig = cmp.Or(c.DNSConfig, &swarm.DNSConfig{})
	}
	return out
}

// ServiceSpec returns the spec that a client asks for. stored is nil for a new service, which gets all fields that were sent.
//
// With another image, the result has no registry credentials: the rules put them back if the registry is the same.
func ServiceSpec(in *DockerServiceSpec, stored *api.ServiceSpec, v Version) (*api.ServiceSpec, error) {
	shown, err := untouched(stored, v)
	if err != nil {
		return nil, err
	}
	asked := in.ServiceSpec
	asked.TaskTemplate.Networks = askedNetworks(in, &shown, v)
	if v < jobsSince && asked.Mode == (swarm.ServiceMode{}) && stored != nil && servicespec.IsJob(stored) {
		asked.Mode = shown.Mode
	}
	var r reader
	sent := r.serviceSpec(&asked)
	if r.err != nil {
		return nil, r.err
	}
	if stored == nil {
		return sent, nil
	}
	spec := stored.Copy()
	spec.Task.Networks = networksOf(spec)
	merge(spec, new(reader).serviceSpec(&shown.ServiceSpec), sent, v) // faults of the stored spec are not the client's
	placeNetworks(spec, stored)
	if c := spec.Task.GetContainer(); c != nil && c.Image != stored.Task.GetContainer().GetImage() {
		c.PullOptions = nil
	}
	return spec, nil
}

// untouched returns what a client sends that changes nothing. It goes through JSON, which alters text that is not UTF-8.
func untouched(stored *api.ServiceSpec, v Version) (out DockerServiceSpec, err error) {
	if stored == nil {
		return out, nil
	}
	text, err := json.Marshal(showServiceSpec(stored, v))
	if err == nil {
		err = json.Unmarshal(text, &out)
	}
	if err != nil {
		return out, fmt.Errorf("showing the spec of service %s: %w", stored.Annotations.Name, err)
	}
	return out, nil
}

// networksOf returns the networks that count: the old field does so only if the task has none.
func networksOf(s *api.ServiceSpec) []*api.NetworkAttachmentConfig {
	if len(s.Task.Networks) > 0 {
		return s.Task.Networks
	}
	return s.Networks
}

// askedNetworks chooses between the two places for networks. The oldest clients are shown both, and may have changed either.
func askedNetworks(in, shown *DockerServiceSpec, v Version) []swarm.NetworkAttachmentConfig {
	task := in.TaskTemplate.Networks
	if v < noOldNetworksSince && len(task) == 0 || v < taskNetworksSince && in.Networks != nil && reflect.DeepEqual(task, shown.Networks) {
		return in.Networks
	}
	return task
}

// placeNetworks leaves networks where they are stored unless they have changed. Then they move to the task's spec, because only a change
// there replaces tasks.
func placeNetworks(spec, stored *api.ServiceSpec) {
	same := slices.EqualFunc(spec.Task.Networks, networksOf(stored), func(a, b *api.NetworkAttachmentConfig) bool { return a.Equal(b) })
	if !same {
		spec.Networks = nil
	}
	switch old := len(stored.Task.Networks) == 0; {
	case old && same:
		spec.Task.Networks = nil
	case old && len(spec.Task.Networks) == 0: // otherwise the tasks would keep their last network
		spec.Task.ForceUpdate++
	}
}

func showServiceSpec(s *api.ServiceSpec, v Version) DockerServiceSpec {
	out := DockerServiceSpec{ServiceSpec: swarm.ServiceSpec{
		Annotations: showAnnotations(s.Annotations), TaskTemplate: showTaskSpec(&s.Task), Mode: showMode(s),
		UpdateConfig: showRollout(s.Update), RollbackConfig: showRollout(s.Rollback), EndpointSpec: showEndpointSpec(s.Endpoint),
	}}
	t := &out.TaskTemplate
	t.Runtime = cmp.Or(t.Runtime, swarm.RuntimeContainer)
	t.Networks = each(networksOf(s), showAttachmentConfig)
	if v < taskNetworksSince {
		out.Networks = t.Networks
	}
	return out
}

func (r *reader) serviceSpec(s *swarm.ServiceSpec) *api.ServiceSpec {
	out := &api.ServiceSpec{
		Annotations: readAnnotations(s.Annotations), Task: r.taskSpec("TaskTemplate", &s.TaskTemplate),
		Update: r.rollout("UpdateConfig", s.UpdateConfig), Rollback: r.rollout("RollbackConfig", s.RollbackConfig),
		Endpoint: r.endpointSpec("EndpointSpec", s.EndpointSpec),
	}
	m, one := s.Mode, new(uint64(1))
	r.atMostOne("Mode", "service mode", m.Replicated != nil, m.Global != nil, m.ReplicatedJob != nil, m.GlobalJob != nil)
	switch {
	case m.Global != nil:
		out.Mode = &api.ServiceSpec_Global{Global: &api.GlobalService{}}
	case m.GlobalJob != nil:
		out.Mode = &api.ServiceSpec_GlobalJob{GlobalJob: &api.GlobalJob{}}
	case m.ReplicatedJob != nil:
		concurrent := cmp.Or(m.ReplicatedJob.MaxConcurrent, one)
		out.Mode = &api.ServiceSpec_ReplicatedJob{ReplicatedJob: &api.ReplicatedJob{
			MaxConcurrent: *concurrent, TotalCompletions: *cmp.Or(m.ReplicatedJob.TotalCompletions, concurrent),
		}}
	default:
		out.Mode = &api.ServiceSpec_Replicated{Replicated: &api.ReplicatedService{Replicas: *cmp.Or(orZero(m.Replicated).Replicas, one)}}
	}
	return out
}

func showMode(s *api.ServiceSpec) swarm.ServiceMode {
	switch m := s.Mode.(type) {
	case *api.ServiceSpec_Global:
		return swarm.ServiceMode{Global: &swarm.GlobalService{}}
	case *api.ServiceSpec_GlobalJob:
		return swarm.ServiceMode{GlobalJob: &swarm.GlobalJob{}}
	case *api.ServiceSpec_ReplicatedJob:
		return swarm.ServiceMode{ReplicatedJob: &swarm.ReplicatedJob{
			MaxConcurrent: new(m.ReplicatedJob.GetMaxConcurrent()), TotalCompletions: new(m.ReplicatedJob.GetTotalCompletions()),
		}}
	}
	return swarm.ServiceMode{Replicated: &swarm.ReplicatedService{Replicas: new(s.GetReplicated().GetReplicas())}}
}

func showRollout(u *api.UpdateConfig) *swarm.UpdateConfig {
	if u == nil {
		return nil
	}
	out := &swarm.UpdateConfig{
		Parallelism: u.Parallelism, Delay: showPeriod(u.Delay), Monitor: showPeriod(u.Monitor),
		FailureAction: word[swarm.FailureAction](u.FailureAction), Order: word[swarm.UpdateOrder](u.Order),
	}
	if ratio := float64(u.MaxFailureRatio); !math.IsNaN(ratio) && !math.IsInf(ratio, 0) { // JSON has neither
		out.MaxFailureRatio = u.MaxFailureRatio
	}
	return out
}

func (r *reader) rollout(at string, u *swarm.UpdateConfig) *api.UpdateConfig {
	if u == nil {
		return nil
	}
	return &api.UpdateConfig{
		Parallelism: u.Parallelism, Delay: readPeriod(u.Delay), Monitor: readPeriod(u.Monitor), MaxFailureRatio: u.MaxFailureRatio,
		FailureAction: choose[api.UpdateConfig_FailureAction](r, at+".FailureAction", u.FailureAction),
		Order:         choose[api.UpdateConfig_UpdateOrder](r, at+".Order", u.Order),
	}
}

func showEndpoint(s *api.Service) swarm.Endpoint {
	out := swarm.Endpoint{Spec: orZero(showEndpointSpec(s.Endpoint.GetSpec())), Ports: each(s.Endpoint.GetPorts(), showPort)}
	for _, ip := range s.Endpoint.GetVirtualIPs() {
		out.VirtualIPs = append(out.VirtualIPs, swarm.EndpointVirtualIP{NetworkID: ip.GetNetworkID(), Addr: showPrefix(ip.GetAddr())})
	}
	if s.Spec.Endpoint.GetMode() != api.EndpointSpec_VIP {
		return out
	}
	for _, n := range networksOf(&s.Spec) { // Swarm also lists the networks in which the service has no address
		if !slices.ContainsFunc(out.VirtualIPs, func(ip swarm.EndpointVirtualIP) bool { return ip.NetworkID == n.GetTarget() }) {
			out.VirtualIPs = append(out.VirtualIPs, swarm.EndpointVirtualIP{NetworkID: n.GetTarget()})
		}
	}
	return out
}

func showEndpointSpec(e *api.EndpointSpec) *swarm.EndpointSpec {
	if e == nil {
		return nil
	}
	return &swarm.EndpointSpec{Mode: word[swarm.ResolutionMode](e.Mode), Ports: each(e.Ports, showPort)}
}

func (r *reader) endpointSpec(at string, e *swarm.EndpointSpec) *api.EndpointSpec {
	if e == nil {
		return nil
	}
	return &api.EndpointSpec{Mode: choose[api.EndpointSpec_ResolutionMode](r, at+".Mode", e.Mode), Ports: eachAt(at+".Ports", e.Ports, r.port)}
}

func showPort(p *api.PortConfig) swarm.PortConfig {
	return swarm.PortConfig{
		Name: p.GetName(), TargetPort: p.GetTargetPort(), PublishedPort: p.GetPublishedPort(),
		Protocol: word[network.IPProtocol](p.GetProtocol()), PublishMode: word[swarm.PortConfigPublishMode](p.GetPublishMode()),
	}
}

func (r *reader) port(at string, p swarm.PortConfig) *api.PortConfig {
	return &api.PortConfig{
		Name: p.Name, TargetPort: p.TargetPort, PublishedPort: p.PublishedPort,
		Protocol:    choose[api.PortConfig_Protocol](r, at+".Protocol", p.Protocol),
		PublishMode: choose[api.PortConfig_PublishMode](r, at+".PublishMode", p.PublishMode),
	}
}
