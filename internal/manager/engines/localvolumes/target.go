package localvolumes

import (
	"context"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/engines/relay/volumecall"
	"holdfast/internal/manager/rules/copies"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state/store"
)

// cleanupLimit is how long a failed operation may take to empty its target.
const cleanupLimit = 10 * time.Minute

// target is volumes that are empty, held, and marked as incomplete.
type target struct {
	*mounted
	isOwn []bool // the volume exists only because of a copy into it
}

// load fills a volume from the caller's archive.
func (o *operation) load(ctx context.Context, v holdfast.NodeVolume) (err error) {
	h, tx, err := o.reachVolume(ctx, v)
	if err != nil {
		return err
	}
	image, err := h.engine.ImageID(ctx)
	if err != nil {
		return h.blame(err)
	}
	to, err := o.prepareTarget(ctx, tx, h, []*api.Mount{targetMount(tx, h.node, v.Name, "")}, "loaded")
	if err != nil {
		return err
	}
	defer o.discardUnlessComplete(to)

	if err := o.begin(); err != nil {
		return err
	}
	archive := o.caller.Input()
	defer archive.Close()
	f := &flow{from: archive, volume: v.Name}
	defer o.meter.follow(f)()
	unpacked, err := to.unpack(ctx, 0, f)
	if err != nil {
		return err
	}

	loaded := &holdfast.CopiesChange{Step: holdfast.CopiesChange_LOADED, Volumes: to.volumes, Image: image}
	if _, err := o.hold.complete(ctx, loaded); err != nil {
		return err
	}
	return o.reportCopy(v.Name, unpacked)
}

func (o *operation) reportCopy(volume string, r volumecall.Result) error {
	return o.report(&holdfast.VolumeResult{Copied: &holdfast.CopiedVolume{Name: volume, Files: r.Files, Bytes: r.Bytes}})
}

// prepareTarget creates the volumes that are missing, and deletes what an earlier attempt has left. tx is from before the engine was asked
// about them. After a success, the caller must call discardUnlessComplete.
func (o *operation) prepareTarget(ctx context.Context, tx store.ReadTx, h *host, mounts []*api.Mount, purpose string) (*target, error) {
	to := &target{}
	for _, m := range mounts {
		if !task.IsLocalVolume(m) {
			return nil, errkind.New(errkind.Refused, "is not a local volume, since a service declares a plugin, a network share or a tmpfs for it")
		}
		if err := copies.CheckFillable(tx, h.node, m.Source); err != nil {
			return nil, errkind.Naming(err, "volume", m.Source)
		}
		exists, err := h.has(ctx, m.Source)
		if err != nil {
			return nil, err
		}
		to.isOwn = append(to.isOwn, !exists)
	}

	// Even a new volume may have data, if its options name a directory or a device.
	var err error
	if to.mounted, err = o.mount(ctx, o.life, h, mounts); err != nil {
		return nil, err
	}
	for i := range mounts {
		if err := o.takeEmpty(ctx, tx, to, i, purpose); err != nil {
			o.discard(to, i)
			return nil, err
		}
	}
	return to, nil
}

// takeEmpty holds one volume of a target, and sees to it that it is empty.
func (o *operation) takeEmpty(ctx context.Context, tx store.ReadTx, to *target, i int, purpose string) error {
	v := to.volumes[i]
	if err := to.host.awaitQuiet(ctx, v.Name, to.mounted, false); err != nil {
		return err
	}
	found, err := to.do(ctx, volumecall.Measure, i)
	if err != nil {
		return err
	}

	err = o.hold.take(ctx, &holdfast.CopiesChange{
		Step: holdfast.CopiesChange_FILL, Volumes: to.volumes[i : i+1], Purpose: purpose, AsOf: tx.Revision(), Replaces: !found.IsEmpty,
	})
	if err != nil || found.IsEmpty {
		return err
	}

	o.notice("deleting the incomplete copy of %s on node %s", v.Name, to.host.name)
	_, err = to.do(ctx, volumecall.Clear, i)
	return err
}

// discardUnlessComplete deletes what a copy has written, unless the cluster may have begun to use it.
func (o *operation) discardUnlessComplete(to *target) {
	if !o.hold.hasTriedToComplete {
		o.discard(to, len(to.volumes))
	}
}

// discard empties the first volumes of a target, and removes those that are its own. If anything fails, the marks stay.
func (o *operation) discard(to *target, count int) {
	o.hold.releaseSources(o.life)
	ctx, cancel := context.WithTimeout(o.life, cleanupLimit)
	defer cancel()

	// Without the hold, the files may be those of another attempt.
	if count == 0 || o.hold.renew(ctx) != nil {
		return
	}
	for i := range count {
		if _, err := to.do(ctx, volumecall.Clear, i); err != nil {
			return
		}
	}

	to.unmount()
	for i, v := range to.volumes[:count] {
		if to.isOwn[i] && to.host.remove(ctx, v.Name) != nil {
			return
		}
	}
	o.hold.releaseEmptied(ctx, count)
}
