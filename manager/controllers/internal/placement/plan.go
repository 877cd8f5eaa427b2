package placement

import (
	"fmt"
	"slices"
	"time"

	"holdfast/api"
	"holdfast/internal/orchestration/localdata"
	"holdfast/internal/orchestration/taskreason"
	"holdfast/manager/state/store"
)

// The bounds of a batch, and of one group's turn in it.
const (
	batchTasks = 400
	batchBytes = 1 << 20
	batchNodes = 200_000 // how often a node is looked at
	turnTasks  = 100
)

// decision gives a node to a task, or tells it why it waits.
type decision struct {
	task      *pending
	host      *host // nil if it waits
	resources []*api.GenericResource
	volumes   []*api.VolumeAttachment
	wait      wait
}

// planner makes the decisions of one batch.
type planner struct {
	*summary
	now           time.Time
	volumes       *volumeUse
	bytes, looked int
	turnEnds      int             // at this number of decisions
	refused       map[string]wait // by the shape of the demand: many services often wait for the same
}

// plan decides for the next tasks of the queue, and counts them on their nodes.
func (s *summary) plan(v *view) []decision {
	p := planner{summary: s, now: v.now, volumes: newVolumeUse(v.tx), refused: map[string]wait{}}
	for g := s.queue.next(); g != nil; g = s.queue.next() {
		p.turnEnds = min(len(s.decided)+turnTasks, batchTasks)
		if !p.goesOn() || p.looked >= batchNodes {
			break
		}
		s.queue.move(g, p.turn(g))
	}
	return s.decided
}

func (p *planner) goesOn() bool { return len(p.decided) < p.turnEnds && p.bytes < batchBytes }

// turn decides for some tasks of a group, and returns the lane where the group goes.
func (p *planner) turn(g *group) lane {
	if g.hasVolumes && g.tasks.Len() > 0 {
		need, reason := p.volumes.needOf(p.cluster, store.Tasks.Get(p.volumes.tx, g.task))
		if need == nil {
			p.promise(g, claim{})
			return p.explain(g, wait{Status: taskreason.Status{Message: "waiting for a volume", Err: reason}})
		}
		g.demand.volumes = need
		defer func() { g.demand.volumes = nil }()
	}
	if first := valueOf[pending](g.tasks.Front()); g.succeeds && g.task != "" && first != nil {
		// It may count on the room of its old task. toBestInstead does the same for each task of a larger group.
		taken := p.cluster.setClaim(first.replaces, claim{})
		defer p.cluster.setClaim(first.replaces, taken)
	}
	switch why, lacks := p.unaddressed[g]; {
	case lacks:
		return p.explain(g, wait{Status: taskreason.WaitingForAddress(why.Error())})
	case g.home.id != "":
		return p.toHome(g)
	case g.node != "":
		return p.toNode(g)
	case g.succeeds && g.task == "":
		return p.toBestInstead(g)
	}
	return p.toBest(g)
}

// toHome returns a task to the node that has its data. That counts for more than spread, preferences and failures there.
func (p *planner) toHome(g *group) lane {
	h, d := p.cluster.hostOf(g.home), g.demand
	p.cluster.count(g.promise, -1) // its own room is not in its way
	now, later := h.refuses(d), h.willRefuse(d)
	if later != accepted && g.home.incumbent != "" {
		// The reconciler stops the task that this one replaces, if that makes room. Start-first must not push a slot from its data.
		taken := p.cluster.setClaim(g.home.incumbent, claim{})
		later = h.willRefuse(d)
		p.cluster.setClaim(g.home.incumbent, taken)
	}
	p.cluster.count(g.promise, 1)
	if now != accepted && later == accepted {
		p.promise(g, d.on(h))
		reason := fmt.Sprintf("the slot's data is on node %s, which is %s until other tasks have stopped there", h.name(), now)
		return p.explain(g, wait{Status: taskreason.WaitingForNode(reason), forRoom: true, forAnyNode: h.id != g.home.id})
	}
	p.promise(g, claim{})
	switch {
	case now == accepted:
		p.assign(g, h)
		return blocked
	case g.sticky && h.isEngine():
		reason := fmt.Sprintf("the slot is sticky, and is waiting for node %s, which is %s", h.name(), now)
		mayPassOn := now == down || h.id != g.home.id // any node that joins may be the same machine
		return p.explain(g, wait{Status: taskreason.WaitingForNode(reason), forRoom: true, forAnyNode: mayPassOn})
	case g.dataMatters && now == down && h.node.GetStatus().Unheard:
		return p.explain(g, wait{Status: taskreason.WaitingForNode(localdata.Unheard(h.name())), forRoom: true, forAnyNode: true})
	case g.lane == returning: // it must not take the room of a task that can return
		return free
	}
	return p.toBest(g)
}

// toNode assigns tasks that have their node already: those of global services, and those that are moved.
func (p *planner) toNode(g *group) lane {
	for h := p.cluster.host(g.node); g.tasks.Len() > 0; p.assign(g, h) {
		if !p.goesOn() {
			return g.lane
		}
		if why := h.refuses(g.demand); why != accepted {
			return p.explain(g, noNode(refusals{why: 1}))
		}
	}
	return blocked
}

// toBest assigns each task to the best node.
func (p *planner) toBest(g *group) lane {
	if w, known := p.refused[g.demand.shape]; known && g.answersByShape() {
		return p.explain(g, w)
	}
	if h := g.demand.volumes.attachedHost(g.demand, p.now); h != nil {
		p.assign(g, h)
	}
	c := chooser{cluster: p.cluster, demand: g.demand, now: p.now}
	defer func() { p.looked += c.looked }()
	for g.tasks.Len() > 0 {
		if !p.goesOn() {
			return g.lane
		}
		h := c.next()
		if h == nil {
			refused := c.refusals()
			w := noNode(refused)
			w.forAnyNode = true
			if refused[inLeftover] == 0 && g.answersByShape() {
				p.refused[g.demand.shape] = w
			}
			return p.explain(g, w)
		}
		p.assign(g, h)
	}
	return blocked
}

func noNode(r refusals) wait {
	return wait{Status: taskreason.Refused(r.list()), forRoom: r.forRoom()}
}

// assign gives a node to the first task of a group.
func (p *planner) assign(g *group, h *host) {
	d := decision{task: valueOf[pending](g.tasks.Front()), host: h, resources: h.pick(g.demand.amounts)}
	if need := g.demand.volumes; need != nil {
		user := *need.task
		d.volumes, _ = need.on(h) // the node was checked
		user.NodeID, user.Volumes = h.id, d.volumes
		p.volumes.add(&user)
	}
	c := g.demand.on(h)
	c.holds, c.amounts, c.replaces = true, slices.Concat(c.amounts, unitsOf(d.resources)), d.task.replaces
	p.cluster.setClaim(d.task.id, c)
	p.decide(d)
}

// explain tells the tasks of a group why they wait, unless they say so already.
func (p *planner) explain(g *group, w wait) lane {
	if !w.sameAs(g.wait) {
		g.wait, g.untold = w, g.tasks.Front()
	}
	for g.untold != nil {
		if !p.goesOn() {
			return g.lane
		}
		t := valueOf[pending](g.untold)
		g.untold = g.untold.Next()
		if t.says.Value() != w.Err {
			p.decide(decision{task: t, wait: w})
		}
	}
	return blocked
}

func (p *planner) decide(d decision) {
	p.queue.remove(d.task)
	p.decided = append(p.decided, d)
	p.bytes += d.task.size
}
