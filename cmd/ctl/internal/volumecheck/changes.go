// Package volumecheck finds the changes that would hide the data of a service, or stop it, so that ctl and the web UI can ask first.
//
//	ctx, cancel, err := env.Agree(ctx, volumecheck.Question(volumecheck.Replaced(old, spec)))
//	defer cancel()
//
// The managers keep each task with its volumes. But they cannot know whether another volume at the same path is what the user means.
package volumecheck

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/errkind"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/servicelabel"
	"holdfast/internal/model/orchestration/specwarn"
)

// Ask is the name of the question about the results of Replaced.
const Ask = "other-volume"

// Replaced describes each path at which a spec no longer has a volume with data, but something else, or has moved that volume away. The
// program then starts without its data. old may be nil.
func Replaced(old, spec *api.ServiceSpec) (changes []string) {
	for _, before := range mountsWithData(old) {
		var change string
		switch inPlace, moved := successorsOf(before, old, spec); {
		case inPlace != nil && (inPlace.Source != before.Source || !isVolume(inPlace)):
			change = fmt.Sprintf("the volume at %s changes from %s to %s, and the data is not copied",
				inPlace.Target, before.Source, cmp.Or(inPlace.Source, "an anonymous one"))
		case inPlace == nil && moved != nil:
			change = fmt.Sprintf("the volume %s is no longer mounted at %s, but at %s", before.Source, before.Target, moved.Target)
		default:
			continue
		}
		changes = append(changes, "service "+spec.Annotations.Name+": "+change)
	}
	return changes
}

// Dropped describes each volume with data that a spec does without. old may be nil.
func Dropped(old, spec *api.ServiceSpec) (changes []string) {
	for _, m := range mountsWithData(old) {
		if inPlace, moved := successorsOf(m, old, spec); inPlace == nil && moved == nil {
			changes = append(changes, fmt.Sprintf("service %s: the volume %s is no longer mounted at %s", spec.Annotations.Name, m.Source, m.Target))
		}
	}
	return changes
}

// successorsOf returns the mount that a spec has at the path of an earlier one, and a new one with its volume. Both may be nil.
func successorsOf(before *api.Mount, old, spec *api.ServiceSpec) (inPlace, moved *api.Mount) {
	for _, m := range spec.Task.GetContainer().GetMounts() {
		isSame := func(was *api.Mount) bool {
			return was.GetSource() == m.GetSource() && path.Clean(was.GetTarget()) == path.Clean(m.GetTarget())
		}
		if path.Clean(m.GetTarget()) == path.Clean(before.Target) {
			inPlace = m
		} else if isVolume(m) && m.Source == before.Source && !slices.ContainsFunc(old.Task.GetContainer().GetMounts(), isSame) {
			moved = m
		}
	}
	return inPlace, moved
}

func mountsWithData(spec *api.ServiceSpec) []*api.Mount {
	if spec == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(spec.Task.GetContainer().GetMounts()), func(m *api.Mount) bool {
		return !isVolume(m) || m.Source == "" || servicelabel.IsCache(spec, &spec.Task, m)
	})
}

func isVolume(m *api.Mount) bool {
	return m.GetType() == api.Mount_VOLUME || m.GetType() == api.Mount_CLUSTER
}

// CheckOptions refuses a spec that gives a volume of a service another driver or other options. An engine applies those only when it
// creates the volume. old may be nil.
func CheckOptions(old, spec *api.ServiceSpec) error {
	if old == nil {
		return nil
	}
	name := specwarn.OtherDriver(old, spec)
	if name == "" {
		return nil
	}
	return errkind.New(errkind.Refused, "the volume %s exists already, so its new driver or options would have no effect", name).
		On("service", spec.Annotations.Name).
		WithHint("give the volume another name, or first remove the service, and then the volume on each node")
}

// InRollback is Replaced for the services of a stack. planned is the dry run of its rollback to a release, which may be 0 for the default.
func InRollback(
	ctx context.Context, c *client.Client, stack string, number uint64, planned *holdfast.DeployResponse,
) (changes []string, _ error) {
	number = cmp.Or(number, planned.RollbackOf)
	if number == 0 {
		return nil, nil
	}
	release, err := c.Stacks().GetRelease(ctx, &holdfast.GetReleaseRequest{Name: stack, Number: number})
	if err != nil {
		return nil, err
	}
	ofStack := holdfast.Selector{Labels: map[string]string{kinds.StackLabel: stack}}
	present, err := command.FindAs[*api.Service](ctx, c, kinds.Service(), ofStack)

	specs := release.Request.GetServices()
	for _, s := range present {
		i := slices.IndexFunc(specs, func(spec api.ServiceSpec) bool {
			return strings.EqualFold(spec.Annotations.Name, s.Spec.Annotations.Name)
		})
		if i >= 0 && mayChangeMounts(planned, s) {
			changes = append(changes, Replaced(&s.Spec, &specs[i])...)
		}
	}
	slices.Sort(changes)
	return changes, err
}

// mayChangeMounts reports whether a rollback updates a service, and does not keep its mounts.
func mayChangeMounts(planned *holdfast.DeployResponse, s *api.Service) bool {
	isMount := func(f holdfast.FieldDiff) bool { return strings.HasPrefix(f.Path, "spec.task.container.mounts") }
	isUpdated := slices.ContainsFunc(planned.Changes, func(change *holdfast.StackChange) bool {
		return change.ID == s.ID && change.Action == holdfast.StackChange_UPDATED
	})
	return isUpdated && !slices.ContainsFunc(planned.Kept, func(kept *holdfast.ObjectDiff) bool {
		return strings.EqualFold(kept.Name, s.Spec.Annotations.Name) && slices.ContainsFunc(kept.Fields, isMount)
	})
}

// Question asks about the results of Replaced.
func Question(changes []string) command.Question {
	return command.Question{
		Name: Ask, Causes: changes, Prompt: "Start on the other volumes, without the present data?",
	}
}
