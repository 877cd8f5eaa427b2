package placement

import (
	"cmp"
	"slices"

	"github.com/tidwall/btree"

	"holdfast/api"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/constraint"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state/store"
)

// cluster is a summary of the nodes, and of what their tasks take.
type cluster struct {
	managers  Managers
	hosts     map[string]*host     // by the ID of the node
	engines   *btree.BTreeG[*host] // the hosts that are engines, the one with the fewest tasks first
	claims    map[string]claim     // by the ID of the task
	handovers map[string]*handover // by the ID of the old task
	failures  failures
}

// host is a node with what runs there.
type host struct {
	id       string
	node     constraint.Node // empty if the node was removed, or is no engine
	capacity ledger
	held     ledger         // what tasks take now, including those that are stopping
	kept     ledger         // what is taken once those have stopped, including the room that is promised to others
	tasks    int            // those that are wanted
	services map[string]int // the same, by service
	// outgoing counts, by service, the old tasks whose successors are prepared on other nodes. They are not among tasks and services.
	outgoing map[string]int

	leftovers []*api.Network
}

func (h *host) isEngine() bool { return h.node.Node != nil }

func (h *host) name() string { return store.Nodes.Name(h.node.Node) }

// claim is what one task takes of a node. The zero value takes nothing.
type claim struct {
	host    *host
	service string
	amounts []amount
	holds   bool // the engine has the task
	stays   bool // the task is wanted
	// replaces is the ID of the task that must end before this one starts, or "": see handover.
	replaces string
}

// covers reports whether a claim takes all that another one does.
func (c claim) covers(o claim) bool {
	return o.host == nil || c.host == o.host && (c.holds || !o.holds) && (c.stays || !o.stays) && slices.Equal(c.amounts, o.amounts)
}

func byLoad(a, b *host) int { return cmp.Or(cmp.Compare(a.tasks, b.tasks), cmp.Compare(a.id, b.id)) }

func newCluster(m Managers) *cluster {
	return &cluster{
		managers: m, hosts: map[string]*host{}, claims: map[string]claim{}, handovers: map[string]*handover{}, failures: failures{},
		engines: btree.NewBTreeGOptions(func(a, b *host) bool { return byLoad(a, b) < 0 }, btree.Options{NoLocks: true}),
	}
}

// host returns the host for a node, which need not exist.
func (c *cluster) host(id string) *host {
	if c.hosts[id] == nil {
		c.hosts[id] = &host{id: id, held: ledger{}, kept: ledger{}, services: map[string]int{}, outgoing: map[string]int{}}
	}
	return c.hosts[id]
}

// setNode notes a node, which is nil if it was removed. It reports whether that matters for placement.
func (c *cluster) setNode(id string, n *api.Node) (changed bool) {
	h := c.host(id)
	changed = !h.is(n)
	if n == nil || !kinds.IsWorker(n) {
		h.node, h.capacity = constraint.Node{}, nil
		c.engines.Delete(h)
	} else {
		h.node, h.capacity = c.managers.withRole(n), capacityOf(n)
		c.engines.Set(h)
	}
	return changed
}

// is reports whether a node is as the host knows it, in all that placement looks at.
func (h *host) is(n *api.Node) bool {
	if n == nil || !kinds.IsWorker(n) {
		return !h.isEngine()
	}
	return h.isEngine() && h.node.Status.State == n.Status.State && h.node.Status.Addr == n.Status.Addr &&
		h.node.Spec.Equal(&n.Spec) && h.node.Description.Equal(n.Description)
}

// claimOf returns what a task takes, which may be nil.
func (c *cluster) claimOf(t *api.Task) claim {
	if t == nil || !task.OnNode(t) || t.SlotState.GetWithdrawn() { // a withdrawn task never starts
		return claim{}
	}
	amounts := append(amountsOf(&t.Spec, t.Endpoint.GetPorts()), unitsOf(t.AssignedGenericResources)...)
	return claim{
		host: c.host(t.NodeID), service: t.ServiceID, amounts: amounts, holds: true, stays: task.Wanted(t), replaces: t.SlotState.GetReplaces(),
	}
}

// setClaim replaces the claim of a task, and returns the one that it had.
func (c *cluster) setClaim(id string, next claim) (old claim) {
	old = c.claims[id]
	// Most changes of a task are reports of its state, which leave its claim as it is.
	if isSame := old.covers(next) && next.covers(old) && old.replaces == next.replaces; isSame {
		return old
	}
	c.count(old, -1)
	c.count(next, 1)
	if next.host == nil {
		delete(c.claims, id)
	} else {
		c.claims[id] = next
	}
	c.followHandovers(id, old, next)
	return old
}

// count adds a claim to its host n times.
func (c *cluster) count(cl claim, n int) {
	h := cl.host
	if cl.holds {
		h.held.add(cl.amounts, n)
	}
	if !cl.stays {
		return
	}
	h.kept.add(cl.amounts, n)
	h.services[cl.service] += n
	if h.services[cl.service] == 0 {
		delete(h.services, cl.service)
	}
	c.engines.Delete(h)
	h.tasks += n
	if h.isEngine() {
		c.engines.Set(h)
	}
}
