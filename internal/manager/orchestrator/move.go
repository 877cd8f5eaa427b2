package orchestrator

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/cli/display"
	"holdfast/internal/manager/orchestrator/placement"
	"holdfast/internal/manager/rules"
	"holdfast/internal/manager/rules/copies"
	"holdfast/internal/model/errcode"
	"holdfast/internal/model/orchestration/localdata"
	"holdfast/internal/model/orchestration/servicelabel"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state/store"
)

// maxTargets is how many nodes a move without a target tries. Each try reads all tasks, under the write lock.
const maxTargets = 8

// dataMove gives a slot another home together with its volumes. The same code plans the move and completes it, so whatever has changed
// during the copy is checked again.
type dataMove struct {
	*holdfast.MoveService
	tx     *store.Tx
	view   *view
	holdID string // empty while the move is planned

	service *api.Service // a copy, which has the new constraints
	from    *api.SlotHome
	slots   []*resident // the first is the one that was asked for
	volumes []string
	oneOffs []*resident // the one-off commands on the volumes, which are pinned to the old node
}

// moveWithData writes a move, as if its volumes had been copied. The caller discards the transaction unless the change has a hold.
func moveWithData(tx *store.Tx, c *holdfast.CopiesChange) (*holdfast.MovePlan, error) {
	service := store.Services.Get(tx, c.Move.GetServiceID()).Copy()
	if service == nil {
		return nil, errcode.NotFound.New().On(store.Services.Noun(), c.Move.GetServiceID())
	}
	v, err := newView(tx)
	if err != nil {
		return nil, err
	}

	m := &dataMove{MoveService: c.Move, tx: tx, view: v, holdID: c.HoldID, service: service}
	plan, err := m.carryOut()
	return plan, errkind.Naming(err, store.Services.Noun(), service.Spec.Annotations.Name)
}

func (m *dataMove) carryOut() (*holdfast.MovePlan, error) {
	first, err := m.findSlot()
	if err != nil {
		return nil, err
	}
	to, err := m.view.engineNamed(m.Node)
	if err != nil {
		return nil, err
	}
	m.from = first.home
	if to.GetNodeID() == m.from.NodeID {
		return m.stay(first)
	}

	if err := editConstraints(m.service, m.AddConstraints, m.RemoveConstraints); err != nil {
		return nil, err
	}
	m.gather(first)
	if err := m.checkSource(); err != nil {
		return nil, err
	}

	if to == nil {
		if to, err = m.chooseTarget(); err != nil {
			return nil, err
		}
	}
	constrained, err := m.checkTarget(to)
	if err != nil {
		return nil, err
	}

	plan := &holdfast.MovePlan{FromNodeID: m.from.NodeID, ToNodeID: to.NodeID, Volumes: m.volumes, LeftBehind: m.leftBehind()}
	if m.holdID != "" && len(plan.LeftBehind) > 0 && !m.LeaveData {
		return nil, errkind.New(errkind.Refused, "%s, which the request does not allow", plan.LeftBehind[0]).WithHint("set leave_data")
	}
	return plan, m.write(plan, to, constrained)
}

func (m *dataMove) quotedName() string { return display.ShellWord(m.service.Spec.Annotations.Name) }

// findSlot returns the slot that the request is about, which has a home.
func (m *dataMove) findSlot() (*resident, error) {
	if !localdata.HasHomes(&m.service.Spec) {
		return nil, errkind.New(errkind.Refused, "has no data to move, because it is global, or keeps none in local volumes").
			WithHint("to move its tasks, change its constraints, or drain their node")
	}

	if servicelabel.IsOneOff(&m.service.Spec) {
		return nil, errkind.New(errkind.Refused, "is a one-off command, which cannot move").
			WithHint("wait until it has ended, or stop it: ctl service rm %s", m.quotedName())
	}

	slots := slices.DeleteFunc(residentsOf(m.tx, m.service), func(r *resident) bool { return m.Slot != 0 && r.slot != m.Slot })
	if occupied := slices.DeleteFunc(slices.Clone(slots), func(r *resident) bool { return r.current == nil }); len(occupied) == 1 {
		slots = occupied // the others were scaled away
	}
	switch {
	case len(slots) == 0 && m.Slot != 0:
		return nil, errkind.New(errkind.NotFound, "has no slot %d", m.Slot)
	case len(slots) > 1:
		return nil, errkind.New(errkind.Refused, "has several tasks").
			WithHint("name one, as in %s.%d; to see them: ctl service home %[1]s", m.quotedName(), slots[0].slot)
	case len(slots) == 0 || slots[0].home == nil:
		return nil, errkind.New(errkind.Refused, "has no home yet, so there is no data to move").
			WithHint("to choose its node: ctl service home --accept --node NODE %s", m.quotedName())
	}
	return slots[0], nil
}

// stay returns the result for a slot that is on the target already.
func (m *dataMove) stay(r *resident) (*holdfast.MovePlan, error) {
	if m.holdID != "" || len(m.AddConstraints)+len(m.RemoveConstraints) > 0 {
		return nil, errkind.New(errkind.Refused, "task %d is on node %s already", r.slot, localdata.NodeName(m.from)).
			WithHint("to see where its data is: ctl service home %s", m.quotedName())
	}
	return &holdfast.MovePlan{FromNodeID: m.from.NodeID, ToNodeID: m.from.NodeID}, nil
}

// gather finds all slots and volumes that are connected to a slot at its home. One that stayed would go on with outdated data.
func (m *dataMove) gather(first *resident) {
	m.slots, m.volumes = []*resident{first}, first.volumes()
	others := slices.DeleteFunc(residentsAt(m.tx, m.from.NodeID), first.is)
	for i := 0; i < len(m.volumes); i++ {
		others = slices.DeleteFunc(others, func(r *resident) bool {
			if !r.has(m.volumes[i]) {
				return false
			}
			if servicelabel.IsOneOff(&r.service.Spec) {
				m.oneOffs = append(m.oneOffs, r)
				return true
			}
			if r.service.ID == m.service.ID {
				r.service = m.service
			}
			m.slots = append(m.slots, r)
			m.volumes = append(m.volumes, slices.DeleteFunc(r.volumes(), m.moves)...)
			return true
		})
	}
	slices.Sort(m.volumes)
}

func (m *dataMove) moves(volume string) bool { return slices.Contains(m.volumes, volume) }

// checkSource fails if a copy of the volumes would not be all of the slots' data.
func (m *dataMove) checkSource() error {
	node := localdata.NodeName(m.from)
	n := m.view.Node(m.from.NodeID)
	if n == nil || n.Status.State == api.NodeStatus_DOWN {
		return errkind.New(errkind.Refused, "its data is on node %s, which is down or was removed", node).
			WithHint("bring the node back, or load an archive elsewhere, and use: ctl service home --accept --node NODE %s", m.quotedName())
	}

	for _, name := range m.volumes {
		v := copies.Get(m.tx, m.from.NodeID, name)
		switch {
		case strings.Contains(name, "{{"):
			return errkind.New(errkind.Refused, "the name of the volume %s depends on the node", name).
				WithHint("copy it with ctl volume save and ctl volume load, and then use ctl service home --accept")
		case v.GetEarlier():
			return errkind.New(errkind.Refused, "node %s has only an earlier copy of the volume %s", node, name).
				WithHint("to see where its data is: ctl service home %s", m.quotedName())
		}
		if v.GetHold() == nil && slices.ContainsFunc(m.volumes, m.holdsSource) {
			return errkind.New(errkind.Refused, "has got the volume %s during the copy", name).WithHint("try again")
		}
		if err := cmp.Or(m.checkHold(v), copies.CheckComplete(v), m.view.CheckStoppable(n, name)); err != nil {
			return errkind.Naming(err, "volume", name)
		}
	}

	// While an update is unfinished, a slot may go on with its earlier spec, and with the volumes of that.
	for _, r := range m.slots {
		for _, t := range find(m.tx, store.Tasks, store.BySlot(r.service.ID, r.slot)) {
			isUncopied := func(u copies.Use) bool { return !m.moves(u.Name) }
			if task.Live(t) && slices.ContainsFunc(copies.UsesOf(r.service, t), isUncopied) {
				return errkind.New(errkind.Refused, "task %s.%d still has the volumes of an earlier version", t.ServiceAnnotations.Name, r.slot).
					WithHint("complete its update, or roll it back")
			}
		}
	}
	return nil
}

func (m *dataMove) holdsSource(volume string) bool {
	return copies.CheckHeld(copies.Get(m.tx, m.from.NodeID, volume), m.holdID) == nil
}

// checkHold fails unless a volume is free to be held, or has the hold of the move that is being completed.
func (m *dataMove) checkHold(v *api.LocalVolume) error {
	if m.holdID == "" {
		return copies.CheckFree(v)
	}
	return copies.CheckHeld(v, m.holdID)
}

// chooseTarget returns the node with the fewest tasks among those that can take the slots.
func (m *dataMove) chooseTarget() (*api.SlotHome, error) {
	load := map[string]int{}
	nodes := slices.DeleteFunc(slices.Clone(m.view.Workers()), func(n *api.Node) bool {
		isActive := n.Status.State == api.NodeStatus_READY && n.Spec.Availability == api.NodeSpec_ACTIVE
		isAvoided := n.ID == m.from.NodeID || slices.Contains(m.AvoidNodeIDs, n.ID) || servicelabel.IsEphemeral(n)
		return !isActive || isAvoided || !m.view.Matches(n, m.service.Spec.Task.Placement)
	})
	for _, n := range nodes {
		load[n.ID] = len(slices.DeleteFunc(find(m.tx, store.Tasks, store.ByNodeID(n.ID)), task.Ended))
	}
	slices.SortFunc(nodes, func(a, b *api.Node) int { return cmp.Or(cmp.Compare(load[a.ID], load[b.ID]), cmp.Compare(a.ID, b.ID)) })

	var refusal error
	for _, n := range nodes[:min(len(nodes), maxTargets)] {
		_, err := m.checkTarget(copies.PlaceOf(n))
		if err == nil {
			return copies.PlaceOf(n), nil
		}
		refusal = cmp.Or(refusal, err)
	}
	if refusal != nil {
		return nil, refusal
	}
	return nil, errkind.New(errkind.Refused, "no other active node meets its constraints").
		WithHint("move it yourself, with --constraint-rm and --constraint-add if necessary: ctl service move --to NODE %s.%d",
			m.quotedName(), m.slots[0].slot)
}

// checkTarget fails unless a node can take the volumes and run the slots. It returns the services that need other constraints for that.
func (m *dataMove) checkTarget(to *api.SlotHome) (constrained []*api.Service, _ error) {
	n, node := m.view.Node(to.NodeID), localdata.NodeName(to)
	if len(m.AddConstraints)+len(m.RemoveConstraints) > 0 {
		constrained = append(constrained, m.service)
	}

	balance := placement.NewBalance(m.tx)
	for _, r := range m.slots {
		s := r.service
		// A sidecar is usually pinned in the same way as its database, and neither could move before the other.
		if edited := s.Copy(); s != m.service && len(m.RemoveConstraints) > 0 && !m.view.Matches(n, s.Spec.Task.Placement) {
			if editConstraints(edited, m.AddConstraints, m.RemoveConstraints) == nil {
				s, constrained = edited, append(constrained, edited)
			}
		}
		if err := checkRoom(balance, m.tx, s, r.slot, n, to); err != nil {
			return nil, err
		}
	}

	users := copies.NewUsers(m.tx)
	for _, name := range m.volumes {
		v := copies.Get(m.tx, to.NodeID, name)
		if using := users.At(to.NodeID, name); len(using) > 0 {
			return nil, errkind.New(errkind.Refused, "node %s has a volume %s already, which %s uses", node, name, using[0]).
				WithHint("choose another node")
		}
		hasData := v.GetEarlier() || len(v.GetWriters()) > 0
		if hasData && !v.Incomplete {
			return nil, copies.ErrOtherData(name, node, v.Earlier)
		}
		if err := m.checkHold(v); err != nil {
			return nil, errkind.Naming(err, "volume", name)
		}
	}
	return constrained, nil
}

// leftBehind describes the files that the slots may need, and that are in none of their volumes.
func (m *dataMove) leftBehind() (all []string) {
	for _, r := range m.slots {
		for _, mount := range r.service.Spec.Task.GetContainer().GetMounts() {
			if mount.GetType() == api.Mount_BIND && (!mount.Readonly || r.service.Spec.Sticky) {
				all = append(all, fmt.Sprintf("the bind mount %s of task %s.%d is not copied", mount.Source, r.service.Spec.Annotations.Name, r.slot))
			}
		}
	}
	return all
}

// write changes the records, the homes and the constraints, and completes the plan.
func (m *dataMove) write(plan *holdfast.MovePlan, to *api.SlotHome, constrained []*api.Service) error {
	for _, name := range m.volumes {
		source := copies.Get(m.tx, m.from.NodeID, name)
		err := copies.Edit(m.tx, to, name, func(v *api.LocalVolume) {
			copies.Complete(v)
			v.Earlier, v.Writers, v.Image = false, source.GetWriters(), source.GetImage()
		})
		if err != nil {
			return err
		}
		if err := copies.Edit(m.tx, m.from, name, func(v *api.LocalVolume) { v.Hold, v.Earlier = nil, true }); err != nil {
			return err
		}
	}

	// A command that is waiting for the hold would start on the earlier copy. One that runs only reads, and may finish there.
	for _, o := range m.oneOffs {
		if o.current != nil && task.HasBegunRun(o.service, o.current) {
			continue
		}
		if _, err := rules.RemoveService(m.tx, o.service.ID); err != nil {
			return err
		}
	}

	r, isStored := newRelocation(m.tx), map[string]bool{}
	for _, slot := range m.slots {
		if i := slices.IndexFunc(constrained, func(s *api.Service) bool { return s.ID == slot.service.ID }); i >= 0 {
			slot.service = constrained[i]
		}
		r.moves = append(r.moves, move{resident: slot, to: to, follows: true})
	}
	plan.Moves = r.describe()
	if err := r.write(); err != nil {
		return err
	}

	for _, s := range constrained {
		if isStored[s.ID] { // it has several slots here
			continue
		}
		isStored[s.ID], plan.Constrained = true, append(plan.Constrained, s.Spec.Annotations.Name)
		if _, err := rules.UpdateService(m.tx, s.ID, &store.Services.Get(m.tx, s.ID).Meta.Version, &s.Spec); err != nil {
			return err
		}
	}
	return nil
}
