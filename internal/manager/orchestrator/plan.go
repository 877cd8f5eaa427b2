package orchestrator

import (
	"holdfast/api"
	"holdfast/internal/manager/orchestrator/reconcile"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state/store"
)

// plan is the part of a result that is still to be written, with the state that it was made from.
type plan struct {
	reconcile.Result
	id      string
	service *api.Service // nil if it was removed
	view    *view
	large   bool // it began with more than largePlan changes

	void    bool // its premises no longer hold, so nothing more of it is written
	skipped bool // a step was left out, so the service's new status may not be true
	again   bool // the service must be reconciled again afterwards
}

// step is what must be written in one transaction: the change of a slot, or else that of the service.
type step struct {
	plan    *plan
	slot    reconcile.SlotChange
	service *api.Service
}

func (p *plan) version() uint64 {
	if p.service == nil {
		return 0
	}
	return p.service.Meta.Version.Index
}

func (p *plan) done() bool { return p.void || len(p.Slots) == 0 && p.Service == nil }

// take removes the changes of up to n slots from the plan, and after the last one that of the service.
func (p *plan) take(n int) (steps []step) {
	n = min(n, len(p.Slots))
	for _, change := range p.Slots[:n] {
		steps = append(steps, step{plan: p, slot: change})
	}
	clear(p.Slots[:n])
	p.Slots = p.Slots[n:]
	if len(p.Slots) == 0 && p.Service != nil {
		steps, p.Service = append(steps, step{plan: p, service: p.Service}), nil
	}
	return steps
}

// validSteps returns the steps whose premises still hold in a transaction that has changed nothing yet.
func validSteps(tx *store.Tx, steps []step) (valid []step, err error) {
	now, err := newView(tx)
	if err != nil {
		return nil, err
	}
	for _, s := range steps {
		p := s.plan
		p.void = p.void || !p.holds(now)
		holds := !p.void && (s.service == nil || !p.skipped)
		if holds && s.service == nil {
			if holds, err = p.slotHolds(tx, s.slot); err != nil {
				return nil, err
			}
		}
		if holds {
			valid = append(valid, s)
		} else {
			p.skipped = true
		}
	}
	return valid, nil
}

// holds reports whether the service is unchanged, and its dependencies are still met if they were.
func (p *plan) holds(now *view) bool {
	if store.Services.Version(now.tx, p.id) != p.version() {
		return false
	}
	return p.service == nil || p.view.unmet(p.service).Why != "" || now.unmet(p.service).Why == ""
}

// slotHolds reports whether the tasks of a slot and their nodes are as the plan has seen them.
func (p *plan) slotHolds(tx *store.Tx, change reconcile.SlotChange) (bool, error) {
	for _, c := range change.Tasks {
		if c.Old != nil && store.Tasks.Version(tx, c.Old.ID) != c.Old.Meta.Version.Index {
			return false, nil
		}
	}
	if first := change.Tasks[0]; len(change.Tasks) == 1 && first.New == nil && !task.Current(first.Old) { // it only deletes history
		return true, nil
	}
	seen := p.view.tx
	for _, id := range change.Nodes {
		if store.Nodes.Version(tx, id) != store.Nodes.Version(seen, id) && !sameForTasks(store.Nodes.Get(tx, id), store.Nodes.Get(seen, id)) {
			return false, nil
		}
	}
	return p.sawAllTasks(tx, change.Slot)
}

func (p *plan) sawAllTasks(tx *store.Tx, slot task.Slot) (bool, error) {
	by := store.BySlot(p.id, slot.Number)
	if slot.Number == 0 {
		by = store.ByNodeID(slot.NodeID)
	}
	versions, err := store.Tasks.Versions(tx, by)
	saw, revision := true, p.view.tx.Revision()
	for id, version := range versions {
		if version <= revision {
			continue
		}
		if t := store.Tasks.Get(tx, id); t.ServiceID == p.id {
			// A new leader may plan before it has applied all writes of the last one. Then its other slots may be wrong, too.
			saw, p.void = false, p.void || t.Meta.CreatedVersion.Index > revision
		}
	}
	return saw, err
}
