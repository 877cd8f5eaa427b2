package listen

import (
	"cmp"
	"net"
	"sync"
	"time"

	"google.golang.org/grpc/credentials"

	"holdfast/internal/ca"
	"holdfast/internal/manager/member/rawio"
	"holdfast/internal/wire/tlsbatch"
)

// How long a connection stays open after its calls are refused, so that those under way get their answer. Managers and manager engines
// must soon connect again, with their new certificate.
const (
	lastWords         = time.Second
	managersLastWords = 100 * time.Millisecond
)

// Connections knows the open connections that were made with a certificate, and closes those whose certificate is no longer accepted.
// That also ends streams on which nothing is sent, and what is passed on to a Docker Engine.
type Connections struct {
	mu    sync.Mutex
	check func(ca.Identity, ca.Proof) error // nil until the first Sweep
	open  map[*trackedConn]struct{}
}

// trackedConn is the connection below TLS.
type trackedConn struct {
	*tlsbatch.Socket
	all     *Connections
	who     ca.Identity
	proof   ca.Proof
	manager *dismissibleConn // nil, unless a manager or a manager engine makes gRPC calls on it
	closeAt time.Time        // set when a sweep first finds it refused
}

// refuse schedules the closing of the connection. Managers and manager engines first get GOAWAY, so that their next calls use a new
// connection. Without it, a call that the closing interrupts would fail the user's command.
func (t *trackedConn) refuse() {
	t.closeAt = time.Now().Add(lastWords)
	if t.who.Role == ca.Manager {
		t.closeAt = time.Now().Add(managersLastWords)
	}

	if t.manager != nil {
		go t.manager.dismiss() // ends at the latest when the connection is closed
	}
}

// Close implements net.Conn.
func (t *trackedConn) Close() error {
	t.all.mu.Lock()
	delete(t.all.open, t)
	t.all.mu.Unlock()
	return t.Conn.Close()
}

// Track returns a server's credentials whose connections are tracked.
func (c *Connections) Track(creds credentials.TransportCredentials) credentials.TransportCredentials {
	return tracking{creds, c}
}

type tracking struct {
	credentials.TransportCredentials
	all *Connections
}

// Clone implements credentials.TransportCredentials.
func (t tracking) Clone() credentials.TransportCredentials { return t }

// ServerHandshake implements credentials.TransportCredentials.
func (t tracking) ServerHandshake(raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	conn := &trackedConn{Socket: tlsbatch.Wrap(rawio.Wrap(raw)), all: t.all}
	secured, info, err := t.TransportCredentials.ServerHandshake(conn)
	if tls, _ := info.(credentials.TLSInfo); err == nil && len(tls.State.VerifiedChains) > 0 {
		chain := tls.State.VerifiedChains[0]
		if who, err := ca.IdentityOf(chain[0]); err == nil { // else every call is refused
			conn.who, conn.proof = who, ca.ProofOf(chain)
			if _, isHTTP := t.TransportCredentials.(https); who.Role == ca.Manager && !isHTTP {
				conn.manager = &dismissibleConn{Conn: secured}
				secured = conn.manager
			}
			t.all.add(conn)
		}
	}
	return secured, info, err
}

// add tracks a connection, unless it is refused from the start. Then its owner must learn why, and a removed engine is told to stop its
// containers.
func (c *Connections) add(conn *trackedConn) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.check != nil && c.check(conn.who, conn.proof) != nil {
		return
	}
	if c.open == nil {
		c.open = map[*trackedConn]struct{}{}
	}
	c.open[conn] = struct{}{}
}

// Sweep closes the connections for which check fails, and returns its errors. If some are not due yet, it says when to call it again.
func (c *Connections) Sweep(check func(ca.Identity, ca.Proof) error) (reasons []error, again time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.check = check
	for conn := range c.open {
		err := check(conn.who, conn.proof)
		if err != nil && conn.closeAt.IsZero() {
			conn.refuse()
		}
		switch left := time.Until(conn.closeAt); {
		case err == nil:
		case left > 0:
			again = min(cmp.Or(again, left), left)
		default:
			reasons = append(reasons, err)
			delete(c.open, conn)
			conn.Conn.Close() //nolint:errcheck,gosec // its server notices, and cleans up
		}
	}
	return reasons, again
}
