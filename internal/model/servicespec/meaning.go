package servicespec

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"holdfast/api"
)

// meaning returns a copy of a task's spec in which everything has one spelling. docker, engines and ctl spell the same Compose file
// differently, and a change of the tool must replace no task. The result is only for comparisons, and is never stored.
func meaning(spec *api.TaskSpec) *api.TaskSpec {
	s := spec.Copy()
	if r := s.Resources; r != nil {
		r.Limits, r.Reservations = unlessEmpty(r.Limits), unlessEmpty(r.Reservations)
	}
	s.Resources, s.LogDriver = unlessEmpty(s.Resources), unlessEmpty(s.LogDriver)
	if s.Restart != nil {
		s.Restart.Window = unlessEmpty(s.Restart.Window)
	}
	if s.Restart.Equal(&api.RestartPolicy{Condition: api.RestartPolicy_ANY}) {
		s.Restart = nil
	}
	for _, n := range s.Networks {
		slices.Sort(n.GetAliases())
	}
	sortBy(s.Networks, (*api.NetworkAttachmentConfig).GetTarget)
	if c := s.GetContainer(); c != nil {
		respellContainer(c)
	}
	return s
}

func respellContainer(c *api.ContainerSpec) {
	c.Image = shortImage(c.Image)
	c.Privileges, c.DNSConfig = unlessEmpty(c.Privileges), unlessEmpty(c.DNSConfig)
	if h := c.Healthcheck; h != nil { // a time of 0 means the image's
		h.Interval, h.Timeout = unlessEmpty(h.Interval), unlessEmpty(h.Timeout)
		h.StartPeriod, h.StartInterval = unlessEmpty(h.StartPeriod), unlessEmpty(h.StartInterval)
	}
	for _, m := range c.Mounts {
		if m != nil {
			respellMount(m)
		}
	}
	slices.Sort(c.CapabilityAdd)
	slices.Sort(c.CapabilityDrop)
	sortBy(c.Mounts, (*api.Mount).GetTarget)
	sortBy(c.Ulimits, (*api.ContainerSpec_Ulimit).GetName)
	sortBy(c.Secrets, func(r *api.SecretReference) string { return r.GetFile().GetName() })
	sortBy(c.Configs, func(r *api.ConfigReference) string { return r.GetFile().GetName() })
	sortBy(c.Env, func(variable string) string {
		name, _, _ := strings.Cut(variable, "=")
		return name
	})
	// The first line of /etc/hosts wins, so lines keep their order if one of them has aliases, which another may repeat.
	if !slices.ContainsFunc(c.Hosts, func(line string) bool { return len(strings.Fields(line)) != 2 }) {
		sortBy(c.Hosts, func(line string) string { return strings.Fields(line)[1] })
	}
}

func respellMount(m *api.Mount) {
	m.Target = path.Clean(m.Target)
	if m.Type == api.Mount_BIND {
		m.Source = path.Clean(m.Source)
	}
	m.Consistency = api.Mount_DEFAULT
	if m.BindOptions != nil { // engines ignore both
		m.BindOptions.Createmountpoint = false
	}
	if m.VolumeOptions != nil {
		m.VolumeOptions.DriverConfig = unlessEmpty(m.VolumeOptions.DriverConfig)
	}
	if t := m.TmpfsOptions; t != nil && (t.Options == "null" || t.Options == "[]") { // engines store a list as JSON
		t.Options = ""
	}
	m.BindOptions, m.VolumeOptions, m.TmpfsOptions = unlessEmpty(m.BindOptions), unlessEmpty(m.VolumeOptions), unlessEmpty(m.TmpfsOptions)
}

// SameImage reports whether two references name the same image, as nginx and docker.io/library/nginx:latest do.
func SameImage(a, b string) bool { return a == b || shortImage(a) == shortImage(b) }

// shortImage returns a reference without the default registry and the default tag. It does not parse the reference, which would be too
// slow for a comparison of each task with its service.
func shortImage(reference string) string {
	name, digest, pinned := strings.Cut(reference, "@")
	name = strings.TrimPrefix(strings.TrimPrefix(strings.TrimSuffix(name, ":latest"), "docker.io/"), "library/")
	if pinned {
		return name + "@" + digest
	}
	return name
}

func withSortedPorts(e *api.EndpointSpec) *api.EndpointSpec {
	return &api.EndpointSpec{Mode: e.Mode, Ports: slices.SortedStableFunc(slices.Values(e.Ports), func(a, b *api.PortConfig) int {
		return cmp.Or(
			cmp.Compare(a.GetTargetPort(), b.GetTargetPort()), cmp.Compare(a.GetPublishedPort(), b.GetPublishedPort()),
			cmp.Compare(a.GetProtocol(), b.GetProtocol()), cmp.Compare(a.GetPublishMode(), b.GetPublishMode()),
		)
	})}
}

// sortBy sorts a list by a key. Elements with the same key keep their order, since that decides which of them counts.
func sortBy[T any](list []T, key func(T) string) {
	slices.SortStableFunc(list, func(a, b T) int { return cmp.Compare(key(a), key(b)) })
}

func unlessEmpty[M interface{ Size() int }](m M) (none M) {
	if m.Size() == 0 {
		return none
	}
	return m
}
