package manager

import (
	"errors"
	"net"
	"net/http"
	"time"

	"holdfast/errkind"
	"holdfast/manager/metrics"
	"holdfast/manager/receive"
	"holdfast/manager/watchapi"
)

// serveMetrics serves the metrics and the health checks, from now until close: a manager that starts, or is locked, answers too.
func (m *Manager) serveMetrics() error {
	const headers = 5 * time.Second // an idle client must not keep a connection
	if m.cfg.Metrics == "" {
		return nil
	}
	host, port, err := net.SplitHostPort(m.cfg.Metrics)
	if err != nil {
		return checkAddress("--listen-metrics", m.cfg.Metrics)
	}
	if host == "" {
		host = "127.0.0.1"
	}
	l, err := net.Listen("tcp", net.JoinHostPort(host, port))
	if err != nil {
		return errkind.Field("--listen-metrics", "%v", err)
	}
	server := &http.Server{Handler: m.metrics.Handler(), ReadHeaderTimeout: headers}
	m.cfg.Logger.Info("serves metrics and health checks", "addr", l.Addr().String())
	ended := make(chan struct{})
	m.stopHTTP = func() error {
		err := server.Close()
		<-ended // if Serve had not begun yet, only it closes the listener
		return err
	}
	go func() {
		defer close(ended)
		if err := server.Serve(l); !errors.Is(err, http.ErrServerClosed) {
			m.cfg.Logger.Error("metrics are no longer served", "err", err)
		}
	}()
	return nil
}

// sources returns what the metrics are read from.
func (m *Manager) sources(watches *watchapi.Server) metrics.Sources {
	s := metrics.Sources{
		Store: m.store, Node: m.node, ClusterID: m.node.Identity().ClusterID, Certificate: m.keys.Valid, Clock: m.cfg.clock,
		StateDir: m.cfg.StateDir, Watches: watches.Open,
	}
	if m.cfg.Backups != nil {
		s.LastBackup = m.cfg.Backups.Last
	}
	return s
}

// receiver returns a receiver whose refusals are counted.
func (m *Manager) receiver(l receive.Limits) *receive.Receiver {
	l.TooLarge, l.NoMemory = m.metrics.Counter(metrics.RequestSize), m.metrics.Counter(metrics.RequestMemory)
	return receive.New(l)
}
