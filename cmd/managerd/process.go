package main

import (
	"context"
	"io"
	"log/slog"
	"os"
	"runtime/debug"
	"sync/atomic"

	"github.com/sirupsen/logrus"
	etcdraft "go.etcd.io/raft/v3"
	"golang.org/x/sys/unix"

	"holdfast/manager/state/raft"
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
