package kinds

import (
	"crypto/sha256"

	"holdfast/api"
)

// SameWork reports whether tasks with two specs run the same. Constraints matter only when a task gets its node, and credentials only when
// its image is pulled.
func SameWork(a, b *api.TaskSpec) bool {
	x, y := *WithoutCredentials(a), *WithoutCredentials(b)
	x.Restart, y.Restart = plainRestart(x.Restart), plainRestart(y.Restart)
	x.Placement, y.Placement = nil, nil
	return x.Equal(&y) || withoutEmpty(x).Equal(withoutEmpty(y))
}

// SameTasks reports whether tasks with two specs run the same, and on the same nodes.
func SameTasks(a, b *api.TaskSpec) bool {
	return SameWork(a, b) && unlessEmpty(a.Placement).Equal(unlessEmpty(b.Placement))
}

// SameTasksAndPorts reports whether a change from one spec of a service to another replaces no task.
func SameTasksAndPorts(a, b *api.ServiceSpec) bool {
	return SameTasks(&a.Task, &b.Task) && unlessEmpty(a.Endpoint).Equal(unlessEmpty(b.Endpoint))
}

// WorkDigest identifies the work of a job. It leaves out what a forced run, another placement or a rotated secret changes.
func WorkDigest(spec *api.TaskSpec) ([]byte, error) {
	work := withoutEmpty(*WithoutCredentials(spec)).Copy()
	work.Placement, work.ForceUpdate = nil, 0
	if c := work.GetContainer(); c != nil {
		c.Secrets, c.Configs = nil, nil
	}
	encoded, err := work.Marshal()
	sum := sha256.Sum256(encoded)
	return sum[:16], err
}

// OnlyScales reports whether two specs of a replicated service differ in the number of replicas, and mean the same otherwise.
func OnlyScales(a, b *api.ServiceSpec) bool {
	rest := func(s api.ServiceSpec) *api.ServiceSpec {
		s.Mode, s.Task, s.Endpoint = nil, api.TaskSpec{}, unlessEmpty(s.Endpoint)
		return &s
	}
	return a.GetReplicated().GetReplicas() != b.GetReplicated().GetReplicas() && SameTasks(&a.Task, &b.Task) && rest(*a).Equal(rest(*b))
}

// withoutEmpty returns a spec without the empty parts that docker sends and ctl does not, so that changing the tool replaces no task.
func withoutEmpty(s api.TaskSpec) *api.TaskSpec {
	if s.Resources != nil {
		r := *s.Resources
		r.Limits, r.Reservations = unlessEmpty(r.Limits), unlessEmpty(r.Reservations)
		s.Resources = unlessEmpty(&r)
	}
	if s.GetContainer() != nil {
		c := *s.GetContainer()
		c.Privileges, c.DNSConfig = unlessEmpty(c.Privileges), unlessEmpty(c.DNSConfig)
		s.Runtime = &api.TaskSpec_Container{Container: &c}
	}
	return &s
}

func unlessEmpty[M interface{ Size() int }](m M) (none M) {
	if m.Size() == 0 {
		return none
	}
	return m
}
