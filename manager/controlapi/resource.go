package controlapi

import (
	"context"
	"strings"

	"holdfast/api"
	"holdfast/internal/manager/rules"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state/store"
)

// CreateResource creates a resource of a kind that an extension defines.
func (s *Server) CreateResource(ctx context.Context, req *api.CreateResourceRequest) (*api.CreateResourceResponse, error) {
	o := &api.Resource{Kind: req.Kind, Payload: req.Payload}
	if req.Annotations != nil {
		o.Annotations = *req.Annotations
	}
	o, err := create(ctx, s, store.Resources, o)
	if err != nil {
		return nil, err
	}
	return &api.CreateResourceResponse{Resource: o}, nil
}

// GetResource returns a resource.
func (s *Server) GetResource(ctx context.Context, req *api.GetResourceRequest) (*api.GetResourceResponse, error) {
	o, err := get(ctx, s, store.Resources, req.ResourceID)
	if err != nil {
		return nil, err
	}
	return &api.GetResourceResponse{Resource: o}, nil
}

// UpdateResource replaces the annotations and the payload of a resource. Those that the request omits stay.
func (s *Server) UpdateResource(ctx context.Context, req *api.UpdateResourceRequest) (*api.UpdateResourceResponse, error) {
	o, err := update(ctx, s, store.Resources, req.ResourceID, req.ResourceVersion, func(o *api.Resource) {
		if req.Annotations != nil {
			o.Annotations = *req.Annotations
		}
		if req.Payload != nil {
			o.Payload = req.Payload
		}
	})
	if err != nil {
		return nil, err
	}
	return &api.UpdateResourceResponse{Resource: o}, nil
}

// RemoveResource removes a resource. It refuses one with children or finalizers, because its reply cannot say that the resource remains.
func (s *Server) RemoveResource(ctx context.Context, req *api.RemoveResourceRequest) (*api.RemoveResourceResponse, error) {
	_, err := s.store.Update(ctx, func(tx *store.Tx) error {
		_, err := rules.RemoveAtOnce(tx, store.Resources.AnyTable, req.ResourceID, 0, false)
		return err
	})
	if err != nil {
		return nil, err
	}
	return &api.RemoveResourceResponse{}, nil
}

// ListResources returns resources in the order of their IDs.
func (s *Server) ListResources(ctx context.Context, req *api.ListResourcesRequest) (*api.ListResourcesResponse, error) {
	f, err := selectByEither(store.Resources.AnyTable, req.Filters)
	if err != nil {
		return nil, err
	}
	if kind := req.Filters.GetKind(); kind != "" {
		f = f.AndBy(store.ByField(kinds.FieldResourceKind, strings.ToLower(kind)))
	}
	p, err := list[*api.Resource](ctx, s, req, f, nil)
	if err != nil {
		return nil, err
	}
	return &api.ListResourcesResponse{Resources: p.objects, Continue: p.next, Remaining: p.remaining}, nil
}
