package plugins

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/encoding/proto"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/status"

	"holdfast/api"
	"holdfast/internal/wire/connection"
)

// maxAnswer is the largest answer of a CSI controller. Its contexts are stored with the volume, and CSI limits each to 4 KiB.
const maxAnswer = 64 << 10

// CSI calls the controllers of CSI drivers. It is the Driver of volumes.Controller.
type CSI struct{ Dial DialFunc }

// Create creates a volume. A driver that creates no volumes knows its volumes by their names.
func (c CSI) Create(ctx context.Context, v *api.Volume, secrets map[string]string) (*api.VolumeInfo, error) {
	info := &api.VolumeInfo{VolumeID: v.Spec.Annotations.Name}
	return info, c.with(ctx, v, secrets, csi.ControllerServiceCapability_RPC_CREATE_DELETE_VOLUME, func(driver csi.ControllerClient) error {
		r := &csi.CreateVolumeRequest{
			Name: v.Spec.Annotations.Name, Parameters: v.Spec.Driver.GetOptions(), Secrets: secrets,
			VolumeCapabilities: []*csi.VolumeCapability{capabilityOf(v.Spec.AccessMode)},
		}
		if size := v.Spec.CapacityRange; size.GetRequiredBytes() != 0 || size.GetLimitBytes() != 0 { // CSI forbids an empty range
			r.CapacityRange = &csi.CapacityRange{RequiredBytes: size.RequiredBytes, LimitBytes: size.LimitBytes}
		}
		if where := v.Spec.AccessibilityRequirements; len(where.GetRequisite())+len(where.GetPreferred()) > 0 {
			r.AccessibilityRequirements = &csi.TopologyRequirement{Requisite: topologies(where.Requisite), Preferred: topologies(where.Preferred)}
		}
		created, err := driver.CreateVolume(ctx, r)
		if err != nil {
			return err
		}
		made := created.GetVolume()
		if made.GetVolumeId() == "" {
			return errors.New("the driver returned a volume without an ID")
		}
		*info = api.VolumeInfo{VolumeID: made.GetVolumeId(), CapacityBytes: made.GetCapacityBytes(), VolumeContext: made.GetVolumeContext()}
		for _, t := range made.GetAccessibleTopology() {
			info.AccessibleTopology = append(info.AccessibleTopology, &api.Topology{Segments: t.GetSegments()})
		}
		return nil
	})
}

// Delete deletes a volume with its data.
func (c CSI) Delete(ctx context.Context, v *api.Volume, secrets map[string]string) error {
	return c.with(ctx, v, secrets, csi.ControllerServiceCapability_RPC_CREATE_DELETE_VOLUME, func(driver csi.ControllerClient) error {
		_, err := driver.DeleteVolume(ctx, &csi.DeleteVolumeRequest{VolumeId: v.VolumeInfo.GetVolumeID(), Secrets: secrets})
		if status.Code(err) == codes.NotFound { // an earlier call has deleted it
			return nil
		}
		return err
	})
}

// Attach attaches a volume to a node, and returns the publish context.
func (c CSI) Attach(ctx context.Context, v *api.Volume, node string, secrets map[string]string) (published map[string]string, err error) {
	err = c.with(ctx, v, secrets, csi.ControllerServiceCapability_RPC_PUBLISH_UNPUBLISH_VOLUME, func(driver csi.ControllerClient) error {
		r, err := driver.ControllerPublishVolume(ctx, &csi.ControllerPublishVolumeRequest{
			VolumeId: v.VolumeInfo.GetVolumeID(), NodeId: node, Secrets: secrets, VolumeContext: v.VolumeInfo.GetVolumeContext(),
			VolumeCapability: capabilityOf(v.Spec.AccessMode),
		})
		published = r.GetPublishContext()
		return err
	})
	return published, err
}

// Detach detaches a volume from a node. NOT_FOUND is a failure: CSI uses it if the volume cannot be regarded as detached.
func (c CSI) Detach(ctx context.Context, v *api.Volume, node string, secrets map[string]string) error {
	return c.with(ctx, v, secrets, csi.ControllerServiceCapability_RPC_PUBLISH_UNPUBLISH_VOLUME, func(driver csi.ControllerClient) error {
		_, err := driver.ControllerUnpublishVolume(ctx, &csi.ControllerUnpublishVolumeRequest{
			VolumeId: v.VolumeInfo.GetVolumeID(), NodeId: node, Secrets: secrets,
		})
		return err
	})
}

// with calls use if the driver of a volume has a capability. It asks the driver each time, because a driver can be upgraded.
func (c CSI) with(
	ctx context.Context, v *api.Volume, secrets map[string]string, needs csi.ControllerServiceCapability_RPC_Type,
	use func(csi.ControllerClient) error,
) error {
	conn, err := c.Dial(ctx, v.Spec.Driver.GetName(), CSIController)
	if err != nil {
		return err
	}
	defer conn.Close()
	var isUsed atomic.Bool
	once := func(context.Context, string) (net.Conn, error) {
		if isUsed.Swap(true) {
			return nil, errors.New("the driver has closed the connection")
		}
		return conn, nil
	}
	driver, err := connection.New("passthrough:///localhost", insecure.NewCredentials(), time.Second, grpc.WithContextDialer(once),
		grpc.WithDefaultCallOptions(grpc.ForceCodecV2(encoding.GetCodecV2(proto.Name)), grpc.MaxCallRecvMsgSize(maxAnswer)),
		// A driver with gRPC's default settings closes a connection that is pinged during a long call.
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: time.Hour}))
	if err != nil {
		return err
	}
	defer driver.Close()
	can, err := isCapable(ctx, driver, needs)
	if err == nil && can {
		err = use(csi.NewControllerClient(driver))
	}
	switch {
	case err == nil:
		return nil
	case errors.Is(ctx.Err(), context.DeadlineExceeded):
		return errors.New("the driver did not answer in time")
	}
	failure := status.Convert(err)
	return driverError{status.New(failure.Code(), words(failure.Message(), secrets))}
}

// driverError is the answer of a driver, without the values of secrets. status.Code returns its code.
type driverError struct{ status *status.Status }

func (e driverError) Error() string {
	return fmt.Sprintf("%s (%v)", e.status.Message(), e.status.Code())
}

// GRPCStatus is what package status looks for.
func (e driverError) GRPCStatus() *status.Status { return e.status }

func isCapable(ctx context.Context, driver *grpc.ClientConn, needs csi.ControllerServiceCapability_RPC_Type) (bool, error) {
	identity := csi.NewIdentityClient(driver)
	probe, err := identity.Probe(ctx, &csi.ProbeRequest{})
	if err != nil {
		return false, err
	}
	if ready := probe.GetReady(); ready != nil && !ready.GetValue() {
		return false, status.Error(codes.Unavailable, "the driver is not ready")
	}
	services, err := identity.GetPluginCapabilities(ctx, &csi.GetPluginCapabilitiesRequest{})
	if !slices.ContainsFunc(services.GetCapabilities(), func(c *csi.PluginCapability) bool {
		return c.GetService().GetType() == csi.PluginCapability_Service_CONTROLLER_SERVICE
	}) {
		return false, err
	}
	calls, err := csi.NewControllerClient(driver).ControllerGetCapabilities(ctx, &csi.ControllerGetCapabilitiesRequest{})
	isNeeded := func(c *csi.ControllerServiceCapability) bool { return c.GetRpc().GetType() == needs }
	return slices.ContainsFunc(calls.GetCapabilities(), isNeeded), err
}

// capabilityOf returns an access mode in the terms of CSI.
func capabilityOf(m *api.VolumeAccessMode) *csi.VolumeCapability {
	mode := csi.VolumeCapability_AccessMode_SINGLE_NODE_WRITER
	switch isMulti, sharing := m.GetScope() == api.VolumeAccessMode_MULTI_NODE, m.GetSharing(); {
	case isMulti && sharing == api.VolumeAccessMode_READ_ONLY:
		mode = csi.VolumeCapability_AccessMode_MULTI_NODE_READER_ONLY
	case isMulti && sharing == api.VolumeAccessMode_ALL:
		mode = csi.VolumeCapability_AccessMode_MULTI_NODE_MULTI_WRITER
	case isMulti:
		mode = csi.VolumeCapability_AccessMode_MULTI_NODE_SINGLE_WRITER
	case sharing == api.VolumeAccessMode_READ_ONLY:
		mode = csi.VolumeCapability_AccessMode_SINGLE_NODE_READER_ONLY
	}
	c := &csi.VolumeCapability{AccessMode: &csi.VolumeCapability_AccessMode{Mode: mode}}
	if m.GetBlock() != nil {
		c.AccessType = &csi.VolumeCapability_Block{Block: &csi.VolumeCapability_BlockVolume{}}
		return c
	}
	mount := &csi.VolumeCapability_MountVolume{FsType: m.GetMount().GetFsType(), MountFlags: m.GetMount().GetMountFlags()}
	c.AccessType = &csi.VolumeCapability_Mount{Mount: mount}
	return c
}

func topologies(all []*api.Topology) (converted []*csi.Topology) {
	for _, t := range all {
		converted = append(converted, &csi.Topology{Segments: t.GetSegments()})
	}
	return converted
}
