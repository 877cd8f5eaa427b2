package localvolumes

import (
	"context"
	"io"
	"slices"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/rules/copies"
	"holdfast/internal/model/kinds"
)

// stopPatience is how long a task may take to stop, beyond its grace period.
const stopPatience = time.Minute

// save sends the archive of a volume.
func (o *operation) save(ctx context.Context, r *holdfast.SaveLocalVolume) error {
	if r.Stop && r.Live {
		return errkind.Field("begin.volumes.save", "stop and live cannot both be set")
	}
	h, tx, err := o.reachVolume(ctx, r.Volume)
	if err != nil {
		return err
	}
	if err := copies.CheckComplete(copies.Get(tx, h.node.ID, r.Volume.Name)); err != nil {
		return err
	}

	source, err := o.mountSource(ctx, h, []string{r.Volume.Name})
	if err != nil {
		return err
	}
	if !r.Live {
		if err := o.quiesce(ctx, source, r.Stop, "saved"); err != nil {
			return err
		}
	}

	archive, err := source.pack(ctx, 0, r.Live)
	if err != nil {
		return err
	}
	defer archive.close()
	if err := o.begin(); err != nil {
		return err
	}

	f := &flow{from: archive, volume: r.Volume.Name, holdsTasks: !r.Live}
	defer o.meter.follow(f)()
	confirm := func() error {
		defer o.hold.releaseSources(o.life)
		return o.checkUndisturbed(ctx, source, r.Live)
	}
	if err := o.caller.SendOutput(&withheld{from: f, confirm: confirm}); err != nil {
		return err
	}
	return o.reportCopy(r.Volume.Name, archive.packed)
}

// mountSource mounts volumes that must exist, so that nothing can change them.
func (o *operation) mountSource(ctx context.Context, h *host, volumes []string) (*mounted, error) {
	var mounts []*api.Mount
	for _, name := range volumes {
		if err := h.mustHave(ctx, name); err != nil {
			return nil, err
		}
		mounts = append(mounts, &api.Mount{Type: api.Mount_VOLUME, Source: name, Readonly: true})
	}
	return o.mount(ctx, ctx, h, mounts)
}

// quiesce holds the volumes of a source, and returns when nothing writes to them.
func (o *operation) quiesce(ctx context.Context, source *mounted, stop bool, purpose string) error {
	// No task is stopped for a copy that another container would spoil.
	for _, v := range source.volumes {
		all, err := source.host.containersWith(ctx, v.Name)
		if err != nil {
			return err
		}
		if i := slices.IndexFunc(all, func(c engineContainer) bool { return c.runs() && !c.isTask() && c.writesTo(v.Name) }); i >= 0 {
			return source.host.errUsedBy(v.Name, all[i], "stop")
		}
	}

	c := &holdfast.CopiesChange{Step: holdfast.CopiesChange_HOLD, Volumes: source.volumes, Purpose: purpose}
	if stop {
		c.Step = holdfast.CopiesChange_STOP
	}
	if err := o.hold.take(ctx, c); err != nil {
		return err
	}

	for _, v := range source.volumes {
		if err := o.awaitWriters(ctx, source, v); err != nil {
			return err
		}
		if err := source.host.awaitQuiet(ctx, v.Name, source, true); err != nil {
			return err
		}
	}
	return nil
}

// awaitWriters returns when the engine has reported the end of all tasks that write to a volume which is held.
func (o *operation) awaitWriters(ctx context.Context, source *mounted, v holdfast.NodeVolume) error {
	// This read sees the hold, so it also sees every task that was started before the hold.
	tx, err := o.read(ctx)
	if err != nil {
		return err
	}
	writers := copies.NewGuard(tx).Mounting(v.NodeID, v.Name, true)
	patience := stopPatience
	for _, t := range writers {
		o.notice("waiting for the task %s to stop", kinds.TaskName(t))
		patience = max(patience, stopPatience+time.Duration(t.Spec.GetContainer().GetStopGracePeriod().GetSeconds())*time.Second)
	}

	for late := time.After(patience); len(writers) > 0; {
		select {
		case <-time.After(retryPause):
		case <-late:
			return errkind.New(errkind.DeadlineReached, "the task %s has not stopped within %v", kinds.TaskName(writers[0]), patience).
				WithHint("check its node, and that the cluster's controllers are turned on")
		case <-source.relay.Context().Done():
			return source.errLost()
		}
		writers = copies.NewGuard(o.Root()).Mounting(v.NodeID, v.Name, true)
	}
	return nil
}

// checkUndisturbed fails if something may have written to a source while it was packed.
func (o *operation) checkUndisturbed(ctx context.Context, source *mounted, live bool) error {
	if live {
		return nil
	}
	for _, v := range source.volumes {
		if err := source.host.awaitQuiet(ctx, v.Name, source, true); err != nil {
			return err
		}
	}
	if err := o.hold.renew(ctx); err != nil {
		return err
	}
	return context.Cause(ctx) // its end has released the hold, which then has nothing to renew
}

// tailBytes is more than the trailer of an archive with its padding.
const tailBytes = 16 << 10

// withheld passes on the end of an archive only after confirm has succeeded. The file of a save that has failed then cannot be loaded.
type withheld struct {
	from    io.Reader
	confirm func() error

	buffer []byte
	ready  []byte // the part of buffer that was read, and not passed on yet
	end    error
}

// Read implements io.Reader.
func (w *withheld) Read(out []byte) (int, error) {
	if w.buffer == nil {
		w.buffer = make([]byte, copyBuffer)
	}
	if len(w.ready) <= tailBytes && w.end == nil {
		w.refill()
	}

	switch {
	case w.end == nil:
		out = out[:min(len(out), len(w.ready)-tailBytes)]
	case w.end != io.EOF || len(w.ready) == 0: //nolint:errorlint // a wrapped EOF is a failure
		return 0, w.end
	}
	n := copy(out, w.ready)
	w.ready = w.ready[n:]
	return n, nil
}

// refill reads until the buffer is full, or the archive has ended.
func (w *withheld) refill() {
	n := copy(w.buffer, w.ready)
	for n < len(w.buffer) && w.end == nil {
		var more int
		more, w.end = w.from.Read(w.buffer[n:])
		n += more
	}
	w.ready = w.buffer[:n]

	if w.end == io.EOF { //nolint:errorlint // a wrapped EOF is a failure
		if err := w.confirm(); err != nil {
			w.end = err
		}
	}
}
