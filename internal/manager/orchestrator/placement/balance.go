package placement

import (
	"cmp"
	"slices"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state/store"
)

// Balance finds the moves that even out the tasks of services. It counts tasks where they will be once the moves that have begun are over.
type Balance struct {
	tx      store.ReadTx
	view    *view
	cluster *cluster

	// unread has the old tasks whose successors have found no node, by their services. For a global service, it has those successors,
	// because their predecessors are gone. waitingUpdates turns them into waiting.
	unread  map[string][]string
	waiting []succession
}

// NewBalance returns the balance of a view. It reads nothing until it is asked.
func NewBalance(tx store.ReadTx) *Balance { return &Balance{tx: tx, unread: map[string][]string{}} }

// Next returns the move that evens out the tasks of a service most, or nil if they are even.
func (b *Balance) Next(s *api.Service, movable []*api.Task, now time.Time) (t *api.Task, to *api.Node) {
	if len(movable) == 0 || b.load(now) != nil { // it fails only without an index
		return nil, nil
	}
	m := b.mover(s, movable, now)
	from, target := m.next()
	if target == nil {
		return nil, nil
	}
	return m.tasks[from.id][0], target.node.Node
}

// Begin counts a move that Next has returned. Both nodes have the task's resources until the move is over.
func (b *Balance) Begin(t *api.Task, to *api.Node) {
	b.leave(t)
	b.arrive(t, to.ID)
}

// FitsInstead reports whether a task would fit on the node of another one, once that has ended.
func (b *Balance) FitsInstead(s *api.Service, t, other *api.Task, now time.Time) bool {
	if b.load(now) != nil {
		return false
	}
	taken := b.cluster.setClaim(other.ID, claim{})
	defer b.cluster.setClaim(other.ID, taken)
	return b.cluster.host(other.NodeID).refuses(b.view.demandOf(s, t)) == accepted
}

// Reserve counts the next task of a slot on a node, in the place of the slot's present tasks. If the node could not have that task, it
// returns why, in words that complete "the node is …".
func (b *Balance) Reserve(s *api.Service, slot uint64, nodeID string, now time.Time) (refused string) {
	if err := b.load(now); err != nil {
		return err.Error()
	}
	present, _ := store.Tasks.FindAll(b.tx, store.BySlot(s.ID, slot)) // the table has this index
	for _, t := range present {
		b.cluster.setClaim(t.ID, claim{})
	}
	h, d := b.cluster.host(nodeID), b.view.demandOf(s, &api.Task{ServiceID: s.ID, Spec: s.Spec.Task, SpecVersion: s.SpecVersion})
	if why := h.willRefuse(d); why != accepted {
		return why.String()
	}
	b.cluster.count(d.on(h), 1)
	return ""
}

// All returns all moves of a service, one after another, if nothing else changes meanwhile. It counts them as done.
func (b *Balance) All(s *api.Service, movable []*api.Task, now time.Time) *holdfast.ServiceBalance {
	const even = "its tasks are spread evenly"
	if len(movable) == 0 {
		return &holdfast.ServiceBalance{Reason: even}
	}
	if err := b.load(now); err != nil {
		return &holdfast.ServiceBalance{Reason: err.Error()}
	}
	found, m := &holdfast.ServiceBalance{}, b.mover(s, movable, now)
	for from, to := m.next(); to != nil && len(found.Moves) <= len(movable); from, to = m.next() {
		t := m.move(from, to)
		found.Moves = append(found.Moves, &holdfast.TaskMove{TaskID: t.ID, Slot: t.Slot, FromNodeID: from.id, ToNodeID: to.id})
	}
	if refused := m.refusals(); len(refused) > 0 {
		found.Reason = even + " across the eligible nodes: " + refused.String()
	} else if len(found.Moves) == 0 {
		found.Reason = even
	}
	return found
}

func (b *Balance) load(now time.Time) (err error) {
	if b.cluster != nil {
		return nil
	}
	b.view = newView(b.tx, now)
	if b.cluster, err = b.view.nodes(); err != nil {
		return err
	}
	for t := range Tasks(b.view.tx) {
		b.cluster.setClaim(t.ID, b.cluster.claimOf(t))
		b.cluster.failures.see(b.view, t)
		if old := t.SlotState.GetReplaces(); old != "" && isPending(t) && task.Unplaced(t) {
			b.unread[t.ServiceID] = append(b.unread[t.ServiceID], old)
		} else if awaitsItsNode(t) {
			b.unread[t.ServiceID] = append(b.unread[t.ServiceID], t.ID)
		}
		switch {
		case isPending(t) && t.NodeID != "" && t.Slot != 0:
			b.arrive(t, t.NodeID)
		case t.Moves:
			slot, err := store.Tasks.FindAll(b.tx, store.BySlot(t.ServiceID, t.Slot))
			if err != nil {
				return err
			}
			if slices.ContainsFunc(slot, func(o *api.Task) bool { return o.ID != t.ID && task.Live(o) }) {
				b.leave(t)
			}
		}
	}
	return nil
}

func (b *Balance) leave(t *api.Task) {
	c := b.cluster.claims[t.ID]
	c.stays = false
	b.cluster.setClaim(t.ID, c)
}

func (b *Balance) arrive(t *api.Task, node string) {
	amounts := amountsOf(&t.Spec, t.Endpoint.GetPorts())
	b.cluster.count(claim{host: b.cluster.host(node), service: t.ServiceID, amounts: amounts, holds: true, stays: true}, 1)
}

// mover finds the moves of one service.
type mover struct {
	*ranking
	tasks map[string][]*api.Task // that may move, by node; the one that has run for the shortest time goes first
}

func (b *Balance) mover(s *api.Service, movable []*api.Task, now time.Time) *mover {
	successor := &api.Task{ServiceID: s.ID, Spec: s.Spec.Task, SpecVersion: s.SpecVersion}
	m := &mover{newRanking(b.cluster, b.view.demandOf(s, successor), now), map[string][]*api.Task{}}
	for _, t := range slices.SortedFunc(slices.Values(movable), func(x, y *api.Task) int {
		return cmp.Or(store.Time(y.RunningAt).Compare(store.Time(x.RunningAt)), cmp.Compare(y.Slot, x.Slot))
	}) {
		m.tasks[t.NodeID] = append(m.tasks[t.NodeID], t)
	}
	return m
}

// sources yields the nodes with tasks that may move, the fullest first. Mostly that one will do, so the rest is sorted only on demand.
func (m *mover) sources(yield func(*candidate) bool) {
	fullest := func(a, b *candidate) int { return cmp.Or(bySpread(b, a), cmp.Compare(a.id, b.id)) }
	all := slices.DeleteFunc(slices.Clone(m.all), func(n *candidate) bool { return len(m.tasks[n.id]) == 0 })
	if len(all) > 0 && yield(slices.MinFunc(all, fullest)) {
		slices.SortFunc(all, fullest)
		slices.Values(all[1:])(yield)
	}
}

// next returns the next move, or nil. The target must be better than the source is without the task. So each move is a gain, and they
// come to an end.
func (m *mover) next() (from, to *candidate) {
	for from := range m.sources {
		m.suppose(from, -1)
		to := m.best()
		gains := to != nil && to.refusal == accepted && bySpread(to, from) < 0
		m.suppose(from, 1)
		if gains {
			return from, to
		}
	}
	return nil, nil
}

// refusals counts the nodes that would be better than the fullest one, but cannot have its task.
func (m *mover) refusals() refusals {
	refused := refusals{}
	for from := range m.sources {
		m.suppose(from, -1)
		for _, n := range m.all {
			if n.refusal != accepted && bySpread(n, from) < 0 {
				refused[n.refusal]++
			}
		}
		m.suppose(from, 1)
		break
	}
	return refused
}

// suppose counts more tasks of the service on a node, without their resources.
func (m *mover) suppose(n *candidate, more int) {
	m.cluster.count(claim{host: n.host, service: m.demand.service, stays: true}, more)
	m.update(n)
}

// move counts the first task of a node on another one, and returns it.
func (m *mover) move(from, to *candidate) *api.Task {
	t, c := m.tasks[from.id][0], m.demand.on(to.host)
	m.tasks[from.id], m.tasks[to.id] = m.tasks[from.id][1:], slices.Insert(m.tasks[to.id], 0, t)
	m.cluster.setClaim(t.ID, claim{})
	m.update(from)
	c.holds = true
	m.cluster.setClaim(t.ID, c)
	m.update(to)
	return t
}
