package placement

import (
	"fmt"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/internal/constraint"
)

// refusal says why a node does not get a task. It completes "2 nodes are …".
type refusal string

const (
	accepted       refusal = ""
	removed        refusal = "no longer in the cluster"
	down           refusal = "down"
	drained        refusal = "drained"
	paused         refusal = "paused"
	constrained    refusal = "excluded by the constraint" // followed by the constraint
	otherSystem    refusal = "on a different platform"
	full           refusal = "without enough free resources"
	crowded        refusal = "at the maximum of tasks per node"
	portTaken      refusal = "without a free host port"
	inLeftover     refusal = "still in a removed network with the same name or subnet"
	tooManyVolumes refusal = "at the maximum of cluster volumes"
	tooFewVolumes  refusal = "without enough volumes of the group"
	failing        refusal = "known to fail the tasks of this service"
)

// unmetConstraints returns the refusal for each constraint. A comma would end the refusal in a list, and is never part of a valid
// constraint.
func unmetConstraints(constraints []string) (all []refusal) {
	for _, text := range constraints {
		all = append(all, constrained+" "+refusal(strings.ReplaceAll(strings.TrimSpace(text), ", ", ",")))
	}
	return all
}

// refuses returns why a node cannot have a task now.
func (h *host) refuses(d *demand) refusal {
	if why := h.willRefuse(d); why != accepted {
		return why
	}
	if h.clashes(d) {
		return inLeftover
	}
	return h.lacks(d, h.held)
}

// willRefuse returns why a node cannot have a task even when the tasks have ended that are stopping there.
func (h *host) willRefuse(d *demand) refusal {
	if why := h.unfit(d); why != accepted {
		return why
	}
	if most := d.placement.GetMaxReplicas(); most > 0 && uint64(h.services[d.service]) >= most { //nolint:gosec // not negative
		return crowded
	}
	return h.lacks(d, h.kept)
}

// unfit returns why a node cannot have a task, whatever runs there.
func (h *host) unfit(d *demand) refusal {
	switch n := h.node; {
	case !h.isEngine():
		return removed
	case n.Status.State != api.NodeStatus_READY:
		return down
	case n.Spec.Availability == api.NodeSpec_DRAIN:
		return drained
	case !constraint.RunsOn(d.placement.GetPlatforms(), n.Node):
		return otherSystem
	}
	if i := d.constraints.Unmet(h.node); i >= 0 {
		return d.unmet[i]
	}
	if h.node.Spec.Availability == api.NodeSpec_PAUSE {
		return paused
	}
	for _, p := range d.plugins {
		if !hasPlugin(h.node.Description.GetEngine(), p) {
			return refusal("without the " + strings.ToLower(p.kind) + " plugin " + p.name)
		}
	}
	_, why := d.volumes.on(h)
	return why
}

// lacks returns what a node has too little of for a task, beside what is taken.
func (h *host) lacks(d *demand, taken ledger) refusal {
	for _, a := range d.amounts {
		switch {
		case a.class == hostPort && taken[a.resource] > 0:
			return portTaken
		case a.class != hostPort && a.n > h.capacity[a.resource]-taken[a.resource]:
			return full
		}
	}
	return accepted
}

// hasPlugin reports whether an engine has a plugin, or may have it: not every agent describes an engine, and old engines do not list their
// log plugins.
func hasPlugin(e *api.EngineDescription, p plugin) bool {
	listsKind := false
	for _, has := range e.GetPlugins() {
		if has.GetType() != p.kind {
			continue
		}
		if has.Name == p.name || strings.TrimSuffix(has.Name, ":latest") == p.name {
			return true
		}
		listsKind = true
	}
	return e == nil || p.kind == logPlugin && !listsKind
}

// refusals counts nodes by why they refuse a task.
type refusals map[refusal]int

// forRoom reports whether a node may accept the task once another one has left it.
func (r refusals) forRoom() bool { return r[full]+r[crowded]+r[portTaken] > 0 }

// String returns a text such as "1 node is down, 2 nodes are drained".
func (r refusals) String() string {
	var parts []string
	for why, n := range r {
		verb := "node is"
		if n > 1 {
			verb = "nodes are"
		}
		parts = append(parts, fmt.Sprintf("%d %s %s", n, verb, why))
	}
	slices.Sort(parts)
	return strings.Join(parts, ", ")
}
