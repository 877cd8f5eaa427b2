// Package placement chooses nodes for tasks.
package placement

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"holdfast/api"
	"holdfast/internal/kinds"
	"holdfast/internal/task"
	"holdfast/manager/state/store"
)

// Assign gives nodes to all pending tasks. stale is true if it must run again.
func Assign(ctx context.Context, s Store, tx store.ReadTx, at time.Time) (stale bool, err error) {
	waiting, err := store.Tasks.FindAll(tx, store.ByTaskState(api.TaskState_PENDING))
	if err != nil || len(waiting) == 0 {
		return false, err
	}
	nodes, err := nodesOf(tx)
	if err != nil {
		return false, err
	}
	var edits []edit
	now, ranked := &current{}, ranking{all: nodes, now: at}
	for _, t := range waiting {
		if !task.Wanted(t) {
			continue
		}
		next := t.Copy()
		placed := withPorts(tx, t)
		if at, why := ranked.choose(placed); at != nil {
			at.add(placed)
			next.NodeID = at.node.ID
			next.Status.State, next.Status.Message, next.Status.Err = api.TaskState_ASSIGNED, "assigned to "+kinds.Node().Name(at.node), ""
		} else if next.Status.Message, next.Status.Err = "waits for a node", why; next.Status.Equal(&t.Status) {
			continue
		}
		edits = append(edits, edit{old: t, now: next, check: func(tx *store.Tx) error { return now.check(tx, next) }})
	}
	return write(ctx, s, "", edits)
}

// current checks in a transaction whether the chosen nodes can still have their tasks.
type current struct {
	tx       *store.Tx
	managers Managers
	hosts    map[string]*host // with the tasks that they had before the transaction, and those that were checked
}

func (c *current) check(tx *store.Tx, t *api.Task) (err error) {
	if t.Status.State != api.TaskState_ASSIGNED { // it only gets a reason
		return nil
	}
	if c.tx != tx {
		c.tx, c.hosts = tx, map[string]*host{}
		if c.managers, err = ManagersOf(tx); err != nil {
			return err
		}
	}
	t = withPorts(tx, t)
	h := c.hosts[t.NodeID]
	if h == nil {
		n := store.Nodes.Get(tx, t.NodeID)
		switch {
		case n == nil:
			return errStale
		case !needsRoom(t): // what runs there takes long to read
			if c.managers.unfit(n, &t.Spec) != "" {
				return errStale
			}
			return nil
		}
		if h, err = hostOf(tx, c.managers, n); err != nil {
			return err
		}
		c.hosts[t.NodeID] = h
	}
	if h.refuses(t) != "" {
		return errStale
	}
	h.add(t)
	return nil
}

// host is a node with what runs there.
type host struct {
	node     *api.Node
	managers Managers
	failures map[version][]*api.Task // tasks that did not run, or not for long
	tasks    int
	services map[string]int // tasks by service
	reserved map[string]int64
	ports    map[string]bool
	moving   []*api.Task // tasks that are to run elsewhere, or could not
}

// nodesOf returns all nodes with what runs there.
func nodesOf(tx store.ReadTx) ([]*host, error) {
	nodes, err := store.Nodes.FindAll(tx, store.All())
	if err != nil {
		return nil, err
	}
	managers, err := ManagersOf(tx)
	if err != nil {
		return nil, err
	}
	var all []*host
	byID := map[string]*host{}
	for _, n := range nodes {
		if kinds.IsWorker(n) {
			byID[n.ID] = newHost(managers, n)
			all = append(all, byID[n.ID])
		}
	}
	for t := range Tasks(tx) {
		if h := byID[t.NodeID]; h != nil {
			h.see(t)
		}
	}
	return all, nil
}

func newHost(m Managers, n *api.Node) *host {
	return &host{
		node: n, managers: m, failures: map[version][]*api.Task{}, services: map[string]int{}, reserved: map[string]int64{}, ports: map[string]bool{},
	}
}

// hostOf returns a node with what runs there.
func hostOf(tx store.ReadTx, m Managers, n *api.Node) (*host, error) {
	h := newHost(m, n)
	tasks, err := store.Tasks.FindAll(tx, store.ByNodeID(n.ID))
	if err != nil {
		return nil, err
	}
	for _, t := range tasks {
		h.see(t)
	}
	return h, nil
}

// see notes what a task of the node takes there, or that it has failed.
func (h *host) see(t *api.Task) {
	if t.Status.State >= api.TaskState_ASSIGNED && !task.Ended(t) {
		h.add(t)
	}
	if weight(t) > 0 {
		h.failures[versionOf(t)] = append(h.failures[versionOf(t)], t)
	}
}

func (h *host) add(t *api.Task) {
	if task.Wanted(t) { // one that is ending keeps only its resources
		if h.count(t, 1); t.Moves {
			h.moving = append(h.moving, t)
		}
	}
	for name, n := range reservations(t) {
		h.reserved[name] += n
	}
	for _, p := range hostPorts(t) {
		h.ports[p] = true
	}
}

// count counts n more tasks like t.
func (h *host) count(t *api.Task, n int) {
	h.tasks += n
	h.services[t.ServiceID] += n
}

// reservations returns what a task reserves, by the name of the resource.
func reservations(t *api.Task) map[string]int64 {
	r := t.Spec.Resources.GetReservations()
	if r == nil {
		return nil
	}
	all := map[string]int64{"CPUs": r.NanoCPUs, "memory": r.MemoryBytes}
	for _, g := range r.Generic {
		if d := g.GetDiscreteResourceSpec(); d != nil {
			all[d.Kind] = d.Value
		}
	}
	return all
}

// has returns how much of a resource a node has.
func (h *host) has(name string) (n int64) {
	r := h.node.Description.GetResources()
	switch name {
	case "CPUs":
		return r.GetNanoCPUs()
	case "memory":
		return r.GetMemoryBytes()
	}
	for _, g := range r.GetGeneric() {
		if d := g.GetDiscreteResourceSpec(); d != nil && d.Kind == name {
			n += d.Value
		} else if named := g.GetNamedResourceSpec(); named != nil && named.Kind == name {
			n++
		}
	}
	return n
}

// withPorts returns a task that has no node yet, with the ports that it will get.
func withPorts(tx store.ReadTx, t *api.Task) *api.Task {
	s := store.Services.Get(tx, t.ServiceID)
	if s == nil || s.Spec.Endpoint == nil {
		return t
	}
	next := *t
	next.Endpoint = &api.Endpoint{Ports: s.Spec.Endpoint.Ports}
	return &next
}

func hostPorts(t *api.Task) (all []string) {
	for _, p := range t.Endpoint.GetPorts() {
		if p.GetPublishMode() == api.PortConfig_HOST && p.PublishedPort != 0 {
			all = append(all, kinds.Port(p.Protocol, p.PublishedPort))
		}
	}
	return all
}

// needsRoom reports whether it depends on the other tasks of a node if a task can run there.
func needsRoom(t *api.Task) bool {
	return t.Spec.Placement.GetMaxReplicas() > 0 || t.Spec.Resources.GetReservations() != nil || len(hostPorts(t)) > 0
}

// refuses returns why a node cannot have a task now, or "".
func (h *host) refuses(t *api.Task) string {
	if why := h.managers.unfit(h.node, &t.Spec); why != "" {
		return why
	}
	for name, n := range reservations(t) {
		if n > 0 && h.reserved[name]+n > h.has(name) {
			return full
		}
	}
	if most := t.Spec.Placement.GetMaxReplicas(); most > 0 && uint64(h.services[t.ServiceID]) >= most { //nolint:gosec // positive
		return crowded
	}
	if slices.ContainsFunc(hostPorts(t), func(p string) bool { return h.ports[p] }) {
		return portTaken
	}
	return ""
}

// spread counts the tasks of a service by the preferences of the service. For a node, the result returns how many run on all nodes with the
// same value of the first preference, then of the first two, and so on. A missing label is a value, too.
func spread(nodes []*host, t *api.Task) func(*host) []int {
	if len(t.Spec.Placement.GetPreferences()) == 0 {
		return func(*host) []int { return nil }
	}
	groups := func(h *host) (all []string) {
		group := ""
		for _, p := range t.Spec.Placement.GetPreferences() {
			value, _ := h.managers.withRole(h.node).Property(p.GetSpread().GetSpreadDescriptor())
			group += value + "\x00"
			all = append(all, group)
		}
		return all
	}
	counts := map[string]int{}
	for _, h := range nodes {
		for _, group := range groups(h) {
			counts[group] += h.services[t.ServiceID]
		}
	}
	return func(h *host) (all []int) {
		for _, group := range groups(h) {
			all = append(all, counts[group])
		}
		return all
	}
}

// order returns how nodes are compared for a task, the best one first: as the preferences of the service say, then by the number of tasks of
// the service, then by that of all tasks.
func order(nodes []*host, t *api.Task) func(a, b *host) int {
	near := spread(nodes, t)
	return func(a, b *host) int {
		return cmp.Or(slices.Compare(near(a), near(b)), cmp.Compare(a.services[t.ServiceID], b.services[t.ServiceID]), cmp.Compare(a.tasks, b.tasks))
	}
}

// safest is like order, but nodes where such tasks fail come last.
func safest(nodes []*host, t *api.Task, now time.Time) func(a, b *host) int {
	next := order(nodes, t)
	return func(a, b *host) int { return cmp.Or(cmp.Compare(a.trouble(t, now), b.trouble(t, now)), next(a, b)) }
}

// choose returns the best node for a task. If there is none, why says so, with the number of nodes for each reason.
func choose(nodes []*host, t *api.Task, now time.Time) (best *host, why string) {
	reasons, compare := map[string]int{}, safest(nodes, t, now)
	for _, h := range nodes {
		if t.NodeID != "" && t.NodeID != h.node.ID { // a task of a global service has its node
			continue
		}
		if why := h.refuses(t); why != "" {
			reasons[why]++
			continue
		}
		if best == nil || compare(h, best) < 0 {
			best = h
		}
	}
	if best != nil {
		return best, ""
	}
	if len(reasons) == 0 {
		return nil, "no Docker Engine has joined; to add one: ctl cluster token worker"
	}
	return nil, "no suitable node: " + counted(reasons)
}

// counted returns a text such as "1 node is down, 2 nodes are drained".
func counted(reasons map[string]int) string {
	var parts []string
	for why, n := range reasons {
		verb := "node is"
		if n > 1 {
			verb = "nodes are"
		}
		parts = append(parts, fmt.Sprintf("%d %s %s", n, verb, why))
	}
	slices.Sort(parts)
	return strings.Join(parts, ", ")
}
