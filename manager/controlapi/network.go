package controlapi

import (
	"context"

	"holdfast/api"
	"holdfast/internal/manager/rules"
	"holdfast/internal/manager/server/query"
	"holdfast/internal/model/errcode"
	"holdfast/manager/state/store"
)

// CreateNetwork creates a network.
func (s *Server) CreateNetwork(ctx context.Context, req *api.CreateNetworkRequest) (*api.CreateNetworkResponse, error) {
	o, err := write(ctx, s, store.Networks, func(tx *store.Tx) (*api.Network, error) {
		return rules.CreateNetwork(tx, req.Spec)
	})
	if err != nil {
		return nil, err
	}
	return &api.CreateNetworkResponse{Network: o}, nil
}

// GetNetwork returns a network by ID, or else by name.
func (s *Server) GetNetwork(ctx context.Context, req *api.GetNetworkRequest) (*api.GetNetworkResponse, error) {
	if err := checkNetworkRequest(req); err != nil {
		return nil, err
	}
	tx, err := s.reader.Read(ctx)
	if err != nil {
		return nil, err
	}
	o, err := findNetwork(tx, req)
	if err != nil {
		return nil, err
	}
	return &api.GetNetworkResponse{Network: o}, nil
}

// RemoveNetwork removes a network by ID, or else by name.
func (s *Server) RemoveNetwork(ctx context.Context, req *api.RemoveNetworkRequest) (*api.RemoveNetworkResponse, error) {
	if err := checkNetworkRequest(req); err != nil {
		return nil, err
	}
	_, err := s.store.Update(ctx, func(tx *store.Tx) error {
		o, err := findNetwork(tx, req)
		if err != nil {
			return err
		}
		_, err = rules.RemoveNetwork(tx, o.ID)
		return err
	})
	if err != nil {
		return nil, err
	}
	return &api.RemoveNetworkResponse{}, nil
}

// ListNetworks returns networks in the order of their IDs.
func (s *Server) ListNetworks(ctx context.Context, req *api.ListNetworksRequest) (*api.ListNetworksResponse, error) {
	f, err := query.Select(store.Networks.AnyTable, "filters", selector(req.Filters))
	if err != nil {
		return nil, err
	}
	p, err := list[*api.Network](ctx, s, req, f, nil)
	if err != nil {
		return nil, err
	}
	return &api.ListNetworksResponse{Networks: p.objects, Continue: p.next, Remaining: p.remaining}, nil
}

// networkRequest names a network by ID or by name.
type networkRequest interface {
	GetName() string
	GetNetworkID() string
}

func checkNetworkRequest(req networkRequest) error {
	if req.GetName() == "" && req.GetNetworkID() == "" {
		return errcode.Empty.At("network_id").WithHint("set network_id or name")
	}
	return nil
}

func findNetwork(tx store.ReadTx, req networkRequest) (*api.Network, error) {
	o, err := query.Get(tx, store.Networks.AnyTable, req.GetNetworkID(), req.GetName())
	n, _ := o.(*api.Network)
	return n, err
}
