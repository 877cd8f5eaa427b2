package page

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/docker/go-units"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/deploy/glance"
	"holdfast/cmd/ctl/internal/deploy/rollout"
	"holdfast/internal/cli/display"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/task"
)

// A page has so many nodes, or fewer if they have more than so many tasks on average.
const (
	nodesPage     = 48
	nodesPageWork = 5000
	maxNodeTiles  = 120 // tasks that are drawn for a node
)

// nodeCard is a node with its tasks and what they reserve.
type nodeCard struct {
	ID, Name, Addr, Role, Engine string
	State                        state
	Why                          []string // what its drain waits for
	Gauges                       []gauge
	Tasks                        some[tile]
	Action                       *link
}

type gauge struct {
	Name, Text      string
	Reserved, Total int64
}

type tile struct {
	Name, Service string
	State         state
}

func nodeName(n *api.Node) string { return cmp.Or(kinds.Node().Name(n), shortID(n.ID)) }

func cardOf(q *request, n *api.Node, tasks []*api.Task, draining drains) nodeCard {
	card := nodeCard{
		ID: n.ID, Name: nodeName(n), Addr: n.Status.Addr, Role: display.Word(n.Role), State: draining.state(n),
		Engine: n.Description.GetEngine().GetEngineVersion(), Why: draining.why(q, n),
	}
	var tiles []tile
	for _, t := range tasks {
		if s := taskState(t, n); isPresent(s) {
			tiles = append(tiles, tile{taskName(t), t.ServiceAnnotations.Name, s})
		}
	}
	slices.SortFunc(tiles, func(a, b tile) int {
		return cmp.Or(cmp.Compare(a.Service, b.Service), cmp.Compare(len(a.Name), len(b.Name)), cmp.Compare(a.Name, b.Name))
	})
	card.Tasks = first(tiles, maxNodeTiles)
	if total := n.Description.GetResources(); total != nil {
		cpus, memory := task.Reserved(tasks)
		size := func(n int64) string { return units.BytesSize(float64(n)) }
		card.Gauges = []gauge{
			{"CPUs", fmt.Sprintf("%.4g of %.4g", float64(cpus)/nanoCPUs, float64(total.NanoCPUs)/nanoCPUs), cpus, total.NanoCPUs},
			{"Memory", size(memory) + " of " + size(total.MemoryBytes), memory, total.MemoryBytes},
		}
	}
	switch {
	case !q.mayChange() || !kinds.IsWorker(n):
	case n.Spec.Availability == api.NodeSpec_ACTIVE:
		card.Action = &link{"Drain…", address("do", "action", "drain", "id", n.ID)}
	default:
		card.Action = &link{"Activate…", address("do", "action", "activate", "id", n.ID)}
	}
	return card
}

type nodesView struct {
	Text          string
	Cards         []nodeCard
	From, To, All int
	Next, First   string
}

func nodes(ctx context.Context, q *request) (v nodesView, _ error) {
	q.Title, q.Section, v.Text = "Nodes", "nodes", q.form.Get("text")
	skip, err := q.number("skip")
	if err != nil {
		return v, err
	}
	all, err := command.FindAs[*api.Node](ctx, q.client, kinds.Node(), holdfast.Selector{})
	if err != nil {
		return v, err
	}
	all = slices.DeleteFunc(all, func(n *api.Node) bool { return !kinds.IsWorker(n) })
	size, err := nodesPageSize(ctx, q, len(all))
	if err != nil {
		return v, err
	}
	draining, err := readDrains(ctx, q, slices.Values(all))
	if err != nil {
		return v, err
	}
	all = matchingNodes(all, v.Text, draining)
	shown := first(all[min(skip, uint64(len(all))):], size)
	v.All, v.To = len(all), len(all)-shown.More
	v.From = v.To - len(shown.First) + 1
	if shown.More > 0 {
		v.Next = address("nodes", "text", v.Text, "skip", fmt.Sprint(v.To))
	}
	if skip > 0 {
		v.First = address("nodes", "text", v.Text)
	}
	v.Cards, err = cardsOf(ctx, q, shown.First, draining)
	return v, err
}

// matchingNodes returns the nodes that a search finds, those in trouble first.
func matchingNodes(all []*api.Node, text string, draining drains) []*api.Node {
	k, names := kinds.Node(), map[*api.Node]string{}
	for _, n := range all {
		names[n] = k.Name(n)
	}
	rank := func(n *api.Node) int { return slices.Index([]bool{true, false}, draining.state(n).IsProblem()) }
	all = slices.DeleteFunc(all, func(n *api.Node) bool { return !has(text, names[n], n.Status.Addr, draining.state(n).Word) })
	slices.SortFunc(all, func(a, b *api.Node) int {
		return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(names[a], names[b]), cmp.Compare(a.ID, b.ID))
	})
	return all
}

func nodesPageSize(ctx context.Context, q *request, nodes int) (int, error) {
	r, err := q.client.Objects().List(ctx, &holdfast.ListRequest{Kind: holdfast.Kind_KIND_TASK, CountOnly: true})
	each := 1 + r.GetRemaining()/uint64(max(nodes, 1))    //nolint:gosec // positive
	return int(min(nodesPage, 1+nodesPageWork/each)), err //nolint:gosec // small
}

func cardsOf(ctx context.Context, q *request, nodes []*api.Node, draining drains) (cards []nodeCard, _ error) {
	if len(nodes) == 0 { // an empty selector would select all tasks
		return nil, nil
	}
	var selector holdfast.Selector
	for _, n := range nodes {
		selector.NodeIDs = append(selector.NodeIDs, n.ID)
	}
	tasks, err := command.FindAs[*api.Task](ctx, q.client, kinds.Task(), selector)
	of := map[string][]*api.Task{}
	for _, t := range tasks {
		of[t.NodeID] = append(of[t.NodeID], t)
	}
	for _, n := range nodes {
		cards = append(cards, cardOf(q, n, of[n.ID], draining))
	}
	return cards, err
}

type nodeView struct {
	nodeCard
	Labels  []string
	Message string
	Table   taskTable
	Usage   *usageView
}

func node(ctx context.Context, q *request) (v nodeView, _ error) {
	q.Section = "nodes"
	n, err := resolve[*api.Node](ctx, q, kinds.Node(), "id")
	if err != nil {
		return v, err
	}
	q.Title = nodeName(n)
	draining, err := readDrains(ctx, q, slices.Values([]*api.Node{n}))
	if err != nil {
		return v, err
	}
	tasks, err := rollout.TasksOf(ctx, q.client, holdfast.Selector{NodeIDs: []string{n.ID}})
	slices.SortStableFunc(tasks, func(a, b *api.Task) int { return cmp.Compare(a.ServiceAnnotations.Name, b.ServiceAnnotations.Name) })
	image := func(t *api.Task) string { return imageOf(&t.Spec) }
	byID := map[string]*api.Node{n.ID: n}
	return nodeView{
		nodeCard: cardOf(q, n, tasks, draining), Labels: glance.Labels(n.Spec.Annotations.Labels), Message: n.Status.Message,
		Table: tableOf(q, tasks, byID, func(t *api.Task) state { return taskState(t, n) }, image),
		Usage: usageOf(ctx, q, tasks, byID, n.Description.GetResources()),
	}, err
}
