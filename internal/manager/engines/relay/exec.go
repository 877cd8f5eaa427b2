package relay

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"

	"holdfast/internal/manager/engines/relay/spool"
	"holdfast/internal/manager/engines/relay/tunnel"
)

// AttachedExec returns the ID of the exec that a request starts and attaches to, or "" for any other request. The output of such an exec
// must pass through a spool.
func AttachedExec(request *http.Request) string {
	rest, isExec := strings.CutPrefix(request.URL.Path, "/exec/")
	execID, isStart := strings.CutSuffix(rest, "/start")
	if !isExec || !isStart || request.Header.Get("Upgrade") == "" {
		return ""
	}
	return execID
}

// startExec sends the request that starts an exec on a connection of its own, for which the relay keeps a spool.
func (r *Relay) startExec(request *http.Request, execID string) (*http.Response, error) {
	transport := r.transport.Clone()
	transport.DisableKeepAlives = true
	transport.DialContext = func(ctx context.Context, _, _ string) (net.Conn, error) {
		conn, err := r.Dial(ctx)
		if err != nil {
			return nil, err
		}
		if _, err := conn.Write(tunnel.ExecPreface(execID)); err != nil {
			return nil, errors.Join(err, conn.Close())
		}
		return execConn{conn, spool.Decode(conn)}, nil
	}
	return transport.RoundTrip(request)
}

// execConn is the manager's end of such a connection.
type execConn struct {
	net.Conn
	output io.Reader
}

// Read implements io.Reader.
func (c execConn) Read(buffer []byte) (int, error) { return c.output.Read(buffer) }

// CloseWrite ends the command's input.
func (c execConn) CloseWrite() error {
	if conn, ok := c.Conn.(interface{ CloseWrite() error }); ok {
		return conn.CloseWrite()
	}
	return errors.ErrUnsupported
}
