package placement

import (
	"cmp"
	"slices"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/task"
	"holdfast/manager/state/store"
)

// Balance is how many tasks the nodes have, once the moves are over that have begun.
type Balance struct {
	tx    store.ReadTx
	nodes []*host
}

// move takes a running task to another node.
type move struct {
	task     *api.Task
	from, to *host
}

// load counts the tasks when they are needed for the first time.
func (b *Balance) load() error {
	if b.nodes != nil {
		return nil
	}
	nodes, err := nodesOf(b.tx)
	if err != nil {
		return err
	}
	waiting, err := store.Tasks.FindAll(b.tx, store.ByTaskState(api.TaskState_PENDING))
	if err != nil {
		return err
	}
	for _, h := range nodes {
		for _, t := range waiting {
			if t.Slot != 0 && t.NodeID == h.node.ID && task.Wanted(t) {
				h.add(t)
			}
		}
		for _, t := range h.moving {
			if follows, err := hasSuccessor(b.tx, t); err != nil {
				return err
			} else if follows {
				h.count(t, -1)
			}
		}
	}
	b.nodes = nodes
	return nil
}

// hasSuccessor reports whether another task is to run in the place of one that moves.
func hasSuccessor(tx store.ReadTx, t *api.Task) (bool, error) {
	all, err := store.Tasks.FindAll(tx, store.BySlot(t.ServiceID, t.Slot))
	return slices.ContainsFunc(all, func(o *api.Task) bool {
		return o.ID != t.ID && task.Wanted(o) && !task.Ended(o)
	}), err
}

// next returns the move that evens out the tasks of a service most, or nil. The scheduler would put the task elsewhere now: there must be at
// least two tasks less. So each move is a gain, and they come to an end. refused counts the nodes that would be better but cannot have
// the task, by the reason.
func (b *Balance) next(s *api.Service, tasks []*api.Task, now time.Time) (next *move, refused map[string]int) {
	if len(tasks) == 0 {
		return nil, nil
	}
	successor := *tasks[0]
	successor.NodeID, successor.Spec = "", s.Spec.Task
	reasons, before := map[*host]string{}, order(b.nodes, &successor)
	var fit []*host
	for _, h := range b.nodes {
		if reasons[h] = h.refuses(&successor); reasons[h] == "" && h.trouble(&successor, now) > 0 {
			reasons[h] = "one where its tasks fail"
		}
		if reasons[h] == "" {
			fit = append(fit, h)
		}
	}
	fullest := slices.SortedStableFunc(slices.Values(b.nodes), func(x, y *host) int { return before(y, x) })
	for _, from := range fullest {
		t := youngest(tasks, from.node.ID)
		if t == nil {
			continue
		}
		from.count(t, -1)
		compare := order(b.nodes, &successor)
		better := func(h *host) bool { return compare(h, from) < 0 }
		if len(fit) > 0 {
			if to := slices.MinFunc(fit, compare); better(to) {
				from.count(t, 1)
				return &move{t, from, to}, nil
			}
		}
		if refused == nil {
			refused = map[string]int{}
			for _, h := range b.nodes {
				if better(h) {
					refused[reasons[h]]++
				}
			}
		}
		from.count(t, 1)
	}
	return nil, refused
}

// youngest returns the task on a node that has run for the shortest time, or nil.
func youngest(tasks []*api.Task, node string) (found *api.Task) {
	for _, t := range tasks {
		if t.NodeID == node && (found == nil || cmp.Or(store.Time(t.RunningAt).Compare(store.Time(found.RunningAt)), cmp.Compare(t.Slot, found.Slot)) > 0) {
			found = t
		}
	}
	return found
}

// begin counts a task on its new node instead of the old one. Both have its resources until the move is over.
func (b *Balance) begin(m *move) *api.Task {
	m.from.count(m.task, -1)
	next := *m.task
	next.NodeID = m.to.node.ID
	m.to.add(&next)
	return &next
}

// All returns all moves of a service, one after another, if nothing else changes meanwhile.
func (b *Balance) All(s *api.Service, tasks []*api.Task, now time.Time) *holdfast.ServiceBalance {
	found := &holdfast.ServiceBalance{}
	if err := b.load(); err != nil {
		return &holdfast.ServiceBalance{Reason: err.Error()}
	}
	for len(found.Moves) <= len(tasks) { // none has to move twice
		m, refused := b.next(s, tasks, now)
		if m == nil {
			if len(refused) > 0 {
				found.Reason = "its tasks are spread evenly between the nodes that can have them: " + counted(refused)
			} else if len(found.Moves) == 0 {
				found.Reason = "its tasks are spread evenly"
			}
			return found
		}
		found.Moves = append(found.Moves, &holdfast.TaskMove{
			TaskID: m.task.ID, Slot: m.task.Slot, FromNodeID: m.from.node.ID, ToNodeID: m.to.node.ID,
		})
		next := b.begin(m)
		m.from.free(m.task)
		next.RunningAt = store.Timestamp(now)
		for i, t := range tasks {
			if t == m.task {
				tasks[i] = next
			}
		}
	}
	return found
}

// free gives back the resources and the ports of a task that has ended.
func (h *host) free(t *api.Task) {
	for name, n := range reservations(t) {
		h.reserved[name] -= n
	}
	for _, p := range hostPorts(t) {
		delete(h.ports, p)
	}
}

// NewBalance returns the balance of a view. It reads nothing until it is asked.
func NewBalance(tx store.ReadTx) *Balance { return &Balance{tx: tx} }

// Next returns the move that evens out the tasks of a service most, or nil if they are even.
func (b *Balance) Next(s *api.Service, movable []*api.Task, now time.Time) (t *api.Task, to *api.Node) {
	if b.load() != nil { // impossible: the indexes exist
		return nil, nil
	}
	m, _ := b.next(s, movable, now)
	if m == nil {
		return nil, nil
	}
	return m.task, m.to.node
}

// Begin counts a move that Next has returned.
func (b *Balance) Begin(t *api.Task, to *api.Node) {
	find := func(id string) *host {
		return b.nodes[slices.IndexFunc(b.nodes, func(h *host) bool { return h.node.ID == id })]
	}
	b.begin(&move{t, find(t.NodeID), find(to.ID)})
}
