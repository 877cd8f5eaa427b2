package controlapi

import (
	"context"

	"holdfast/api"
	"holdfast/internal/manager/rules"
	"holdfast/internal/manager/server/query"
	"holdfast/manager/state/store"
)

// GetCluster returns the cluster without its private keys.
func (s *Server) GetCluster(ctx context.Context, req *api.GetClusterRequest) (*api.GetClusterResponse, error) {
	o, err := get(ctx, s, store.Clusters, req.ClusterID)
	if err != nil {
		return nil, err
	}
	return &api.GetClusterResponse{Cluster: o}, nil
}

// UpdateCluster replaces the spec of the cluster, and renews the join tokens if asked to.
func (s *Server) UpdateCluster(ctx context.Context, req *api.UpdateClusterRequest) (*api.UpdateClusterResponse, error) {
	o, err := write(ctx, s, store.Clusters, func(tx *store.Tx) (*api.Cluster, error) {
		return rules.UpdateCluster(tx, req.ClusterID, req.ClusterVersion, req.Spec, req.Rotation)
	})
	if err != nil {
		return nil, err
	}
	return &api.UpdateClusterResponse{Cluster: o}, nil
}

// ListClusters returns the cluster, if the filters select it.
func (s *Server) ListClusters(ctx context.Context, req *api.ListClustersRequest) (*api.ListClustersResponse, error) {
	f, err := query.Select(store.Clusters.AnyTable, "filters", selector(req.Filters))
	if err != nil {
		return nil, err
	}
	p, err := list[*api.Cluster](ctx, s, req, f, nil)
	if err != nil {
		return nil, err
	}
	return &api.ListClustersResponse{Clusters: p.objects, Continue: p.next, Remaining: p.remaining}, nil
}
