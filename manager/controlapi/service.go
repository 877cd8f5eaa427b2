package controlapi

import (
	"context"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/manager/auth/rights"
	"holdfast/internal/manager/rules"
	"holdfast/internal/manager/server/query"
	"holdfast/internal/model/servicespec"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// CreateService creates a service.
func (s *Server) CreateService(ctx context.Context, req *api.CreateServiceRequest) (*api.CreateServiceResponse, error) {
	o, err := write(ctx, s, store.Services, func(tx *store.Tx) (*api.Service, error) {
		return rules.CreateService(tx, req.Spec)
	})
	if err != nil {
		return nil, err
	}
	return &api.CreateServiceResponse{Service: o}, nil
}

// GetService returns a service. If asked to, it fills in the defaults of the spec.
func (s *Server) GetService(ctx context.Context, req *api.GetServiceRequest) (*api.GetServiceResponse, error) {
	o, err := get(ctx, s, store.Services, req.ServiceID)
	if err != nil {
		return nil, err
	}
	if req.InsertDefaults {
		o = servicespec.WithDefaults(o)
	}
	return &api.GetServiceResponse{Service: o}, nil
}

// UpdateService replaces the spec of a service, or rolls it back to the previous one.
func (s *Server) UpdateService(ctx context.Context, req *api.UpdateServiceRequest) (*api.UpdateServiceResponse, error) {
	if _, ok := api.UpdateServiceRequest_Rollback_name[int32(req.Rollback)]; !ok {
		return nil, errkind.Field("rollback", "has the unknown value %d", req.Rollback)
	}
	if req.Rollback == api.UpdateServiceRequest_PREVIOUS {
		ctx = state.GoingBack(ctx)
	}
	who := rights.Of(ctx)
	o, err := write(ctx, s, store.Services, func(tx *store.Tx) (*api.Service, error) {
		if err := who.CheckInStack(tx, store.Services.AnyTable, req.ServiceID); err != nil {
			return nil, err
		}
		return changeSpec(tx, req)
	})
	if err != nil {
		return nil, err
	}
	return &api.UpdateServiceResponse{Service: o}, nil
}

// changeSpec gives a service the spec that a request asks for.
func changeSpec(tx *store.Tx, req *api.UpdateServiceRequest) (*api.Service, error) {
	switch {
	case req.Rollback == api.UpdateServiceRequest_PREVIOUS:
		return rules.RollbackService(tx, req.ServiceID, req.ServiceVersion)
	case req.EvenIfEqual:
		return rules.UpdateAsDocker(tx, req.ServiceID, req.ServiceVersion, req.Spec)
	}
	return rules.UpdateService(tx, req.ServiceID, req.ServiceVersion, req.Spec)
}

// RemoveService removes a service. Its tasks stay, and are removed by the program that created them.
func (s *Server) RemoveService(ctx context.Context, req *api.RemoveServiceRequest) (*api.RemoveServiceResponse, error) {
	if err := remove(ctx, s, rules.RemoveService, req.ServiceID); err != nil {
		return nil, err
	}
	return &api.RemoveServiceResponse{}, nil
}

// ListServices returns services in the order of their IDs.
func (s *Server) ListServices(ctx context.Context, req *api.ListServicesRequest) (*api.ListServicesResponse, error) {
	f, err := query.Select(store.Services.AnyTable, "filters", selector(req.Filters))
	if err != nil {
		return nil, err
	}
	if runtimes := req.Filters.GetRuntimes(); len(runtimes) > 0 {
		f = f.AndBy(query.Any(runtimes, store.ByRuntime))
	}
	p, err := list[*api.Service](ctx, s, req, f, nil)
	if err != nil {
		return nil, err
	}
	return &api.ListServicesResponse{Services: p.objects, Continue: p.next, Remaining: p.remaining}, nil
}
