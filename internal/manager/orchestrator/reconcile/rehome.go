package reconcile

import (
	"holdfast/api"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/servicespec"
)

// Rehome returns the changes that give some occupied slots other homes, because a user has asked for that. The map has the homes by the
// numbers of the slots. With an empty one, the scheduler chooses.
func Rehome(in Input, to map[uint64]*api.SlotHome) (changes []SlotChange) {
	p := newPass(in)
	for _, s := range p.slots.occupied() {
		if next, moves := to[s.Number]; moves {
			p.editor().rehome(s, home{next.GetNodeID(), next.GetHostname()})
			p.homes.explain(s)
			changes = appendChanges(changes, s)
		}
	}
	return changes
}

// rehome stops the tasks of a slot, and creates a successor with another home. A crash loop on the other data is no reason to wait, so the
// successor keeps only the slot's result in the rollout.
func (e *editor) rehome(s *slot, to home) {
	const why = "its slot has another home"
	if t := s.current; e.spec.isJob() && (!task.Live(t.Task) || e.spec.mustNotRepeat(t)) { // the next task goes there
		e.homes.set(t.SlotState, to)
		if task.Live(t.Task) {
			t.abort(why, e.clock)
		}
		return
	}

	// The slot gives back its turn in an update that does not get on. With the new spec, it might never serve again.
	if serving := s.serving(); serving != nil && e.templates.keepsSpec(serving) {
		s.current = serving
	}
	next := e.templates.successorOf(s.current)
	if next.earlier && servicespec.SameWork(&next.spec, &e.service.Spec.Task) && task.HasPortsOf(e.service, s.current.Task) {
		next = e.templates.present() // only the placement is new, and the old one may exclude the new home
	}

	state := api.SlotState{Verdict: e.inheritance(s, next).Verdict}
	e.homes.set(&state, to)
	s.stopAllBut(nil, why, e.clock)
	e.create(s, "", next, state)
}
