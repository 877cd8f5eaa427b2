package departure

import (
	"context"
	"math"
	"net"
	"slices"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/servicespec"
	"holdfast/internal/orchestration/constraint"
	"holdfast/internal/orchestration/task"
	"holdfast/internal/orchestration/taskreason"
)

// nodes are the nodes of a cluster.
type nodes struct {
	byID     map[string]*api.Node
	managers map[string]bool // their IP addresses
}

func readNodes(ctx context.Context, c *client.Client) (nodes, error) {
	all, err := command.FindAs[*api.Node](ctx, c, kinds.Node(), holdfast.Selector{})
	found := nodes{byID: map[string]*api.Node{}, managers: map[string]bool{}}
	for _, n := range all {
		found.byID[n.ID] = n
		if host, _, err := net.SplitHostPort(n.ManagerStatus.GetAddr()); err == nil {
			found.managers[host] = true
		}
	}
	return found, err
}

// excludes returns which constraint of a spec a node does not meet, in words that complete "the node is …", or "".
func (all nodes) excludes(n *api.Node, spec *api.ServiceSpec) string {
	texts := spec.Task.Placement.GetConstraints()
	if i := constraint.ParseSet(texts).Unmet(constraint.WithRole(n, all.managers)); i >= 0 {
		return taskreason.Words(taskreason.Constraint, texts[i])
	}
	return ""
}

// hasAlternative reports whether tasks with a spec could move from their home to another node. A node that is down, paused or drained
// counts, because it may take the waiting tasks before their home does.
func (all nodes) hasAlternative(home *api.Node, spec *api.ServiceSpec) bool {
	for _, n := range all.byID {
		isOtherEngine := n.ID != home.ID && kinds.IsWorker(n)
		if isOtherEngine && all.excludes(n, spec) == "" && constraint.RunsOn(spec.Task.Placement.GetPlatforms(), n) {
			return true
		}
	}
	return false
}

// home is a node with the slots of one service that have their data there.
type home struct {
	node      *api.Node
	residents []*api.Task      // the current tasks, in the order of their slots
	spec      *api.ServiceSpec // which they are to get
}

// leaving returns the slots that do not come back to the node with the new spec, and why.
func (h home) leaving(ctx context.Context, c *client.Client, all nodes) (slots []uint64, why string, _ error) {
	if why := all.excludes(h.node, h.spec); why != "" {
		return slotsOf(h.residents), why, nil
	}
	replaced := slices.DeleteFunc(slices.Clone(h.residents), func(t *api.Task) bool {
		return t.NodeID == h.node.ID && servicespec.SameWork(&t.Spec, &h.spec.Task)
	})
	if len(replaced) == 0 || !all.hasAlternative(h.node, h.spec) {
		return nil, "", nil
	}
	if why := h.takesNoTasks(); why != "" {
		return slotsOf(replaced), why, nil
	}
	room, err := h.room(ctx, c)
	if missing := int64(len(h.residents)) - room; err == nil && missing > 0 {
		return slotsOf(replaced[max(0, int64(len(replaced))-missing):]), taskreason.Words(taskreason.Resources, ""), nil
	}
	// A forced update spreads the slots that share their volumes with the lowest one.
	spread := slices.DeleteFunc(replaced, func(t *api.Task) bool {
		isForced := h.spec.Task.ForceUpdate > t.Spec.ForceUpdate || t.SlotState.GetFormerHome() != nil
		return !isForced || t == h.residents[0] || !task.SharesVolumes(&h.spec.Task)
	})
	return slotsOf(spread), "shared with a lower slot, so a forced update may choose another one", err
}

func (h home) takesNoTasks() string {
	switch {
	case h.node.Status.State != api.NodeStatus_READY:
		return taskreason.Words(taskreason.Down, "")
	case h.node.Spec.Availability == api.NodeSpec_DRAIN:
		return taskreason.Words(taskreason.Drained, "")
	case h.node.Spec.Availability == api.NodeSpec_PAUSE:
		return taskreason.Words(taskreason.Paused, "")
	}
	return ""
}

// room returns how many tasks with the new spec fit on the node.
func (h home) room(ctx context.Context, c *client.Client) (tasks int64, err error) {
	var others []*api.Task
	if h.spec.Task.Resources.GetReservations() != nil {
		others, err = command.FindAs[*api.Task](ctx, c, kinds.Task(), holdfast.Selector{NodeIDs: []string{h.node.ID}})
	}
	return h.roomBeside(others), err
}

// roomBeside is room for a node with some tasks. Those of the service itself give their room up.
func (h home) roomBeside(others []*api.Task) int64 {
	wanted, tasks := h.spec.Task.Resources.GetReservations(), int64(math.MaxInt64)
	if most := h.spec.Task.Placement.GetMaxReplicas(); most > 0 {
		tasks = int64(min(most, math.MaxInt64))
	}
	capacity := h.node.Description.GetResources()
	cpus, memory := capacity.GetNanoCPUs(), capacity.GetMemoryBytes()
	for _, t := range others {
		if reserved := t.Spec.Resources.GetReservations(); task.Live(t) && t.ServiceID != h.residents[0].ServiceID {
			cpus, memory = cpus-reserved.GetNanoCPUs(), memory-reserved.GetMemoryBytes()
		}
	}
	if wanted.GetNanoCPUs() > 0 {
		tasks = min(tasks, cpus/wanted.NanoCPUs)
	}
	if wanted.GetMemoryBytes() > 0 {
		tasks = min(tasks, memory/wanted.MemoryBytes)
	}
	return max(tasks, 0)
}

func slotsOf(tasks []*api.Task) (slots []uint64) {
	for _, t := range tasks {
		slots = append(slots, t.Slot)
	}
	return slots
}
