package placement

// handover is an old task and its successor in a stop-first update. The successor is prepared while the old task runs, and starts only
// after that has ended. So the two count as one task, and on one node they need only the larger of their amounts.
//
// Each of the two has its full claim, because either may end first. The handover takes off what that counts twice.
type handover struct {
	successor string // the ID of the task
	twice     claim
	leaves    bool // the old task is wanted, and its successor is on another node
}

// followHandovers corrects the handovers in which a task takes part, after its claim has changed.
func (c *cluster) followHandovers(id string, old, next claim) {
	if h := c.handovers[old.replaces]; h != nil && h.successor == id {
		c.setHandover(old.replaces, "")
	}
	if next.replaces != "" {
		c.setHandover(next.replaces, id)
	}
	if h := c.handovers[id]; h != nil {
		c.setHandover(id, h.successor)
	}
}

// setHandover counts an old task and its successor as one. It ends the handover if there is no successor.
func (c *cluster) setHandover(oldTask, successor string) {
	if h := c.handovers[oldTask]; h != nil {
		c.countHandover(h, -1)
		delete(c.handovers, oldTask)
	}
	if successor == "" {
		return
	}
	h, old, next := &handover{successor: successor}, c.claims[oldTask], c.claims[successor]
	h.twice = claim{host: old.host, service: old.service, stays: old.stays && next.stays}
	if old.host == next.host {
		h.twice.amounts, h.twice.holds = shared(old.amounts, next.amounts), old.holds && next.holds
	} else {
		h.leaves = h.twice.stays
	}
	c.countHandover(h, 1)
	c.handovers[oldTask] = h
}

func (c *cluster) countHandover(h *handover, n int) {
	c.count(h.twice, -n)
	// If its successor is rejected, the old task stays for long. So it still counts against the maximum per node.
	if on, service := h.twice.host, h.twice.service; h.leaves {
		on.outgoing[service] += n
		if on.outgoing[service] == 0 {
			delete(on.outgoing, service)
		}
	}
}

// shared returns the smaller amount of each resource that is in both lists.
func shared(a, b []amount) (both []amount) {
	for _, x := range a {
		for _, y := range b {
			if x.resource == y.resource {
				both = append(both, amount{x.resource, min(x.n, y.n)})
			}
		}
	}
	return both
}

// toBestInstead is toBest for successors. Each gets the node that would be the best if its own old task had ended.
func (p *planner) toBestInstead(g *group) lane {
	c := chooser{cluster: p.cluster, demand: g.demand, now: p.now}
	defer func() { p.looked += c.looked }()
	for g.tasks.Len() > 0 {
		if !p.goesOn() {
			return g.lane
		}
		t := valueOf[pending](g.tasks.Front())
		taken := p.cluster.setClaim(t.replaces, claim{})
		c.notice(taken.host)
		if h := c.next(); h != nil {
			p.assign(g, h)
			c.notice(h)
		} else { // only this task waits, in a group of its own: the others may fit in the place of their old tasks
			p.decide(decision{task: t, wait: noNode(c.refusals())})
		}
		p.cluster.setClaim(t.replaces, taken)
		c.notice(taken.host)
	}
	return blocked
}
