package controlapi

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"

	"holdfast/api"
	"holdfast/internal/kinds"
	"holdfast/internal/progress"
	"holdfast/manager/state/store"
)

// ListServiceStatuses counts the tasks of services: the desired, the running and the completed ones. Tasks on nodes that
// are down do not count as running. The reply has a status for each ID of the request, in the same order. A service that
// does not exist has no tasks.
func (s *Server) ListServiceStatuses(
	ctx context.Context, req *api.ListServiceStatusesRequest,
) (*api.ListServiceStatusesResponse, error) {
	tx, err := s.reader.Read(ctx)
	if err != nil {
		return nil, err
	}
	resp := &api.ListServiceStatusesResponse{
		Statuses: make([]*api.ListServiceStatusesResponse_ServiceStatus, len(req.Services)),
	}
	counts, err := newCounter(tx, &s.down)
	if err != nil {
		return nil, err
	}
	if req.Notes {
		counts.notes = maxNoted
	}
	for i, id := range req.Services {
		status := &api.ListServiceStatusesResponse_ServiceStatus{ServiceID: id}
		resp.Statuses[i] = status
		if service := store.Services.Get(tx, id); service != nil {
			if err := counts.tasks(service, status); err != nil {
				return nil, err
			}
		}
	}
	return resp, nil
}

// maxNoted is how many missing tasks are looked at to find out why they do not run. If something larger has failed, there may be many.
const maxNoted = 2000

// manyTasks is the number of a service's tasks in one state, on their way to running, above which one of them stands for all in a note.
const manyTasks = 100

// counter counts the tasks of many services. It decodes only those of jobs and global services, those on nodes that are down, and those that do
// not run, since that takes long.
type counter struct {
	tx    store.ReadTx
	lost  map[string]uint64 // tasks on nodes that are down, which nobody knows to run, by service
	notes int               // how many more tasks may be looked at for notes
}

// downNodes finds the nodes that are down. It decodes only those that have changed since it was asked last.
type downNodes struct {
	last atomic.Pointer[nodeStates]
}

type nodeStates struct {
	versions map[string]uint64 // of all nodes, by ID
	down     map[string]bool
}

func (d *downNodes) in(tx store.ReadTx) (map[string]bool, error) {
	workers, err := store.Nodes.Versions(tx, store.ByRole(api.NodeRole_WORKER))
	if err != nil {
		return nil, err
	}
	managers, err := store.Nodes.Versions(tx, store.ByRole(api.NodeRole_MANAGER))
	if err != nil {
		return nil, err
	}
	last, now := cmp.Or(d.last.Load(), &nodeStates{}), &nodeStates{versions: workers, down: map[string]bool{}}
	maps.Copy(now.versions, managers)
	for id, version := range now.versions {
		down := last.down[id]
		if last.versions[id] != version {
			down = store.Nodes.Get(tx, id).Status.State == api.NodeStatus_DOWN
		}
		if down {
			now.down[id] = true
		}
	}
	d.last.Store(now)
	return now.down, nil
}

func newCounter(tx store.ReadTx, nodes *downNodes) (*counter, error) {
	c := &counter{tx: tx, lost: map[string]uint64{}}
	down, err := nodes.in(tx)
	if err != nil {
		return nil, err
	}
	for id := range down {
		tasks, err := store.Tasks.Find(tx, store.ByNodeID(id))
		if err != nil {
			return nil, err
		}
		for t := range tasks {
			if t.Status.State == api.TaskState_RUNNING {
				c.lost[t.ServiceID]++
			}
		}
	}
	return c, nil
}

func (c *counter) tasks(s *api.Service, status *api.ListServiceStatusesResponse_ServiceStatus) (err error) {
	if s.JobStatus != nil || s.Spec.GetReplicated() == nil {
		err = countTasks(c.tx, s, status)
	} else {
		status.DesiredTasks = s.Spec.GetReplicated().Replicas
		status.RunningTasks, err = c.in(s, api.TaskState_RUNNING)
		status.RunningTasks -= min(status.RunningTasks, c.lost[s.ID])
		if err == nil {
			status.CompletedTasks, err = c.in(s, api.TaskState_COMPLETE)
		}
	}
	if err == nil && status.RunningTasks < status.DesiredTasks && c.notes > 0 {
		status.Note, err = c.note(s)
	}
	return err
}

// in returns the number of a service's tasks in a state.
func (c *counter) in(s *api.Service, state api.TaskState) (uint64, error) {
	n, err := store.Tasks.CountBy(c.tx, store.ByServiceState(s.ID, state))
	return uint64(n), err
}

// note returns the first reason why tasks do not run.
func (c *counter) note(s *api.Service) (string, error) {
	var missing []*api.Task
	for _, state := range slices.Sorted(maps.Keys(api.TaskState_name)) {
		if api.TaskState(state) == api.TaskState_RUNNING && c.lost[s.ID] == 0 {
			continue
		}
		n, err := c.in(s, api.TaskState(state))
		if err != nil {
			return "", err
		}
		tasks, err := store.Tasks.Find(c.tx, store.ByServiceState(s.ID, api.TaskState(state)))
		if err != nil {
			return "", err
		}
		for t := range tasks {
			if n > manyTasks && t.Status.State < api.TaskState_RUNNING && progress.IsWanted(t) {
				return fmt.Sprintf("%d %s, such as: %s", n, kinds.Word(t.Status.State), progress.Reason(t, nil)), nil
			}
			if c.notes--; c.notes < 0 {
				return "", nil
			}
			missing = append(missing, t)
		}
	}
	progress.Sort(missing)
	if reasons := progress.Reasons(s, missing); len(reasons) > 0 {
		return reasons[0], nil
	}
	return "", nil
}

// countTasks counts the tasks of a job or a global service.
func countTasks(tx store.ReadTx, s *api.Service, status *api.ListServiceStatusesResponse_ServiceStatus) error {
	tasks, err := store.Tasks.Find(tx, store.ByServiceID(s.ID))
	if err != nil {
		return err
	}
	wanted := uint64(0) // tasks that should be running
	for t := range tasks {
		if s.JobStatus != nil && !t.JobIteration.Equal(s.JobStatus.JobIteration) {
			continue // belongs to an earlier run of the job
		}
		switch {
		case t.Status.State == api.TaskState_RUNNING && store.Nodes.Get(tx, t.NodeID).GetStatus().State != api.NodeStatus_DOWN:
			status.RunningTasks++
		case t.Status.State == api.TaskState_COMPLETE:
			status.CompletedTasks++
		}
		if isWanted(s, t) {
			wanted++
		}
	}
	switch m := s.Spec.Mode.(type) {
	case *api.ServiceSpec_ReplicatedJob:
		left := m.ReplicatedJob.GetTotalCompletions() - min(status.CompletedTasks, m.ReplicatedJob.GetTotalCompletions())
		status.DesiredTasks = min(m.ReplicatedJob.GetMaxConcurrent(), left)
	case *api.ServiceSpec_Global, *api.ServiceSpec_GlobalJob:
		status.DesiredTasks = wanted
	}
	if kinds.Waits(s) {
		status.DesiredTasks = 0
	}
	return nil
}

// isWanted reports whether a task of a global service counts as desired. There is one such task for each suitable
// node, so their number follows from the tasks alone.
func isWanted(s *api.Service, t *api.Task) bool {
	if s.Spec.GetGlobalJob() != nil {
		return t.DesiredState <= api.TaskState_COMPLETE && t.Status.State < api.TaskState_COMPLETE
	}
	return t.DesiredState <= api.TaskState_RUNNING
}
