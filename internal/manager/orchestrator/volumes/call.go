package volumes

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	grpcstatus "google.golang.org/grpc/status"

	"holdfast/api"
	"holdfast/internal/cli/display"
	"holdfast/internal/manager/rules"
	"holdfast/internal/model/clustervolume"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state/store"
)

// callTimeout is how long a driver may take. A cloud can need minutes to attach a disk.
const callTimeout = 5 * time.Minute

// Driver is the CSI controller of a volume. Every call may be repeated. secrets has the values of the volume's secrets, by their keys.
type Driver interface {
	Create(ctx context.Context, v *api.Volume, secrets map[string]string) (*api.VolumeInfo, error)
	Delete(ctx context.Context, v *api.Volume, secrets map[string]string) error
	// Attach returns the publish context. node is the ID by which the driver knows the node.
	Attach(ctx context.Context, v *api.Volume, node string, secrets map[string]string) (map[string]string, error)
	// Detach detaches the volume from all nodes if node is empty.
	Detach(ctx context.Context, v *api.Volume, node string, secrets map[string]string) error
}

// verb is what a driver is asked to do.
type verb string

const (
	create verb = "create"
	remove verb = "delete"
	attach verb = "attach"
	detach verb = "detach"
)

// call is a call of a driver that the stored state asks for.
type call struct {
	verb         verb
	volume, node string // IDs
	revision     uint64 // of the status on that node
}

// callsFor returns the calls that a volume needs now. v may be nil.
func callsFor(v *api.Volume) (all []call) {
	switch {
	case v == nil:
		return nil
	case v.PendingDelete && len(v.PublishStatus) == 0:
		return []call{{verb: remove, volume: v.ID}}
	case v.VolumeInfo == nil:
		return []call{{verb: create, volume: v.ID}}
	}
	for _, status := range v.PublishStatus {
		// Docker's managers mark volumes as attached without calling the driver, and attach a single-node volume before they detach it.
		// A step asks for a confirmation in the same way.
		isUnconfirmed := status.State == attached && status.Revision == 0
		mayAttach := !task.IsSingleNode(v) || len(v.PublishStatus) == 1
		switch c := (call{verb: attach, volume: v.ID, node: status.NodeID, revision: status.Revision}); {
		case status.State == detaching:
			c.verb = detach
			all = append(all, c)
		case clustervolume.IsRestored(status): // its node has not reconnected
		case (status.State == attaching || isUnconfirmed) && mayAttach && status.CSINodeID != "":
			all = append(all, c)
		}
	}
	return all
}

// answer is what a driver has returned.
type answer struct {
	info    *api.VolumeInfo
	context map[string]string
	err     error
}

// make calls the driver of a volume.
func (c call) make(ctx context.Context, d Driver, tx store.ReadTx, v *api.Volume) (a answer) {
	secrets := map[string]string{}
	for _, ref := range v.Spec.Secrets {
		s := rules.VolumeSecret(tx, ref)
		if s == nil {
			return answer{err: fmt.Errorf("the volume's secret %s does not exist", ref.GetSecret())}
		}
		secrets[ref.Key] = string(s.Spec.Data)
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	switch status := clustervolume.StatusOn(v, c.node); {
	case c.verb == create:
		a.info, a.err = d.Create(ctx, v, secrets)
	case c.verb == remove && v.VolumeInfo != nil:
		a.err = d.Delete(ctx, v, secrets)
	case c.verb == attach:
		a.context, a.err = d.Attach(ctx, v, status.CSINodeID, secrets)
	case c.verb == detach && !isShared(v, status):
		a.err = judgeDetachment(v, status, d.Detach(ctx, v, status.CSINodeID, secrets))
	}
	return a
}

// judgeDetachment returns the failure that a driver's answer to a detachment means, or nil. In CSI, NOT_FOUND does not say that the volume
// is detached, and it may never change. So a user must decide, unless the node has its status only because of a restore: most of those
// nodes never had the volume.
func judgeDetachment(v *api.Volume, status *api.VolumePublishStatus, err error) error {
	switch {
	case grpcstatus.Code(err) != codes.NotFound:
		return err
	case !clustervolume.IsUsed(status):
		return nil
	}
	return fmt.Errorf("%w; the volume may still be attached (if it is not: ctl volume update --assume-detached %s %s)",
		err, status.NodeID, display.ShellWord(v.Spec.Annotations.Name))
}

// isShared reports whether detaching a volume for one status would take it from another one. A machine that has joined again is a new node,
// but the same to the driver. Without the driver's ID of the node, the volume could only be detached from all nodes.
func isShared(v *api.Volume, status *api.VolumePublishStatus) bool {
	return slices.ContainsFunc(v.PublishStatus, func(other *api.VolumePublishStatus) bool {
		return other != status && (status.CSINodeID == "" || other.CSINodeID == status.CSINodeID)
	})
}

// record stores the answer to a call, unless the volume no longer asks for that call.
func (c call) record(tx *store.Tx, a answer) error {
	old := store.Volumes.Get(tx, c.volume)
	if !slices.Contains(callsFor(old), c) {
		return nil
	}
	v := old.Copy()
	status, failure := clustervolume.StatusOn(v, c.node), ""
	if a.err != nil {
		failure = a.err.Error()
	}
	v.Failure = failure
	if status != nil {
		v.Failure, status.Message = "", failure
	}
	if c.verb == attach {
		noteRefusal(tx, v, c.node, a.err)
	}
	switch {
	case a.err != nil:
	case c.verb == create:
		v.VolumeInfo = a.info
	case c.verb == attach:
		status.State, status.PublishContext, status.Revision = attached, a.context, cmp.Or(status.Revision, tx.Revision())
	case c.verb == detach:
		v.PublishStatus = slices.DeleteFunc(v.PublishStatus, func(other *api.VolumePublishStatus) bool { return other == status })
	default:
		_, err := store.Volumes.Delete(tx, v.ID)
		return err
	}
	if v.Equal(old) {
		return nil
	}
	_, err := store.Volumes.Update(tx, v)
	return err
}
