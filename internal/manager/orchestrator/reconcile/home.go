package reconcile

import (
	"cmp"
	"slices"

	"holdfast/api"
	"holdfast/internal/model/orchestration/localdata"
	"holdfast/internal/model/orchestration/servicelabel"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/orchestration/taskreason"
	"holdfast/manager/state/store"
)

// home is the node that has the data of a slot. The zero value means that there is none.
type home struct{ id, hostname string }

// homes knows where the slots of a service have their data.
//
// The scheduler gives a slot its home, and sends all later tasks there. No timer, crash, drain or update changes that: only a user does,
// through Rehome. Each task stores the home of its slot, and hands it on to its successor. While a slot is vacant, Service.Homes stores it.
type homes struct {
	enabled bool // the service's slots wait for their homes
	spec    *serviceSpec
	nodes   nodes
}

func newHomes(spec *serviceSpec, n nodes) *homes {
	return &homes{enabled: localdata.HasHomes(&spec.ServiceSpec), spec: spec, nodes: n}
}

// set stores a home in the state of a task.
func (h *homes) set(state *api.SlotState, to home) {
	state.Home, state.HomeHostname = to.id, to.hostname
}

// binds reports whether a task must run at the home of its slot. One with an earlier spec may have no data.
func (h *homes) binds(t *draft) bool {
	return h.enabled && localdata.Binds(&h.spec.ServiceSpec, &t.Spec)
}

// of returns the home of a task's slot.
func (h *homes) of(t *draft) home {
	at := home{t.SlotState.Home, t.SlotState.HomeHostname}
	// The scheduler has not stored the home if the task was adopted, or if its volume was a cache until now. A job's task stays in its slot
	// after its end, and a user may have moved that slot since.
	mayHaveMoved := h.spec.isJob() && t.stored.GetSlotState() != nil
	hasDataHere := (t.hasRun() && !mayHaveMoved) || (at.id == "" && task.OnNode(t.Task))
	if hasDataHere && t.node != nil && h.binds(t) {
		at.id = t.NodeID
	}

	switch n := h.nodes.Node(at.id); {
	case servicelabel.IsEphemeral(n):
		return home{}
	case n != nil:
		at.hostname = n.Description.GetHostname()
	}
	return at
}

// isAtHome reports whether a task is on the node that it cannot leave.
func (h *homes) isAtHome(t *draft) bool {
	return t.NodeID != "" && h.binds(t) && h.of(t).id == t.NodeID
}

// isUnavailable reports whether a slot has a home that takes no tasks. No update is to blame for that, and none can help.
func (h *homes) isUnavailable(t *draft) bool {
	id := h.of(t).id
	return h.binds(t) && id != "" && !takesTasks(h.nodes.Node(id))
}

// record stores the home of a slot in its current task. That must be there before the node is removed.
func (h *homes) record(t *draft) {
	if h.enabled {
		h.set(t.SlotState, h.of(t))
	}
}

// explain says in the status of a task that it waits for its home, which is down. The scheduler says it for the tasks without a node.
func (h *homes) explain(s *slot) {
	for _, t := range s.tasks {
		switch {
		case t == s.current && task.Live(t.Task) && isDown(t.node) && h.isAtHome(t):
			status := localdata.Waiting(h.spec.Annotations.Name, store.Nodes.Name(t.node), taskreason.Down, "")
			t.Status.Err, t.Status.Reason = status.Err, status.Reason
		case task.Assigned(t.Task) && t.Status.Reason.GetCode() == taskreason.AwaitsData:
			t.Status.Err, t.Status.Reason = "", nil
		}
	}
}

// remember returns a value for Service.Homes that has the homes of some tasks, whose slots are about to be vacant. It is the given one if
// that has them already. highestKept is the highest number among the slots that stay.
func (h *homes) remember(stored []*api.SlotHome, leaving []*draft, highestKept uint64) []*api.SlotHome {
	if !h.enabled {
		return stored
	}
	for _, t := range leaving {
		at := h.of(t)
		next := &api.SlotHome{Slot: t.Slot, NodeID: at.id, Hostname: at.hostname, PassedOver: t.Slot < highestKept}
		i, found := findHome(stored, t.Slot)
		if found && stored[i].Equal(next) || !found && at.id == "" || t.Slot > localdata.MaxSlot {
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
