package week

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/internal/model/servicespec"
	"holdfast/internal/wire/fielddiff"
)

// specs has the spec of each service, by its name.
type specs map[string]*api.ServiceSpec

// storedSpecs returns the specs as the managers have them, but with the names of networks and the contents of secrets and configs in place
// of their IDs.
func (s *story) storedSpecs() specs { return s.withContents(presentSpec) }

func presentSpec(service *api.Service) *api.ServiceSpec { return &service.Spec }

// withContents is storedSpecs for any spec of each service. It leaves out the services for which specOf returns nil.
func (s *story) withContents(specOf func(*api.Service) *api.ServiceSpec) specs {
	networks := map[string]string{}
	for n, err := range s.client.Networks(s.t.Context(), nil) {
		s.check(err)
		networks[n.ID] = n.Spec.Annotations.Name
	}
	all := specs{}
	for service, err := range s.client.Services(s.t.Context(), nil) {
		s.check(err)
		spec := specOf(service)
		if spec == nil {
			continue
		}
		for _, n := range spec.Task.Networks {
			n.Target = cmp.Or(networks[n.Target], "a removed network")
		}
		for _, ref := range spec.Task.GetContainer().Secrets {
			ref.SecretID = s.content(ref.SecretID)
		}
		for _, ref := range spec.Task.GetContainer().Configs {
			ref.ConfigID = s.content(ref.ConfigID)
		}
		all[spec.Annotations.Name] = spec
	}
	return all
}

// specs returns the specs with their defaults spelled out, and without the counter of forced updates.
func (s *story) specs() specs { return comparableSpecs(s.storedSpecs()) }

func comparableSpecs(all specs) specs {
	for name, stored := range all {
		spec := &servicespec.WithDefaults(&api.Service{Spec: *stored}).Spec
		spec.Task.ForceUpdate = 0
		for _, rollout := range []*api.UpdateConfig{spec.Update, spec.Rollback} {
			if rollout != nil && rollout.Delay.Size() == 0 { // Docker's API always has a delay
				rollout.Delay = nil
			}
		}
		all[name] = spec
	}
	return all
}

func (s *story) content(id string) string {
	if data, found := s.Manager.Content(id); found {
		return "the content " + string(data)
	}
	return "a removed object"
}

func namesIn(a, b specs) []string {
	both := maps.Clone(a)
	maps.Copy(both, b)
	return slices.Sorted(maps.Keys(both))
}

func replicasOf(spec *api.ServiceSpec) uint64 { return spec.GetReplicated().GetReplicas() }

// differences returns a line for each field in which two sets of specs differ, or "" if they mean the same.
func (s *story) differences(want, got specs) string {
	var lines []string
	for _, name := range namesIn(want, got) {
		switch a, b := want[name], got[name]; {
		case a == nil:
			lines = append(lines, name+" exists, and should not")
		case b == nil:
			lines = append(lines, name+" is missing")
		case !servicespec.SameButForReplicas(a, b) || replicasOf(a) != replicasOf(b):
			lines = append(lines, name+" differs:")
			for _, f := range s.changedFields(a, b) {
				lines = append(lines, fmt.Sprintf("  %s is %s, want %s", f.Path, cmp.Or(f.New, "unset"), cmp.Or(f.Old, "unset")))
			}
		}
	}
	return strings.Join(lines, "\n")
}

func (s *story) changedFields(before, after *api.ServiceSpec) []fielddiff.Field {
	a, b := &api.Service{Spec: *before}, &api.Service{Spec: *after}
	fields, err := s.differ.Diff(a, b, a, b)
	s.check(err)
	return fields
}

// idleServices returns a line for each service whose containers are not those that its spec asks for.
func (s *story) idleServices(all specs) string {
	var lines []string
	for _, name := range slices.Sorted(maps.Keys(all)) {
		var images []string
		s.Locked(func() {
			for _, c := range s.running(name) {
				images = append(images, c.Image)
			}
		})
		var want []string
		for range replicasOf(all[name]) {
			want = append(want, all[name].Task.GetContainer().Image)
		}
		if name != jobName && !slices.Equal(images, want) {
			lines = append(lines, fmt.Sprintf("%s runs %v, want %v", name, images, want))
		}
	}
	return strings.Join(lines, "\n")
}

// unfinishedUpdates returns the names of the services whose specs are not fully rolled out.
func (s *story) unfinishedUpdates() (names []string) {
	for service, err := range s.client.Services(s.t.Context(), nil) {
		s.check(err)
		if service.UpdateStatus.GetState() == api.UpdateStatus_UPDATING {
			names = append(names, service.Spec.Annotations.Name)
		}
	}
	return names
}

// provenSpec returns the last fully rolled-out spec of a service whose update is still trying another program, or else nil. The
// managers do not know yet whether the new program works, so a rollback of the stack may return to this spec.
func provenSpec(service *api.Service) *api.ServiceSpec {
	proven, now := service.RolledOut.GetTask().GetContainer(), service.Spec.Task.GetContainer()
	if service.UpdateStatus.GetState() != api.UpdateStatus_UPDATING || proven == nil || service.PreviousSpec == nil {
		return nil
	}
	if proven.Image == now.Image && slices.Equal(proven.Command, now.Command) && slices.Equal(proven.Args, now.Args) &&
		slices.Equal(proven.Env, now.Env) {
		return nil
	}
	spec := service.PreviousSpec.Copy()
	spec.Task, spec.Endpoint = *service.RolledOut.Task, service.RolledOut.Endpoint
	return spec
}

// allowProvenSpecs puts a proven spec into want if the service has returned to it. The service may keep the mounts of the unfinished
// update, because the newest data may be there.
func (s *story) allowProvenSpecs(want, proven, got specs) {
	for name, spec := range proven {
		withNewMounts := spec.Copy()
		withNewMounts.Task.GetContainer().Mounts = slices.Clone(want[name].Task.GetContainer().Mounts)
		for _, allowed := range []specs{{name: spec}, {name: withNewMounts}} {
			if s.allowUsedMounts(allowed, got); s.differences(allowed, specs{name: got[name]}) == "" {
				want[name] = allowed[name]
			}
		}
	}
}

// hasRolledItselfBack reports whether a deployment has said that the failure action of a service has rolled it back.
func (s *story) hasRolledItselfBack(name string) bool {
	return strings.Contains(s.told(), "service "+name+": it was rolled back")
}

func mountAt(mounts []*api.Mount, target string) *api.Mount {
	if i := slices.IndexFunc(mounts, func(m *api.Mount) bool { return m.Target == target }); i >= 0 {
		return mounts[i]
	}
	return nil
}

// allowUsedMounts applies the exception of the first law to want. A mount may be as an earlier one of several failed releases has left it,
// if the service has run with it since, because the newest data is there.
func (s *story) allowUsedMounts(want, got specs) {
	for name, spec := range want {
		c, now := spec.Task.GetContainer(), got[name].GetTask()
		for _, m := range slices.Concat(c.Mounts, now.GetContainer().GetMounts()) {
			kept := mountAt(now.GetContainer().GetMounts(), m.Target)
			if !s.hasUsedEarlierMount(name, m.Target, kept) {
				continue
			}
			c.Mounts = slices.DeleteFunc(c.Mounts, func(old *api.Mount) bool { return old.Target == m.Target })
			if kept != nil {
				c.Mounts = append(c.Mounts, kept)
			}
		}
	}
}

// hasUsedEarlierMount reports whether a failed release before the last one has given a service a mount, and a container has then started
// with it. The mount is nil if the release has left nothing at the target.
func (s *story) hasUsedEarlierMount(name, target string, mount *api.Mount) (used bool) {
	has := func(mounts []*api.Mount) bool { return mountAt(mounts, target).GetSource() == mount.GetSource() }
	s.Locked(func() {
		for _, earlier := range s.earlierFailures {
			spec := earlier.specs[name]
			used = used || spec != nil && has(spec.Task.GetContainer().Mounts) && slices.ContainsFunc(s.containers, func(c *container) bool {
				return c.Service == name && !c.Started.Before(earlier.at) && has(c.Mounts)
			})
		}
	})
	return used
}
