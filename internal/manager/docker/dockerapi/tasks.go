package dockerapi

import (
	"context"
	"net/http"

	"github.com/moby/moby/api/types/swarm"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/manager/docker/dockerview"
	"holdfast/internal/model/convert"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/task"
)

func (s *Server) listTasks(ctx context.Context, q *request) error {
	f, err := q.filters("name", "id", "label", "service", "node", "desired-state", "runtime", "_up-to-date")
	if err != nil {
		return err
	}
	asked := &api.ListTasksRequest_Filters{
		NamePrefixes: f["name"], IDPrefixes: f["id"], Labels: f.Labels("label"), UpToDate: len(f["_up-to-date"]) > 0,
	}
	if asked.DesiredStates, err = enums[api.TaskState](f, "desired-state", api.TaskState_value); err != nil {
		return err
	}
	if asked.ServiceIDs, err = idsOf[*api.Service](ctx, s, f["service"]); err != nil {
		return err
	}
	for _, name := range f["node"] {
		n, err := s.resolveMachine(ctx, name)
		if err != nil {
			return err
		}
		asked.NodeIDs = append(asked.NodeIDs, n.ID)
	}
	form, adjust := "task", func(*swarm.Task) {}
	if asked.UpToDate {
		c, err := s.cluster(ctx, q)
		if err != nil {
			return err
		}
		if c.Follows == "" { // otherwise Swarm has numbered the slots
			form, adjust = "awaited task", countSlotsFromZero
		}
	}
	if _, ofStack := asked.Labels[kinds.StackLabel]; ofStack {
		shown, err := s.shownInStack(ctx)
		if err != nil {
			return err
		}
		asked.Runtimes = runtimes(f)
		return replyList(q, only(s.client.Tasks(ctx, asked), shown), func(t *api.Task) swarm.Task {
			out := shownTask(t)
			adjust(&out)
			return out
		})
	}
	all, err := s.list(ctx, q, listing{
		method: api.Control_ListTasks_FullMethodName, form: form,
		request: func(limit uint32, token string) any {
			return &api.ListTasksRequest{Filters: asked, Limit: limit, Continue: token}
		},
		shower: func() shower { return newTaskShower(adjust).show },
	})
	if err != nil {
		return err
	}
	return q.replyListed(withRuntimes(all, f), nil)
}

// inspectTask shows a task as the list does. Both read it through the Control service, which takes the state of its node into account.
func (s *Server) inspectTask(ctx context.Context, q *request) error {
	stored, err := resolve[*api.Task](ctx, s, q.name)
	if err != nil {
		return err
	}

	r, err := s.client.Control().GetTask(ctx, &api.GetTaskRequest{TaskID: stored.ID})
	if err != nil {
		return err
	}
	return q.reply(http.StatusOK, shownTask(r.Task))
}

// shownInStack returns which tasks of a stack are listed. docker stack rm --detach=false miscounts tasks that have ended, and may then wait
// for ever. If removed services show neither those nor the ones on lost nodes, it waits exactly until the containers have stopped.
func (s *Server) shownInStack(ctx context.Context) (func(*api.Task) bool, error) {
	services, nodes := map[string]bool{}, map[string]*api.Node{}
	for o, err := range s.client.Find(ctx, &holdfast.ListRequest{Kind: holdfast.Kind_KIND_SERVICE, KeysOnly: true}) {
		if err != nil {
			return nil, err
		}
		services[o.GetService().ID] = true
	}
	for n, err := range s.client.Nodes(ctx, nil) {
		if err != nil {
			return nil, err
		}
		nodes[n.ID] = n
	}
	return func(t *api.Task) bool {
		return services[t.ServiceID] || task.OnNode(t) && !task.Lost(t, nodes[t.NodeID])
	}, nil
}

func shownTask(t *api.Task) swarm.Task { return convert.Task(dockerview.Task(t)) }

// countSlotsFromZero adjusts a task for a docker CLI that waits for its service. The CLI counts the slots of a job from 0, as Swarm does,
// and would wait forever for the first one. Ours begin with 1, and are shown so everywhere else, as in the names of containers.
func countSlotsFromZero(t *swarm.Task) {
	if t.JobIteration != nil && t.Slot > 0 {
		t.Slot--
	}
}

// idsOf returns the IDs of the objects that a filter names.
func idsOf[T kinds.Object](ctx context.Context, s *Server, names []string) (ids []string, _ error) {
	for _, name := range names {
		o, err := resolve[T](ctx, s, name)
		if err != nil {
			return nil, err
		}
		ids = append(ids, o.GetID())
	}
	return ids, nil
}
