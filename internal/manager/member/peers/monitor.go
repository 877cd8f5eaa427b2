package peers

import (
	"context"
	"sync"
	"time"

	"google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"

	"holdfast/api"
	"holdfast/api/holdfast"
)

const (
	// leaderlessInterval is how often a manager without a leader checks why there is none. Most elections take less.
	leaderlessInterval = time.Second
	// leaderlessRepeat is how often the same reason is logged again.
	leaderlessRepeat = time.Minute
	// probeInterval is how often a follower asks the leader how far the log is committed. Heartbeats do not say that.
	probeInterval = 2 * time.Second
)

// Monitor logs elections and managers that are lost or back, and updates the health service, until ctx ends.
func (m *Member) Monitor(ctx context.Context) error {
	w := clusterMonitor{m: m, unreachable: map[uint64]bool{}, since: m.Clock()}
	var probing sync.WaitGroup
	defer probing.Wait()
	probing.Go(func() { m.probe(ctx) })
	for {
		changed := m.Node.Changed()
		if lead := m.Node.Leader(); lead != w.leader {
			w.leader = lead
			w.leaderChanged()
		}
		if isBehind := m.Node.Behind(); isBehind != w.isBehind {
			w.isBehind = isBehind
			w.lagChanged()
		}
		w.check(ctx)
		var again <-chan time.Time
		if w.leader == 0 {
			again = time.After(leaderlessInterval)
		}
		select {
		case <-changed:
		case <-again:
		case <-ctx.Done():
			return nil
		}
	}
}

// probe lets a follower find out that it is behind even if all its clients only watch, until ctx ends.
func (m *Member) probe(ctx context.Context) {
	for {
		select {
		case <-time.After(probeInterval):
		case <-ctx.Done():
			return
		}
		if !m.Node.Leading() {
			m.Node.ReadIndex(ctx) //nolint:errcheck,gosec // Node.Behind has the result
		}
	}
}

// clusterMonitor holds what monitor has logged last.
type clusterMonitor struct {
	m           *Member
	leader      uint64 // raft ID of the leader, or 0
	isBehind    bool
	unreachable map[uint64]bool // raft IDs of the managers that cannot be reached

	since    time.Time // when the leader changed last
	reason   string    // the reason, logged last, for which there is no leader
	loggedAt time.Time // when it was logged
}

// leaderChanged logs the new leader and updates the health service.
func (w *clusterMonitor) leaderChanged() {
	w.m.Health.set(w.leader != 0 && !w.isBehind)
	w.reason, w.since = "", w.m.Clock()
	if w.leader == 0 {
		return // check logs the reason
	}
	peer, _ := w.m.Store.Applied().Peer(w.leader)
	w.m.Logger.Info("leader elected", "leader", peer.Hostname, "raft", w.leader, "self", w.m.Node.Leading())
}

// lagChanged logs that this manager is behind or has caught up, and updates the health service.
func (w *clusterMonitor) lagChanged() {
	w.m.Health.set(w.leader != 0 && !w.isBehind)
	w.m.Transport.ReportSoon()
	if w.isBehind {
		w.m.Logger.Warn("this manager is behind the leader, and sends its clients to other managers until it has caught up")
	} else {
		w.m.Logger.Info("this manager has caught up with the leader")
	}
}

// check logs which managers were lost or are back, which only the leader knows, and why there is no leader.
func (w *clusterMonitor) check(ctx context.Context) {
	st, err := w.m.Node.Status(ctx)
	if err != nil {
		return // the node is stopping
	}
	if st.Leader == 0 {
		reason, now := w.m.Node.NoLeader().Error(), w.m.Clock()
		if now.Sub(w.since) >= leaderlessInterval && (reason != w.reason || now.Sub(w.loggedAt) >= leaderlessRepeat) {
			w.reason, w.loggedAt = reason, now
			w.m.Logger.Warn(reason)
		}
		return
	}
	if !st.Leading {
		clear(w.unreachable)
		return
	}
	for _, p := range w.m.Store.Applied().Peers {
		if p.Learner { // it is still joining, and may not answer yet
			continue
		}
		if unreachable := !st.Reachable(p.RaftID); unreachable != w.unreachable[p.RaftID] {
			w.unreachable[p.RaftID] = unreachable
			w.logReachability(p, unreachable)
		}
	}
}

func (w *clusterMonitor) logReachability(p holdfast.Peer, unreachable bool) {
	log := w.m.Logger.With("manager", p.Hostname, "addr", p.Addr, "raft", p.RaftID)
	if unreachable {
		log.Warn("manager unreachable")
	} else {
		log.Info("manager reachable again")
	}
}

// Health implements SwarmKit's and gRPC's health services. Its status is SERVING while this manager knows a
// leader.
type Health struct {
	api.UnimplementedHealthServer
	*health.Server
}

func newHealthServer() Health {
	h := Health{Server: health.NewServer()}
	h.set(false)
	return h
}

func (h Health) set(serves bool) {
	status := healthpb.HealthCheckResponse_NOT_SERVING
	if serves {
		status = healthpb.HealthCheckResponse_SERVING
	}
	h.SetServingStatus("", status)
}

// Check implements api.HealthServer.
func (h Health) Check(ctx context.Context, _ *api.HealthCheckRequest) (*api.HealthCheckResponse, error) {
	r, err := h.Server.Check(ctx, &healthpb.HealthCheckRequest{})
	if err != nil {
		return nil, err
	}
	return &api.HealthCheckResponse{Status: api.HealthCheckResponse_ServingStatus(r.Status)}, nil
}
