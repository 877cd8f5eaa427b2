package placement

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"holdfast/api"
	"holdfast/internal/model/orchestration/constraint"
	"holdfast/internal/model/orchestration/taskreason"
)

// refusal says why a node does not get a task. It is a code of package taskreason. An argument follows after a space.
type refusal string

const (
	accepted       refusal = ""
	removed        refusal = taskreason.Removed
	down           refusal = taskreason.Down
	drained        refusal = taskreason.Drained
	paused         refusal = taskreason.Paused
	constrained    refusal = taskreason.Constraint
	otherSystem    refusal = taskreason.Platform
	full           refusal = taskreason.Resources
	crowded        refusal = taskreason.MaxReplicas
	portTaken      refusal = taskreason.HostPort
	inLeftover     refusal = taskreason.RemovedNetwork
	tooManyVolumes refusal = taskreason.MaxVolumes
	tooFewVolumes  refusal = taskreason.VolumeGroup
	failing        refusal = taskreason.Failing
)

func (r refusal) with(argument string) refusal { return r + " " + refusal(argument) }

func (r refusal) parts() (code, argument string) {
	code, argument, _ = strings.Cut(string(r), " ")
	return code, argument
}

// String completes "2 nodes are …".
func (r refusal) String() string { return taskreason.Words(r.parts()) }

// unmetConstraints returns the refusal for each constraint. A comma would end the refusal in a list, and is never part of a valid
// constraint.
func unmetConstraints(constraints []string) (all []refusal) {
	for _, text := range constraints {
		all = append(all, constrained.with(strings.ReplaceAll(strings.TrimSpace(text), ", ", ",")))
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
	replicas := h.services[d.service] + h.outgoing[d.service]
	if most := d.placement.GetMaxReplicas(); most > 0 && uint64(replicas) >= most { //nolint:gosec // not negative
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
	if why := d.avoids[h.id]; why != nil {
		return refusal(why.Code).with(why.Argument)
	}
	if why := d.missesIn(h.node.Node); why != accepted {
		return why
	}
	_, why := d.volumes.on(h)
	return why
}

// missesIn returns which feature or plugin a task needs that the engine of a node lacks.
func (d *demand) missesIn(n *api.Node) refusal {
	for _, s := range d.settings {
		if s.IsDroppedBy(n) {
			return refusal(taskreason.OldEngine).with(strconv.Itoa(s.Since) + " " + s.Name)
		}
	}
	for _, p := range d.plugins {
		if !hasPlugin(n.Description.GetEngine(), p) {
			return refusal(taskreason.Plugin).with(strings.ToLower(p.kind) + " " + p.name)
		}
	}
	return accepted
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

// list returns the refusals as they are stored.
func (r refusals) list() (all []*api.NodeRefusal) {
	for _, why := range slices.Sorted(maps.Keys(r)) {
		code, argument := why.parts()
		all = append(all, &api.NodeRefusal{Code: code, Argument: argument, Nodes: uint32(r[why])}) //nolint:gosec // a number of nodes
	}
	return all
}

// String returns a text such as "1 node is down, 2 nodes are drained".
func (r refusals) String() string { return taskreason.List(r.list()) }
