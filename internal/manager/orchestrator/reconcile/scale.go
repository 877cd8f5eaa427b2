package reconcile

import (
	"cmp"
	"slices"

	"holdfast/api"
	"holdfast/internal/model/orchestration/task"
)

// scaling is which slots a replicated service or job gives up, and which it adds.
type scaling struct {
	vacate []*slot
	fill   []task.Slot

	highestKept uint64 // the highest number among the slots that stay, if some are vacated
}

// replicated is stage 3 for a service or job with numbered slots.
type replicated struct {
	spec     *serviceSpec
	rollout  *rollout
	hasHomes bool
	homes    []*api.SlotHome // Service.Homes
	homeOf   func(*draft) home
	maxSlots func() int // up to which the cluster's task limit lets the service grow
	clock    clock
}

// plan returns what gives the service as many slots as it wants. It changes nothing.
func (r replicated) plan(table *slotTable) scaling {
	wanted := count(r.spec.GetReplicated().GetReplicas())
	if r.spec.isJob() {
		wanted = count(r.spec.GetReplicatedJob().GetTotalCompletions())
	}
	occupied := table.occupied()
	switch {
	case len(occupied) > wanted:
		sorted := r.byWorth
		if r.hasHomes && !r.spec.isJob() {
			sorted = r.bySeniority
		}
		ranked := sorted(occupied)
		plan := scaling{vacate: ranked[wanted:]}
		for _, s := range ranked[:wanted] {
			plan.highestKept = max(plan.highestKept, s.Number)
		}
		return plan
	case len(occupied) == wanted:
		return scaling{}
	}
	// The task limit only stops growth. It takes no slot away.
	missing := min(wanted, r.maxSlots()) - len(occupied)
	if r.spec.isJob() {
		missing = min(missing, jobRoom(r.spec, occupied))
	}
	return scaling{fill: r.vacancies(table, missing)}
}

// vacancies returns the first n vacant slots.
func (r replicated) vacancies(table *slotTable, n int) (vacant []task.Slot) {
	taken := make(map[uint64]bool, len(table.all))
	for _, s := range table.all {
		taken[s.Number] = s.current != nil
		// An exclusive service takes the slots first where a task is still stopping, since in another slot nothing would wait for that.
		comesFirst := s.current == nil && r.spec.exclusive() && slices.ContainsFunc(s.tasks, (*draft).mayRun)
		if comesFirst && len(vacant) < n {
			vacant, taken[s.Number] = append(vacant, s.Slot), true
		}
	}
	take := func(number uint64) {
		if !taken[number] && len(vacant) < n {
			vacant, taken[number] = append(vacant, task.Slot{Number: number}), true
		}
	}
	for _, number := range r.slotsWithData() {
		take(number)
	}
	for number := uint64(1); len(vacant) < n; number++ {
		take(number)
	}
	return vacant
}

// slotsWithData returns the slots that have a stored home. Those that were passed over come last: scaling to 0 and back must return to
// the data that was in use, whatever numbers its slots have.
func (r replicated) slotsWithData() []uint64 {
	if !r.hasHomes || r.spec.isJob() {
		return nil
	}
	var inUse, passedOver []uint64
	for _, h := range r.homes {
		if h.GetPassedOver() {
			passedOver = append(passedOver, h.Slot)
		} else {
			inUse = append(inUse, h.GetSlot())
		}
	}
	return append(inUse, passedOver...)
}

// worth says how much is lost with a slot.
type worth int

const (
	worthNothing  worth = iota // it has no node, or has failed
	worthUnknown               // its node is down
	worthStarting              // it may run soon
	worthUnproven              // it runs, but has crashed lately, is new in an update or about to be replaced, or has to leave its node
	worthWorking
	worthDone // it has completed its part of a job
)

func (r replicated) worthOf(s *slot) worth {
	if serving := s.serving(); serving != nil {
		crashLoop := serving.SlotState.Crashes > 0 && !r.clock.wasStable(serving)
		monitored := !r.rollout.idle() && !serving.outdated && !r.clock.outlasted(serving, r.rollout.monitor())
		if crashLoop || monitored || isDrained(serving.node) || s.current.replaces(serving) {
			return worthUnproven
		}
		return worthWorking
	}
	switch t := s.current; {
	case r.spec.isJob() && task.Complete(t.Task):
		return worthDone
	case !task.OnNode(t.Task), t.SlotState.Crashes > 0:
		return worthNothing
	case isDown(t.node):
		return worthUnknown
	}
	return worthStarting
}

// bySeniority sorts slots with data so that those to keep come first, which is the order in which vacancies fills them. Scaling up and down
// again must end on the data that it began with, even if that slot does not run at the moment.
func (r replicated) bySeniority(slots []*slot) []*slot {
	rank := func(s *slot) int {
		i, isStored := findHome(r.homes, s.Number)
		switch {
		case r.homeOf(s.current).id == "":
			return 2
		case isStored && r.homes[i].PassedOver:
			return 1
		}
		return 0
	}
	slices.SortFunc(slots, func(a, b *slot) int { return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(a.Number, b.Number)) })
	return slots
}

// byWorth sorts slots so that those to keep come first: those that are known to work, then evenly from all nodes, then the lowest numbers.
func (r replicated) byWorth(slots []*slot) []*slot {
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
	// The slots of a job with data keep the lowest numbers instead, so the same slots stay each time.
	if !r.hasHomes {
		// Each node's best slot comes before any node's second best.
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
