package placement

import (
	"cmp"
	"container/list"
	"unique"

	"holdfast/api"
	"holdfast/internal/model/orchestration/localdata"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/orchestration/taskreason"
	"holdfast/internal/model/servicespec"
)

// queue has the pending tasks, in groups that take turns.
type queue struct {
	tasks  map[string]*pending
	groups map[groupKey]*group
	lanes  [blocked + 1]list.List // of *group
	shrunk []*group               // groups that may have become empty
}

// lane is where a group stands in the queue. The fewer nodes a task can use, the sooner it chooses, so that no other takes its room.
type lane int

const (
	returning lane = iota // it has a home
	pinned                // the reconciler has chosen its node, or constraints limit where its data can be
	single                // it is the only slot of a service with data, and could not choose among the copies that replicas would make
	free
	earlier // it keeps an earlier spec, so the canary of its service comes first if there is room for only one
	blocked // each task says why it waits, and nothing has happened since that may help
)

// groupKey is the same for tasks of a service that can take each other's place.
type groupKey struct {
	version
	specRevision uint64                // of the last change to the spec of the service
	asks         unique.Handle[string] // the placement and the reservations, since a task need not have a spec version
	node         string                // the only one that may have them
	home         origin
	task         string // the ID of the only task, if no other can take its place
	hasVolumes   bool
	succeeds     bool // each task may count on the room of the one that it replaces
}

// group is pending tasks that get the same answer from each node.
type group struct {
	groupKey
	demand     *demand
	binds      bool          // its task runs only at the home of its slot
	keepsData  bool          // its tasks have volumes that are recorded
	isOnlySlot bool          // its service has no other
	yields     bool          // its lane is earlier, and not free
	tasks      list.List     // of *pending
	untold     *list.Element // the tasks before this one say why the group waits

	lane  lane
	place *list.Element // in the lane
	wait  wait
	// promise is the room that its home keeps for it, while tasks are stopping there.
	promise claim
}

// answersByShape reports whether the nodes that refuse a group are those that refuse any demand with the same shape.
func (g *group) answersByShape() bool {
	return !g.hasVolumes && !g.succeeds && len(g.demand.avoids) == 0
}

// wait is why tasks stay pending.
type wait struct {
	taskreason.Status
	forRoom    bool   // it may end when another task does
	forAnyNode bool   // and not only for the node or the home of the group
	home       origin // the node that they wait for from now on, so that no other slot takes it
}

// sameAs reports whether two waits are equal. Their codes are if their texts are.
func (w wait) sameAs(other wait) bool {
	w.Reason, other.Reason = nil, nil
	return w == other
}

// pending is a task in the queue.
type pending struct {
	id      string
	version uint64
	size    int
	// replaces is the ID of the task whose room it may count on, or "".
	replaces string
	says     unique.Handle[string] // the reason in its status, which is not written a second time
	group    *group
	place    *list.Element
}

// valueOf returns what a list has in an element, or nil at its end.
func valueOf[T any](e *list.Element) *T {
	if e == nil {
		return nil
	}
	v, _ := e.Value.(*T)
	return v
}

// add puts a task at the end of its group, and wakes the group.
func (q *queue) add(v *view, s *api.Service, t *api.Task, at origin) error {
	asks, err := (&api.TaskSpec{Placement: t.Spec.Placement, Resources: t.Spec.Resources}).Marshal()
	if err != nil {
		return err
	}
	key := groupKey{specRevision: s.Meta.SpecVersion.Index, version: versionOf(t), asks: unique.Make(string(asks)), node: t.NodeID}
	binds := t.Slot != 0 && t.NodeID == "" && localdata.Binds(&s.Spec, &t.Spec)
	if binds {
		key.home, key.task = at, t.ID
	}
	if len(task.ClusterMounts(&t.Spec)) > 0 {
		key.hasVolumes, key.task = true, t.ID
	}
	// Successors share a group only for their first try, so that a large update needs few rankings.
	key.succeeds = t.SlotState.GetReplaces() != ""
	if key.succeeds && (t.NodeID != "" || task.Unplaced(t)) {
		key.task = t.ID
	}
	g := q.groups[key]
	if g == nil {
		g = &group{groupKey: key, demand: v.demandOf(s, t), binds: binds, keepsData: len(localdata.Kept(&s.Spec, &t.Spec)) > 0, lane: blocked}
		g.yields = s.Spec.Update.GetCanary() > 0 && !servicespec.SameTasks(&t.Spec, &s.Spec.Task)
		g.isOnlySlot = progress.WantedSlots(s) <= 1
		q.groups[key] = g
	}
	p := &pending{
		id: t.ID, version: t.Meta.Version.Index, size: t.Size(), replaces: t.SlotState.GetReplaces(), says: unique.Make(t.Status.Err), group: g,
	}
	p.place = g.tasks.PushBack(p)
	g.untold = cmp.Or(g.untold, p.place)
	q.tasks[t.ID] = p
	q.wake(g)
	return nil
}

// remove takes a task out of the queue. Its group stays until sweep, since the task may come back.
func (q *queue) remove(p *pending) {
	g := p.group
	if g.untold == p.place {
		g.untold = p.place.Next()
	}
	delete(q.tasks, p.id)
	g.tasks.Remove(p.place)
	if g.tasks.Len() == 0 {
		q.shrunk = append(q.shrunk, g)
	}
}

// sweep removes the groups without tasks, and returns them.
func (q *queue) sweep() (gone []*group) {
	for _, g := range q.shrunk {
		if g.tasks.Len() == 0 && q.groups[g.groupKey] == g {
			q.lanes[g.lane].Remove(g.place)
			delete(q.groups, g.groupKey)
			gone = append(gone, g)
		}
	}
	q.shrunk = nil
	return gone
}

// move puts a group at the end of a lane.
func (q *queue) move(g *group, to lane) {
	if g.place != nil {
		q.lanes[g.lane].Remove(g.place)
	}
	g.lane, g.place = to, q.lanes[to].PushBack(g)
}

// wake gives a blocked group another turn.
func (q *queue) wake(g *group) {
	switch {
	case g.lane != blocked:
	case g.home.id != "":
		q.move(g, returning)
	case g.node != "", g.binds && len(g.demand.unmet) > 0: // the others that use its volumes can follow it
		q.move(g, pinned)
	case g.yields:
		q.move(g, earlier)
	case g.binds && g.isOnlySlot:
		q.move(g, single)
	default:
		q.move(g, free)
	}
}

// wakeIf wakes some of the blocked groups, those first that have waited longest.
func (q *queue) wakeIf(concerned func(*group) bool) {
	for e := q.lanes[blocked].Front(); e != nil; {
		g := valueOf[group](e)
		e = e.Next()
		if concerned(g) {
			q.wake(g)
		}
	}
}

// next returns the group whose turn it is, or nil if all are blocked.
func (q *queue) next() *group {
	for l := range blocked {
		if first := q.lanes[l].Front(); first != nil {
			return valueOf[group](first)
		}
	}
	return nil
}
