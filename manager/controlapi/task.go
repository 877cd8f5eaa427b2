package controlapi

import (
	"bytes"
	"context"
	"slices"

	"holdfast/api"
	"holdfast/internal/manager/rules"
	"holdfast/internal/manager/rules/downnodes"
	"holdfast/internal/manager/server/query"
	"holdfast/internal/model/errcode"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/servicespec"
	"holdfast/manager/state/store"
)

// GetTask returns a task. If its node is down, its desired state is shown as SHUTDOWN.
func (s *Server) GetTask(ctx context.Context, req *api.GetTaskRequest) (*api.GetTaskResponse, error) {
	if req.TaskID == "" {
		return nil, errcode.Empty.At("task_id")
	}
	tx, err := s.reader.Read(ctx)
	if err != nil {
		return nil, err
	}
	o, err := query.ByID(tx, store.Tasks.AnyTable, req.TaskID)
	if err != nil {
		return nil, err
	}
	t := query.Redact(o.(*api.Task)) //nolint:errcheck // the table's type
	return &api.GetTaskResponse{Task: downnodes.Show(t, store.Nodes.Get(tx, t.NodeID))}, nil
}

// RemoveTask removes a task.
func (s *Server) RemoveTask(ctx context.Context, req *api.RemoveTaskRequest) (*api.RemoveTaskResponse, error) {
	if err := remove(ctx, s, rules.RemoveTask, req.TaskID); err != nil {
		return nil, err
	}
	return &api.RemoveTaskResponse{}, nil
}

// ListTasks returns tasks in the order of their IDs, as GetTask shows them. The labels filter matches the labels of a task and of its
// service.
func (s *Server) ListTasks(ctx context.Context, req *api.ListTasksRequest) (*api.ListTasksResponse, error) {
	tx, after, err := query.Open(ctx, s.reader, s.store, req.GetContinue())
	if err != nil {
		return nil, err
	}
	down, err := s.down.In(tx)
	if err != nil {
		return nil, err
	}
	f, err := taskFilter(tx, req.Filters, down)
	if err != nil {
		return nil, err
	}
	p, err := listIn[*api.Task](s, tx, req, query.List{Filter: f, After: after, Decode: taskDecoder(req.Filters.GetLabels())})
	if err != nil {
		return nil, err
	}
	for i, t := range p.objects {
		p.objects[i] = downnodes.Show(t, down[t.NodeID])
	}
	return &api.ListTasksResponse{Tasks: p.objects, Continue: p.next, Remaining: p.remaining}, nil
}

// taskDecoder skips the tasks that cannot have some labels, because their encoding lacks that text. The labels of tasks have no index, and
// docker stack ps selects by one.
func taskDecoder(labels map[string]string) func(store.Encoded) kinds.Object {
	var texts [][]byte
	for key, value := range labels {
		texts = append(texts, []byte(value), []byte(key))
	}

	var decoder task.Decoder
	return func(e store.Encoded) kinds.Object {
		if slices.ContainsFunc(texts, func(text []byte) bool { return !bytes.Contains(e.Data, text) }) {
			return nil
		}
		return decoder.DecodeStored(e.ID, e.Data)
	}
}

// taskFilter returns the filter of a list of tasks. It selects by the desired state that is shown.
func taskFilter(tx store.ReadTx, filters *api.ListTasksRequest_Filters, down map[string]*api.Node) (query.Filter, error) {
	asked, states := selector(filters), filters.GetDesiredStates()
	asked.ServiceIDs, asked.NodeIDs, asked.DesiredStates = filters.GetServiceIDs(), filters.GetNodeIDs(), states
	showsOtherStates := len(down) > 0 && len(states) > 0
	if showsOtherStates && slices.Contains(states, api.TaskState_SHUTDOWN) {
		asked.DesiredStates = slices.Concat(states, []api.TaskState{api.TaskState_READY, api.TaskState_RUNNING})
	}
	f, err := query.Select(store.Tasks.AnyTable, "filters", asked)
	if err != nil {
		return f, err
	}
	if runtimes := filters.GetRuntimes(); len(runtimes) > 0 {
		// The runtime has no index. As a separate condition, it leaves the search to the other filters.
		by := query.Any(runtimes, store.ByRuntime)
		f = f.And(func(o kinds.Object) bool { return store.Tasks.Selects(by, o) })
	}
	if !showsOtherStates && !filters.GetUpToDate() {
		return f, nil
	}
	return f.And(func(o kinds.Object) bool {
		t := o.(*api.Task) //nolint:errcheck // the table's type
		inState := len(states) == 0 || slices.Contains(states, downnodes.Show(t, down[t.NodeID]).DesiredState)
		return inState && (!filters.GetUpToDate() || isUpToDate(tx, t))
	}), nil
}

// isUpToDate reports whether a task was made from its service's current spec, or from one that results in the same
// task.
func isUpToDate(tx store.ReadTx, t *api.Task) bool {
	s := store.Services.Get(tx, t.ServiceID)
	if s == nil {
		return false
	}
	if progress.IsHidden(s) { // the docker CLI counts only these tasks, and new slots get the spec from before the update
		return true
	}
	ofLastRun := servicespec.IsJob(&s.Spec) && s.JobStatus != nil && task.OfRun(s, t) // a new spec does not always begin a run
	if ofLastRun || t.SpecVersion != nil && t.SpecVersion.Equal(s.SpecVersion) {
		return true
	}
	return servicespec.SameWork(&t.Spec, &s.Spec.Task) && (t.Endpoint == nil || task.HasPortsOf(s, t))
}
