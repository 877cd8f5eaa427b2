package reconcile

import (
	"cmp"
	"slices"
	"time"

	"holdfast/api"
	"holdfast/internal/orchestration/localdata"
	"holdfast/internal/orchestration/task"
)

// crashesAtHome is how many tasks in a row fail at home before one tries another node. It is the number after which Swarm avoids a node.
const crashesAtHome = 5

// home is the node that has the data of a slot. The zero value means that there is none.
type home struct{ id, hostname string }

// homes knows where the slots of a service have their data.
//
// A slot with a local volume has a home, and the scheduler returns it there if it can. A volume is only a preference, so a slot that keeps
// failing at home tries other nodes, unless its service is sticky. Each task stores the home of its slot, and
// hands it on to its successor. While a slot is vacant, Service.Homes stores it.
type homes struct {
	enabled bool            // the service's slots return to the nodes where they ran
	chosen  map[uint64]home // where users have sent slots back to, by the numbers of the slots
	spec    *serviceSpec
	rollout *rollout
	clock   clock
	nodes   nodes
}

func newHomes(in Input, spec *serviceSpec, r *rollout, c clock) *homes {
	h := &homes{
		enabled: localdata.HasHomes(&spec.ServiceSpec), spec: spec, rollout: r, clock: c, nodes: in.Cluster,
	}
	for _, d := range in.Service.GetLeftData() {
		if d.Decision != api.LeftData_GO_BACK || !h.enabled {
			continue
		}
		if h.chosen == nil {
			h.chosen = map[uint64]home{}
		}
		h.chosen[d.Slot] = home{d.NodeID, d.Hostname}
	}
	return h
}

// set stores a home in the state of a task.
func (h *homes) set(state *api.SlotState, to home) {
	state.Home, state.HomeHostname = to.id, to.hostname
}

// of returns the home of a task's slot: the one that the task has inherited, or the task's own node once that has taken its place.
func (h *homes) of(t *draft) home {
	inherited, here := t.inheritedHome(), t.ownNode()
	switch {
	case h.chosen[t.Slot].id != "":
		return h.chosen[t.Slot]
	case !h.enabled || !t.hasRun():
		return inherited
	case inherited.id != "" && !h.spec.Sticky && !task.HasLocalVolume(&t.Spec): // it has an earlier spec, and writes no data where it runs
		return inherited
	case inherited.id == here.id:
		return home{here.id, cmp.Or(here.hostname, inherited.hostname)} // a node that was removed has no hostname any more
	case h.nodes.Node(inherited.id) == nil, h.isOnHeir(t): // the slot has no data elsewhere
		return here
	case h.hasSettled(t):
		// Only now: a task that fails soon has nothing worth keeping, and a rollback must return to the data.
		return here
	}
	return inherited
}

// heirOf returns the node that has taken the place of a home, or nil. It is the same machine, which has joined the cluster again.
func (h *homes) heirOf(at home) *api.Node {
	workers := func(yield func(*api.Node) bool) { slices.Values(h.nodes.Workers())(yield) } // they are read only if needed
	return task.Heir(h.nodes.Node(at.id), at.hostname, workers)
}

// isOnHeir reports whether a task is on the heir of the home that it has inherited.
func (h *homes) isOnHeir(t *draft) bool {
	heir := h.heirOf(t.inheritedHome())
	return heir != nil && heir.ID == t.NodeID
}

// isAt reports whether a node is the machine that has some data.
func (h *homes) isAt(nodeID string, data home) bool {
	return nodeID != "" && (nodeID == data.id || h.heirOf(data).GetID() == nodeID)
}

// settlingTime returns how long a task must run before its node becomes its slot's home: for as long as it could still fail an update.
func (h *homes) settlingTime() time.Duration { return max(stableAfter, h.rollout.failureWindow()) }

// hasSettled reports whether a task has done its work, or has run for so long that its data counts.
func (h *homes) hasSettled(t *draft) bool {
	failsItsUpdate := !h.rollout.idle() && !t.outdated && t.exitedUnexpectedly()
	return (task.Complete(t.Task) && !failsItsUpdate) || h.clock.uptime(t) >= h.settlingTime()
}

// hasUsedData reports whether a task has shown that its spec works with the data at its home.
func (h *homes) hasUsedData(t *draft) bool { return h.hasSettled(t) && h.of(t).id == t.NodeID }

// isSettling reports whether a task runs away from its home, so that record has more to store once it has settled.
func (h *homes) isSettling(t *draft) bool {
	return h.enabled && t.runs() && t.SlotState.Home != t.NodeID
}

// record stores the home of a slot in its running task. The hostname must be there before the node is removed.
func (h *homes) record(t *draft) {
	if !h.enabled || !t.runs() {
		return
	}
	state := t.SlotState
	isAway := state.Home != "" && state.Home != t.NodeID
	if isAway && !h.isOnHeir(t) {
		// This tells users where the data was left, even after the home has changed.
		state.LeftVolumeOn = cmp.Or(h.nodes.Node(state.Home).GetDescription().GetHostname(), state.HomeHostname, state.Home)
	}
	h.set(state, h.of(t))
	state.FormerHome = nil // leftData has recorded it
}

// giveUp lets the successor of a task go to any node. next is the successor's state.
func (h *homes) giveUp(next *api.SlotState) {
	if next.Home != "" {
		next.FormerHome = &api.SlotHome{NodeID: next.Home, Hostname: next.HomeHostname}
	}
	h.set(next, home{})
}

// triesAnotherNode reports whether the successor of a task that has failed leaves its home. next is the successor's state.
func (h *homes) triesAnotherNode(t *draft, next *api.SlotState) bool {
	failedAtHome := h.enabled && t.NodeID == next.Home
	if h.spec.Sticky || !failedAtHome {
		return false
	}
	// A new spec that rejects the old data would succeed on an empty volume. So it must fail its update instead.
	inRollout := !h.rollout.idle() && !t.outdated
	if inRollout || next.DataUntried {
		return false
	}
	// If the task fails there too, the node is not to blame, and the slot returns to its data for the next attempts.
	return next.Crashes > 0 && next.Crashes%crashesAtHome == 0
}

// hasTheData reports whether an incumbent is worth more than a successor that runs: that one has begun with an empty volume.
func (h *homes) hasTheData(incumbent *draft) bool {
	leavesOnPurpose := incumbent.isBeingUpdated || incumbent.Moves
	return h.enabled && !h.spec.isJob() && !leavesOnPurpose
}

// holdsPlaceAtHome reports whether a task is worth keeping as an incumbent although it does not run yet: it brings its slot back to the
// data if its node returns.
func (h *homes) holdsPlaceAtHome(t *draft) bool {
	return h.hasTheData(t) && task.Assigned(t.Task) && h.of(t).id == t.NodeID && !isDrained(t.node)
}

// isSuperseded reports whether such an incumbent has lost its claim, because another node has become the home. If it got the slot back, it
// would hide all that was written there.
func (h *homes) isSuperseded(incumbent, successor *draft) bool {
	if !h.hasTheData(incumbent) {
		return false
	}
	now := h.of(successor).id
	successorIsHome := now == successor.NodeID && successor.hasRun()
	// The incumbent's node may have become the home during the handover. The home that it has handed on is then the older one.
	isNewHome := now != h.of(incumbent).id && now != incumbent.inheritedHome().id
	return now != "" && now != incumbent.NodeID && (successorIsHome || isNewHome)
}

// keepers has the number of the lowest slot at each home, by the ID of the node. If the slots on a node share their volumes, only that one
// has to stay with them.
type keepers map[string]uint64

func (h *homes) findKeepers(slots []*slot) keepers {
	found := keepers{}
	for _, s := range slots {
		id := h.of(s.current).id
		found[id] = min(s.Number, cmp.Or(found[id], s.Number))
	}
	return found
}

// mayBeSpread reports whether a task can leave its home without loss, because another slot stays with the same volumes.
func (h *homes) mayBeSpread(t *draft, keepers func() keepers) bool {
	sharesVolumes := h.enabled && !h.spec.Sticky && task.SharesVolumes(&h.spec.Task)
	return sharesVolumes && keepers()[h.of(t).id] != t.Slot
}

// remember returns a value for Service.Homes that has the homes of some tasks, whose slots are about to be vacant. It is the given one if
// that has them already. highestKept is the highest number among the slots that stay.
func (h *homes) remember(stored []*api.SlotHome, leaving []*draft, highestKept uint64) []*api.SlotHome {
	if !h.enabled {
		return stored
	}
	for _, t := range leaving {
		// A slot that has given up its home has no other until a task has run. Its data is still where it was.
		var state api.SlotState
		h.set(&state, cmp.Or(h.of(t), t.formerHome()))

		next := &api.SlotHome{Slot: t.Slot, NodeID: state.Home, Hostname: state.HomeHostname}
		next.PassedOver = t.Slot < highestKept
		i, found := findHome(stored, t.Slot)
		if found && stored[i].Equal(next) || state.Home == "" || t.Slot > localdata.MaxSlot {
			continue
		}
		stored = slices.Clone(stored) // it belongs to the input
		if !found {
			stored = slices.Insert(stored, i, nil)
		}
		stored[i] = next
	}
	return stored
}

// ofVacant returns the home of a vacant slot. stored is Service.Homes.
func (h *homes) ofVacant(stored []*api.SlotHome, slot uint64) home {
	return cmp.Or(h.chosen[slot], rememberedHome(stored, slot))
}

// rememberedHome returns the home of a vacant slot from Service.Homes.
func rememberedHome(stored []*api.SlotHome, slot uint64) home {
	if i, found := findHome(stored, slot); found {
		return home{stored[i].GetNodeID(), stored[i].GetHostname()}
	}
	return home{}
}

func findHome(stored []*api.SlotHome, slot uint64) (i int, found bool) {
	return slices.BinarySearchFunc(stored, slot, func(h *api.SlotHome, n uint64) int { return cmp.Compare(h.GetSlot(), n) })
}
