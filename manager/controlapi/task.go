package controlapi

import (
	"context"

	"holdfast/api"
	"holdfast/internal/kinds"
	"holdfast/manager/query"
	"holdfast/manager/rules"
	"holdfast/manager/state/store"
)

// GetTask returns a task.
func (s *Server) GetTask(ctx context.Context, req *api.GetTaskRequest) (*api.GetTaskResponse, error) {
	o, err := get(ctx, s, store.Tasks, req.TaskID)
	if err != nil {
		return nil, err
	}
	return &api.GetTaskResponse{Task: o}, nil
}

// RemoveTask removes a task.
func (s *Server) RemoveTask(ctx context.Context, req *api.RemoveTaskRequest) (*api.RemoveTaskResponse, error) {
	if err := remove(ctx, s, rules.RemoveTask, req.TaskID); err != nil {
		return nil, err
	}
	return &api.RemoveTaskResponse{}, nil
}

// ListTasks returns tasks in the order of their IDs. The labels filter matches the labels of a task and of its
// service.
func (s *Server) ListTasks(ctx context.Context, req *api.ListTasksRequest) (*api.ListTasksResponse, error) {
	asked := selector(req.Filters)
	asked.ServiceIDs, asked.NodeIDs = req.Filters.GetServiceIDs(), req.Filters.GetNodeIDs()
	asked.DesiredStates = req.Filters.GetDesiredStates()
	f, err := query.Select(store.Tasks.AnyTable, "filters", asked)
	if err != nil {
		return nil, err
	}
	if runtimes := req.Filters.GetRuntimes(); len(runtimes) > 0 {
		f = f.AndBy(query.Any(runtimes, store.ByRuntime))
	}
	test := isUpToDate
	if !req.Filters.GetUpToDate() {
		test = nil
	}
	p, err := list(ctx, s, req, f, test)
	if err != nil {
		return nil, err
	}
	return &api.ListTasksResponse{Tasks: p.objects, Continue: p.next, Remaining: p.remaining}, nil
}

// isUpToDate reports whether a task was made from its service's current spec, or from one that results in the same
// task.
func isUpToDate(tx store.ReadTx, t *api.Task) bool {
	s := store.Services.Get(tx, t.ServiceID)
	if s == nil {
		return false
	}
	if t.SpecVersion != nil && t.SpecVersion.Equal(s.SpecVersion) {
		return true
	}
	return kinds.SameWork(&t.Spec, &s.Spec.Task) && (t.Endpoint == nil || t.Endpoint.Spec.Equal(s.Spec.Endpoint))
}
