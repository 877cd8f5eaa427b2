// Package support serves the Support service: the level of a manager's log, and reports about the manager. None of it is
// replicated, so it works without a leader. All methods may be called from any goroutine.
//
//	log := support.NewLog(handler) // for all that the manager logs
//	s := support.New(support.Config{Log: log, ...})
//	holdfast.RegisterSupportServer(grpcServer, s)
//	go s.Trace(ctx)
package support

import (
	"context"
	"io"
	"log/slog"
	"strconv"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/server/call"
	"holdfast/internal/model/errcode"
	"holdfast/internal/wire"
	"holdfast/internal/wire/diagnosis"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// How long another manager may take to answer. One whose raft node hangs needs some seconds to find that out for its report.
const (
	levelPatience  = 5 * time.Second
	reportPatience = 12 * time.Second
)

// Config configures a Server. All fields are required.
type Config struct {
	RaftID uint64
	Log    *Log
	Store  interface {
		Applied() state.Applied
		Entries(after uint64, buffer []store.Entry) ([]store.Entry, uint64, error)
	}
	Metrics interface {
		WriteMetrics(w io.Writer) error
		WriteChecks(ctx context.Context, w io.Writer) error
	}
	// WaitFor blocks until ok returns true, which it calls whenever something was applied. It fails when this manager stops.
	WaitFor func(ctx context.Context, ok func() bool) error
	// Connect returns the connection to another member.
	Connect func(raftID uint64) (grpc.ClientConnInterface, error)
}

// Server implements holdfast.SupportServer.
type Server struct {
	holdfast.UnimplementedSupportServer
	cfg     Config
	logger  *slog.Logger
	changed chan struct{} // wakes Trace after the level has changed
	from    atomic.Uint64 // revision at which the level became debug
}

// New returns a server.
func New(cfg Config) *Server {
	s := &Server{cfg: cfg, logger: slog.New(cfg.Log), changed: make(chan struct{}, 1)}
	s.from.Store(cfg.Store.Applied().Revision)
	return s
}

// LogLevel implements holdfast.SupportServer.
func (s *Server) LogLevel(ctx context.Context, r *holdfast.LogLevelRequest) (*holdfast.LogLevelResponse, error) {
	level, err := diagnosis.ParseLevel(r.Level)
	if r.Level != "" && err != nil {
		return nil, err
	}
	if s.isOther(r.RaftID) {
		reply := &holdfast.LogLevelResponse{}
		return reply, s.relay(ctx, r.RaftID, levelPatience, holdfast.Support_LogLevel_FullMethodName, r, reply)
	}
	if r.Level != "" {
		s.setLevel(ctx, level)
	}
	return &holdfast.LogLevelResponse{Level: s.cfg.Log.levelName(ctx)}, nil
}

func (s *Server) setLevel(ctx context.Context, level slog.Level) {
	if !s.logger.Enabled(ctx, slog.LevelDebug) {
		s.from.Store(s.cfg.Store.Applied().Revision)
	}
	// Pass through a level that shows the change: it explains why the log is silent afterwards.
	s.cfg.Log.level.Store(new(min(level, slog.LevelInfo)))
	s.logger.Info("changed the log level", "to", level, "by", call.CallerFrom(ctx).String())
	s.cfg.Log.level.Store(&level)
	select {
	case s.changed <- struct{}{}:
	default:
	}
}

func (s *Server) isOther(raftID uint64) bool { return raftID != 0 && raftID != s.cfg.RaftID }

// relay passes a call on to another member. Its errors are of kinds that clients do not retry: a lost member must not hold them up.
func (s *Server) relay(ctx context.Context, raftID uint64, patience time.Duration, method string, request, reply any) error {
	if wire.Incoming(ctx, wire.Forwarded) != "" {
		self, _ := s.cfg.Store.Applied().Peer(s.cfg.RaftID)
		return errkind.New(errkind.Refused, "the request reached the manager %s, "+
			"because that manager now has the address of the requested one", self.Hostname)
	}
	peer, ok := s.cfg.Store.Applied().Peer(raftID)
	if !ok {
		return errcode.NotFound.New().On("member", strconv.FormatUint(raftID, 10)).WithHint("ctl member ls shows the members")
	}
	ctx, cancel := context.WithTimeout(call.OnBehalf(ctx, strconv.FormatUint(s.cfg.RaftID, 10)), patience)
	defer cancel()
	conn, err := s.cfg.Connect(raftID)
	if err == nil {
		err = conn.Invoke(ctx, method, request, reply)
	}
	if err == nil {
		return nil
	}
	return errkind.New(errkind.Refused, "cannot be reached: %v", errkind.FromStatus(err)).On("member", peer.Hostname).
		WithHint("check that managerd is running at %s, or run ctl on that machine", peer.Addr)
}
