package page

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/docker/go-units"

	"holdfast/api"
	"holdfast/cmd/ctl/internal/containers/diagnosis"
	"holdfast/internal/model/orchestration/task"
)

const nanoCPUs = 1e9 // in one processor

// usageView shows what some tasks really use. Until the user asks for that, it has only its button.
type usageView struct {
	Toggle   toggle
	Rows     some[usageRow]
	Measured int // the number of rows that Total includes
	Total    *usageRow
}

type usageRow struct {
	ID               string
	Task, Node       link
	CPU, Memory      *share // nil without a sample
	Waiting, Failure string
}

// share is a used amount, and how much could be used. Limit is 0 if that is not known.
type share struct {
	Text        string
	Used, Limit float64
}

// High returns the amount from which the meter has a warning colour.
func (s share) High() float64 { return 0.9 * s.Limit }

// usageOf returns the usage of those tasks whose containers run, or nil if there is nothing to offer. capacity is what they have
// together, and may be nil.
func usageOf(ctx context.Context, q *request, tasks []*api.Task, nodes map[string]*api.Node, capacity *api.Resources) *usageView {
	tasks = slices.DeleteFunc(slices.Clone(tasks), func(t *api.Task) bool {
		runs := task.Running(t) || t.Status.State == api.TaskState_STARTING
		return !runs || !diagnosis.HasContainer(t) || task.Lost(t, nodes[t.NodeID])
	})
	if !q.mayAskEngines() || len(tasks) == 0 {
		return nil
	}

	v := &usageView{Toggle: q.toggle("usage", "Show usage", "Hide usage")}
	if !v.Toggle.On {
		return v
	}

	shown := first(tasks, maxInquiries)
	v.Rows = some[usageRow]{All: shown.All, More: shown.More}
	var cpus, memory float64
	for _, t := range shown.First {
		row := measure(ctx, q, t, nodes[t.NodeID])
		v.Rows.First = append(v.Rows.First, row)
		if row.CPU != nil {
			v.Measured++
			cpus += row.CPU.Used
			memory += row.Memory.Used
		}
	}

	if needsTotal := len(tasks) > 1 || capacity != nil; needsTotal && v.Measured > 0 {
		v.Total = &usageRow{CPU: cpuShare(cpus, capacity.GetNanoCPUs()), Memory: memoryShare(memory, float64(capacity.GetMemoryBytes()))}
	}
	return v
}

func measure(ctx context.Context, q *request, t *api.Task, n *api.Node) usageRow {
	engines := q.client.Containers()
	latest := q.server.usage.look(ctx, t.ID, func(ctx context.Context, notice func(string), report func(diagnosis.Usage)) error {
		return diagnosis.WatchUsage(ctx, engines, t.ID, notice, report)
	})

	row := usageRow{ID: t.ID, Task: taskLink(t), Node: nodeLink(t, n), Waiting: latest.Waiting, Failure: latest.Failure}
	if u := latest.Value; u != nil {
		row.CPU = cpuShare(u.CPUs, cmp.Or(t.Spec.Resources.GetLimits().GetNanoCPUs(), n.GetDescription().GetResources().GetNanoCPUs()))
		row.Memory = memoryShare(float64(u.Memory), float64(u.MemoryLimit))
	}
	return row
}

func cpuShare(used float64, nanoLimit int64) *share {
	s := &share{Text: fmt.Sprintf("%.2f", used), Used: used, Limit: float64(nanoLimit) / nanoCPUs}
	if s.Limit > 0 {
		s.Text += fmt.Sprintf(" of %.4g", s.Limit)
	}
	return s
}

func memoryShare(used, limit float64) *share {
	s := &share{Text: units.BytesSize(used), Used: used, Limit: limit}
	if limit > 0 {
		s.Text += " of " + units.BytesSize(limit)
	}
	return s
}
