package localvolumes

import (
	"context"
	"io"
	"sync/atomic"
	"time"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/engines/containerapi"
)

const (
	progressInterval = time.Second
	// stallLimit is how long a copy may stand still while it keeps tasks from running.
	stallLimit = time.Minute
	// verifyLimit replaces it after the last byte, while the target writes its caches to the disk.
	verifyLimit = 10 * time.Minute
)

// meter follows the archive that an operation is copying.
type meter struct{ current atomic.Pointer[flow] }

// flow counts the bytes of an archive.
type flow struct {
	from       io.Reader
	volume     string
	total      int64
	holdsTasks bool

	bytes    atomic.Int64
	hasEnded atomic.Bool
}

// Read implements io.Reader.
func (f *flow) Read(buffer []byte) (int, error) {
	n, err := f.from.Read(buffer)
	f.bytes.Add(int64(n))
	if err != nil {
		f.hasEnded.Store(true)
	}
	return n, err
}

// follow reports a flow until done is called.
func (m *meter) follow(f *flow) (done func()) {
	m.current.Store(f)
	return func() { m.current.Store(nil) }
}

// watch sends the progress until ctx ends, and aborts a copy that keeps tasks waiting in vain.
func (m *meter) watch(ctx context.Context, caller containerapi.Caller, abort context.CancelCauseFunc) {
	// Sending blocks if the caller does not read, and that must not keep this loop from noticing it.
	updates := make(chan *holdfast.VolumeProgress)
	defer close(updates)
	go func() {
		for p := range updates {
			caller.Send(&holdfast.ContainerResponse{Progress: p}) //nolint:errcheck,gosec // the call ends with its caller
		}
	}()

	ticker := time.NewTicker(progressInterval)
	defer ticker.Stop()
	var last *holdfast.VolumeProgress
	for movedAt := time.Now(); ; {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		f := m.current.Load()
		if f == nil {
			continue
		}

		now := &holdfast.VolumeProgress{Volume: f.volume, Bytes: f.bytes.Load(), Total: f.total}
		if !now.Equal(last) {
			last, movedAt = now, time.Now()
		}
		if err := f.checkMoves(time.Since(movedAt)); err != nil {
			abort(err)
		}
		select {
		case updates <- now:
		default:
		}
	}
}

func (f *flow) checkMoves(stillFor time.Duration) error {
	limit := stallLimit
	if f.hasEnded.Load() {
		limit = verifyLimit
	}
	if !f.holdsTasks || stillFor < limit {
		return nil
	}
	return errkind.New(errkind.DeadlineReached, "the copy has made no progress for %v, and has let the tasks start again", limit).
		On("volume", f.volume).WithHint("check the nodes' disks, and the program that reads the archive, if there is one")
}
