package undo

import (
	"slices"

	"holdfast/api"
)

// KeepUsedMounts returns a state in which the services have those mounts of some later specs with which they have run.
//
// The state before a release leaves out earlier releases and updates that have failed. But if a service has run with one of their mounts,
// its newest data is there.
func KeepUsedMounts(
	before *api.StackState, later map[string]*api.ServiceSpec, hasRunWith func(service string, m *api.Mount) bool,
) *api.StackState {
	kept := clone(before)
	for name, spec := range later {
		for _, m := range OtherMounts(kept.Services[name], spec) {
			if !hasRunWith(name, m) {
				continue
			}
			kept.Services[name] = kept.Services[name].Copy()
			c := kept.Services[name].Task.GetContainer()
			c.Mounts = append(slices.DeleteFunc(c.Mounts, func(o *api.Mount) bool { return mountKey(o) == mountKey(m) }), m)
		}
	}
	return kept
}

// OtherMounts returns the mounts of a later spec whose data an earlier one does not have at the same path. Either spec may be nil.
func OtherMounts(earlier, later *api.ServiceSpec) []*api.Mount {
	had := new(earlier.GetTask()).GetContainer()
	if had == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(new(later.GetTask()).GetContainer().GetMounts()), func(m *api.Mount) bool {
		return m.Source == "" || HasMount(had, m)
	})
}

// HasMount reports whether a container has the data of a mount at the same path.
func HasMount(c *api.ContainerSpec, m *api.Mount) bool {
	return slices.ContainsFunc(c.GetMounts(), func(o *api.Mount) bool {
		return mountKey(o) == mountKey(m) && o.Type == m.Type && o.Source == m.Source
	})
}

// KeepRunning returns the state before a release, in which only those services have 0 replicas whose files have asked for that. The others
// were stopped by hand, perhaps only for a backup, and nobody would start them again.
//
// inFile returns the number of replicas in the last file that had a service, or 1 if there is no such file.
func KeepRunning(c *api.ReleaseChanges, inFile func(service string) uint64) *api.StackState {
	kept := clone(c.GetBefore())
	for name, spec := range kept.Services {
		if spec.GetReplicated() == nil || spec.GetReplicated().Replicas > 0 {
			continue
		}
		replicas := inFile(name)
		if deployed := c.GetAfter().GetServices()[name].GetReplicated(); replicas > 0 && deployed != nil {
			replicas = deployed.Replicas
		}
		kept.Services[name] = spec.Copy()
		kept.Services[name].GetReplicated().Replicas = replicas
	}
	return kept
}
