package reconcile

import (
	"cmp"
	"slices"
	"time"

	"holdfast/api"
	"holdfast/internal/task"
)

// A slot with a local volume has a home: the node that has its data. The scheduler returns the slot there if it can. A volume is only a
// preference, so a slot that keeps failing at home tries other nodes, unless its service is sticky or has the legacy defaults.

const (
	// maxHomes bounds the size of a service: slots with higher numbers forget their home when they are vacated.
	maxHomes = 1000
	// crashesAtHome is how many tasks in a row fail at home before one tries another node. It is the number after which Swarm avoids a node.
	crashesAtHome = 5
)

// home is the node that has the data of a slot. The zero value means that there is none.
type home struct{ id, hostname string }

// hasHomes reports whether the service's slots return to the nodes where they ran.
func (r *reconciler) hasHomes() bool {
	return !r.isGlobal() && (r.spec.Sticky || task.HasLocalVolume(&r.spec.Task))
}

func (r *reconciler) setHome(state *api.SlotState, to home) {
	state.Home, state.HomeHostname = to.id, ""
	if r.storesFormat3() {
		state.HomeHostname = to.hostname
	}
}

// homeOf returns the home of a task's slot.
func (r *reconciler) homeOf(t *instance) home {
	stored, here := home{t.SlotState.Home, t.SlotState.HomeHostname}, home{t.NodeID, t.node.GetDescription().GetHostname()}
	switch {
	case !r.hasHomes() || !t.hasRun():
		return stored
	case stored.id == here.id:
		return home{here.id, cmp.Or(here.hostname, stored.hostname)} // a node that was removed has no hostname any more
	case r.Cluster.Node(stored.id) == nil, r.isOnHeir(t): // the slot has no data elsewhere
		return here
	case r.hasProved(t):
		// Only now: a task that fails soon has nothing worth keeping, and a rollback must return to the data.
		return here
	}
	return stored
}

// heirOf returns the node that has taken the place of a home, or nil.
func (r *reconciler) heirOf(h home) *api.Node {
	workers := func(yield func(*api.Node) bool) { slices.Values(r.Cluster.Workers())(yield) } // they are read only if needed
	return task.Heir(r.Cluster.Node(h.id), h.hostname, workers)
}

// isOnHeir reports whether a task is on the machine of its home, which has joined the cluster again as another node.
func (r *reconciler) isOnHeir(t *instance) bool {
	heir := r.heirOf(home{t.SlotState.Home, t.SlotState.HomeHostname})
	return heir != nil && heir.ID == t.NodeID
}

// homeProof returns how long a task must run before its node becomes its slot's home: for as long as it could still fail an update.
func (r *reconciler) homeProof() time.Duration { return max(stableAfter, r.update().failureWindow()) }

// hasProved reports whether a task has done its work, or has run for so long that its data counts.
func (r *reconciler) hasProved(t *instance) bool {
	return task.Complete(t.Task) || r.uptime(t) >= r.homeProof()
}

func (r *reconciler) hasProvedItsHome(t *instance) bool {
	return r.hasProved(t) && r.homeOf(t).id == t.NodeID
}

// awaitsProofOfHome reports whether settleHome has more to store for a task once it has proved stable.
func (r *reconciler) awaitsProofOfHome(t *instance) bool {
	return r.storesFormat3() && r.hasHomes() && t.runs() && t.SlotState.Home != t.NodeID
}

// settleHome stores the home of a slot in its running task. The hostname must be there before the node is removed.
func (r *reconciler) settleHome(s *slot) {
	t := s.current
	if !r.storesFormat3() || !r.hasHomes() || !t.runs() {
		return
	}
	state := t.SlotState
	if isAway := state.Home != "" && state.Home != t.NodeID; isAway && !r.isOnHeir(t) {
		state.LeftVolumeOn = cmp.Or(r.Cluster.Node(state.Home).GetDescription().GetHostname(), state.HomeHostname, state.Home)
	}
	r.setHome(state, r.homeOf(t))
}

// triesAnotherNode reports whether the successor of a task that has failed leaves its home. next is the successor's state.
func (r *reconciler) triesAnotherNode(t *instance, next *api.SlotState) bool {
	staysAtHome := r.spec.Sticky || r.LegacyDefaults
	if !r.storesFormat3() || !r.hasHomes() || staysAtHome || t.NodeID != next.Home {
		return false
	}
	// A new spec that rejects the old data would succeed on an empty volume. So it must fail its update instead.
	u := r.update()
	inUpdate := (u.active || u.paused) && !t.outdated
	if inUpdate || next.DataUntried {
		return false
	}
	// If the task fails there too, the node is not to blame, and the slot returns to its data for the next attempts.
	return next.Crashes > 0 && next.Crashes%crashesAtHome == 0
}

// hasTheData reports whether an incumbent is worth more than a successor that runs: that one has begun with an empty volume.
func (r *reconciler) hasTheData(incumbent *instance) bool {
	return r.hasHomes() && !incumbent.outdated && !r.isJob() && !incumbent.Moves
}

// findKeepers returns the number of the lowest slot at each home. If the slots on a node share their volumes, only that one has to stay.
func (r *reconciler) findKeepers() map[string]uint64 {
	keepers := map[string]uint64{}
	for _, s := range r.occupied() {
		id := r.homeOf(s.current).id
		keepers[id] = min(s.Number, cmp.Or(keepers[id], s.Number))
	}
	return keepers
}

// mayBeSpread reports whether a task can leave its home without loss, because another slot stays with the same volumes.
func (r *reconciler) mayBeSpread(t *instance) bool {
	return r.hasHomes() && !r.spec.Sticky && task.SharesVolumes(&r.spec.Task) && r.keepers()[r.homeOf(t).id] != t.Slot
}

// isSpreadByForce reports whether a forced update lets a task's slot go to any node. That is how Swarm's users rebalance a service.
func (r *reconciler) isSpreadByForce(t *instance) bool {
	forced := r.spec.Task.ForceUpdate > t.Spec.ForceUpdate && !r.update().rollback
	return forced && r.mayBeSpread(t)
}

// rememberHome keeps the home of a slot in the service, since the slot is about to lose all its tasks.
func (r *reconciler) rememberHome(s *slot) {
	var state api.SlotState
	r.setHome(&state, r.homeOf(s.current))
	unchanged := r.rememberedHome(s) == home{state.Home, state.HomeHostname}
	if r.oldFormat() || !r.hasHomes() || s.Number > maxHomes || state.Home == "" || unchanged {
		return
	}
	homes := slices.Clone(r.service.Homes)
	i, found := r.findHome(s)
	if !found {
		homes = slices.Insert(homes, i, nil)
	}
	homes[i] = &api.SlotHome{Slot: s.Number, NodeID: state.Home, Hostname: state.HomeHostname}
	r.service.Homes = homes
}

func (r *reconciler) rememberedHome(s *slot) home {
	if i, found := r.findHome(s); found {
		return home{r.service.Homes[i].GetNodeID(), r.service.Homes[i].GetHostname()}
	}
	return home{}
}

func (r *reconciler) findHome(s *slot) (i int, found bool) {
	return slices.BinarySearchFunc(r.service.Homes, s.Number, func(h *api.SlotHome, n uint64) int { return cmp.Compare(h.GetSlot(), n) })
}
