package listen

import (
	"cmp"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"time"

	"holdfast/errkind"
)

// Metrics serves the metrics and the health checks at HOST:PORT, until stop is called. The default host is loopback.
func Metrics(addr string, handler http.Handler, logger *slog.Logger) (stop func() error, err error) {
	const headers = 5 * time.Second // an idle client must not keep a connection
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, CheckAddress("--listen-metrics", addr)
	}
	l, err := net.Listen("tcp", net.JoinHostPort(cmp.Or(host, "127.0.0.1"), port))
	if err != nil {
		return nil, errkind.Field("--listen-metrics", "cannot listen on %s: %v", addr, err)
	}
	server := &http.Server{Handler: handler, ReadHeaderTimeout: headers}
	logger.Info("serving metrics and health checks", "addr", l.Addr().String())
	var serving sync.WaitGroup
	serving.Go(func() {
		if err := server.Serve(l); !errors.Is(err, http.ErrServerClosed) {
			logger.Error("stopped serving metrics and health checks", "err", err)
		}
	})
	return func() error {
		defer serving.Wait() // if Serve had not begun yet, only it closes the listener
		return server.Close()
	}, nil
}
