package orchestrator

import (
	"cmp"
	"maps"
	"slices"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/cli/display"
	"holdfast/internal/manager/orchestrator/placement"
	"holdfast/internal/manager/orchestrator/reconcile"
	"holdfast/internal/manager/rules/copies"
	"holdfast/internal/model/orchestration/localdata"
	"holdfast/internal/model/orchestration/servicelabel"
	"holdfast/internal/model/servicespec"
	"holdfast/manager/state/store"
)

// resident is a slot that has a home, or will get one.
type resident struct {
	service *api.Service
	slot    uint64
	home    *api.SlotHome // nil if it has none
	current *api.Task     // nil if the slot is vacant
	uses    []copies.Use
}

// residentsOf returns the slots of a service that have a task or a home, in order.
func residentsOf(tx store.ReadTx, s *api.Service) []*resident {
	if !localdata.HasHomes(&s.Spec) {
		return nil
	}
	bySlot := map[uint64]*resident{}
	in := func(slot uint64) *resident {
		bySlot[slot] = cmp.Or(bySlot[slot], newResident(s, slot))
		return bySlot[slot]
	}

	tasks := placement.ServiceTasks(tx, s.ID)
	for _, home := range localdata.Homes(s, tasks) {
		in(home.Slot).home = home
	}
	for _, t := range localdata.Newest(tasks) {
		in(t.Slot).current = t
	}
	return slices.SortedFunc(maps.Values(bySlot), func(a, b *resident) int { return cmp.Compare(a.slot, b.slot) })
}

func newResident(s *api.Service, slot uint64) *resident {
	return &resident{service: s, slot: slot, uses: copies.UsesOf(s, copies.TaskIn(s, slot))}
}

// residentsAt returns the slots of all services whose home is a node.
func residentsAt(tx store.ReadTx, nodeID string) (all []*resident) {
	for _, s := range find(tx, store.Services, store.All()) {
		if servicelabel.IsOneOff(&s.Spec) && !servicespec.JobRuns(s) { // it never runs again
			continue
		}
		all = append(all, slices.DeleteFunc(residentsOf(tx, s), func(r *resident) bool { return r.home.GetNodeID() != nodeID })...)
	}
	return all
}

func (r *resident) is(other *resident) bool {
	return r.service.ID == other.service.ID && r.slot == other.slot
}

func (r *resident) has(volume string) bool {
	return slices.ContainsFunc(r.uses, func(u copies.Use) bool { return u.Name == volume })
}

func (r *resident) writes() bool {
	return slices.ContainsFunc(r.uses, func(u copies.Use) bool { return u.Writes })
}

func (r *resident) volumes() (names []string) {
	for _, u := range r.uses {
		names = append(names, u.Name)
	}
	return names
}

// move is a slot that gets another home.
type move struct {
	*resident
	to      *api.SlotHome // nil if the scheduler chooses
	follows bool          // it moves only because another slot takes their volume along
}

func (m move) describe() *holdfast.HomeMove {
	return &holdfast.HomeMove{
		ServiceID: m.service.ID, Service: m.service.Spec.Annotations.Name, Slot: m.slot, Volumes: m.volumes(),
		From: localdata.NodeName(m.home), To: localdata.NodeName(m.to),
	}
}

// relocation is the moves of one transaction.
type relocation struct {
	tx         *store.Tx
	moves      []move
	goesBack   bool                   // the slots may get earlier copies
	neighbours map[string][]*resident // by the ID of the node, from before the moves
}

func newRelocation(tx *store.Tx) *relocation {
	return &relocation{tx: tx, neighbours: map[string][]*resident{}}
}

func (r *relocation) at(nodeID string) []*resident {
	if _, isKnown := r.neighbours[nodeID]; !isKnown {
		r.neighbours[nodeID] = residentsAt(r.tx, nodeID)
	}
	return r.neighbours[nodeID]
}

func (r *relocation) isMoving(slot *resident) bool {
	return slices.ContainsFunc(r.moves, func(m move) bool { return m.is(slot) })
}

// leaves reports whether a move leaves a copy behind. It does not if the slot only reads it, or if another slot of its service stays on it.
func (r *relocation) leaves(m move, u copies.Use) bool {
	if !u.Writes || m.home == nil || m.home.NodeID == m.to.GetNodeID() {
		return false
	}
	return !slices.ContainsFunc(r.at(m.home.NodeID), func(other *resident) bool {
		return other.service.ID == m.service.ID && other.current != nil && other.has(u.Name) && !r.isMoving(other)
	})
}

// addFollowers adds the slots that use a copy which is left behind. They would go on with outdated data, or wait for it in vain.
func (r *relocation) addFollowers() {
	for i := 0; i < len(r.moves); i++ { // followers have followers of their own
		m := r.moves[i]
		for _, u := range m.uses {
			if !r.leaves(m, u) {
				continue
			}
			for _, other := range r.at(m.home.NodeID) {
				if other.has(u.Name) && !r.isMoving(other) {
					r.moves = append(r.moves, move{resident: other, to: m.to, follows: true})
				}
			}
		}
	}
}

func (r *relocation) describe() (all []*holdfast.HomeMove) {
	for _, m := range r.moves {
		all = append(all, m.describe())
	}
	return all
}

// write carries out the moves.
func (r *relocation) write() error {
	byService := map[string]map[uint64]*api.SlotHome{}
	specs := map[string]api.ServiceSpec{}
	for _, m := range r.moves {
		if err := r.writeRecords(m); err != nil {
			return err
		}
		if byService[m.service.ID] == nil {
			byService[m.service.ID], specs[m.service.ID] = map[uint64]*api.SlotHome{}, m.service.Spec
		}
		byService[m.service.ID][m.slot] = m.to
	}

	for _, id := range slices.Sorted(maps.Keys(byService)) {
		if err := r.writeService(id, specs[id], byService[id]); err != nil {
			return err
		}
	}
	return nil
}

func (r *relocation) writeRecords(m move) error {
	writer := copies.WriterOf(m.service, m.slot)
	for _, u := range m.uses {
		if m.home != nil && u.Writes {
			leaves := r.leaves(m, u)
			err := copies.Edit(r.tx, m.home, u.Name, func(v *api.LocalVolume) {
				v.Writers = slices.DeleteFunc(v.Writers, func(w api.LocalVolume_Writer) bool { return w.Equal(&writer) })
				if leaves {
					v.Earlier = true
					copies.AddWriter(v, writer)
				}
			})
			if err != nil {
				return err
			}
		}
		if m.to == nil {
			continue
		}

		if err := copies.CheckComplete(copies.Get(r.tx, m.to.NodeID, u.Name)); err != nil {
			return errkind.Naming(err, "volume", u.Name)
		}
		if copies.Get(r.tx, m.to.NodeID, u.Name).GetEarlier() && !r.goesBack {
			return errkind.New(errkind.Refused, "node %s has an earlier copy of the volume %s", localdata.NodeName(m.to), u.Name).
				WithHint("to use what is in that volume now: ctl service home --back --node %s %s", m.to.NodeID,
					display.ShellWord(m.service.Spec.Annotations.Name))
		}
		err := copies.Edit(r.tx, m.to, u.Name, func(v *api.LocalVolume) {
			v.Earlier = false
			if u.Writes || !m.follows { // otherwise a reader would leave this copy for one that was written
				copies.AddWriter(v, writer)
			}
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// writeService gives the slots of a service their homes. Their new tasks get spec, which the caller stores.
func (r *relocation) writeService(id string, spec api.ServiceSpec, to map[uint64]*api.SlotHome) error {
	v, err := newView(r.tx)
	if err != nil {
		return err
	}
	in := v.input(id, r.tx.Now())
	stored, planned := in.Service.Copy(), *in.Service
	planned.Spec, in.Service = spec, &planned
	for _, change := range reconcile.Rehome(in, to) {
		if err := writeTasks(r.tx, change); err != nil {
			return err
		}
	}

	for slot, home := range to {
		i, isStored := slices.BinarySearchFunc(stored.Homes, slot, func(h *api.SlotHome, n uint64) int { return cmp.Compare(h.GetSlot(), n) })
		if !isStored {
			stored.Homes = slices.Insert(stored.Homes, i, &api.SlotHome{Slot: slot})
		}
		stored.Homes[i].NodeID, stored.Homes[i].Hostname = home.GetNodeID(), home.GetHostname()
	}
	_, err = store.Services.Update(r.tx, stored)
	return err
}
