package convert

import (
	"slices"
	"strings"
	"time"

	"github.com/moby/moby/api/types/volume"

	"holdfast/api"
	"holdfast/internal/model/clustervolume"
	"holdfast/internal/model/errcode"
)

// Docker's words for these enums are not derived from their names. Each list is in the order of its enum.

func volumeScopes() []volume.Scope {
	return []volume.Scope{volume.ScopeSingleNode, volume.ScopeMultiNode}
}

func volumeSharings() []volume.SharingMode {
	return []volume.SharingMode{volume.SharingNone, volume.SharingReadOnly, volume.SharingOneWriter, volume.SharingAll}
}

func publishStates() []volume.PublishState {
	return []volume.PublishState{volume.StatePending, volume.StatePublished, volume.StatePendingNodeUnpublish, volume.StatePendingUnpublish}
}

// wordFrom is word for an enum with a list of words.
func wordFrom[S ~string, E enum](words []S, e E) S {
	if e < 0 || int(e) >= len(words) {
		return ""
	}
	return words[e]
}

// chooseFrom is choose for an enum with a list of words.
func chooseFrom[E enum, S ~string](r *reader, at string, words []S, text S) E {
	i := slices.Index(words, text)
	if i < 0 && text != "" {
		all := each(words, func(s S) string { return string(s) })
		r.fail(errcode.Unsupported.At(at, text).WithHint("use one of %s", strings.Join(all, ", ")))
	}
	return E(max(i, 0))
}

// Volume shows a cluster volume. Docker has no field for the failure of a driver's call, so Status has it.
func Volume(v *api.Volume) volume.Volume {
	c := &volume.ClusterVolume{
		ID: v.ID, Meta: showMeta(&v.Meta), Spec: showVolumeSpec(&v.Spec),
		PublishStatus: each(v.PublishStatus, func(s *api.VolumePublishStatus) *volume.PublishStatus {
			return &volume.PublishStatus{
				NodeID: s.GetNodeID(), State: wordFrom(publishStates(), s.GetState()), PublishContext: s.GetPublishContext(),
			}
		}),
	}
	if i := v.VolumeInfo; i != nil {
		c.Info = &volume.Info{
			CapacityBytes: i.CapacityBytes, VolumeContext: i.VolumeContext, VolumeID: i.VolumeID,
			AccessibleTopology: each(i.AccessibleTopology, showTopology),
		}
	}
	out := volume.Volume{
		ClusterVolume: c, CreatedAt: c.CreatedAt.Format(time.RFC3339), Name: v.Spec.Annotations.Name, Labels: v.Spec.Annotations.Labels,
		Driver: v.Spec.Driver.GetName(), Options: v.Spec.Driver.GetOptions(), Scope: "global",
	}
	if v.PendingDelete || clustervolume.Failure(v) != "" {
		out.Status = map[string]any{"Message": clustervolume.Status(v)}
	}
	return out
}

func showVolumeSpec(s *api.VolumeSpec) volume.ClusterVolumeSpec {
	out := volume.ClusterVolumeSpec{
		Group: s.Group, Availability: word[volume.Availability](s.Availability),
		Secrets: each(s.Secrets, func(s *api.VolumeSecret) volume.Secret { return volume.Secret{Key: s.GetKey(), Secret: s.GetSecret()} }),
	}
	if m := s.AccessMode; m != nil {
		out.AccessMode = &volume.AccessMode{Scope: wordFrom(volumeScopes(), m.Scope), Sharing: wordFrom(volumeSharings(), m.Sharing)}
		if mount := m.GetMount(); mount != nil {
			out.AccessMode.MountVolume = &volume.TypeMount{FsType: mount.FsType, MountFlags: mount.MountFlags}
		} else {
			out.AccessMode.BlockVolume = &volume.TypeBlock{}
		}
	}
	if t := s.AccessibilityRequirements; t != nil {
		out.AccessibilityRequirements = &volume.TopologyRequirement{
			Requisite: each(t.Requisite, showTopology), Preferred: each(t.Preferred, showTopology),
		}
	}
	if c := s.CapacityRange; c != nil {
		out.CapacityRange = &volume.CapacityRange{RequiredBytes: c.RequiredBytes, LimitBytes: c.LimitBytes}
	}
	return out
}

func showTopology(t *api.Topology) volume.Topology { return volume.Topology{Segments: t.GetSegments()} }

func readTopology(t volume.Topology) *api.Topology { return &api.Topology{Segments: t.Segments} }

// VolumeSpec returns the spec of the cluster volume that a client asks for.
func VolumeSpec(in *volume.CreateRequest) (*api.VolumeSpec, error) {
	const at = "ClusterVolumeSpec"
	r, s := &reader{}, orZero(in.ClusterVolumeSpec)
	out := &api.VolumeSpec{
		Annotations: api.Annotations{Name: in.Name, Labels: in.Labels}, Driver: &api.Driver{Name: in.Driver, Options: in.DriverOpts},
		Group: s.Group, AccessMode: r.accessMode(at+".AccessMode", s.AccessMode),
		Availability: choose[api.VolumeSpec_VolumeAvailability](r, at+".Availability", s.Availability),
		Secrets:      each(s.Secrets, func(s volume.Secret) *api.VolumeSecret { return &api.VolumeSecret{Key: s.Key, Secret: s.Secret} }),
	}
	if t := s.AccessibilityRequirements; t != nil {
		out.AccessibilityRequirements = &api.TopologyRequirement{
			Requisite: each(t.Requisite, readTopology), Preferred: each(t.Preferred, readTopology),
		}
	}
	if c := s.CapacityRange; c != nil {
		out.CapacityRange = &api.CapacityRange{RequiredBytes: c.RequiredBytes, LimitBytes: c.LimitBytes}
	}
	return out, r.err
}

func (r *reader) accessMode(at string, m *volume.AccessMode) *api.VolumeAccessMode {
	if m == nil {
		return nil
	}
	out := &api.VolumeAccessMode{
		Scope:   chooseFrom[api.VolumeAccessMode_Scope](r, at+".Scope", volumeScopes(), m.Scope),
		Sharing: chooseFrom[api.VolumeAccessMode_Sharing](r, at+".Sharing", volumeSharings(), m.Sharing),
	}
	r.atMostOne(at, "access type", m.MountVolume != nil, m.BlockVolume != nil)
	if mount := m.MountVolume; mount != nil {
		out.AccessType = &api.VolumeAccessMode_Mount{
			Mount: &api.VolumeAccessMode_MountVolume{FsType: mount.FsType, MountFlags: mount.MountFlags},
		}
	} else if m.BlockVolume != nil {
		out.AccessType = &api.VolumeAccessMode_Block{Block: &api.VolumeAccessMode_BlockVolume{}}
	}
	return out
}

// UpdateVolumeSpec applies a client's update to a stored spec. Like Docker, it takes only the availability, and keeps it if none is given.
func UpdateVolumeSpec(stored *api.VolumeSpec, in *volume.ClusterVolumeSpec) error {
	r := &reader{}
	if given := orZero(in).Availability; given != "" {
		stored.Availability = choose[api.VolumeSpec_VolumeAvailability](r, "Spec.Availability", given)
	}
	return r.err
}
