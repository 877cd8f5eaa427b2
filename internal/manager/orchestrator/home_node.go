package orchestrator

import (
	"context"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/rules/copies"
	"holdfast/internal/model/errcode"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/localdata"
	"holdfast/internal/model/orchestration/servicelabel"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state/store"
)

// maxPassed is how many slots, and how many further volumes, one call passes on. They must fit into a transaction, so the caller repeats
// it.
const maxPassed = 32

// PassHomes implements holdfast.HomesServer.
func (s *Server) PassHomes(ctx context.Context, r *holdfast.PassHomesRequest) (reply *holdfast.PassHomesResponse, _ error) {
	reply = &holdfast.PassHomesResponse{}
	err := s.updateOrTry(ctx, r.DryRun, func(tx *store.Tx) (err error) {
		p := &passing{PassHomesRequest: r, relocation: newRelocation(tx)}
		reply, err = p.carryOut()
		return err
	})
	if err != nil {
		return nil, err
	}
	return reply, nil
}

// passing passes the homes of one node on to another.
type passing struct {
	*holdfast.PassHomesRequest
	*relocation
	to *api.SlotHome // nil if the homes are given up
}

func (p *passing) carryOut() (*holdfast.PassHomesResponse, error) {
	if err := p.findTarget(); err != nil {
		return nil, err
	}

	reply := &holdfast.PassHomesResponse{}
	for _, r := range p.at(p.FromNodeID) {
		reply.Volumes = append(reply.Volumes, r.volumes()...)
		// Nothing shows whether a new node has the files of a bind mount.
		hasAll := len(r.uses) > 0 && !slices.ContainsFunc(r.volumes(), func(name string) bool { return !p.passes(name) })
		if !p.All && (!hasAll || p.to == nil) || len(p.moves) == maxPassed {
			reply.Staying = append(reply.Staying, move{resident: r}.describe())
			continue
		}
		if err := p.checkStopped(r); err != nil {
			return nil, err
		}
		p.moves = append(p.moves, move{resident: r, to: p.to, follows: true})
	}

	records := copies.On(p.tx, p.FromNodeID)
	for _, v := range records {
		if !v.Earlier {
			reply.Volumes = append(reply.Volumes, v.Annotations.Name)
		}
	}
	slices.Sort(reply.Volumes)
	reply.Volumes, reply.Moves = slices.Compact(reply.Volumes), p.describe()

	if err := p.passUnused(records); err != nil {
		return nil, err
	}
	if err := p.write(); err != nil {
		return nil, err
	}
	return reply, p.passEarlier()
}

func (p *passing) findTarget() error {
	if p.FromNodeID == "" || p.FromNodeID == p.ToNodeID {
		return errkind.Field("from_node_id", "must name a node, and differ from to_node_id")
	}
	if p.ToNodeID == "" {
		return nil
	}

	n := store.Nodes.Get(p.tx, p.ToNodeID)
	switch {
	case n == nil:
		return errcode.NotFound.New().On(store.Nodes.Noun(), p.ToNodeID)
	case !kinds.IsWorker(n), servicelabel.IsEphemeral(n):
		return errkind.New(errkind.Refused, "cannot be a home, because it is ephemeral, or no engine").On(store.Nodes.Noun(), store.Nodes.Name(n))
	}
	p.to = copies.PlaceOf(n)
	return nil
}

// passes reports whether the request is about a volume, and the new node's volume with that name is not known to have other data.
func (p *passing) passes(name string) bool {
	if p.All || p.to == nil {
		return p.All || slices.Contains(p.Volumes, name)
	}

	// The machine may have had that copy as another node. A hostname cannot prove that it has the data, but is reason enough to ask.
	isOther := func(v *api.LocalVolume) bool {
		isUsedThere := v.NodeID == p.to.NodeID && copies.IsUsed(v)
		return isUsedThere || (v.NodeID != p.FromNodeID && v.Earlier && strings.EqualFold(v.Hostname, p.to.Hostname))
	}
	isIncomplete := copies.Get(p.tx, p.FromNodeID, name).GetIncomplete()
	return slices.Contains(p.Volumes, name) && !isIncomplete && !slices.ContainsFunc(copies.Named(p.tx, name), isOther)
}

// passEarlier lets a machine that has joined again take its marked copies along. What it has just inherited is no such copy.
func (p *passing) passEarlier() error {
	if p.All || p.to == nil || store.Nodes.Get(p.tx, p.FromNodeID).GetStatus().State == api.NodeStatus_READY {
		return nil
	}

	records := slices.DeleteFunc(copies.On(p.tx, p.FromNodeID), func(v *api.LocalVolume) bool {
		return !isMarked(v) || !strings.EqualFold(v.Hostname, p.to.Hostname)
	})
	for _, v := range records[:min(len(records), 2*maxPassed)] {
		_, err := store.LocalVolumes.Delete(p.tx, v.ID)
		if err == nil && !copies.IsUsed(copies.Get(p.tx, p.to.NodeID, v.Annotations.Name)) {
			err = copies.Edit(p.tx, p.to, v.Annotations.Name, func(next *api.LocalVolume) {
				next.Earlier, next.Incomplete, next.Writers, next.Image = v.Earlier, v.Incomplete, v.Writers, v.Image
			})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func isMarked(v *api.LocalVolume) bool { return v.Earlier || v.Incomplete }

// checkStopped fails if a slot still writes at its old home, so that no copy of its data can be complete.
func (p *passing) checkStopped(r *resident) error {
	n := store.Nodes.Get(p.tx, p.FromNodeID)
	isRunning := func(t *api.Task) bool { return t.NodeID == p.FromNodeID && task.Up(t, n) }
	if p.to == nil || n == nil || !r.writes() || !slices.ContainsFunc(find(p.tx, store.Tasks, store.BySlot(r.service.ID, r.slot)), isRunning) {
		return nil
	}
	return errkind.New(errkind.Refused, "task %d still runs on node %s, so a copy of %s would be out of date", r.slot,
		store.Nodes.Name(n), localdata.Named(r.volumes())).On(store.Services.Noun(), r.service.Spec.Annotations.Name).
		WithHint("stop the tasks before you copy their data: ctl node drain --yes=stop-tasks %s", p.FromNodeID)
}

// passUnused passes on or forgets the copies that no slot uses, such as those of removed services.
func (p *passing) passUnused(records []*api.LocalVolume) error {
	records = slices.DeleteFunc(records, func(v *api.LocalVolume) bool {
		isForgottenByName := p.to == nil && !p.All
		return !p.passes(v.Annotations.Name) || (v.Earlier && !isForgottenByName) || (v.Incomplete && p.to != nil)
	})

	passed := 0
	for _, v := range records {
		users := slices.DeleteFunc(slices.Clone(p.at(p.FromNodeID)), func(r *resident) bool { return !r.has(v.Annotations.Name) })
		switch {
		case len(users) > 0 && p.to == nil && !p.All:
			return errkind.New(errkind.Refused, "is in use by the service %s", users[0].service.Spec.Annotations.Name).
				On(store.LocalVolumes.Noun(), v.Annotations.Name).WithHint("remove the service, or move it with ctl service home")
		case len(users) > 0 || passed == maxPassed:
			continue
		}
		if err := p.passRecord(v); err != nil {
			return err
		}
		passed++
	}
	return nil
}

func (p *passing) passRecord(v *api.LocalVolume) error {
	if p.to == nil {
		_, err := store.LocalVolumes.Delete(p.tx, v.ID)
		return err
	}

	err := copies.Edit(p.tx, p.to, v.Annotations.Name, func(next *api.LocalVolume) {
		for _, w := range v.Writers {
			copies.AddWriter(next, w)
		}
	})
	if err != nil {
		return err
	}
	return copies.Edit(p.tx, &api.SlotHome{NodeID: v.NodeID}, v.Annotations.Name, func(old *api.LocalVolume) { old.Earlier = true })
}
