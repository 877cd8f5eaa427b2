package support

import (
	"context"
	"log/slog"

	"holdfast/manager/state/store"
)

// Trace logs each request that this manager has applied while the level is debug, until ctx ends. It reads the change log, since
// applying may do no I/O. At other levels it sleeps, and no commit wakes it.
func (s *Server) Trace(ctx context.Context) error {
	var at uint64
	for ctx.Err() == nil {
		if !s.logger.Enabled(ctx, slog.LevelDebug) {
			select {
			case <-s.changed:
			case <-ctx.Done():
			}
			continue
		}
		at = s.traceAfter(max(at, s.from.Load()))
		if s.cfg.WaitFor(ctx, func() bool { return s.cfg.Store.Applied().Revision > at }) != nil {
			break // this manager stops, and raft reports why
		}
	}
	return nil
}

// traceAfter logs some of the revisions after one, and returns the last of them.
func (s *Server) traceAfter(revision uint64) uint64 {
	const batch = 64
	entries, last, err := s.cfg.Store.Entries(revision, make([]store.Entry, 0, batch))
	if err != nil { // a snapshot or a compaction came first
		last = s.cfg.Store.Applied().Revision
		s.logger.Debug("applied writes that cannot be listed", "after", revision, "revision", last, "err", err)
	}
	for _, e := range entries {
		if id := e.Request().ID; id != "" {
			s.logger.Debug("applied a write", "request", id, "revision", e.Revision())
		}
	}
	return last
}
