package stackapi

import (
	"path"
	"slices"

	"holdfast/api"
	"holdfast/internal/localdata"
	"holdfast/manager/state/store"
)

// A service that gets another volume starts without its data, and looks healthy. A rollback that only undoes a release therefore changes
// a volume only if that release has changed it.

// keepVolumes gives the spec of an earlier release the volumes that its service had without the release that is being undone.
func (d *deployment) keepVolumes(spec *api.ServiceSpec) {
	container := spec.Task.GetContainer()
	if !d.undoesRelease || container == nil || store.Verbatim(d.tx) { // in a Docker swarm, every change becomes a release
		return
	}
	s := d.lastWriter(spec)
	if s == nil {
		return
	}
	for _, m := range slices.Concat(s.Spec.Task.GetContainer().GetMounts(), container.Mounts) {
		earlier := volumeAt(spec, m.Target)
		if earlier.GetSource() == volumeAt(&s.Spec, m.Target).GetSource() {
			continue
		}
		kept, since := d.volumeWithoutRelease(s, m.Target)
		if kept == nil || kept.Source == earlier.GetSource() {
			continue
		}
		// What a release in between has added may be why that release has failed.
		if earlier == nil && slices.ContainsFunc(d.releases, func(r *api.Release) bool { return d.isPartOf(r, since) }) {
			continue
		}
		if i := mountIndex(spec, m.Target); i >= 0 {
			container.Mounts[i] = kept.Copy()
		} else {
			container.Mounts = append(container.Mounts, kept.Copy())
		}
	}
}

// lastWriter returns the service that has last had the data of a spec, or nil. If no service has the spec's name, that is a removed one
// with this name, or the one that it was renamed to.
func (d *deployment) lastWriter(spec *api.ServiceSpec) *api.Service {
	if s := services().named(d.tx, spec.Annotations.Name); s != nil {
		return s
	}
	namesake := d.removedNamesake(spec.Annotations.Name)
	if namesake == nil {
		return nil
	}
	left := localdata.Heritable(&namesake.Spec.Task)
	for _, s := range d.gone {
		if s.Meta.CreatedVersion.Index <= namesake.Meta.SpecVersion.Index { // it ran beside the namesake, and has data of its own
			continue
		}
		for v := range d.tx.Committed().Versions(store.Services.AnyTable, s.ID) {
			if older, ok := v.Object.(*api.Service); ok && localdata.InCommon(&older.Spec.Task, left) > 0 {
				return s
			}
		}
	}
	return namesake
}

// removedNamesake returns the last version of the stack's last service with a name, or nil if the history does not have it.
func (d *deployment) removedNamesake(name string) (last *api.Service) {
	log := d.tx.Committed()
	for id := range log.OnceNamed(store.Services.AnyTable, name) {
		for v := range log.Versions(store.Services.AnyTable, id) {
			s, ok := v.Object.(*api.Service)
			if !ok || s.Spec.Annotations.Labels[store.StackLabel] != d.stack {
				continue
			}
			if last == nil || s.Meta.SpecVersion.Index > last.Meta.SpecVersion.Index {
				last = s
			}
		}
	}
	return last
}

// volumeWithoutRelease returns the volume that a service would have at a path without the release that is being undone, or nil. since is
// the revision that has mounted it, as far as the service's versions are kept.
func (d *deployment) volumeWithoutRelease(s *api.Service, target string) (m *api.Mount, since uint64) {
	m, since = volumeAt(&s.Spec, target), s.Meta.SpecVersion.Index
	for _, v := range slices.Backward(slices.Collect(d.tx.Committed().Versions(store.Services.AnyTable, s.ID))) {
		older, ok := v.Object.(*api.Service)
		if !ok {
			break
		}
		if before := volumeAt(&older.Spec, target); before.GetSource() != m.GetSource() {
			if !d.undoes(since) {
				break
			}
			m = before
		}
		since = v.Since()
	}
	return m, since
}

// undoes reports whether a revision belongs to the deployed release, or to one that the rollback has skipped because it is the same.
func (d *deployment) undoes(revision uint64) bool {
	return slices.ContainsFunc(d.releases, func(r *api.Release) bool {
		return (r.Number == d.way.from || slices.Contains(d.way.skipped, r.Number)) && d.isPartOf(r, revision)
	})
}

// isPartOf reports whether a revision has deployed a release, or is one of docker's changes that the release records.
func (d *deployment) isPartOf(r *api.Release, revision uint64) bool {
	created := r.Meta.CreatedVersion.Index
	if !r.Recorded || revision >= created {
		return revision == created
	}
	if i := slices.Index(d.releases, r); i > 0 && revision <= d.releases[i-1].Meta.CreatedVersion.Index {
		return false
	}
	for next := range d.tx.Committed().ThroughDocker(revision - 1) {
		return next.Revision == revision
	}
	return false
}

// volumeAt returns the mount of a named volume at a path, or nil.
func volumeAt(spec *api.ServiceSpec, target string) *api.Mount {
	i := mountIndex(spec, target)
	if i < 0 {
		return nil
	}
	m := spec.Task.GetContainer().Mounts[i]
	if m.Source == "" || m.Type != api.Mount_VOLUME && m.Type != api.Mount_CLUSTER {
		return nil
	}
	return m
}

func mountIndex(spec *api.ServiceSpec, target string) int {
	isAtTarget := func(m *api.Mount) bool { return path.Clean(m.Target) == path.Clean(target) }
	return slices.IndexFunc(spec.Task.GetContainer().GetMounts(), isAtTarget)
}
