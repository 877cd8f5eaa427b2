package dispatcher

import (
	"context"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/manager/state/store"
)

const (
	defaultPeriod = 5 * time.Second
	missedBeats   = 3 // heartbeats that a worker may miss before its session ends, and before it is called DOWN
)

// Period returns the time between two heartbeats of a worker.
func Period(c *api.Cluster) time.Duration {
	return periodOr(c.GetSpec().Dispatcher.HeartbeatPeriod, defaultPeriod)
}

func periodOr(period *types.Duration, fallback time.Duration) time.Duration {
	if d, err := types.DurationFromProto(period); err == nil && d > 0 {
		return d
	}
	return fallback
}

func (s *Server) period() time.Duration { return Period(s.cluster(s.cfg.Store.Root())) }

// beat is the last heartbeat of a session.
type beat struct {
	at     time.Time
	period time.Duration // that the worker was told
	stored bool          // its node has this period
}

// Heartbeat implements api.DispatcherServer.
func (s *Server) Heartbeat(ctx context.Context, r *api.HeartbeatRequest) (*api.HeartbeatResponse, error) {
	own, err := s.session(ctx, r.SessionID)
	if err != nil {
		return nil, err
	}
	period := s.period()
	own.silence.Reset(missedBeats * period)
	s.mu.Lock()
	defer s.mu.Unlock()
	own.beat = beat{at: time.Now(), period: period, stored: own.beat.stored && own.beat.period == period}
	s.reports.alive(own.node, period)

	next, isAwaited := own.confirmations.beat(own.beat.at, period)
	if isAwaited {
		s.reports.hurry()
	}
	return &api.HeartbeatResponse{Period: types.DurationProto(next)}, nil
}

// repeatBeats reports a worker's last heartbeat again, until the next one is due, if the leader might expect that one too early: the
// report of a new period may have been lost.
func (s *Server) repeatBeats() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.sessions) == 0 {
		return
	}
	root := s.cfg.Store.Root()
	for _, own := range s.sessions {
		b := &own.beat
		if b.stored || time.Since(b.at) >= b.period {
			continue
		}
		b.stored = periodOr(store.Nodes.Get(root, own.node).GetStatus().HeartbeatPeriod, 0) == b.period
		if !b.stored {
			s.reports.alive(own.node, b.period)
		}
	}
}
