package reconcile

import (
	"cmp"
	"slices"

	"holdfast/api"
	"holdfast/internal/orchestration/localdata"
	"holdfast/internal/orchestration/servicelabel"
	"holdfast/internal/orchestration/task"
)

// These bound the size of a service. A service that reaches them is reported anyway.
const (
	maxLeftData    = 1000
	maxLeftPerSlot = 4
)

// leftData is the draft of Service.LeftData, which says where slots have data that they do not use.
//
// A record begins when a task has run on another node than its slot's home. It ends when its node is the home again, or when a user has
// given the data up. The records belong to the service, so that they outlast its tasks, and so that lists and metrics need no tasks.
//
// A new node with the home's hostname counts as another node. Engines do not report whether such a machine has kept its disk.
type leftData struct {
	all      []*api.LeftData
	hasGrown bool
	adds     bool // new records are wanted
	isCache  bool // no records are wanted
	homes    *homes
}

// newLeftData returns the records of a service, which is nil if it was removed.
func newLeftData(s *api.Service, h *homes) *leftData {
	if s == nil {
		return &leftData{homes: h}
	}
	return &leftData{
		all: s.LeftData, adds: localdata.Matters(&s.Spec), isCache: servicelabel.HasCacheVolumes(&s.Spec), homes: h,
	}
}

// notice adds the homes that the current tasks have left. It must see the tasks before any stage gives them another home.
func (l *leftData) notice(slots []*slot) {
	if !l.adds && len(l.all) == 0 {
		return
	}
	for _, s := range slots {
		switch t := s.current; {
		case !t.hasRun():
		case l.decisionFor(s.Number) == api.LeftData_ACCEPT:
			l.homes.set(t.SlotState, t.ownNode())
			t.SlotState.LeftVolumeOn, t.SlotState.FormerHome = "", nil
		default:
			l.add(t, t.inheritedHome())
			l.add(t, t.formerHome())
		}
	}
}

// add records that the slot of a task has data at a home, unless the task runs there.
func (l *leftData) add(t *draft, left home) {
	if !l.adds || left.id == "" || left.id == t.NodeID || l.decisionFor(t.Slot) != api.LeftData_UNDECIDED {
		return
	}
	from, to := l.span(t.Slot)
	isKnown := slices.ContainsFunc(l.all[from:to], func(d *api.LeftData) bool { return d.NodeID == left.id })
	// The record of the task's own node is about to end, so it takes no room.
	elsewhere := to - from
	if slices.ContainsFunc(l.all[from:to], func(d *api.LeftData) bool { return d.NodeID == t.NodeID }) {
		elsewhere--
	}
	if isKnown || elsewhere >= maxLeftPerSlot || len(l.all) >= maxLeftData {
		return
	}

	hostname := cmp.Or(l.homes.nodes.Node(left.id).GetDescription().GetHostname(), left.hostname)
	l.all = slices.Insert(slices.Clone(l.all), to, l.seenFrom(t, &api.LeftData{Slot: t.Slot, NodeID: left.id, Hostname: hostname}))
	l.hasGrown = true
}

// seenFrom returns a record that says whether the current task of its slot is on a namesake. A task that has not run changes nothing.
func (l *leftData) seenFrom(t *draft, d *api.LeftData) *api.LeftData {
	isOnNamesake := localdata.IsNamesake(l.homes.nodes.Node(t.NodeID), d)
	if !t.hasRun() || d.OnNamesake == isOnNamesake {
		return d
	}
	d = d.Copy()
	d.OnNamesake = isOnNamesake
	return d
}

// span returns where the records of a slot begin and end.
func (l *leftData) span(slot uint64) (from, to int) {
	bySlot := func(d *api.LeftData, n uint64) int { return cmp.Compare(d.Slot, n) }
	from, _ = slices.BinarySearchFunc(l.all, slot, bySlot)
	to, _ = slices.BinarySearchFunc(l.all, slot+1, bySlot)
	return from, to
}

// decisionFor returns what a user has decided for a slot. All records of a slot have the same decision.
func (l *leftData) decisionFor(slot uint64) api.LeftData_Decision {
	if from, to := l.span(slot); from < to {
		return l.all[from].Decision
	}
	return api.LeftData_UNDECIDED
}

// mustGoBack reports whether a user has sent a slot back, and its task must be replaced for that. The work of a job is not interrupted:
// its next task goes back.
func (l *leftData) mustGoBack(s *slot) bool {
	chosen := l.homes.chosen[s.Number]
	return chosen.id != "" && !l.homes.spec.isJob() && !l.isHeadedFor(s, chosen)
}

// isHeadedFor reports whether all tasks of a slot that count are at a home, or will be sent there by the scheduler.
func (l *leftData) isHeadedFor(s *slot, chosen home) bool {
	return !slices.ContainsFunc(s.tasks, func(t *draft) bool {
		isOnItsWay := t.NodeID == "" && !t.SlotState.LeavesHome || l.homes.isAt(t.NodeID, chosen)
		return task.Current(t.Task) && (t.SlotState.Home != chosen.id || !isOnItsWay)
	})
}

// remaining returns the records that are still needed after the pass.
func (l *leftData) remaining(table *slotTable) (kept []*api.LeftData) {
	if len(l.all) == 0 || l.isCache {
		return nil
	}
	slots := table.index()
	for _, d := range l.all {
		s, data := slots[task.Slot{Number: d.Slot}], home{d.NodeID, d.Hostname}
		isOccupied := s != nil && s.current != nil
		switch {
		case d.Decision == api.LeftData_ACCEPT:
		case !isOccupied:
			kept = append(kept, d)
		case d.Decision == api.LeftData_GO_BACK && (l.isHeadedFor(s, data) || !l.homes.enabled):
			// The record stays until the slot has arrived, since the scheduler may yet find its home unfit.
			kept = append(kept, &api.LeftData{Slot: d.Slot, NodeID: d.NodeID, Hostname: d.Hostname})
		case !l.hasReturned(s.current, data):
			kept = append(kept, l.seenFrom(s.current, d))
		}
	}
	return kept
}

// hasReturned reports whether a task has run with some data, and its successors will do so too.
func (l *leftData) hasReturned(t *draft, data home) bool {
	return l.homes.enabled && t.hasRun() && l.homes.of(t).id == t.NodeID && t.NodeID == data.id
}
