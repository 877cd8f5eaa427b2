package manager

import (
	"context"
	"net"
	"sync"
	"time"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/manager/dispatcher"
)

// leaveTimeout limits how long an engine that starts waits until all managers have answered whether they need its port.
const leaveTimeout = 2 * time.Second

// workersServer is the Workers service.
type workersServer struct {
	*dispatcher.Leader
	m *Manager
}

// LeavePort implements holdfast.WorkersServer.
func (s workersServer) LeavePort(_ context.Context, r *holdfast.LeavePortRequest) (*holdfast.LeavePortResponse, error) {
	resp := &holdfast.LeavePortResponse{}
	if s.m.gossip == nil {
		return resp, nil
	}
	return resp, s.m.gossip.LeavePort(r.Addr)
}

// freePort frees the port for gossip on the machine of an engine that starts, which may be that of any manager.
func (m *Manager) freePort(ctx context.Context, addr string) {
	ctx, cancel := context.WithTimeout(ctx, leaveTimeout)
	defer cancel()
	r := &holdfast.LeavePortRequest{Addr: addr}
	var group sync.WaitGroup
	group.Go(func() {
		if _, err := (workersServer{m: m}).LeavePort(ctx, r); err != nil {
			m.cfg.Logger.Warn("could not free the port for the gossip of the Docker Engines", "err", err)
		}
	})
	for _, peer := range m.peers() {
		if peer == "" { // it has not been heard of yet
			continue
		}
		// A manager on another machine would take a loopback address for its own.
		if isLoopback(addr) && !sameMachine(peer, m.addr()) {
			continue
		}
		group.Go(func() {
			if err := m.askForPort(ctx, peer, r); err != nil {
				m.cfg.Logger.Debug("could not ask a manager to leave the port for gossip", "manager", peer, "err", err)
			}
		})
	}
	group.Wait()
}

func isLoopback(host string) bool { return host == "localhost" || net.ParseIP(host).IsLoopback() }

// sameMachine reports whether a peer's HOST:PORT is on the machine of this manager's own.
func sameMachine(peer, own string) bool {
	peerHost, _, peerErr := net.SplitHostPort(peer)
	ownHost, _, ownErr := net.SplitHostPort(own)
	return peerErr == nil && ownErr == nil && (isLoopback(peerHost) || peerHost == ownHost)
}

func (m *Manager) askForPort(ctx context.Context, peer string, r *holdfast.LeavePortRequest) error {
	conn, err := m.proxy.ConnTo(peer)
	if err != nil {
		return err
	}
	_, err = holdfast.NewWorkersClient(conn).LeavePort(ctx, r)
	return errkind.FromStatus(err)
}
