package kinds

import (
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/internal/cli/display"
	"holdfast/internal/model/servicespec"
)

func service() Description[*api.Service] {
	return Description[*api.Service]{
		UniqueNames: true,
		Fields: []Field[*api.Service]{
			{Name: "runtime", Values: func(s *api.Service) []string { return runtime(&s.Spec.Task) }, Scan: true},
			{Name: "network", Values: func(s *api.Service) []string { return NetworksOf(&s.Spec) }},
			{Name: "secret", Values: func(s *api.Service) []string { return withRolledOut(s, secretsOf) }},
			{Name: "config", Values: func(s *api.Service) []string { return withRolledOut(s, configsOf) }},
			{Name: "port", Values: portsOf},
			{Name: "depends-on", Values: func(s *api.Service) []string {
				return unique(len(s.Spec.DependsOn), func(i int) string { return strings.ToLower(s.Spec.DependsOn[i].GetService()) })
			}},
			stack[*api.Service](),
			held(heldByService),
		},
		Redact:  redactService,
		MayHide: servicespec.MayHaveCredentials,
	}
}

func redactService(s *api.Service) *api.Service {
	if public := servicespec.WithoutCredentials(&s.Spec.Task); public != &s.Spec.Task {
		c := *s
		c.Spec.Task = *public
		s = &c
	}
	if p := s.PreviousSpec; p != nil {
		if public := servicespec.WithoutCredentials(&p.Task); public != &p.Task {
			c, previous := *s, *p
			previous.Task = *public
			c.PreviousSpec = &previous
			s = &c
		}
	}
	if earlier := s.RolledOut.GetTask(); earlier != nil {
		if public := servicespec.WithoutCredentials(earlier); public != earlier {
			c, rolledOut := *s, *s.RolledOut
			rolledOut.Task, c.RolledOut = public, &rolledOut
			s = &c
		}
	}
	return s
}

// withRolledOut returns the IDs that a service's spec refers to, and those of the spec that it rolled out before its unfinished update.
func withRolledOut(s *api.Service, references func(*api.TaskSpec) []string) []string {
	ids := references(&s.Spec.Task)
	if earlier := s.RolledOut.GetTask(); earlier != nil {
		all := slices.Concat(ids, references(earlier))
		return unique(len(all), func(i int) string { return all[i] })
	}
	return ids
}

// UsesData reports whether tasks with a spec get the secret or config with an ID.
func UsesData(spec *api.TaskSpec, id string) bool {
	return slices.Contains(secretsOf(spec), id) || slices.Contains(configsOf(spec), id)
}

// DataOf returns the IDs of the secrets and configs that tasks with a spec get.
func DataOf(spec *api.TaskSpec) []string { return slices.Concat(secretsOf(spec), configsOf(spec)) }

// NetworksOf returns the networks of a service. If its tasks have none, it uses those of the
// spec itself, an older form.
func NetworksOf(s *api.ServiceSpec) []string {
	networks := s.Task.Networks
	if len(networks) == 0 {
		networks = s.Networks
	}
	return unique(len(networks), func(i int) string { return networks[i].GetTarget() })
}

// portsOf returns the ports that a service publishes: those in its spec, and those that the cluster assigned.
func portsOf(s *api.Service) []string {
	asked, given := s.Spec.Endpoint.GetPorts(), s.Endpoint.GetPorts()
	return unique(len(asked)+len(given), func(i int) string {
		if i < len(asked) {
			return display.Port(asked[i].GetProtocol(), asked[i].GetPublishedPort())
		}
		p := given[i-len(asked)]
		return display.Port(p.GetProtocol(), p.GetPublishedPort())
	})
}

// ServiceMode returns the mode of a service, as a value of --mode.
func ServiceMode(s *api.ServiceSpec) string {
	switch s.Mode.(type) {
	case *api.ServiceSpec_Global:
		return "global"
	case *api.ServiceSpec_ReplicatedJob:
		return "replicated-job"
	case *api.ServiceSpec_GlobalJob:
		return "global-job"
	default:
		return "replicated"
	}
}

// SetServiceMode sets the mode of a service by its name. replicas is the number of tasks, or of
// completions for a replicated job; global modes ignore it. It returns false if the mode does
// not exist.
func SetServiceMode(s *api.ServiceSpec, mode string, replicas uint64) bool {
	switch mode {
	case "replicated":
		s.Mode = &api.ServiceSpec_Replicated{Replicated: &api.ReplicatedService{Replicas: replicas}}
	case "global":
		s.Mode = &api.ServiceSpec_Global{Global: &api.GlobalService{}}
	case "replicated-job":
		s.Mode = &api.ServiceSpec_ReplicatedJob{
			ReplicatedJob: &api.ReplicatedJob{MaxConcurrent: replicas, TotalCompletions: replicas},
		}
	case "global-job":
		s.Mode = &api.ServiceSpec_GlobalJob{GlobalJob: &api.GlobalJob{}}
	default:
		return false
	}
	return true
}

// ServicePorts returns the ports that the cluster assigned to a service or, if there are none, those in its spec.
func ServicePorts(s *api.Service) []*api.PortConfig {
	if ports := s.Endpoint.GetPorts(); len(ports) > 0 {
		return ports
	}
	return s.Spec.Endpoint.GetPorts()
}

// WithTasks returns a copy of a spec with other tasks and ports.
func WithTasks(spec *api.ServiceSpec, other *api.RolledOut) *api.ServiceSpec {
	spec = spec.Copy()
	spec.Task, spec.Endpoint = *other.Task.Copy(), other.Endpoint.Copy()

	// docker stack deploy keeps a service's image if this label names the one in the file.
	if _, has := spec.Annotations.Labels[ImageLabel]; has {
		spec.Annotations.Labels[ImageLabel], _, _ = strings.Cut(spec.Task.GetContainer().GetImage(), "@")
	}
	return spec
}

// AliasesIn returns the names that a service has in a network besides its own. They are in lower case, as in DNS.
func AliasesIn(s *api.ServiceSpec, network string) (aliases []string, attached bool) {
	for _, a := range slices.Concat(s.Task.Networks, s.Networks) {
		if a.GetTarget() != network {
			continue
		}
		for _, alias := range a.GetAliases() {
			if !strings.EqualFold(alias, s.Annotations.Name) {
				aliases = append(aliases, strings.ToLower(alias))
			}
		}
		return aliases, slices.Contains(NetworksOf(s), network)
	}
	return nil, false
}
