package peers

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"time"

	"github.com/cenkalti/backoff/v5"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/leader"
	"holdfast/internal/manager/server/access"
	"holdfast/internal/manager/server/call"
	"holdfast/internal/manager/server/proxy"
	"holdfast/internal/model/id"
	"holdfast/internal/wire"
)

// HandoverTimeout limits how long a leader tries to hand leadership over.
const HandoverTimeout = 3 * time.Second

// Lead runs the leader's tasks whenever this manager leads, until ctx ends. It asks for new ones in each term, and whenever the clock
// has stepped or has lost or regained trust, because their timers are then out of date.
func (m *Member) Lead(ctx context.Context, tasks func() []leader.Task) error {
	for m.waitLeading(ctx, true) {
		if m.Node.WaitFor(ctx, m.Loaded) != nil {
			return nil
		}
		term, end := context.WithCancel(ctx)
		m.checkClock()
		clockChanged := m.Clocks.Changed()
		var group sync.WaitGroup
		group.Go(func() {
			defer end()
			select {
			case <-clockChanged:
			case <-term.Done():
			}
		})
		group.Go(func() {
			defer end()
			m.waitLeading(term, false)
		})
		leader.RunPaced(term, m.Store, m.Logger, tasks()...)
		group.Wait()
	}
	return nil
}

// waitLeading waits until this manager is the leader, or until it is not, depending on leads. It returns false if ctx
// ended first. It may miss that leadership was lost and won back quickly; then the tasks continue, and miss no
// change.
func (m *Member) waitLeading(ctx context.Context, leads bool) bool {
	for {
		changed := m.Node.Changed()
		if m.Node.Leading() == leads {
			return ctx.Err() == nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return false
		}
	}
}

// HandOver lets another member lead.
func (m *Member) HandOver(ctx context.Context) {
	if err := m.Node.Transfer(ctx); err != nil {
		m.Logger.Warn("could not transfer leadership", "err", err)
	}
}

// StepDown hands leadership over because this manager does not work. Its heartbeats would keep the others from electing another leader.
func (m *Member) StepDown(ctx context.Context, reason error) {
	ctx, cancel := context.WithTimeout(ctx, HandoverTimeout)
	defer cancel()
	m.Logger.Error("this manager is stuck, and is stepping down as leader; restart it", "reason", reason)
	m.HandOver(ctx)
}

// leaderAddr returns the leader's address, or "" if it is unknown.
func (m *Member) leaderAddr() string {
	if lead := m.Node.Leader(); lead != m.RaftID {
		return m.Transport.Addr(lead)
	}
	return m.Addr()
}

func (m *Member) newProxy() *proxy.Proxy {
	return proxy.New(proxy.Config{
		Leader: m.leaderAddr, NoLeader: m.Node.NoLeader, WithLeader: m.Node.WithLeader, Sending: m.traceForwarded(),
		Dial: func(addr string) (proxy.Conn, error) { return m.dial(addr) }, Self: fmt.Sprint(m.RaftID), NodeID: m.NodeID,
		NewRequestID: func(seen uint64) string { return wire.FormatRequestID(max(seen, m.Store.Root().Revision()), id.New()) },
	})
}

// traceForwarded returns a function that logs the writes of a call that goes on to the leader.
func (m *Member) traceForwarded() func(ctx context.Context, method, id string, request any) {
	known := access.Methods()
	line := func(method, id string) {
		writes := known[method].Class == call.Writing || known[method].Class == call.WritingFirst
		if _, err := wire.ParseRequestID(id); err == nil && writes { // the leader refuses other IDs
			m.Logger.Debug("forwarding a write to the leader",
				"request", id, "method", strings.TrimPrefix(method, "/"), "leader", m.leaderAddr())
		}
	}
	return func(ctx context.Context, method, id string, request any) {
		if !m.Logger.Enabled(ctx, slog.LevelDebug) {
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

// WaitReady waits until this manager is a voter, there is a leader, and all that was committed by then is applied here. It has no time
// limit: without a quorum, a manager waits for the others.
func (m *Member) WaitReady(ctx context.Context) error {
	const pause = 200 * time.Millisecond
	isVoter := func() bool {
		self, member := m.Store.Applied().Peer(m.RaftID)
		return member && !self.Learner
	}
	if err := m.Node.WaitFor(ctx, isVoter); err != nil {
		return err
	}

	_, err := backoff.Retry(ctx, func() (any, error) {
		err := m.Node.ReadIndex(ctx)
		if !errkind.Is(err, errkind.NoLeader) {
			err = backoff.Permanent(err)
		}
		return nil, err
	}, backoff.WithBackOff(backoff.NewConstantBackOff(pause)), backoff.WithMaxElapsedTime(0))
	return err
}
