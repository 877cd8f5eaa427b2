package main

import (
	"context"
	"io"
	"log/slog"
	"os"
	"runtime/debug"
	"runtime/metrics"
	"sync/atomic"
	"time"

	"github.com/sirupsen/logrus"
	etcdraft "go.etcd.io/raft/v3"
	"golang.org/x/sys/unix"

	"holdfast/manager/state/raft"
)

// Values for GOGC: how much the heap may grow over the live data, in percent, before the next collection.
const (
	// Data that is loaded at the start stays in memory. Frequent collections keep it close
	// together, so that garbage does not occupy pages for the lifetime of the process.
	gcLoading = 20
	// The garbage of a write is short-lived, so collecting it less often is worth the memory.
	gcServing = 400
	// With more than largeHeap of live data, gcLoading would take longer than the loading
	// itself, and gcServing could take more memory than there is.
	gcLarge   = 100
	largeHeap = 256 << 20
)

// tuneMemory configures the garbage collector for loading, until loaded is called, and then for
// serving, until ctx ends. It also sets a memory limit, half of the memory that this process may use;
// near that limit, collections become more frequent. GOGC and GOMEMLIMIT override the two settings.
func tuneMemory(ctx context.Context) (loaded func(), err error) {
	var serving atomic.Bool
	if os.Getenv("GOGC") == "" {
		go paceCollector(ctx, &serving)
	}
	if os.Getenv("GOMEMLIMIT") == "" {
		var info unix.Sysinfo_t
		if err := unix.Sysinfo(&info); err != nil {
			return nil, err
		}
		memory := info.Totalram * uint64(info.Unit)
		if limit, ok, err := cgroupMemory(os.DirFS("/")); err != nil {
			return nil, err
		} else if ok {
			memory = min(memory, limit)
		}
		var data unix.Rlimit
		if err := unix.Getrlimit(unix.RLIMIT_DATA, &data); err != nil {
			return nil, err
		}
		memory = min(memory, data.Cur)
		debug.SetMemoryLimit(int64(memory / 2)) //nolint:gosec // half of the memory fits
	}
	return func() { serving.Store(true) }, nil
}

// paceCollector adjusts the garbage collector to the size of the live data every second, until ctx ends.
func paceCollector(ctx context.Context, serving *atomic.Bool) {
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	ticker := time.NewTicker(time.Second)
	defer ticker.Stop()
	for was := 0; ; {
		metrics.Read(live)
		if now := gcPercent(live[0].Value.Uint64(), serving.Load()); now != was {
			debug.SetGCPercent(now)
			was = now
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
	}
}

// gcPercent returns the value of GOGC for a number of live bytes.
func gcPercent(live uint64, serving bool) int {
	switch {
	case live > largeHeap:
		return gcLarge
	case serving: // also limits the garbage to largeHeap bytes
		return int(min(gcServing, largeHeap*100/max(live, 1))) //nolint:gosec // small
	}
	return gcLoading
}

// ownLogs redirects the logs of libraries that have their own logger.
func ownLogs(log *slog.Logger) {
	etcdraft.SetLogger(raft.Logger(log))
	logrus.SetOutput(io.Discard)
	logrus.AddHook(logrusHook{log})
}

// logrusHook forwards the logs of docker/go-events, which uses logrus.
type logrusHook struct{ log *slog.Logger }

// Levels implements logrus.Hook.
func (h logrusHook) Levels() []logrus.Level { return logrus.AllLevels }

// Fire implements logrus.Hook.
func (h logrusHook) Fire(e *logrus.Entry) error {
	level := slog.LevelInfo
	switch {
	case e.Level <= logrus.ErrorLevel:
		level = slog.LevelError
	case e.Level == logrus.WarnLevel:
		level = slog.LevelWarn
	case e.Level >= logrus.DebugLevel:
		level = slog.LevelDebug
	}
	h.log.Log(context.Background(), level, e.Message)
	return nil
}
