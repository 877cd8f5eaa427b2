package controlapi

import (
	"context"

	"holdfast/api"
	"holdfast/internal/manager/rules"
	"holdfast/internal/manager/server/query"
	"holdfast/internal/model/errcode"
	"holdfast/manager/state/store"
)

// CreateVolume creates a volume.
func (s *Server) CreateVolume(ctx context.Context, req *api.CreateVolumeRequest) (*api.CreateVolumeResponse, error) {
	if req.Spec == nil {
		return nil, errcode.Empty.At("spec").On(store.Volumes.Noun(), "")
	}
	o, err := create(ctx, s, store.Volumes, &api.Volume{Spec: *req.Spec})
	if err != nil {
		return nil, err
	}
	return &api.CreateVolumeResponse{Volume: o}, nil
}

// GetVolume returns a volume.
func (s *Server) GetVolume(ctx context.Context, req *api.GetVolumeRequest) (*api.GetVolumeResponse, error) {
	o, err := get(ctx, s, store.Volumes, req.VolumeID)
	if err != nil {
		return nil, err
	}
	return &api.GetVolumeResponse{Volume: o}, nil
}

// UpdateVolume replaces the labels and the availability of a volume, and ends the wait for a detachment if the request says so.
func (s *Server) UpdateVolume(ctx context.Context, req *api.UpdateVolumeRequest) (*api.UpdateVolumeResponse, error) {
	if req.Spec == nil {
		return nil, errcode.Empty.At("spec").On(store.Volumes.Noun(), req.VolumeID)
	}
	o, err := write(ctx, s, store.Volumes, func(tx *store.Tx) (*api.Volume, error) {
		v, err := updateIn(tx, store.Volumes, req.VolumeID, req.VolumeVersion, func(o *api.Volume) { o.Spec = *req.Spec })
		if err != nil || req.AssumeDetachedFrom == "" {
			return v, err
		}
		return rules.AssumeDetached(tx, req.VolumeID, req.AssumeDetachedFrom)
	})
	if err != nil {
		return nil, err
	}
	return &api.UpdateVolumeResponse{Volume: o}, nil
}

// RemoveVolume removes a volume that no task uses, with its data. With force, it removes any volume, and leaves the data.
func (s *Server) RemoveVolume(ctx context.Context, req *api.RemoveVolumeRequest) (*api.RemoveVolumeResponse, error) {
	_, err := s.store.Update(ctx, func(tx *store.Tx) (err error) {
		if req.Force {
			_, err = rules.ForgetVolume(tx, req.VolumeID)
		} else {
			_, err = rules.Remove(tx, store.Volumes.AnyTable, req.VolumeID, 0)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return &api.RemoveVolumeResponse{}, nil
}

// ListVolumes returns volumes in the order of their IDs.
func (s *Server) ListVolumes(ctx context.Context, req *api.ListVolumesRequest) (*api.ListVolumesResponse, error) {
	f, err := query.Select(store.Volumes.AnyTable, "filters", selector(req.Filters))
	if err != nil {
		return nil, err
	}
	if groups := req.Filters.GetGroups(); len(groups) > 0 {
		f = f.AndBy(query.Any(groups, func(group string) store.By { return store.ByField("group", group) }))
	}
	if drivers := req.Filters.GetDrivers(); len(drivers) > 0 {
		f = f.AndBy(query.Any(drivers, func(driver string) store.By { return store.ByField("driver", driver) }))
	}
	p, err := list[*api.Volume](ctx, s, req, f, nil)
	if err != nil {
		return nil, err
	}
	return &api.ListVolumesResponse{Volumes: p.objects, Continue: p.next, Remaining: p.remaining}, nil
}
