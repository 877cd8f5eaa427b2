package manager

import (
	"context"
	"log/slog"
	"strings"

	"google.golang.org/grpc"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/wire"
	"holdfast/manager/call"
	"holdfast/manager/support"
)

func (m *Manager) newSupport() *support.Server {
	return support.New(support.Config{
		RaftID: m.node.Identity().RaftID, Log: m.log, Store: m.store, Metrics: m.metrics, WaitFor: m.node.WaitFor,
		Connect: func(raftID uint64) (grpc.ClientConnInterface, error) { return m.proxy.ConnTo(m.transport.Addr(raftID)) },
	})
}

// traceForwarded returns a function that logs the writes of a call that goes on to the leader.
func (m *Manager) traceForwarded() func(ctx context.Context, method, id string, request any) {
	known := methods()
	line := func(method, id string) {
		if _, err := wire.ParseRequestID(id); err == nil && known[method].Class == call.Writing { // the leader refuses other IDs
			m.cfg.Logger.Debug("forwards a write", "request", id, "method", strings.TrimPrefix(method, "/"), "leader", m.leaderAddr())
		}
	}
	return func(ctx context.Context, method, id string, request any) {
		if !m.log.Enabled(ctx, slog.LevelDebug) {
			return
		}
		line(method, id)
		if together, ok := request.(*holdfast.SendRequest); ok {
			for _, w := range together.Writes {
				line(w.Method, w.RequestID)
			}
		}
	}
}

// handled logs a call that this manager has handled. Of an error it logs only the code, since the text may quote the request.
func (m *Manager) handled(e call.Event) {
	m.audit(e)
	if (e.Request != "" || e.Revision != 0) && m.log.Enabled(context.Background(), slog.LevelDebug) {
		m.cfg.Logger.Debug("handled a write", "request", e.Request, "method", strings.TrimPrefix(e.Method, "/"), "who", e.Caller.String(),
			"outcome", errkind.Status(e.Err).Code().String(), "revision", e.Revision)
	}
}
