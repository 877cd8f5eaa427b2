package controlapi

import (
	"context"

	"holdfast/api"
	"holdfast/internal/manager/auth/rights"
	"holdfast/internal/manager/rules"
	"holdfast/manager/state/store"
)

// CreateExtension creates an extension, which defines a kind of resource.
func (s *Server) CreateExtension(ctx context.Context, req *api.CreateExtensionRequest) (*api.CreateExtensionResponse, error) {
	o := &api.Extension{Description: req.Description}
	if req.Annotations != nil {
		o.Annotations = *req.Annotations
	}
	if err := rights.Of(ctx).CheckWrite(o); err != nil {
		return nil, err
	}
	o, err := create(ctx, s, store.Extensions, o)
	if err != nil {
		return nil, err
	}
	return &api.CreateExtensionResponse{Extension: o}, nil
}

// GetExtension returns an extension.
func (s *Server) GetExtension(ctx context.Context, req *api.GetExtensionRequest) (*api.GetExtensionResponse, error) {
	o, err := get(ctx, s, store.Extensions, req.ExtensionID)
	if err != nil {
		return nil, err
	}
	return &api.GetExtensionResponse{Extension: o}, nil
}

// RemoveExtension removes an extension that no resource uses.
func (s *Server) RemoveExtension(ctx context.Context, req *api.RemoveExtensionRequest) (*api.RemoveExtensionResponse, error) {
	_, err := s.store.Update(ctx, func(tx *store.Tx) error {
		_, err := rules.Remove(tx, store.Extensions.AnyTable, req.ExtensionID, 0)
		return err
	})
	if err != nil {
		return nil, err
	}
	return &api.RemoveExtensionResponse{}, nil
}
