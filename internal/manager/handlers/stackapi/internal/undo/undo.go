// Package undo takes a release of a stack back. It does no I/O, and changes none of its arguments.
//
//	changes := undo.Between(before, after) // when the release is deployed
//	wanted := undo.TakeBack(changes, now)  // when it is rolled back
//
// What the release has not changed stays as it is now. What it has changed goes back, even if somebody has changed it again. Mounts,
// secrets and configs are the exception: their later value stays, because the earlier one would be data that was left or a password that
// was revoked.
//
// KeepUsedMounts and KeepRunning correct the state before a release with facts that are not in the specs.
package undo

import (
	"maps"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/internal/model/servicespec"
)

// Between returns what differs between two states of a stack. It keeps all names of secrets and configs, because a service that returns
// needs to know which of them were rotated since.
func Between(before, after *api.StackState) *api.ReleaseChanges {
	c := &api.ReleaseChanges{Before: clone(before), After: clone(after)}
	dropSame(c.Before.Services, c.After.Services, sameService)
	dropSame(c.Before.Networks, c.After.Networks, func(a, b *api.NetworkSpec) bool { return a.Equal(b) })
	return c
}

func dropSame[V any](before, after map[string]V, same func(a, b V) bool) {
	for name, was := range before {
		if is, exists := after[name]; exists && same(was, is) {
			delete(before, name)
			delete(after, name)
		}
	}
}

func sameService(a, b *api.ServiceSpec) bool {
	return a.GetReplicated().GetReplicas() == b.GetReplicated().GetReplicas() && servicespec.SameButForReplicas(a, b)
}

// OnlyScales reports whether nothing has changed, except perhaps numbers of replicas.
func OnlyScales(c *api.ReleaseChanges) bool {
	before, after := c.GetBefore(), c.GetAfter()
	return len(before.GetNetworks())+len(after.GetNetworks()) == 0 &&
		maps.EqualFunc(before.GetServices(), after.GetServices(), servicespec.SameButForReplicas) &&
		!movesNames(before.GetSecrets(), after.GetSecrets()) && !movesNames(before.GetConfigs(), after.GetConfigs())
}

// IsEmpty reports whether there is nothing to take back.
func IsEmpty(c *api.ReleaseChanges) bool {
	return OnlyScales(c) && maps.EqualFunc(c.GetBefore().GetServices(), c.GetAfter().GetServices(), sameService)
}

// movesNames reports whether another object has taken over a name.
func movesNames(before, after map[string]string) bool {
	for name, id := range before {
		if after[name] != "" && after[name] != id {
			return true
		}
	}
	return false
}

// TakeBack returns the state that a stack has without some changes.
func TakeBack(c *api.ReleaseChanges, now *api.StackState) *api.StackState {
	before, after, wanted := clone(c.GetBefore()), clone(c.GetAfter()), clone(now)
	for name := range after.Services {
		if before.Services[name] == nil {
			delete(wanted.Services, name)
		}
	}
	renamed := renames(before.Services, after.Services)
	for name, was := range before.Services {
		deployedAs := name
		if renamed[name] != "" && now.Services[name] == nil {
			deployedAs = renamed[name]
		}
		deployed, present := after.Services[deployedAs], now.Services[deployedAs]
		was = withRotations(was, deployed, after, now)
		switch {
		case present == nil:
			wanted.Services[name] = was
		case deployed != nil:
			wanted.Services[name] = merge(was, deployed, present)
		default: // it was removed, and is back already
		}
	}
	takeBackNetworks(before.Networks, after.Networks, wanted.Networks)
	takeBackNames(before.Secrets, after.Secrets, wanted.Secrets)
	takeBackNames(before.Configs, after.Configs, wanted.Configs)
	return wanted
}

func takeBackNetworks(before, after, wanted map[string]*api.NetworkSpec) {
	for name := range after {
		if before[name] == nil {
			delete(wanted, name)
		}
	}
	for name, was := range before {
		switch deployed, present := after[name], wanted[name]; {
		case present == nil:
			wanted[name] = was
		case deployed != nil:
			wanted[name] = merge(was, deployed, present)
		}
	}
}

// takeBackNames gives names back to their earlier objects, unless they were rotated since.
func takeBackNames(before, after, wanted map[string]string) {
	for name, id := range before {
		if wanted[name] == after[name] || wanted[name] == "" {
			wanted[name] = id
		}
	}
}

// withRotations returns an earlier spec with the secrets and configs that were rotated since the release. That concerns only those that
// the deployed spec, which may be nil, does not have. A rotation has changed the others in the service itself.
func withRotations(spec, deployed *api.ServiceSpec, after, now *api.StackState) *api.ServiceSpec {
	spec = spec.Copy()
	container, other := spec.Task.GetContainer(), new(deployed.GetTask()).GetContainer()
	follow := func(id *string, name string, was, is map[string]string) {
		if key := strings.ToLower(name); is[key] != "" && is[key] != was[key] {
			*id = is[key]
		}
	}
	for _, r := range container.GetSecrets() {
		if !slices.ContainsFunc(other.GetSecrets(), func(o *api.SecretReference) bool { return o.SecretName == r.SecretName }) {
			follow(&r.SecretID, r.SecretName, after.Secrets, now.Secrets)
		}
	}
	for _, r := range container.GetConfigs() {
		if !slices.ContainsFunc(other.GetConfigs(), func(o *api.ConfigReference) bool { return o.ConfigName == r.ConfigName }) {
			follow(&r.ConfigID, r.ConfigName, after.Configs, now.Configs)
		}
	}
	return spec
}

// renames returns the new names of the services that were renamed, by their old ones. A service that was removed and one that was created
// are the same if they share a volume.
func renames(before, after map[string]*api.ServiceSpec) map[string]string {
	found := map[string]string{}
	created := slices.DeleteFunc(slices.Sorted(maps.Keys(after)), func(name string) bool { return before[name] != nil })
	for _, name := range slices.Sorted(maps.Keys(before)) {
		if after[name] != nil {
			continue
		}
		if i := slices.IndexFunc(created, func(other string) bool { return ShareVolume(before[name], after[other]) }); i >= 0 {
			found[name] = created[i]
			created = slices.Delete(created, i, i+1)
		}
	}
	return found
}

// ShareVolume reports whether two services mount the same named volume.
func ShareVolume(a, b *api.ServiceSpec) bool {
	return slices.ContainsFunc(a.Task.GetContainer().GetMounts(), func(m *api.Mount) bool {
		isNamedVolume := m.Source != "" && (m.Type == api.Mount_VOLUME || m.Type == api.Mount_CLUSTER)
		return isNamedVolume && slices.ContainsFunc(b.Task.GetContainer().GetMounts(), func(o *api.Mount) bool {
			return o.Type == m.Type && o.Source == m.Source
		})
	})
}

// clone returns a state whose maps may be changed. It shares the specs.
func clone(s *api.StackState) *api.StackState {
	return &api.StackState{
		Services: cloneMap(s.GetServices()), Networks: cloneMap(s.GetNetworks()),
		Secrets: cloneMap(s.GetSecrets()), Configs: cloneMap(s.GetConfigs()),
	}
}

func cloneMap[V any](m map[string]V) map[string]V {
	c := make(map[string]V, len(m))
	maps.Copy(c, m)
	return c
}
