package placement

import (
	"cmp"
	"fmt"
	"strings"

	"holdfast/api"
	"holdfast/internal/cli/display"
	"holdfast/internal/manager/rules/copies"
	"holdfast/internal/model/orchestration/constraint"
	"holdfast/internal/model/orchestration/localdata"
	"holdfast/internal/model/orchestration/servicelabel"
	"holdfast/internal/model/orchestration/taskreason"
	"holdfast/manager/state/store"
)

// toData sends the only task of a group to the node that has its data. If no node has any, it goes to the best one.
func (p *planner) toData(g *group) lane {
	if g.tasks.Len() == 0 {
		return blocked
	}
	s, t := p.view.service(g.service), store.Tasks.Get(p.view.tx, g.task)
	found := p.copies.Find(s, t, &api.SlotHome{NodeID: g.home.id, Hostname: g.home.hostname}, func(at *api.SlotHome) bool {
		return p.cluster.allows(g.demand, at)
	})

	switch {
	case found.Home != nil:
		if why := p.copies.Unfinished(s, t, found.Home.NodeID); why != "" {
			p.promise(g, claim{})
			return p.explain(g, wait{Status: taskreason.WaitingForData(why)})
		}
		if why := copies.Twin(p.view.tx, s, t, found.Home.NodeID); why != "" {
			p.promise(g, claim{})
			return p.explain(g, wait{Status: taskreason.WaitingForNode(why)})
		}
		p.copies.Note(s, t, found.Home)
		return p.toHome(g, s, found.Home)
	case len(found.Doubts) > 0:
		p.promise(g, claim{})
		why := fmt.Sprintf("the nodes %s each have a copy of %s; to choose one: ctl service home --accept --node NODE %s",
			strings.Join(found.Doubts[:min(len(found.Doubts), maxDoubts)], ", "), localdata.Volumes(&s.Spec),
			display.ShellWord(copies.WriterOf(s, 0).Service))
		return p.explain(g, wait{Status: taskreason.WaitingForData(why), forAnyNode: true})
	}

	p.promise(g, claim{})
	g.demand.avoids = found.Avoid
	next := p.toBest(g)
	if n := len(p.decided); n > 0 && p.decided[n-1].task.group == g && p.decided[n-1].host != nil {
		p.copies.Note(s, t, copies.PlaceOf(p.decided[n-1].host.node.Node))
	}
	return next
}

// maxDoubts is how many nodes the status of a task names.
const maxDoubts = 10

// toHome sends a task to its home, or lets it wait for that. The home counts for more than spread, preferences and failures there.
func (p *planner) toHome(g *group, s *api.Service, home *api.SlotHome) lane {
	h, d := p.cluster.host(home.NodeID), g.demand
	d.avoids = nil
	p.cluster.count(g.promise, -1) // its own room is not in its way
	now, later := h.refuses(d), h.willRefuse(d)
	if later != accepted && g.home.incumbent != "" {
		// The reconciler stops the task that this one replaces, if that makes room.
		taken := p.cluster.setClaim(g.home.incumbent, claim{})
		later = h.willRefuse(d)
		p.cluster.setClaim(g.home.incumbent, taken)
	}
	p.cluster.count(g.promise, 1)

	if now == accepted {
		p.promise(g, claim{})
		p.assign(g, h)
		return blocked
	}

	w := wait{forRoom: true, forAnyNode: home.NodeID != g.home.id, home: origin{id: home.NodeID, hostname: home.Hostname}}
	name := cmp.Or(h.node.GetDescription().GetHostname(), localdata.NodeName(home))
	if later == accepted {
		p.promise(g, d.on(h))
		w.Status = taskreason.WaitingForNode(fmt.Sprintf("its data is on node %s, which is %s until other tasks have stopped there", name, now))
	} else {
		p.promise(g, claim{})
		code, argument := now.parts()
		w.Status = localdata.Waiting(copies.WriterOf(s, 0).Service, name, code, argument)
	}
	return p.explain(g, w)
}

// lacksRecord reports whether the tasks of a group must wait because the cluster cannot record their volumes.
func (p *planner) lacksRecord(g *group) bool {
	first := valueOf[pending](g.tasks.Front())
	if !g.keepsData || first == nil || !copies.IsFull(p.view.tx) {
		return false
	}
	return copies.Lacks(p.view.tx, p.view.service(g.service), store.Tasks.Get(p.view.tx, first.id), cmp.Or(g.node, g.home.id))
}

func tooManyRecords() wait {
	why := fmt.Sprintf("the cluster has recorded %d local volumes, which is the limit; to forget some: ctl local-volume rm", copies.MaxRecords)
	return wait{Status: taskreason.WaitingForNode(why)}
}

// allows reports whether the placement of a task admits a node. Of one that was removed, only the ID and the hostname are known.
func (c *cluster) allows(d *demand, at *api.SlotHome) bool {
	if h := c.hosts[at.NodeID]; h != nil && h.isEngine() {
		return d.constraints.Matches(h.node) && constraint.RunsOn(d.placement.GetPlatforms(), h.node.Node)
	}
	return d.constraints.Matches(c.managers.withRole(&api.Node{ID: at.NodeID, Description: &api.NodeDescription{Hostname: at.Hostname}}))
}

// node returns the node of an engine, or nil.
func (c *cluster) node(id string) *api.Node {
	if h := c.hosts[id]; h != nil {
		return h.node.Node
	}
	return nil
}

// settle stores in a task that a node is the home of its slot.
func settle(t *api.Task, id, hostname string) {
	t.SlotState = cmp.Or(t.SlotState, &api.SlotState{}).Copy()
	t.SlotState.Home, t.SlotState.HomeHostname = id, hostname
}

// giveData makes the node of a task that has just been assigned its home, records its volumes, and holds it back if another task has one of
// its mounts. No engine knows the task yet, so it is not too late for that. The reconciler lets it start later.
func (w *writer) giveData(t *api.Task, s *api.Service, d decision) error {
	if n := d.host.node.Node; d.task.group.binds && servicelabel.IsEphemeral(n) {
		settle(t, "", "")
	} else if d.task.group.binds {
		settle(t, n.ID, n.Description.GetHostname())
	}

	if t.DesiredState >= api.TaskState_RUNNING && w.guard.Admit(t) != "" {
		t.DesiredState = api.TaskState_READY
	}
	return copies.Record(w.tx, s, t)
}
