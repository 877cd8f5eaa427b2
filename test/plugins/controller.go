package main

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

func (*driver) ControllerGetCapabilities(
	context.Context, *csi.ControllerGetCapabilitiesRequest,
) (*csi.ControllerGetCapabilitiesResponse, error) {
	reply := &csi.ControllerGetCapabilitiesResponse{}
	for _, rpc := range []csi.ControllerServiceCapability_RPC_Type{
		csi.ControllerServiceCapability_RPC_CREATE_DELETE_VOLUME, csi.ControllerServiceCapability_RPC_PUBLISH_UNPUBLISH_VOLUME,
	} {
		reply.Capabilities = append(reply.Capabilities, &csi.ControllerServiceCapability{
			Type: &csi.ControllerServiceCapability_Rpc{Rpc: &csi.ControllerServiceCapability_RPC{Type: rpc}},
		})
	}
	return reply, nil
}

func multiNode(c *csi.VolumeCapability) bool {
	return strings.HasPrefix(c.GetAccessMode().GetMode().String(), "MULTI_NODE_")
}

func (d *driver) CreateVolume(ctx context.Context, r *csi.CreateVolumeRequest) (*csi.CreateVolumeResponse, error) {
	c := &call{verb: "create", id: idPrefix + r.Name, complete: len(r.VolumeCapabilities) > 0}
	v := &volume{
		Bytes:     cmp.Or(r.CapacityRange.GetRequiredBytes(), r.CapacityRange.GetLimitBytes()),
		MultiNode: slices.ContainsFunc(r.VolumeCapabilities, multiNode),
		Password:  r.Parameters["password"],
		Devices:   map[string]string{}, Staged: map[string]string{}, Published: map[string][]string{},
	}
	reply := &csi.CreateVolumeResponse{Volume: &csi.Volume{
		VolumeId: c.id, CapacityBytes: v.Bytes, AccessibleTopology: r.AccessibilityRequirements.GetRequisite(),
	}}
	return reply, d.do(ctx, c, func(s *state) error {
		if words := r.Parameters["fail"]; words != "" {
			return status.Error(codes.Internal, words)
		}
		if err := v.checkPassword(r.Secrets); err != nil {
			return err
		}
		switch old := s.Volumes[c.id]; {
		case old == nil:
			s.Volumes[c.id] = v
		case old.Bytes != v.Bytes || old.MultiNode != v.MultiNode:
			return status.Error(codes.AlreadyExists, "a volume of that name has another size or access mode")
		}
		return os.MkdirAll(d.dir.data(c.id), 0o755)
	})
}

func (d *driver) DeleteVolume(ctx context.Context, r *csi.DeleteVolumeRequest) (*csi.DeleteVolumeResponse, error) {
	return &csi.DeleteVolumeResponse{}, d.do(ctx, &call{verb: "delete", id: r.VolumeId, complete: true}, func(s *state) error {
		v := s.Volumes[r.VolumeId]
		if v == nil {
			return nil
		}
		if len(v.Devices) > 0 {
			return stillAttached(v)
		}
		delete(s.Volumes, r.VolumeId)
		return os.RemoveAll(d.dir.data(r.VolumeId))
	})
}

func stillAttached(v *volume) error {
	return status.Errorf(codes.FailedPrecondition, "the volume is attached to %s", strings.Join(slices.Sorted(maps.Keys(v.Devices)), ", "))
}

func (d *driver) ControllerPublishVolume(
	ctx context.Context, r *csi.ControllerPublishVolumeRequest,
) (*csi.ControllerPublishVolumeResponse, error) {
	c := &call{verb: "attach", id: r.VolumeId, node: r.NodeId, complete: r.NodeId != "" && r.VolumeCapability != nil}
	reply := &csi.ControllerPublishVolumeResponse{PublishContext: map[string]string{}}
	return reply, d.do(ctx, c, func(s *state) error {
		v, err := s.volume(r.VolumeId)
		if err != nil {
			return err
		}
		if !s.Nodes[r.NodeId] {
			return status.Errorf(codes.NotFound, "no node has the ID %s", r.NodeId)
		}
		if err := v.checkPassword(r.Secrets); err != nil {
			return err
		}
		if v.Devices[r.NodeId] == "" {
			if len(v.Devices) > 0 && !v.MultiNode {
				return stillAttached(v)
			}
			// Each attachment has another device, so that the publish context of an earlier one is refused.
			v.Attachments++
			v.Devices[r.NodeId] = fmt.Sprint("disk", v.Attachments)
		}
		reply.PublishContext["device"] = v.Devices[r.NodeId]
		return nil
	})
}

// ControllerUnpublishVolume also detaches a volume that is staged, because a lost node cannot unstage it.
func (d *driver) ControllerUnpublishVolume(
	ctx context.Context, r *csi.ControllerUnpublishVolumeRequest,
) (*csi.ControllerUnpublishVolumeResponse, error) {
	c := &call{verb: "detach", id: r.VolumeId, node: r.NodeId, complete: true}
	return &csi.ControllerUnpublishVolumeResponse{}, d.do(ctx, c, func(s *state) error {
		v := s.Volumes[r.VolumeId]
		if v == nil {
			return nil
		}
		for node := range v.Devices {
			if node != r.NodeId && r.NodeId != "" { // In CSI, an empty ID means all nodes.
				continue
			}
			if v.Staged[node] != "" {
				c.note = " while staged"
			}
			delete(v.Devices, node)
		}
		return nil
	})
}

func (d *driver) ValidateVolumeCapabilities(
	ctx context.Context, r *csi.ValidateVolumeCapabilitiesRequest,
) (*csi.ValidateVolumeCapabilitiesResponse, error) {
	reply := &csi.ValidateVolumeCapabilitiesResponse{}
	return reply, d.doWithVolume(ctx, &call{verb: "validate", id: r.VolumeId, complete: len(r.VolumeCapabilities) > 0}, func(v *volume) error {
		if v.MultiNode || !slices.ContainsFunc(r.VolumeCapabilities, multiNode) {
			reply.Confirmed = &csi.ValidateVolumeCapabilitiesResponse_Confirmed{VolumeCapabilities: r.VolumeCapabilities}
		}
		return nil
	})
}
