package stackapi

import (
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/rules"
	"holdfast/internal/model/clustervolume"
	"holdfast/manager/state/store"
)

// volumes describes cluster volumes. They hold users' data, so a stack only ever creates them, and they outlive it.
func volumes() kind[*api.Volume, api.VolumeSpec] {
	return kind[*api.Volume, api.VolumeSpec]{
		table: store.Volumes, field: "volumes",
		spec:        func(o *api.Volume) *api.VolumeSpec { return &o.Spec },
		annotations: func(s *api.VolumeSpec) *api.Annotations { return &s.Annotations },
		wrap:        func(s *api.VolumeSpec) message { return &api.Volume{Spec: *s} },
		create: func(tx *store.Tx, spec *api.VolumeSpec) (*api.Volume, error) {
			o, err := rules.Create(tx, &api.Volume{Spec: *spec})
			created, _ := o.(*api.Volume)
			return created, err
		},
	}
}

// applyVolumes creates the wanted volumes that do not exist. A rollback accepts an existing volume as it is, because nobody can edit
// the request of an earlier release.
func (d *deployment) applyVolumes(want wanted[api.VolumeSpec], source rules.Source) error {
	for i := range want.items {
		it := &want.items[i]
		spec, err := d.resolveVolume(it)
		if err != nil {
			return err
		}
		switch have := volumes().named(d.tx, it.name); {
		case have == nil:
			_, err = volumes().applyObject(d, it.path, spec)
		case have.PendingDelete:
			err = errkind.New(errkind.Refused, "is being deleted").On(store.Volumes.Noun(), it.name).
				WithHint("deploy the stack again when ctl volume ls no longer shows the volume")
		default:
			d.unchanged(volumes().change(holdfast.StackChange_UNCHANGED, have))
			if source != rules.Earlier {
				err = d.checkSameVolume(it, &have.Spec, spec)
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// resolveVolume returns the spec of a volume with the names of the stored secrets. It uses names instead of IDs, so that the volume gets
// the new data when a later deployment replaces a secret.
func (d *deployment) resolveVolume(it *item[api.VolumeSpec]) (*api.VolumeSpec, error) {
	spec := it.spec.Copy()
	for _, s := range spec.Secrets {
		to, ok := d.refs[store.Secrets.Noun()][strings.ToLower(s.GetSecret())]
		if !ok {
			return nil, errkind.Field(it.path+".secrets",
				"secret %q is neither in secrets nor in external_secrets of the request", s.GetSecret()).
				On(store.Volumes.Noun(), it.name).WithHint("declare the secret in the stack, or as external")
		}
		s.Secret = to.name
	}
	return spec, nil
}

func (d *deployment) checkSameVolume(it *item[api.VolumeSpec], have, want *api.VolumeSpec) error {
	a, b := fixedPart(d.tx, have), fixedPart(d.tx, want)
	if a.Equal(b) {
		return nil
	}
	found, err := d.differ.Diff(a, b, a, b)
	if err != nil {
		return err
	}
	var paths []string
	for _, f := range found {
		paths = append(paths, f.Path)
	}
	e := errkind.New(errkind.Refused, "exists with other settings, and a volume cannot be changed: %s", strings.Join(paths, ", "))
	e.Field = it.path
	return e.On(store.Volumes.Noun(), it.name).
		WithHint("restore the earlier settings, declare the volume as external, or use another name to get a new, empty volume")
}

// fixedPart returns a volume with only the settings that cannot change, spelled the same way whichever tool has created it.
func fixedPart(tx store.ReadTx, given *api.VolumeSpec) *api.Volume {
	spec := given.Copy()
	spec.Annotations, spec.Availability = api.Annotations{}, api.VolumeSpec_ACTIVE
	if spec.Driver != nil {
		spec.Driver.Name = clustervolume.PluginName(spec.Driver.Name)
	}
	if spec.CapacityRange.Size() == 0 {
		spec.CapacityRange = nil
	}
	if spec.AccessibilityRequirements.Size() == 0 {
		spec.AccessibilityRequirements = nil
	}
	for i, s := range spec.Secrets {
		name := objectName(s.GetSecret())
		if byID := store.Secrets.Get(tx, name); byID != nil {
			name = byID.Spec.Annotations.Name
		}
		spec.Secrets[i] = &api.VolumeSecret{Key: s.GetKey(), Secret: strings.ToLower(name)}
	}
	slices.SortStableFunc(spec.Secrets, func(a, b *api.VolumeSecret) int { return strings.Compare(a.Key, b.Key) })
	return &api.Volume{Spec: *spec}
}

// alignVolumes prepares two states for a comparison. A stored state gets the volumes that the other state asks for, so that a volume
// which remains from an earlier release is no drift. A request or a release never removes a volume, so it gets those that it lacks.
func alignVolumes(tx store.ReadTx, from, to objectSet, fromStored, toStored bool) {
	const kind = holdfast.Kind_KIND_VOLUME
	addStored := func(stored, other objectSet) {
		for _, e := range other[kind] {
			if o := volumes().named(tx, e.name); o != nil && !o.PendingDelete {
				stored.add(kind, &entry{id: o.ID, name: e.name, object: fixedPart(tx, &o.Spec)})
			}
		}
	}
	switch {
	case toStored:
		addStored(to, from)
	case fromStored:
		addStored(from, to)
	default:
		for name, e := range from[kind] {
			if to[kind][name] == nil {
				to.add(kind, e)
			}
		}
	}
}

// volumeSecrets returns the IDs of the secrets that volumes use. A stack must leave them, because the driver needs them to detach and to
// delete the volumes.
func volumeSecrets(tx store.ReadTx) map[string]bool {
	ids := map[string]bool{}
	for v := range find(tx, store.Volumes, store.All()) {
		for _, s := range v.Spec.Secrets {
			if o := rules.VolumeSecret(tx, s); o != nil {
				ids[o.ID] = true
			}
		}
	}
	return ids
}
