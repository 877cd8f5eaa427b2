package relay

import (
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"sync"
	"time"

	"google.golang.org/grpc/credentials"

	"holdfast/internal/manager/engines/relay/tunnel"
)

// Door takes the connections of relays away from a manager's gRPC port. Its zero value is ready to use.
type Door struct {
	mu sync.Mutex
	// The secrets are hashed, so that the time of a lookup reveals nothing about them.
	expected map[[sha256.Size]byte]expected
}

// expected says where the connections go that show a secret.
type expected struct {
	arrivals  chan<- net.Conn
	singleUse bool
}

// expect returns a new secret. Connections that show it are sent to arrivals, or closed if that is full, until forget is called.
func (d *Door) expect(arrivals chan<- net.Conn, singleUse bool) (secret tunnel.Secret, forget func()) {
	rand.Read(secret[:])
	hash := sha256.Sum256(secret[:])
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.expected == nil {
		d.expected = map[[sha256.Size]byte]expected{}
	}
	d.expected[hash] = expected{arrivals, singleUse}
	return secret, func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		delete(d.expected, hash)
	}
}

// admit reads the secret of a connection, and passes the connection on.
func (d *Door) admit(conn net.Conn) error {
	var secret tunnel.Secret
	if _, err := io.ReadFull(conn, secret[:]); err != nil {
		return err
	}
	if err := conn.SetDeadline(time.Time{}); err != nil {
		return err
	}
	hash := sha256.Sum256(secret[:])
	d.mu.Lock()
	defer d.mu.Unlock()
	e, ok := d.expected[hash]
	if !ok {
		return errors.New("the relay's ticket is unknown, or was already used")
	}
	if e.singleUse {
		delete(d.expected, hash)
	}
	select {
	case e.arrivals <- conn:
		return nil
	default:
		return errors.New("the relay has opened too many connections")
	}
}

// Credentials returns a server's credentials that keep the connections of relays from gRPC. creds must offer tunnel.Protocol. Showing the
// ticket is part of the handshake, so the server's limits on the number and the duration of handshakes apply to it.
func (d *Door) Credentials(creds credentials.TransportCredentials) credentials.TransportCredentials {
	return doorCredentials{creds, d}
}

type doorCredentials struct {
	credentials.TransportCredentials
	door *Door
}

// Clone implements credentials.TransportCredentials.
func (c doorCredentials) Clone() credentials.TransportCredentials { return c }

// ServerHandshake implements credentials.TransportCredentials.
func (c doorCredentials) ServerHandshake(raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	conn, info, err := c.TransportCredentials.ServerHandshake(raw)
	secured, ok := conn.(*tls.Conn)
	if err != nil || !ok || secured.ConnectionState().NegotiatedProtocol != tunnel.Protocol {
		return conn, info, err
	}
	if err := c.door.admit(tunnel.Conn{Conn: secured}); err != nil {
		return nil, nil, errors.Join(err, conn.Close())
	}
	return nil, nil, credentials.ErrConnDispatched
}
