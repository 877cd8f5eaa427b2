package orchestrator

import (
	"context"
	"errors"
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
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/constraint"
	"holdfast/internal/model/orchestration/localdata"
	"holdfast/internal/model/orchestration/servicelabel"
	"holdfast/manager/state/store"
)

// ChooseHome implements holdfast.HomesServer.
func (s *Server) ChooseHome(ctx context.Context, r *holdfast.ChooseHomeRequest) (*holdfast.ChooseHomeResponse, error) {
	reply := &holdfast.ChooseHomeResponse{}
	err := s.updateOrTry(ctx, r.DryRun, func(tx *store.Tx) error {
		service := store.Services.Get(tx, r.ServiceID).Copy()
		if service == nil {
			return errcode.NotFound.New().On(store.Services.Noun(), r.ServiceID)
		}
		v, err := newView(tx)
		if err != nil {
			return err
		}

		c := choice{ChooseHomeRequest: r, relocation: newRelocation(tx), service: service, view: v}
		if err := c.carryOut(); err != nil {
			return errkind.Naming(err, store.Services.Noun(), service.Spec.Annotations.Name)
		}
		reply.Slots, reply.Moves = nil, c.describe()
		for _, m := range reply.Moves {
			if m.ServiceID == service.ID {
				reply.Slots = append(reply.Slots, m.Slot)
			}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return reply, nil
}

// updateOrTry runs a transaction, and writes nothing in a dry run.
func (s *Server) updateOrTry(ctx context.Context, isDryRun bool, change func(*store.Tx) error) error {
	_, err := s.Store.Update(ctx, func(tx *store.Tx) error {
		if err := change(tx); err != nil || !isDryRun {
			return err
		}
		return errDryRun
	})
	if errors.Is(err, errDryRun) {
		return nil
	}
	return err
}

// choice is a user's decision about the homes of a service's slots.
type choice struct {
	*holdfast.ChooseHomeRequest
	*relocation
	service *api.Service // a copy, which gets the new constraints
	view    *view
}

func (c choice) carryOut() error {
	if !localdata.HasHomes(&c.service.Spec) {
		return errkind.New(errkind.Refused, "has no homes, because it is global, or keeps no data in local volumes")
	}
	if err := editConstraints(c.service, c.AddConstraints, c.RemoveConstraints); err != nil {
		return err
	}

	plan := c.planAccept
	if c.GoBack {
		plan, c.goesBack = c.planWayBack, true
	}
	if err := plan(c.candidates()); err != nil {
		return err
	}
	if len(c.moves) > 0 && !c.GoBack && !c.LeaveData && !c.DryRun {
		return errkind.New(errkind.Refused, "its tasks would leave their data, which the request does not allow").
			WithHint("set leave_data, or upgrade ctl")
	}

	c.addFollowers()
	if err := c.write(); err != nil || len(c.AddConstraints)+len(c.RemoveConstraints) == 0 {
		return err
	}
	_, err := rules.UpdateService(c.tx, c.service.ID, &store.Services.Get(c.tx, c.service.ID).Meta.Version, &c.service.Spec)
	return err
}

// editConstraints changes the constraints of a service that is not stored.
func editConstraints(s *api.Service, add, remove []string) error {
	if len(add)+len(remove) == 0 {
		return nil
	}
	if s.Spec.Task.Placement == nil {
		s.Spec.Task.Placement = &api.Placement{}
	}
	p := s.Spec.Task.Placement

	for _, text := range remove {
		unwanted, _ := constraint.Parse(text) // one that is not valid matches only by its text
		i := slices.IndexFunc(p.Constraints, func(has string) bool {
			parsed, err := constraint.Parse(has)
			return has == text || err == nil && parsed == unwanted
		})
		if i < 0 {
			return errkind.New(errkind.Invalid, "has no constraint %q", text)
		}
		p.Constraints = slices.Delete(p.Constraints, i, i+1)
	}
	p.Constraints = append(p.Constraints, add...)
	return nil
}

// candidates returns the slots that the request may be about. A service that has never had a task can be given a home beforehand.
func (c choice) candidates() []*resident {
	all := residentsOf(c.tx, c.service)
	if len(all) == 0 {
		all = append(all, newResident(c.service, 1))
	}
	return slices.DeleteFunc(all, func(r *resident) bool { return c.Slot != 0 && r.slot != c.Slot })
}

// planAccept moves the slots that wait, or the one that the request singles out.
func (c choice) planAccept(slots []*resident) error {
	if len(slots) == 0 {
		return errkind.New(errkind.NotFound, "has no slot %d", c.Slot)
	}
	to, err := c.view.engineNamed(c.Node)
	if err != nil {
		return err
	}
	if isSingledOut := len(slots) == 1 && (c.Slot != 0 || to != nil); !isSingledOut {
		slots = slices.DeleteFunc(slots, func(r *resident) bool { return !c.waits(r) })
		if to != nil && len(slots) == 0 {
			return errkind.New(errkind.Refused, "has several tasks, and none waits for its data").WithHint("choose one with --slot")
		}
	}

	for _, r := range slots {
		// The copies that the slot does not leave behind would attract it again.
		hasCopy := slices.ContainsFunc(r.uses, func(u copies.Use) bool { return len(copies.Named(c.tx, u.Name)) > 0 })
		switch {
		case to == nil && hasCopy && (r.home == nil || !r.writes()):
			return errkind.New(errkind.Refused, "task %d would go to a node that has %s", r.slot, localdata.Named(r.volumes())).
				WithHint("choose its node: ctl service home --accept --node NODE %s", c.quotedName())
		case r.home.GetNodeID() == to.GetNodeID() && (to == nil || !c.waits(r)): // it may wait because its home lacks one of its volumes
			continue
		case to != nil && len(c.moves) > 0 && c.moves[0].home.GetNodeID() != r.home.GetNodeID():
			return errkind.New(errkind.Refused, "its tasks wait for several nodes, whose data cannot all be on one").
				WithHint("choose one with --slot")
		}
		if err := c.send(r, to); err != nil {
			return err
		}
	}
	return nil
}

// waits reports whether a slot cannot run at its home, or could not with the new constraints.
func (c choice) waits(r *resident) bool {
	if r.current != nil && localdata.Waits(r.current) {
		return true
	}
	n := c.view.Node(r.home.GetNodeID())
	takesTasks := n != nil && n.Status.State == api.NodeStatus_READY && n.Spec.Availability == api.NodeSpec_ACTIVE
	return r.home != nil && (!takesTasks || !c.view.Matches(n, c.service.Spec.Task.Placement))
}

// engineNamed returns the node with a hostname or an ID, or nil for "". Of several with one hostname, the ready one is meant.
func (v *view) engineNamed(name string) (*api.SlotHome, error) {
	if name == "" {
		return nil, nil //nolint:nilnil // the scheduler chooses
	}
	named := slices.DeleteFunc(slices.Clone(v.Workers()), func(n *api.Node) bool {
		return n.ID != name && !strings.EqualFold(n.Description.GetHostname(), name)
	})
	if len(named) > 1 {
		named = slices.DeleteFunc(named, func(n *api.Node) bool { return n.Status.State != api.NodeStatus_READY })
	}
	if len(named) != 1 {
		return nil, errkind.New(errkind.NotFound, "%q is not the hostname or the whole ID of exactly one engine", name)
	}
	return copies.PlaceOf(named[0]), nil
}

// planWayBack moves the slots that have an earlier copy.
func (c choice) planWayBack(slots []*resident) error {
	for _, r := range slots {
		switch places := c.earlierCopies(r, len(slots) == 1); len(places) {
		case 0:
		case 1:
			if err := c.send(r, &api.SlotHome{NodeID: places[0].NodeID, Hostname: places[0].Hostname}); err != nil {
				return err
			}
		default:
			var names []string
			for _, v := range places {
				names = append(names, kinds.NodeOfCopy(v))
			}
			return errkind.New(errkind.Refused, "task %d has earlier copies on several nodes: %s", r.slot, strings.Join(names, ", ")).
				WithHint("choose one: ctl service home --back --slot %d --node NODE %s", r.slot, c.quotedName())
		}
	}

	if len(c.moves) == 0 { // a user who asks for the data must not believe that it is back
		return errkind.New(errkind.Refused, "has no such earlier copy, so there is nothing to go back to").
			WithHint("to see where its data is: ctl service home %s", c.quotedName())
	}
	return nil
}

// earlierCopies returns one record for each node to which a slot could go back. A slot that is singled out may take any slot's copy.
func (c choice) earlierCopies(r *resident, isSingledOut bool) (places []*api.LocalVolume) {
	for _, u := range r.uses {
		for _, v := range copies.Named(c.tx, u.Name) {
			isNamed := c.Node == "" || c.Node == v.NodeID || strings.EqualFold(c.Node, v.Hostname)
			isOwn := copies.HasWriter(v, copies.WriterOf(r.service, r.slot)) || isSingledOut && c.Node != ""
			isKnown := slices.ContainsFunc(places, func(other *api.LocalVolume) bool { return other.NodeID == v.NodeID })
			if v.Earlier && isNamed && isOwn && !isKnown {
				places = append(places, v)
			}
		}
	}
	return places
}

// send adds a move.
func (c choice) send(r *resident, to *api.SlotHome) error {
	if to != nil {
		if err := checkRoom(c.view.balance, c.tx, c.service, r.slot, c.view.Node(to.NodeID), to); err != nil {
			return err
		}
	}
	c.moves = append(c.moves, move{resident: r, to: to})
	return nil
}

// checkRoom counts a slot on a node. It fails if that could not run the slot, whose task would then be stopped for nothing. n may be nil.
func checkRoom(b *placement.Balance, tx *store.Tx, s *api.Service, slot uint64, n *api.Node, to *api.SlotHome) error {
	why := b.Reserve(s, slot, to.NodeID, tx.Now())
	if servicelabel.IsEphemeral(n) {
		why = "ephemeral"
	}
	if why == "" {
		return nil
	}
	return errkind.New(errkind.Refused, "task %d cannot go to node %s, which is %s", slot, localdata.NodeName(to), why).
		On(store.Services.Noun(), s.Spec.Annotations.Name).
		WithHint("make that node eligible for the service, or add --constraint-rm and --constraint-add")
}

func (c choice) quotedName() string { return display.ShellWord(c.service.Spec.Annotations.Name) }
