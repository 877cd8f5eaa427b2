// Package rawio reads and writes TCP connections without waking the monitor thread of Go's runtime.
//
// That thread sleeps while a process is idle, and the first system call afterwards wakes it, in case the call blocks. It then polls every
// 20 µs. A manager that handles one write at a time becomes idle several times for each of them, so this costs it about a tenth of its
// processor time. Calls on a socket never block, so they can be made without telling the runtime. Waiting for the socket, deadlines and
// errors are left to package net.
package rawio

import (
	"context"
	"net"

	"google.golang.org/grpc/credentials"
)

// Client returns credentials that pass their connections through Wrap. A dialer must not do that, because gRPC sets TCP options only on a
// *net.TCPConn.
func Client(creds credentials.TransportCredentials) credentials.TransportCredentials {
	return client{creds}
}

type client struct {
	credentials.TransportCredentials
}

// ClientHandshake implements credentials.TransportCredentials.
func (c client) ClientHandshake(ctx context.Context, authority string, conn net.Conn) (net.Conn, credentials.AuthInfo, error) {
	return c.TransportCredentials.ClientHandshake(ctx, authority, Wrap(conn))
}

// Clone implements credentials.TransportCredentials.
func (c client) Clone() credentials.TransportCredentials {
	return client{c.TransportCredentials.Clone()}
}
