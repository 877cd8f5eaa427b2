package reconcile

import (
	"slices"

	"holdfast/api"
	"holdfast/internal/task"
)

// Old and new tasks cannot always run side by side. An update then stops first, whatever its order is, and its status says so.

// blocksSuccessor reports whether a task has a host port that the service's new tasks need, too.
func (r *reconciler) blocksSuccessor(t *instance) bool {
	return slices.ContainsFunc(t.Endpoint.GetPorts(), func(has *api.PortConfig) bool {
		return slices.ContainsFunc(r.spec.Endpoint.GetPorts(), func(needs *api.PortConfig) bool {
			onHost := has.GetPublishMode() == api.PortConfig_HOST && needs.GetPublishMode() == api.PortConfig_HOST
			return onHost && has.PublishedPort != 0 && has.PublishedPort == needs.PublishedPort && has.Protocol == needs.Protocol
		})
	})
}

// makeRoom ends a start-first handover if the successor needs the incumbent's node, and does not fit beside it: that node is the slot's
// home, or the only one with the host port. It stops nothing for a successor that would not fit there either.
func (r *reconciler) makeRoom(s *slot) {
	incumbent, successor := s.incumbent(), s.current
	waits := incumbent != nil && incumbent.outdated && incumbent.runs() && !successor.outdated && task.Unplaced(successor.Task)
	if !waits {
		return
	}
	needsHostPort, needsHome := r.blocksSuccessor(incumbent), r.hasHomes() && successor.SlotState.Home == incumbent.NodeID
	if !needsHostPort && !needsHome || !r.Balancer.FitsInstead(r.Service, successor.Task, incumbent.Task, r.Now) {
		return
	}
	// This successor was already told to start. Replace it with one that waits until the incumbent has stopped.
	r.remove(successor)
	s.current = incumbent
	r.replaceWith(s, r.present(), whyUpdated)
	switch {
	case needsHostPort:
		r.stoppedFirst = api.UpdateProgress_HOST_PORT
	case r.storesFormat3():
		r.stoppedFirst = api.UpdateProgress_HOME
	}
}

// hasOtherMode reports whether a task is in a network with another endpoint mode than its service asks for. An engine keeps the mode of a
// service's first task until the last one has ended: after a rolling update from dnsrr to vip, the name would not resolve.
func (r *reconciler) hasOtherMode(t *instance) bool {
	hasAddress := func(a *api.NetworkAttachment) bool { return len(a.GetAddresses()) > 0 && !a.Network.GetSpec().Ingress }
	return t.Endpoint.GetSpec().GetMode() != r.spec.Endpoint.GetMode() && task.OnNode(t.Task) && slices.ContainsFunc(t.Networks, hasAddress)
}

func (r *reconciler) findOtherMode() (all []*instance) {
	for _, s := range r.slots {
		for _, t := range s.tasks {
			if r.hasOtherMode(t) && t.mayRun() && !isDown(t.node) {
				all = append(all, t)
			}
		}
	}
	return all
}

// awaitsOtherMode reports whether new tasks must wait until those with the other endpoint mode have ended.
func (r *reconciler) awaitsOtherMode() bool {
	return slices.ContainsFunc(r.otherMode(), func(t *instance) bool {
		if task.Wanted(t.Task) {
			return r.update().active && !r.isGlobal() // else it may stay for long: the update is paused, or the node is
		}
		return !r.passed(r.killedBy(t))
	})
}

// stoppedFirstNote returns what the message of an update adds if that has stopped tasks first.
func stoppedFirstNote(why api.UpdateProgress_StoppedFirst) string {
	switch why {
	case api.UpdateProgress_HOST_PORT:
		return "; old tasks were stopped first, because their host port was not free on any other node"
	case api.UpdateProgress_HOME:
		return "; old tasks were stopped first, because the node with their data could not fit both the old and the new task"
	case api.UpdateProgress_ENDPOINT_MODE:
		return "; all old tasks were stopped first, because engines cannot mix endpoint modes"
	default:
		return ""
	}
}
