package manager

import (
	"context"
	"crypto/tls"
	"sync"

	"google.golang.org/grpc/credentials"

	"holdfast/internal/ca"
	"holdfast/internal/manager/handlers/httpapi"
	"holdfast/internal/manager/member/listen"
	"holdfast/internal/manager/member/metrics"
	"holdfast/internal/manager/member/peers"
	"holdfast/manager/state/store"
)

const httpFlag = "--listen-http-api"

// serveHTTP serves the HTTP API, if it is turned on. Until the manager runs, clients are told to try again.
func (m *Manager) serveHTTP(context.Context, *peers.Self) error {
	if len(m.cfg.HTTP.Listen) == 0 {
		return nil
	}
	server, err := httpapi.New(httpapi.Config{
		Dial: m.listeners.Inner.Connect, Local: m.localState, Logger: m.cfg.Logger,
		Audit: m.audit.Record, Full: m.metrics.Counter(metrics.HTTPRequests),
		Outdated: func(who ca.Identity, p ca.Proof) error { return m.runs.Load().CheckProof(who, p) }, // a handshake needs the member
	})
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(context.Background())
	var serving sync.WaitGroup
	m.onClose(func() error {
		cancel()
		serving.Wait()
		return server.Close()
	})
	users := listen.Users{
		Flag: httpFlag, Group: m.cfg.HTTP.Group,
		TLS:   func(hello *tls.ClientHelloInfo) (*tls.Config, error) { return m.runs.Load().TLSForUsers(hello) },
		Guard: func(creds credentials.TransportCredentials) credentials.TransportCredentials { return m.guard(creds) },
	}
	for _, addr := range m.cfg.HTTP.Listen {
		l, err := users.Listen(addr)
		if err != nil {
			return err
		}
		m.cfg.Logger.Info("serving the HTTP API", "addr", addr)
		serving.Go(func() {
			if err := server.Serve(ctx, l); err != nil {
				m.cfg.Logger.Error("stopped serving the HTTP API", "addr", addr, "err", err)
			}
		})
	}
	return nil
}

// localState returns what this manager has applied, or nil while it starts.
func (m *Manager) localState() store.ReadTx {
	if member := m.runs.Load(); member != nil && member.Loaded() {
		return member.Store.Root()
	}
	return nil
}
