package localvolumes

import (
	"cmp"
	"context"

	"golang.org/x/sync/errgroup"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/cli/display"
	"holdfast/internal/manager/engines/relay/volumecall"
	"holdfast/manager/state/store"
)

// move gives a slot another home, with its volumes.
func (o *operation) move(ctx context.Context, r *holdfast.MoveService) error {
	if err := o.begin(); err != nil {
		return err
	}
	plan, err := o.hold.change(ctx, &holdfast.CopiesChange{Step: holdfast.CopiesChange_MOVE, Move: r})
	switch {
	case err != nil:
		return err
	case r.DryRun || len(plan.Moves) == 0:
		return o.report(&holdfast.VolumeResult{Move: plan})
	case len(plan.LeftBehind) > 0 && !r.LeaveData:
		return errkind.New(errkind.Refused, "%s, which the request does not allow", plan.LeftBehind[0]).WithHint("set leave_data")
	}

	tx, err := o.read(ctx)
	if err != nil {
		return err
	}
	if first := store.Services.Get(tx, r.ServiceID); o.request.Image == "" && first != nil { // a sticky service may have no volume
		o.request.Image, o.request.PullOptions = first.Spec.Task.GetContainer().GetImage(), first.Spec.Task.GetContainer().GetPullOptions()
	}
	h, err := o.reach(ctx, o.life, tx, plan.ToNodeID)
	if err != nil {
		return err
	}
	if err := o.checkCanStart(ctx, tx, h, plan.Moves); err != nil {
		return err
	}

	if len(plan.Volumes) > 0 {
		source, to, sizes, err := o.prepareMove(ctx, r, plan, h)
		if to != nil {
			defer o.discardUnlessComplete(to)
		}
		if err != nil {
			return err
		}
		if err := o.copyAll(ctx, source, to, sizes); err != nil {
			return err
		}
	}

	// The answer to a repeated request has no plan, so the caller gets the first one.
	chosen := r.Copy()
	chosen.Node = plan.ToNodeID
	if _, err := o.hold.complete(ctx, &holdfast.CopiesChange{Step: holdfast.CopiesChange_MOVE, Move: chosen}); err != nil {
		return err
	}
	return o.report(&holdfast.VolumeResult{Move: plan})
}

// prepareMove does all that it can while the tasks still run. It may return a target together with an error.
func (o *operation) prepareMove(
	ctx context.Context, r *holdfast.MoveService, plan *holdfast.MovePlan, target *host,
) (source *mounted, to *target, sizes []volumecall.Result, _ error) {
	tx, err := o.read(ctx)
	if err != nil {
		return nil, nil, nil, err
	}

	var both errgroup.Group
	both.Go(func() error {
		h, err := o.reach(ctx, o.life, tx, plan.FromNodeID, plan.Volumes...)
		if err != nil {
			return err
		}
		if source, err = o.mountSource(ctx, h, plan.Volumes); err != nil {
			return err
		}
		sizes, err = source.measureAll(ctx)
		return err
	})
	var mounts []*api.Mount
	for _, name := range plan.Volumes {
		mounts = append(mounts, targetMount(tx, target.node, name, r.ServiceID))
	}
	to, err = o.prepareTarget(ctx, tx, target, mounts, "filled by a move")
	if err := cmp.Or(both.Wait(), err); err != nil {
		return nil, to, nil, err
	}
	return source, to, sizes, checkRoom(ctx, to, sizes)
}

func (m *mounted) measureAll(ctx context.Context) (all []volumecall.Result, _ error) {
	for i := range m.volumes {
		r, err := m.do(ctx, volumecall.Measure, i)
		if err != nil {
			return nil, err
		}
		all = append(all, r)
	}
	return all, nil
}

// checkRoom fails if the target's disk is too small. Volumes with the same free space are taken to share a file system.
func checkRoom(ctx context.Context, to *target, sizes []volumecall.Result) error {
	rooms, err := to.measureAll(ctx)
	if err != nil {
		return err
	}

	for _, room := range rooms {
		var bytes, files int64
		for i := range rooms {
			if isSameDisk := max(rooms[i].FreeBytes-room.FreeBytes, room.FreeBytes-rooms[i].FreeBytes) <= room.FreeBytes/100; isSameDisk {
				bytes, files = bytes+sizes[i].Bytes, files+sizes[i].Files
			}
		}

		switch {
		case bytes > room.FreeBytes:
			err = errkind.New(errkind.Refused, "has %s of free space, but the data needs %s", display.Size(room.FreeBytes), display.Size(bytes))
		case room.FreeFiles >= 0 && files > room.FreeFiles:
			err = errkind.New(errkind.Refused, "has room for %d more files, but the data has %d", room.FreeFiles, files)
		}
	}
	return to.host.blame(err)
}

// copyAll stops the writers of a source, and copies its volumes.
func (o *operation) copyAll(ctx context.Context, source *mounted, to *target, sizes []volumecall.Result) error {
	if err := o.quiesce(ctx, source, true, "moved"); err != nil {
		return err
	}
	for i := range source.volumes {
		if err := o.copyOne(ctx, source, to, i, sizes[i].Bytes); err != nil {
			return err
		}
	}
	return o.checkUndisturbed(ctx, source, false)
}

func (o *operation) copyOne(ctx context.Context, source *mounted, to *target, i int, total int64) error {
	archive, err := source.pack(ctx, i, false)
	if err != nil {
		return err
	}
	defer archive.close()

	name := source.volumes[i].Name
	f := &flow{from: archive, volume: name, total: total, holdsTasks: true}
	defer o.meter.follow(f)()
	unpacked, err := to.unpack(ctx, i, f)
	if err != nil {
		return err
	}
	if unpacked != archive.packed {
		return errkind.New(errkind.Refused, "its copy on node %s differs from the original", to.host.name).On("volume", name)
	}
	return o.reportCopy(name, unpacked)
}
