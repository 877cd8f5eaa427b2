package reconcile

import (
	"cmp"
	"slices"

	"holdfast/api"
	"holdfast/internal/task"
)

// maxHomes bounds the size of a service: slots with higher numbers forget their home when they are vacated.
const maxHomes = 1000

// hasHomes reports whether the service's slots return to the nodes where they ran. The scheduler sees to that.
func (r *reconciler) hasHomes() bool {
	return !r.isGlobal() && (r.spec.Sticky || task.HasLocalVolume(&r.spec.Task))
}

// homeOf returns the ID of the node that has the newest data of a task's slot, or "".
func (r *reconciler) homeOf(t *instance) string {
	if r.hasHomes() && t.hasRun() {
		return t.NodeID
	}
	return t.SlotState.Home
}

// hasTheData reports whether an incumbent is worth more than a successor that runs: that one has begun with an empty volume.
func (r *reconciler) hasTheData(incumbent *instance) bool {
	return r.hasHomes() && !incumbent.outdated && !r.isJob()
}

// rememberHome keeps the home of a slot in the service, since the slot is about to lose all its tasks.
func (r *reconciler) rememberHome(s *slot) {
	home := r.homeOf(s.current)
	if r.oldFormat() || !r.hasHomes() || s.Number > maxHomes || home == "" || home == r.rememberedHome(s) {
		return
	}
	homes := slices.Clone(r.service.Homes)
	i, found := r.findHome(s)
	if !found {
		homes = slices.Insert(homes, i, nil)
	}
	homes[i] = &api.SlotHome{Slot: s.Number, NodeID: home}
	r.service.Homes = homes
}

func (r *reconciler) rememberedHome(s *slot) string {
	if i, found := r.findHome(s); found {
		return r.service.Homes[i].GetNodeID()
	}
	return ""
}

func (r *reconciler) findHome(s *slot) (i int, found bool) {
	return slices.BinarySearchFunc(r.service.Homes, s.Number, func(h *api.SlotHome, n uint64) int { return cmp.Compare(h.GetSlot(), n) })
}
