package reconcile

import (
	"cmp"
	"math"
	"slices"

	"holdfast/api"
	"holdfast/internal/task"
)

// scale fills and vacates slots until the service has as many as it wants. It returns those that have a current task.
func (r *reconciler) scale() []*slot {
	if r.isGlobal() {
		return r.scaleGlobal()
	}
	wanted := count(r.spec.GetReplicated().GetReplicas())
	if r.isJob() {
		wanted = count(r.spec.GetReplicatedJob().GetTotalCompletions())
	}
	switch slots := r.occupied(); {
	case len(slots) > wanted:
		for _, s := range r.byWorth(slots)[wanted:] {
			r.rememberHome(s)
			r.removeAll(s)
		}
	case len(slots) < wanted:
		missing := min(wanted, count(r.Cluster.MaxSlots(r.Service))) - len(slots)
		if r.isJob() {
			missing = min(missing, r.jobRoom(slots))
		}
		r.fill(missing)
	}
	return r.occupied()
}

func count(n uint64) int { return int(min(n, math.MaxInt32)) }

func (r *reconciler) occupied() []*slot {
	return slices.DeleteFunc(slices.Clone(r.slots), func(s *slot) bool { return s.current == nil })
}

// fill gives tasks to n vacant slots, those with the lowest numbers.
func (r *reconciler) fill(n int) {
	known := make(map[uint64]*slot, len(r.slots))
	for _, s := range r.slots {
		known[s.Number] = s
		// An exclusive service takes the slots first where a task is still stopping, since in another slot nothing would wait for that.
		if n > 0 && s.current == nil && r.exclusive() && slices.ContainsFunc(s.tasks, (*instance).mayRun) {
			r.occupy(s)
			n--
		}
	}
	for number := uint64(1); n > 0; number++ {
		s := known[number]
		if s == nil {
			s = r.addSlot(task.Slot{Number: number})
		}
		if s.current == nil {
			r.occupy(s)
			n--
		}
	}
}

func (r *reconciler) addSlot(at task.Slot) *slot {
	s := &slot{Slot: at}
	r.slots = append(r.slots, s)
	return s
}

func (r *reconciler) occupy(s *slot) {
	var state api.SlotState
	r.setHome(&state, r.rememberedHome(s))
	state.DataUntried = state.Home != "" && r.storesFormat3() // the spec may have changed since the slot was vacated
	next := r.forAddedSlot()
	if r.update().active && !next.earlier { // a slot that is added takes no part in the update: it neither delays nor fails it
		state.Verdict = &api.UpdateVerdict{Update: r.service.UpdateStatus.StartedAt}
	}
	r.create(s, s.NodeID, next, state)
}

// worth says how much is lost with a slot.
type worth int

const (
	worthNothing  worth = iota // it has no node, or has failed
	worthUnknown               // its node is down
	worthStarting              // it may run soon
	worthUnproven              // it runs, but has crashed lately, is new in an update, or has to leave its node
	worthWorking
	worthDone // it has completed its part of a job
)

func (r *reconciler) worthOf(s *slot) worth {
	t := s.current
	if serving := s.serving(); serving != nil {
		crashLoop := serving.SlotState.Crashes > 0 && !r.provedStable(serving)
		u := r.update()
		monitored := (u.active || u.paused) && !serving.outdated && !r.outlasted(serving, u.monitor())
		if crashLoop || monitored || isDrained(serving.node) {
			return worthUnproven
		}
		return worthWorking
	}
	switch {
	case r.isJob() && task.Complete(t.Task):
		return worthDone
	case !task.OnNode(t.Task), t.SlotState.Crashes > 0:
		return worthNothing
	case isDown(t.node):
		return worthUnknown
	}
	return worthStarting
}

// byWorth sorts slots so that those to keep come first: those that are known to work, then evenly from all nodes, then the lowest numbers.
func (r *reconciler) byWorth(slots []*slot) []*slot {
	type ranked struct {
		*slot
		worth worth
		nth   int // on its node
	}
	all := make([]ranked, len(slots))
	for i, s := range slots {
		all[i] = ranked{slot: s, worth: r.worthOf(s)}
	}
	better := func(a, b ranked) int {
		return cmp.Or(cmp.Compare(b.worth, a.worth), cmp.Compare(a.nth, b.nth), cmp.Compare(a.Number, b.Number))
	}
	// Slots with data keep the lowest numbers instead. Those are filled first, so scaling to 0 and back gives the same data again.
	if !r.hasHomes() {
		slices.SortFunc(all, better)
		onNode := map[string]int{}
		for i, s := range all {
			all[i].nth = onNode[s.current.NodeID]
			onNode[s.current.NodeID]++
		}
	}
	slices.SortFunc(all, better)
	for i, s := range all {
		slots[i] = s.slot
	}
	return slots
}
