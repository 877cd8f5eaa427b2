package socket

import (
	"context"
	"net"

	"google.golang.org/grpc/test/bufconn"
)

// Inner is a listener that only this process can connect to. A server with the credentials of the control socket can serve it, too.
type Inner struct{ *bufconn.Listener }

// ListenInner returns such a listener.
func ListenInner() Inner {
	const buffer = 256 << 10
	return Inner{bufconn.Listen(buffer)}
}

// Connect connects to the listener, whatever the address is.
func (l Inner) Connect(ctx context.Context, _ string) (net.Conn, error) { return l.DialContext(ctx) }

// Accept implements net.Listener.
func (l Inner) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return innerConn{conn}, nil
}

type innerConn struct{ net.Conn }
