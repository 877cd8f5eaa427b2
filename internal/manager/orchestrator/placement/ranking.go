package placement

import (
	"cmp"
	"container/heap"
	"slices"
	"time"
)

// ranking orders all engines for the tasks of one demand. It is a tree with a level for each spread preference, such as zones and their
// racks, and the nodes as leaves. The children of each branch are a heap, so placing a task costs the logarithm of the number of nodes.
type ranking struct {
	cluster *cluster
	demand  *demand
	now     time.Time
	root    branch
	all     []*candidate
}

// candidate is a node in a ranking.
type candidate struct {
	*host
	refusal refusal   // a failing node still gets a task if no other one can
	path    []*branch // from below the root down to its leaf
}

// branch is the nodes that have the same values for the first preferences. It implements heap.Interface.
type branch struct {
	tasks    int // of the service
	parent   *branch
	index    int // among the children of the parent
	children []*branch
	leaf     *candidate
}

func newRanking(c *cluster, d *demand, now time.Time) *ranking {
	type edge struct {
		from  *branch
		value string
	}
	r, branches := &ranking{cluster: c, demand: d, now: now}, map[edge]*branch{}
	for h := range c.engines.Scan {
		n, at := &candidate{host: h, refusal: r.judge(h)}, &r.root
		for _, p := range d.placement.GetPreferences() {
			value, _ := h.node.Property(p.GetSpread().GetSpreadDescriptor()) // a missing label is a value, too
			e := edge{at, value}
			if branches[e] == nil {
				branches[e] = at.grow(nil)
			}
			at = branches[e]
			n.path = append(n.path, at)
		}
		n.path = append(n.path, at.grow(n))
		for _, b := range n.path {
			b.tasks += h.services[d.service]
		}
		r.all = append(r.all, n)
	}
	r.root.order()
	return r
}

func (r *ranking) judge(h *host) refusal {
	why := h.refuses(r.demand)
	if why == accepted && r.cluster.failures.avoid(h, r.demand, r.now) {
		return failing
	}
	return why
}

// best returns the best node that can have a task, or nil.
func (r *ranking) best() *candidate {
	if n := r.root.best(); n != nil && n.tier() != never {
		return n
	}
	return nil
}

// update must be called when the tasks of a node have changed, before those of another one do.
func (r *ranking) update(n *candidate) {
	n.refusal = r.judge(n.host)
	more := n.services[r.demand.service] - n.path[len(n.path)-1].tasks
	for _, b := range slices.Backward(n.path) {
		b.tasks += more
		heap.Fix(b.parent, b.index)
	}
}

// The tiers of nodes. Spread counts only within a tier.
const (
	firstChoice = iota
	lastResort
	never
)

func (n *candidate) tier() int {
	switch n.refusal {
	case accepted:
		return firstChoice
	case failing:
		return lastResort
	default:
		return never
	}
}

// bySpread orders nodes by the tasks of the service at each level of the preferences, then on the node, and then by all their tasks.
func bySpread(a, b *candidate) int {
	order := slices.CompareFunc(a.path, b.path, func(x, y *branch) int { return cmp.Compare(x.tasks, y.tasks) })
	return cmp.Or(order, cmp.Compare(a.tasks, b.tasks))
}

func (b *branch) grow(leaf *candidate) *branch {
	child := &branch{parent: b, index: len(b.children), leaf: leaf}
	b.children = append(b.children, child)
	return child
}

func (b *branch) order() {
	for _, child := range b.children {
		child.order()
	}
	heap.Init(b)
}

func (b *branch) best() *candidate {
	for len(b.children) > 0 {
		b = b.children[0]
	}
	return b.leaf
}

func (b *branch) Len() int { return len(b.children) }

func (b *branch) Less(i, j int) bool {
	x, y := b.children[i].best(), b.children[j].best()
	return cmp.Or(cmp.Compare(x.tier(), y.tier()), bySpread(x, y), cmp.Compare(x.id, y.id)) < 0
}

func (b *branch) Swap(i, j int) {
	b.children[i], b.children[j] = b.children[j], b.children[i]
	b.children[i].index, b.children[j].index = i, j
}

func (*branch) Push(any) { panic("placement: the nodes of a ranking are fixed") }

func (*branch) Pop() any { panic("placement: the nodes of a ranking are fixed") }

// chooser chooses nodes for the tasks of one demand, one after another. Most services are small, and get theirs without a ranking.
type chooser struct {
	cluster *cluster
	demand  *demand
	now     time.Time
	looked  int // at so many nodes
	ranking *ranking
	last    *candidate
	byHost  map[*host]*candidate // made on first use
}

// notice must be called when the tasks of a node have changed in any other way than next asks for. The host may be nil.
func (c *chooser) notice(h *host) {
	if c.ranking == nil {
		return
	}
	if c.byHost == nil {
		c.byHost = make(map[*host]*candidate, len(c.ranking.all))
		for _, n := range c.ranking.all {
			c.byHost[n.host] = n
		}
	}
	if n := c.byHost[h]; n != nil {
		c.ranking.update(n)
	}
}

// next returns the best node, or nil. The caller then adds a task to that node, and to no other.
func (c *chooser) next() *host {
	if c.ranking == nil {
		if h := c.obvious(); h != nil {
			return h
		}
		c.ranking = newRanking(c.cluster, c.demand, c.now)
		c.looked += len(c.ranking.all)
	} else if c.last != nil {
		c.ranking.update(c.last)
	}
	c.last = c.ranking.best()
	if c.last == nil {
		return nil
	}
	return c.last.host
}

// obvious returns the emptiest good node without a task of the service: unless there are preferences, no other ranks higher. It gives up
// once it has cost as much as a ranking.
func (c *chooser) obvious() *host {
	d := c.demand
	if len(d.placement.GetPreferences()) > 0 || c.looked >= c.cluster.engines.Len() {
		return nil
	}
	for h := range c.cluster.engines.Scan {
		c.looked++
		if h.services[d.service] == 0 && h.refuses(d) == accepted && !c.cluster.failures.avoid(h, d, c.now) {
			return h
		}
	}
	return nil
}

// refusals returns why next has found no node.
func (c *chooser) refusals() refusals {
	all := refusals{}
	for _, n := range c.ranking.all {
		all[n.refusal]++
	}
	return all
}
