package placement

import (
	"slices"
	"time"

	"holdfast/api"
	"holdfast/internal/manager/rules/copies"
	"holdfast/internal/model/orchestration/taskreason"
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
	view          *view
	copies        *copies.Finder
	now           time.Time
	volumes       *volumeUse
	bytes, looked int
	turnEnds      int             // at this number of decisions
	refused       map[string]wait // by the shape of the demand: many services often wait for the same
}

// plan decides for the next tasks of the queue, and counts them on their nodes.
func (s *summary) plan(v *view) []decision {
	p := planner{
		summary: s, view: v, now: v.now, volumes: newVolumeUse(v.tx), copies: copies.NewFinder(v.tx, s.cluster.node),
		refused: map[string]wait{},
	}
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
	case p.lacksRecord(g):
		return p.explain(g, tooManyRecords())
	case g.node != "":
		return p.toNode(g)
	case g.binds:
		return p.toData(g)
	case g.succeeds && g.task == "":
		return p.toBestInstead(g)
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
