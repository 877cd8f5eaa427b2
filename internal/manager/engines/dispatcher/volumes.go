package dispatcher

import (
	"context"
	"slices"
	"strings"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/manager/rules"
	"holdfast/internal/model/clustervolume"
	"holdfast/manager/state/store"
)

// unstageSuffix follows the ID of a volume in a second removal. Engines skip NodeUnstageVolume for a volume that they have staged, so the
// disk would be detached while it is mounted. They do call it for an ID that they do not know, and this one leads to the same path.
const unstageSuffix = "/"

// mountState is the last step that a stream has taken for a cluster volume.
type mountState int

const (
	mounted      mountState = iota // it has got the volume
	forgetting                     // it has got a removal, and gets the volume again once it has confirmed that
	unpublishing                   // it has got the first removal
	unstaging                      // it has got the second removal
	unmounted                      // it has confirmed both removals
)

// mount is a cluster volume on the node of a stream.
type mount struct {
	state      mountState
	revision   uint64 // of the volume's status on the node
	assignment *api.VolumeAssignment
	attachedAt time.Time // when this stream saw the volume come to the node, or zero if it was there before
}

// stays reports whether the engine is to have the volume.
func (m *mount) stays() bool { return m.state == mounted || m.state == forgetting }

// mounts sends an engine the cluster volumes to mount and unmount. A new stream sends them all again, which is harmless.
type mounts struct {
	node     string
	report   func(*holdfast.VolumeReport)
	revision uint64 // up to which the volumes are known
	all      map[string]*mount
	again    []string // the IDs of the volumes to send again, though they have not changed
	anew     []string // those of them that the engine must forget first
}

// next returns the changes for the engine. unpublished has the IDs that the engine has reported since the last call.
func (m *mounts) next(tx store.ReadTx, unpublished []string) (changes []*api.AssignmentChange) {
	for _, reported := range unpublished {
		changes = append(changes, m.afterReport(reported)...)
	}
	for _, id := range m.changed(tx) {
		changes = append(changes, m.afterChange(id, m.wanted(tx, store.Volumes.Get(tx, id)))...)
	}
	m.revision, m.again, m.anew = tx.Revision(), nil, nil
	return changes
}

func tell(action api.AssignmentChange_AssignmentAction, a *api.VolumeAssignment) []*api.AssignmentChange {
	return []*api.AssignmentChange{{Action: action, Assignment: &api.Assignment{Item: &api.Assignment_Volume{Volume: a}}}}
}

// afterReport takes the step that follows when the engine has confirmed a removal.
func (m *mounts) afterReport(reported string) []*api.AssignmentChange {
	id, isSecond := strings.CutSuffix(reported, unstageSuffix)
	switch one := m.all[id]; {
	case one == nil:
	case one.state == forgetting && !isSecond:
		one.state = mounted
		return tell(api.AssignmentChange_UPDATE, one.assignment)
	case one.state == unpublishing && !isSecond:
		second := *one.assignment
		second.ID, one.state = id+unstageSuffix, unstaging
		return tell(api.AssignmentChange_REMOVE, &second)
	case one.state == unstaging && isSecond:
		one.state = unmounted
		m.report(&holdfast.VolumeReport{VolumeID: id, NodeID: m.node, Revision: one.revision})
	}
	return nil
}

// afterChange takes the step that brings the engine closer to what it must have. one is the result of wanted.
func (m *mounts) afterChange(id string, one *mount) []*api.AssignmentChange {
	old := m.all[id]
	if one == nil {
		delete(m.all, id)
		return nil
	}
	isSame := old != nil && old.revision == one.revision && old.stays() == one.stays() && old.assignment.Equal(one.assignment)
	if isSame && (!one.stays() || !slices.Contains(m.again, id)) {
		return nil
	}
	m.all[id] = one
	switch {
	case !one.stays():
		return tell(api.AssignmentChange_REMOVE, one.assignment)
	case old != nil && old.state == forgetting: // its report is still to come
		one.state = forgetting
		return nil
	case slices.Contains(m.anew, id):
		one.state = forgetting
		return tell(api.AssignmentChange_REMOVE, one.assignment)
	case m.revision != 0 && (old == nil || !old.stays()):
		one.attachedAt = time.Now()
	}
	return tell(api.AssignmentChange_UPDATE, one.assignment)
}

// wanted returns the first step that the engine must take for a volume, or nil if the volume does not concern it. v may be nil.
func (m *mounts) wanted(tx store.ReadTx, v *api.Volume) *mount {
	if v.GetVolumeInfo() == nil || v.Spec.AccessMode == nil {
		return nil
	}
	switch status := clustervolume.StatusOn(v, m.node); {
	case hasStaleMount(v, m.node): // the node was removed, so it gets no more secrets, and nobody waits for its report
		a := assignmentOf(tx, v, &api.VolumePublishStatus{})
		a.Secrets = nil
		return &mount{state: unpublishing, assignment: a}
	case status.GetState() == api.VolumePublishStatus_PUBLISHED && !clustervolume.IsRestored(status):
		return &mount{state: mounted, revision: status.Revision, assignment: assignmentOf(tx, v, status)}
	case status.GetState() == api.VolumePublishStatus_PENDING_NODE_UNPUBLISH:
		return &mount{state: unpublishing, revision: status.Revision, assignment: assignmentOf(tx, v, status)}
	}
	return nil
}

// hasStaleMount reports whether a node was removed while it had a volume. v may be nil.
func hasStaleMount(v *api.Volume, nodeID string) bool {
	return slices.ContainsFunc(v.GetStaleMounts(), func(m *api.StaleMount) bool { return m.NodeID == nodeID })
}

// changed returns the IDs of the volumes that may have changed since the last call.
func (m *mounts) changed(tx store.ReadTx) []string {
	if len(m.all) == 0 && !hasVolumes(tx) { // most clusters have none, and need not look at the change log
		return nil
	}
	ids, known := store.Volumes.ChangedSince(tx, m.revision)
	ids = slices.Concat(ids, m.again)
	for id, one := range m.all {
		// A rotation gives the name of a secret to another one, which changes no volume.
		if !known || len(one.assignment.Secrets) > 0 {
			ids = append(ids, id)
		}
	}
	if !known || m.revision == 0 {
		for v := range store.Volumes.After(tx, "") {
			ids = append(ids, v.GetID())
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

func hasVolumes(tx store.ReadTx) bool {
	for range store.Volumes.After(tx, "") {
		return true
	}
	return false
}

// secrets returns the IDs of the secrets that the engine passes to the drivers of its volumes.
func (m *mounts) secrets() (ids []string) {
	for _, one := range m.all {
		for _, s := range one.assignment.Secrets {
			ids = append(ids, s.Secret)
		}
	}
	return ids
}

// enforced returns an access mode in which a read-only volume has the mount flag ro. An engine never tells a driver to publish a volume
// read-only, and a driver need not conclude that from the sharing.
func enforced(mode *api.VolumeAccessMode) *api.VolumeAccessMode {
	isReadOnly := mode.GetSharing() == api.VolumeAccessMode_READ_ONLY
	if !isReadOnly || mode.GetMount() == nil || slices.Contains(mode.GetMount().MountFlags, "ro") {
		return mode
	}
	mode = mode.Copy()
	mode.GetMount().MountFlags = append(mode.GetMount().MountFlags, "ro")
	return mode
}

func assignmentOf(tx store.ReadTx, v *api.Volume, status *api.VolumePublishStatus) *api.VolumeAssignment {
	a := &api.VolumeAssignment{
		ID: v.ID, VolumeID: v.VolumeInfo.VolumeID, VolumeContext: v.VolumeInfo.VolumeContext, PublishContext: status.PublishContext,
		Driver:     &api.Driver{Name: clustervolume.PluginName(v.Spec.Driver.GetName()), Options: v.Spec.Driver.GetOptions()},
		AccessMode: enforced(v.Spec.AccessMode),
	}
	for _, ref := range v.Spec.Secrets {
		if s := rules.VolumeSecret(tx, ref); s != nil { // engines know secrets only by their IDs
			a.Secrets = append(a.Secrets, &api.VolumeSecret{Key: ref.Key, Secret: s.ID})
		}
	}
	return a
}

// UpdateVolumeStatus implements api.DispatcherServer. It ignores reports that answer no removal.
func (s *Server) UpdateVolumeStatus(ctx context.Context, r *api.UpdateVolumeStatusRequest) (*api.UpdateVolumeStatusResponse, error) {
	own, err := s.session(ctx, r.SessionID)
	if err != nil {
		return nil, err
	}
	root := s.cfg.Store.Root()
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, u := range r.Updates {
		v := store.Volumes.Get(root, strings.TrimSuffix(u.GetID(), unstageSuffix))
		concernsNode := clustervolume.StatusOn(v, own.node) != nil || hasStaleMount(v, own.node)
		if u.GetUnpublished() && concernsNode && !slices.Contains(own.unpublished, u.ID) {
			own.unpublished = append(own.unpublished, u.ID)
			signal(own.queued)
		}
	}
	return &api.UpdateVolumeStatusResponse{}, nil
}

// takeUnpublished returns the IDs of the volumes that a worker has reported since the last call.
func (s *Server) takeUnpublished(own *session) (ids []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	ids, own.unpublished = own.unpublished, nil
	return ids
}

// noteUnmounted records that a worker has unmounted a volume, so that its driver may detach it.
func noteUnmounted(tx *store.Tx, r *holdfast.VolumeReport) error {
	v := store.Volumes.Get(tx, r.VolumeID).Copy()
	status := clustervolume.StatusOn(v, r.NodeID)
	if status.GetState() != api.VolumePublishStatus_PENDING_NODE_UNPUBLISH || status.Revision != r.Revision {
		return nil
	}
	status.State = api.VolumePublishStatus_PENDING_UNPUBLISH
	_, err := store.Volumes.Update(tx, v)
	return err
}
