package main

import (
	"context"
	"slices"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

func (*driver) NodeGetCapabilities(context.Context, *csi.NodeGetCapabilitiesRequest) (*csi.NodeGetCapabilitiesResponse, error) {
	return &csi.NodeGetCapabilitiesResponse{Capabilities: []*csi.NodeServiceCapability{{
		Type: &csi.NodeServiceCapability_Rpc{Rpc: &csi.NodeServiceCapability_RPC{Type: csi.NodeServiceCapability_RPC_STAGE_UNSTAGE_VOLUME}},
	}}}, nil
}

func (d *driver) NodeGetInfo(context.Context, *csi.NodeGetInfoRequest) (*csi.NodeGetInfoResponse, error) {
	return &csi.NodeGetInfoResponse{NodeId: d.node, AccessibleTopology: &csi.Topology{Segments: map[string]string{"node": d.node}}}, nil
}

func (d *driver) NodeStageVolume(ctx context.Context, r *csi.NodeStageVolumeRequest) (*csi.NodeStageVolumeResponse, error) {
	c := &call{verb: "stage", id: r.VolumeId, node: d.node, complete: r.StagingTargetPath != "" && r.VolumeCapability != nil}
	return &csi.NodeStageVolumeResponse{}, d.doWithVolume(ctx, c, func(v *volume) error {
		if err := v.checkAttached(d.node, r.PublishContext); err != nil {
			return err
		}
		if err := v.checkPassword(r.Secrets); err != nil {
			return err
		}
		switch v.Staged[d.node] {
		case r.StagingTargetPath:
			return nil
		case "":
			v.Staged[d.node] = r.StagingTargetPath
			// Real drivers apply the mount flags here, where they mount the file system. The bind mounts of it inherit them.
			isReadOnly := slices.Contains(r.VolumeCapability.GetMount().GetMountFlags(), "ro")
			return d.mounts.mount(d.dir.data(r.VolumeId), r.StagingTargetPath, isReadOnly)
		}
		return status.Error(codes.FailedPrecondition, "the volume is staged at another path")
	})
}

func (d *driver) NodePublishVolume(ctx context.Context, r *csi.NodePublishVolumeRequest) (*csi.NodePublishVolumeResponse, error) {
	c := &call{verb: "publish", id: r.VolumeId, node: d.node, complete: r.TargetPath != "" && r.VolumeCapability != nil}
	return &csi.NodePublishVolumeResponse{}, d.doWithVolume(ctx, c, func(v *volume) error {
		if r.StagingTargetPath == "" || v.Staged[d.node] != r.StagingTargetPath {
			return status.Error(codes.FailedPrecondition, "the volume is not staged at that path")
		}
		if err := v.checkAttached(d.node, r.PublishContext); err != nil {
			return err
		}
		if slices.Contains(v.Published[d.node], r.TargetPath) {
			return nil
		}
		v.Published[d.node] = append(v.Published[d.node], r.TargetPath)
		isReadOnly := r.Readonly || slices.Contains(r.VolumeCapability.GetMount().GetMountFlags(), "ro")
		return d.mounts.mount(r.StagingTargetPath, r.TargetPath, isReadOnly)
	})
}

func (d *driver) NodeUnpublishVolume(ctx context.Context, r *csi.NodeUnpublishVolumeRequest) (*csi.NodeUnpublishVolumeResponse, error) {
	c := &call{verb: "unpublish", id: r.VolumeId, node: d.node, complete: r.TargetPath != ""}
	return &csi.NodeUnpublishVolumeResponse{}, d.doWithVolume(ctx, c, func(v *volume) error {
		i := slices.Index(v.Published[d.node], r.TargetPath)
		if i < 0 {
			return nil
		}
		v.Published[d.node] = slices.Delete(v.Published[d.node], i, i+1)
		if err := d.mounts.unmount(r.TargetPath); err != nil {
			return err
		}
		return removeIfExists(r.TargetPath)
	})
}

func (d *driver) NodeUnstageVolume(ctx context.Context, r *csi.NodeUnstageVolumeRequest) (*csi.NodeUnstageVolumeResponse, error) {
	c := &call{verb: "unstage", id: r.VolumeId, node: d.node, complete: r.StagingTargetPath != ""}
	return &csi.NodeUnstageVolumeResponse{}, d.doWithVolume(ctx, c, func(v *volume) error {
		if v.Staged[d.node] != r.StagingTargetPath {
			return nil
		}
		if len(v.Published[d.node]) > 0 {
			return status.Error(codes.FailedPrecondition, "the volume is still published on this node")
		}
		delete(v.Staged, d.node)
		return d.mounts.unmount(r.StagingTargetPath)
	})
}
