package engines

import (
	"context"
	"net"
	"sync"
	"time"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/wire/connection"
)

// leaveTimeout limits how long an engine that starts waits until all managers have answered whether they need its port.
const leaveTimeout = 2 * time.Second

// LeavePort implements holdfast.WorkersServer.
func (w *Workers) LeavePort(_ context.Context, r *holdfast.LeavePortRequest) (*holdfast.LeavePortResponse, error) {
	resp := &holdfast.LeavePortResponse{}
	if w.gossip == nil {
		return resp, nil
	}
	return resp, w.gossip.LeavePort(r.Addr)
}

// Gossip takes part in the engines' gossip, if this manager does, until ctx ends.
func (w *Workers) Gossip(ctx context.Context) error {
	if w.gossip == nil {
		return nil
	}
	return w.gossip.Run(ctx)
}

// freePort frees the port for gossip on the machine of an engine that starts, which may be that of any manager. The engine gets its keys
// afterwards, and then tries the port only once.
func (w *Workers) freePort(ctx context.Context, addr string) {
	r := &holdfast.LeavePortRequest{Addr: addr}
	var group sync.WaitGroup
	group.Go(func() {
		if _, err := w.LeavePort(ctx, r); err != nil {
			w.member.Logger.Warn("could not release the gossip port for a Docker Engine", "err", err)
		}
	})
	for _, peer := range w.member.Peers() {
		if peer == "" { // it has not been heard of yet
			continue
		}
		// A manager on another machine would take a loopback address for its own.
		if isLoopback(addr) && !sameMachine(peer, w.member.Addr()) {
			continue
		}
		group.Go(func() {
			err := w.askForPort(ctx, peer, r)
			if host, _, _ := net.SplitHostPort(peer); err != nil && host == addr {
				err = w.insist(ctx, peer, r)
			}
			if err != nil {
				w.member.Logger.Debug("could not ask a manager to release the gossip port", "manager", peer, "err", err)
			}
		})
	}
	group.Wait()
}

// insist asks the manager on an engine's own machine until it answers, or is gone. The kernel accepts connections for a process that is
// stopped or starved, and that process still has the port. The shared connection may be in its backoff, so each attempt makes a new one.
func (w *Workers) insist(ctx context.Context, peer string, r *holdfast.LeavePortRequest) error {
	for {
		try, cancel := context.WithTimeout(ctx, leaveTimeout)
		_, err := connection.Call[holdfast.LeavePortResponse](try, peer, w.member.Keys.Client(), holdfast.Workers_LeavePort_FullMethodName, r)
		deadline, _ := try.Deadline()
		isSilent := err != nil && !time.Now().Before(deadline)
		cancel()
		if !isSilent || !accepts(ctx, peer) {
			return err
		}
		w.member.Logger.Warn("an engine is waiting for the manager on its machine to release the gossip port", "manager", peer)
	}
}

// accepts reports whether a TCP connection to an address can be made.
func accepts(ctx context.Context, addr string) bool {
	conn, err := (&net.Dialer{Timeout: leaveTimeout}).DialContext(ctx, "tcp", addr)
	return err == nil && conn.Close() == nil
}

func isLoopback(host string) bool { return host == "localhost" || net.ParseIP(host).IsLoopback() }

// sameMachine reports whether a peer's HOST:PORT is on the machine of this manager's own.
func sameMachine(peer, own string) bool {
	peerHost, _, peerErr := net.SplitHostPort(peer)
	ownHost, _, ownErr := net.SplitHostPort(own)
	return peerErr == nil && ownErr == nil && (isLoopback(peerHost) || peerHost == ownHost)
}

func (w *Workers) askForPort(ctx context.Context, peer string, r *holdfast.LeavePortRequest) error {
	ctx, cancel := context.WithTimeout(ctx, leaveTimeout)
	defer cancel()
	conn, err := w.member.Proxy.ConnTo(peer)
	if err != nil {
		return err
	}
	_, err = holdfast.NewWorkersClient(conn).LeavePort(ctx, r)
	return errkind.FromStatus(err)
}
