package servicespec

import (
	"crypto/sha256"
	"slices"
	"strings"

	"holdfast/api"
)

// SameWork reports whether tasks with two specs run the same. Constraints matter only when a task gets its node, and credentials only when
// its image is pulled.
func SameWork(a, b *api.TaskSpec) bool {
	x, y := *WithoutCredentials(a), *WithoutCredentials(b)
	x.Placement, y.Placement = nil, nil
	switch {
	case x.Equal(&y):
		return true
	case x.ForceUpdate != y.ForceUpdate, !SameImage(x.GetContainer().GetImage(), y.GetContainer().GetImage()):
		return false // most updates end here, without the copies that withoutDefaults makes
	}
	return withoutDefaults(&x).Equal(withoutDefaults(&y))
}

// SameTasks reports whether tasks with two specs run the same, and on the same nodes.
func SameTasks(a, b *api.TaskSpec) bool {
	return SameWork(a, b) && unlessEmpty(a.Placement).Equal(unlessEmpty(b.Placement))
}

// SamePorts reports whether two endpoint specs, which may be nil, have the same mode and publish the same ports.
func SamePorts(a, b *api.EndpointSpec) bool {
	if a.GetMode() != b.GetMode() || len(a.GetPorts()) != len(b.GetPorts()) {
		return false
	}
	return len(a.GetPorts()) == 0 || a.Equal(b) || withSortedPorts(a).Equal(withSortedPorts(b))
}

// SameTasksAndPorts reports whether a change from one spec of a service to another replaces no task.
func SameTasksAndPorts(a, b *api.ServiceSpec) bool {
	return SameTasks(&a.Task, &b.Task) && SamePorts(a.Endpoint, b.Endpoint)
}

// Overwrites reports whether a later spec has another image or command than an earlier one, or has changed one of its variables. Its
// tasks then show nothing about the earlier spec. Other changes, such as a restart or an added variable, are tried along with that spec.
func Overwrites(earlier, later *api.ServiceSpec) bool {
	a, b := earlier.Task.GetContainer(), later.Task.GetContainer()
	isGone := func(variable string) bool { return !slices.Contains(b.GetEnv(), variable) }
	return !SameImage(a.GetImage(), b.GetImage()) || !slices.Equal(a.GetCommand(), b.GetCommand()) ||
		!slices.Equal(a.GetArgs(), b.GetArgs()) || slices.ContainsFunc(a.GetEnv(), isGone)
}

// WorkDigest identifies the work of a job. It leaves out what a forced run, another placement or a rotated secret changes.
func WorkDigest(spec *api.TaskSpec) ([]byte, error) {
	work := meaning(WithoutCredentials(spec))
	work.Placement, work.ForceUpdate = nil, 0
	if c := work.GetContainer(); c != nil {
		c.Secrets, c.Configs = nil, nil
	}
	encoded, err := work.Marshal()
	sum := sha256.Sum256(encoded)
	return sum[:16], err
}

// DataDigest identifies the secrets and configs of a spec. It uses their IDs, because a deployment renames those that it replaces.
func DataDigest(spec *api.TaskSpec) []byte {
	var ids []string
	for _, ref := range spec.GetContainer().GetSecrets() {
		ids = append(ids, ref.GetSecretID())
	}
	for _, ref := range spec.GetContainer().GetConfigs() {
		ids = append(ids, ref.GetConfigID())
	}
	slices.Sort(ids)
	sum := sha256.Sum256([]byte(strings.Join(ids, " ")))
	return sum[:16]
}

// OnlyScales reports whether two specs of a replicated service differ in the number of replicas, and mean the same otherwise.
func OnlyScales(a, b *api.ServiceSpec) bool {
	return a.GetReplicated().GetReplicas() != b.GetReplicated().GetReplicas() && SameButForReplicas(a, b)
}

// TaskDigest identifies the tasks of a service. It leaves out what a forced update or new credentials change.
func TaskDigest(spec *api.TaskSpec) []byte {
	work := meaning(WithoutCredentials(spec))
	work.ForceUpdate = 0
	encoded, _ := work.Marshal() // it was decoded from the store, so it can be encoded
	sum := sha256.Sum256(encoded)
	return sum[:16]
}

// SameButForReplicas reports whether two specs mean the same, apart from the number of replicas.
func SameButForReplicas(a, b *api.ServiceSpec) bool {
	rest := func(s api.ServiceSpec) *api.ServiceSpec {
		s.Task, s.Endpoint = api.TaskSpec{}, nil
		if s.GetReplicated() != nil {
			s.Mode = nil
		}
		return &s
	}
	return SameTasksAndPorts(a, b) && rest(*a).Equal(rest(*b))
}

// AsksForRolledOut reports whether a service asks for the spec from before its unfinished update again.
func AsksForRolledOut(s *api.Service) bool {
	before := s.RolledOut
	return before.GetTask() != nil && SameTasksAndPorts(&api.ServiceSpec{Task: *before.Task, Endpoint: before.Endpoint}, &s.Spec)
}
