package rules

import (
	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/cli/display"
	"holdfast/internal/manager/rules/allocator"
	"holdfast/internal/model/orchestration/constraint"
	"holdfast/internal/model/orchestration/localdata"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/manager/state/store"
)

// checkHomesStay refuses a spec whose placement newly excludes the home of a slot. That slot could never be updated.
func checkHomesStay(tx *store.Tx, old *api.Service, spec *api.ServiceSpec) error {
	before, after := old.Spec.Task.Placement, spec.Task.Placement
	keepsHomes := localdata.HasHomes(&old.Spec) && localdata.HasHomes(spec)
	if !keepsHomes || before.Equal(after) || !allocator.Enabled(tx) || progress.WantedSlots(&api.Service{Spec: *spec}) == 0 {
		return nil
	}

	managers, err := ManagerHosts(tx)
	if err != nil {
		return err
	}
	tasks, err := store.Tasks.FindAll(tx, store.ByServiceID(old.ID))
	if err != nil {
		return err
	}
	allows := func(p *api.Placement, n *api.Node) bool {
		return constraint.ParseSet(p.GetConstraints()).Matches(constraint.WithRole(n, managers)) && constraint.RunsOn(p.GetPlatforms(), n)
	}

	isOccupied := map[uint64]bool{}
	for _, t := range localdata.Newest(tasks) {
		isOccupied[t.Slot] = true
	}
	for _, home := range localdata.Homes(old, tasks) {
		n, isNeeded := store.Nodes.Get(tx, home.NodeID), isOccupied[home.Slot] || home.Slot <= progress.WantedSlots(old)
		if n == nil || !isNeeded || !allows(before, n) || allows(after, n) {
			continue
		}
		name := old.Spec.Annotations.Name
		return errkind.New(errkind.Refused, "the new placement excludes node %s, where task %d has %s", nodeName(n), home.Slot,
			localdata.Volumes(&old.Spec)).On(store.Services.Noun(), name).
			WithHint("if the task has moved, correct the constraint; if its data is only a cache, add the label holdfast.sticky=false; "+
				"otherwise move it: ctl service move --to NODE --constraint-rm OLD --constraint-add NEW %s", display.ShellWord(name))
	}
	return nil
}
