package controlapi

import (
	"context"

	"holdfast/api"
	"holdfast/internal/manager/auth/rights"
	"holdfast/internal/manager/rules"
	"holdfast/manager/state/store"
)

// CreateConfig creates a config.
func (s *Server) CreateConfig(ctx context.Context, req *api.CreateConfigRequest) (*api.CreateConfigResponse, error) {
	o, err := write(ctx, s, store.Configs, func(tx *store.Tx) (*api.Config, error) {
		return rules.CreateConfig(tx, req.Spec)
	})
	if err != nil {
		return nil, err
	}
	return &api.CreateConfigResponse{Config: o}, nil
}

// GetConfig returns a config with its data.
func (s *Server) GetConfig(ctx context.Context, req *api.GetConfigRequest) (*api.GetConfigResponse, error) {
	o, err := get(ctx, s, store.Configs, req.ConfigID)
	if err != nil {
		return nil, err
	}
	return &api.GetConfigResponse{Config: o}, nil
}

// UpdateConfig replaces the labels of a config.
func (s *Server) UpdateConfig(ctx context.Context, req *api.UpdateConfigRequest) (*api.UpdateConfigResponse, error) {
	o, err := write(ctx, s, store.Configs, func(tx *store.Tx) (*api.Config, error) {
		if err := rights.Of(ctx).CheckInStack(tx, store.Configs.AnyTable, req.ConfigID); err != nil {
			return nil, err
		}
		return rules.UpdateConfig(tx, req.ConfigID, req.ConfigVersion, req.Spec)
	})
	if err != nil {
		return nil, err
	}
	return &api.UpdateConfigResponse{Config: o}, nil
}

// RemoveConfig removes a config that no service uses.
func (s *Server) RemoveConfig(ctx context.Context, req *api.RemoveConfigRequest) (*api.RemoveConfigResponse, error) {
	if err := remove(ctx, s, rules.RemoveConfig, req.ConfigID); err != nil {
		return nil, err
	}
	return &api.RemoveConfigResponse{}, nil
}

// ListConfigs returns configs with their data, in the order of their IDs.
func (s *Server) ListConfigs(ctx context.Context, req *api.ListConfigsRequest) (*api.ListConfigsResponse, error) {
	f, err := selectByEither(store.Configs.AnyTable, req.Filters)
	if err != nil {
		return nil, err
	}
	p, err := list[*api.Config](ctx, s, req, f, nil)
	if err != nil {
		return nil, err
	}
	return &api.ListConfigsResponse{Configs: p.objects, Continue: p.next, Remaining: p.remaining}, nil
}
