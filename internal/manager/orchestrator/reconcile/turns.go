package reconcile

import (
	"slices"

	"holdfast/api"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/servicespec"
)

// turn is how an outdated slot gets the new spec. The editor carries it out.
type turn struct {
	slot    *slot
	order   order
	repeats bool // the slot has begun a start-first turn, which is dropped for this one
	// stoppedFirst says why the old task stops first, whatever the update order is. The update status reports that.
	stoppedFirst api.UpdateProgress_StoppedFirst
}

// order says for how long the old task of a slot keeps running in its turn.
type order int

const (
	stopsAtOnce   order = iota
	preparesFirst       // until the new task is prepared, which then waits for its end
	startsFirst         // until the new task has taken over
)

// turns is the part of stage 6 that chooses the slots to update, and the order of stop and start in each.
type turns struct {
	spec        *serviceSpec
	rollout     *rollout
	dependency  Unmet
	homes       *homes
	writers     writers
	fitsInstead func(t, other *draft) bool // see Balancer.FitsInstead
	templates   *templates
	guard       *guard
	nodes       nodes
}

// next returns the turns that begin now.
func (ts turns) next(found *survey) (next []turn) {
	// A running task is not given up for one that would have to wait.
	if ts.dependency.Why != "" {
		return nil
	}

	// Nor is it before a resumed update has shown that it works now: some tools resume it every few seconds.
	waiting := found.waiting
	if ts.rollout.retrying {
		waiting = found.toRetry
	}

	room := ts.rollout.parallelism() - found.busy
	if ts.rollout.canariesOnly {
		room = min(room, ts.rollout.missingCanaries(found))
	}
	for _, s := range waiting {
		switch t := s.current; {
		case ts.spec.hasOtherEndpointMode(t) && ts.mayStopAtOnce(s, t):
			// No new task can start until all of these have ended, so none waits for its turn.
			next = append(next, turn{slot: s, stoppedFirst: api.UpdateProgress_ENDPOINT_MODE})
		case t.runs() && ts.homes.isUnavailable(t): // it could not start again, and must not hold up the others
			continue
		case room <= 0:
		case !t.runs() && ts.templates.needsOldSpec(t): // it is about to serve again
			continue
		case isDrained(t.node) && ts.templates.fallsBack(t):
			// The drain moves it first. It would give this turn back at once: see handovers.isGivenBack.
			continue
		default:
			next = append(next, ts.guarded(ts.turnOf(s), t))
		}
		room--
	}
	return next
}

// mayStopAtOnce reports whether an old task may stop before it has a successor.
func (ts turns) mayStopAtOnce(s *slot, old *draft) bool {
	return !old.runs() || ts.guard.mayStop(s, old, nil)
}

// guarded returns a turn that the guard allows. If its old task may not stop yet, the successor is created beside it, and shows what
// it waits for.
func (ts turns) guarded(one turn, old *draft) turn {
	if one.order == stopsAtOnce && !ts.mayStopAtOnce(one.slot, old) {
		one.order = preparesFirst
	}
	return one
}

func (ts turns) turnOf(s *slot) turn {
	switch t := s.current; {
	case !t.runs(): // there is no point in keeping it
		return turn{slot: s, order: stopsAtOnce}
	case !ts.rollout.startsFirst, ts.spec.hasOtherEndpointMode(t):
		return turn{slot: s, order: ts.stopFirstOrder(t)}
	case ts.writers.isAlone(t, &ts.spec.Task):
		return turn{slot: s, order: ts.stopFirstOrder(t), stoppedFirst: api.UpdateProgress_ONLY_WRITER}
	case ts.homes.enabled && ts.spec.needsHostPortOf(t): // on another node, the new task would be away from its data
		return turn{slot: s, order: ts.stopFirstOrder(t), stoppedFirst: api.UpdateProgress_HOST_PORT}
	}
	return turn{slot: s, order: startsFirst}
}

// stopFirstOrder returns the order for a running task that must have ended before its successor starts.
func (ts turns) stopFirstOrder(t *draft) order {
	if awaitsPreparation(ts.spec, ts.rollout, t) {
		return preparesFirst
	}
	return stopsAtOnce
}

// awaitsPreparation reports whether an old task keeps running until its successor is prepared. That keeps the pull out of the slot's
// downtime, and an image that cannot be pulled stops nothing.
func awaitsPreparation(spec *serviceSpec, r *rollout, t *draft) bool {
	// The old task may be doing harm, so it must not wait for a registry.
	takesBack := r.rollback || r.returns
	// An engine may have to remove one network before it can create another.
	changesNetworks := !slices.Equal(networkIDs(&t.Spec), networkIDs(&spec.Task)) || spec.hasOtherEndpointMode(t)
	// An engine mounts the volumes of a container when it creates it, and a driver may allow only one user.
	asksDrivers := mayUseVolumeDriver(&spec.Task, t.node)

	return !takesBack && !changesNetworks && !asksDrivers
}

func networkIDs(spec *api.TaskSpec) (ids []string) {
	for _, n := range spec.Networks {
		ids = append(ids, n.GetTarget())
	}
	slices.Sort(ids)
	return ids
}

// mayUseVolumeDriver reports whether a spec has a cluster volume, or one that may belong to a plugin of a node. A mount that names no
// driver gets the existing volume with its name, whichever driver has that.
func mayUseVolumeDriver(spec *api.TaskSpec, n *api.Node) bool {
	const local = "local"
	hasPlugin := slices.ContainsFunc(n.GetDescription().GetEngine().GetPlugins(), func(p *api.PluginDescription) bool {
		return p.GetType() == "Volume" && p.Name != local
	})
	return slices.ContainsFunc(spec.GetContainer().GetMounts(), func(m *api.Mount) bool {
		switch driver := m.GetVolumeOptions().GetDriverConfig().GetName(); {
		case m.GetType() != api.Mount_VOLUME:
			return m.GetType() == api.Mount_CLUSTER
		case driver == "":
			return m.Source != "" && hasPlugin
		default:
			return driver != local
		}
	})
}

// repeatStopFirst returns a stop-first turn for each start-first handover that cannot end. There the successor needs the incumbent's node,
// and does not fit beside it: that node is the slot's home, or the only one with the host port.
func (ts turns) repeatStopFirst(slots []*slot) (repeated []turn) {
	for _, s := range slots {
		incumbent, successor := s.incumbent(), s.current
		isUpdating := incumbent != nil && incumbent.outdated && incumbent.runs() && !successor.outdated
		if !isUpdating || successor.replaces(incumbent) || !task.Unplaced(successor.Task) {
			continue
		}
		needsHostPort := ts.spec.needsHostPortOf(incumbent)
		needsHome := ts.homes.enabled && successor.SlotState.Home == incumbent.NodeID
		needsTheNode := needsHostPort || needsHome
		// Nothing is stopped for a successor that would not fit there either.
		if !needsTheNode || !ts.fitsInstead(successor, incumbent) {
			continue
		}
		again := turn{slot: s, order: ts.stopFirstOrder(incumbent), repeats: true, stoppedFirst: api.UpdateProgress_HOME}
		if needsHostPort {
			again.stoppedFirst = api.UpdateProgress_HOST_PORT
		}
		repeated = append(repeated, ts.guarded(again, incumbent))
	}
	return repeated
}

// strandedCanaries returns the slots that have no node and should get the earlier spec back, so that a slot which runs becomes the canary.
// These are the canaries of an earlier rollout, and those whose node is gone. A canary that merely finds no node stays: the new spec may
// be the cause, and would cost one running task after another.
func (ts turns) strandedCanaries(slots []*slot) (stranded []*slot) {
	canTakeOver := func(s *slot) bool { return s.needsUpdate() && !s.outgoing && s.current.runs() }
	if !ts.rollout.canariesOnly || ts.spec.isGlobal() || !slices.ContainsFunc(slots, canTakeOver) {
		return nil
	}
	for _, s := range slots {
		t := s.current
		isStranded := task.Unplaced(t.Task) && s.serving() == nil && (t.outdated || s.lostItsNode(ts.nodes))
		if isStranded && !hasSpecAndPlacement(t, ts.rollout.before) && ts.templates.forAddedSlot().earlier {
			stranded = append(stranded, s)
		}
	}
	return stranded
}

// hasSpecAndPlacement reports whether a task without a node has the spec that was last rolled out.
func hasSpecAndPlacement(t *draft, before *api.RolledOut) bool {
	if before.Task == nil {
		return hasSpec(t, before)
	}
	return servicespec.SameTasks(&t.Spec, before.Task)
}
