package volumecheck

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/localdata"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/servicespec"
)

// AskStop is the name of the question whether tasks that are bound to their data may be stopped.
const AskStop = "stop-tasks"

// BoundTo describes each task of a service that cannot leave a node, because that has its data. A job's task ends by itself.
func BoundTo(ctx context.Context, c *client.Client, n *api.Node) (bound []string, _ error) {
	tasks, err := command.FindAs[*api.Task](ctx, c, kinds.Task(), holdfast.Selector{NodeIDs: []string{n.ID}})
	byService := map[string][]*api.Task{}
	for _, t := range tasks {
		if task.Live(t) && t.SlotState.GetHome() == n.ID {
			byService[t.ServiceID] = append(byService[t.ServiceID], t)
		}
	}
	if err != nil || len(byService) == 0 {
		return nil, err
	}

	services, err := command.FindAs[*api.Service](ctx, c, kinds.Service(), holdfast.Selector{IDs: slices.Collect(maps.Keys(byService))})
	for _, s := range services {
		if !localdata.HasHomes(&s.Spec) || servicespec.IsJob(&s.Spec) {
			continue
		}
		for _, t := range localdata.Newest(byService[s.ID]) {
			bound = append(bound, fmt.Sprintf("task %s.%d cannot leave node %s, which has %s",
				s.Spec.Annotations.Name, t.Slot, kinds.Node().Name(n), localdata.Volumes(&s.Spec)))
		}
	}
	slices.Sort(bound)
	return bound, err
}

// NoteMoves prints which slots get other homes.
func NoteMoves(env *command.Env, moves []*holdfast.HomeMove) {
	for _, m := range moves {
		from, to := "", "starts on another node, without that data"
		if m.From != "" {
			from = fmt.Sprintf(" leaves %s on node %s, and", localdata.Named(m.Volumes), m.From)
		}
		if m.To != "" {
			to = "goes to node " + m.To
		}
		env.Notef("task %s.%d%s %s", m.Service, m.Slot, from, to)
	}
}
