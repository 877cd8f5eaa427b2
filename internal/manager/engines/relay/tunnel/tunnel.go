// Package tunnel is the relay's side of the connection between a manager and the socket of an engine.
//
// The relay dials the manager's usual port with TLS and the ALPN name Protocol, and sends its ticket. The manager answers with a key. This
// first connection then carries only the manager's orders, one byte each. For each order to Connect, the relay opens another connection,
// sends the key, and joins that connection to the engine's socket. The relay ends when its first connection ends.
//
// The package must import little, because its program is sent to the node for every relay.
package tunnel

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"time"

	"holdfast/internal/manager/engines/relay/spool"
)

// Protocol is the ALPN name of a relay's connections.
const Protocol = "holdfast-relay"

// Secret is a ticket or a key.
type Secret [32]byte

// The orders of a manager.
const (
	Ping    byte = iota // the manager is still there
	Connect             // open a connection to the engine
)

const (
	// PingInterval is the longest time between two orders.
	PingInterval = 10 * time.Second
	silence      = 3 * PingInterval
	dialTimeout  = 10 * time.Second
)

// The names of the files in the relay's directory.
const (
	ProgramFile = "relay"
	TicketFile  = "ticket"
	RootFile    = "root.pem"
	SocketFile  = "docker.sock"
)

// A relay that cannot connect exits with one of these codes, from which the manager derives its error message.
const (
	ExitDenied      = 10 // it may not use the engine's socket
	ExitNoEngine    = 11 // no engine listens at the socket
	ExitUnreachable = 12 // it cannot reach the manager
)

// Tunnel is the configuration of a relay.
type Tunnel struct {
	Ticket   Secret
	Managers []string // the IP:PORT addresses of one manager
	TLS      *tls.Config
	Socket   string // the path of the engine's socket
	// Serve, if set, gets the connections instead of the engine.
	Serve func(Conn)

	spools *spool.Pool
}

// Run serves a manager until it closes the connection or falls silent. It returns the relay's exit code, and the reason if that is not 0.
func (t Tunnel) Run() (int, error) {
	if code, err := t.probe(); err != nil {
		return code, err
	}
	orders, key, err := t.enter()
	if err != nil {
		return ExitUnreachable, err
	}
	defer orders.Close()
	t.spools = &spool.Pool{}
	for order := make([]byte, 1); orders.SetReadDeadline(time.Now().Add(silence)) == nil; {
		if _, err := io.ReadFull(orders, order); err != nil {
			break
		}
		if order[0] == Connect {
			go t.join(orders.RemoteAddr().String(), key)
		}
	}
	return 0, nil
}

// probe fails with an exit code if the relay needs the engine's socket, and cannot use it.
func (t Tunnel) probe() (int, error) {
	if t.Serve != nil {
		return 0, nil
	}
	probe, err := net.Dial("unix", t.Socket)
	if errors.Is(err, fs.ErrPermission) {
		return ExitDenied, err
	}
	if err != nil {
		return ExitNoEngine, err
	}
	probe.Close() //nolint:errcheck,gosec // nothing was written
	return 0, nil
}

// enter exchanges the ticket for the key, at the first address that answers.
func (t Tunnel) enter() (orders *tls.Conn, key Secret, err error) {
	err = errors.New("the manager has no address")
	for _, addr := range t.Managers {
		if orders, err = t.dial(addr, t.Ticket); err == nil {
			break
		}
	}
	if err != nil {
		return nil, key, err
	}
	if err = orders.SetReadDeadline(time.Now().Add(dialTimeout)); err == nil {
		_, err = io.ReadFull(orders, key[:])
	}
	if err != nil {
		return nil, key, errors.Join(fmt.Errorf("the manager did not accept the ticket: %w", err), orders.Close())
	}
	return orders, key, nil
}

func (t Tunnel) dial(addr string, secret Secret) (*tls.Conn, error) {
	config := t.TLS.Clone()
	config.NextProtos = []string{Protocol}
	conn, err := dialBatching(addr, config)
	if err != nil {
		return nil, err
	}
	if _, err := conn.Write(secret[:]); err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return conn, nil
}

// join copies data between a new connection to the manager and a new connection to the engine. It reports no errors: the manager sees
// that the connection ends or never arrives.
func (t Tunnel) join(addr string, key Secret) {
	manager, err := t.dial(addr, key)
	if err != nil {
		return
	}
	defer manager.Close()
	if t.Serve != nil {
		t.Serve(Conn{manager})
		return
	}
	engine, err := t.dialEngine(manager)
	if err != nil {
		return
	}
	defer engine.Close()
	sent := make(chan struct{})
	go func() {
		defer close(sent)
		// The end of the input is passed on by itself, because a command's output continues after it.
		if err := pass(engine, Conn{manager}); err == nil {
			engine.CloseWrite() //nolint:errcheck,gosec // see above
		}
		io.Copy(io.Discard, manager) //nolint:errcheck,gosec // unread data would reset the connection, and discard the engine's answer
	}()
	pass(Conn{manager}, engine) //nolint:errcheck,gosec // see above
	Conn{manager}.CloseWrite()  //nolint:errcheck,gosec // see above
	<-sent
}

// Conn is a connection between a relay and a manager.
type Conn struct{ *tls.Conn }

// CloseWrite ends one direction of the connection below TLS. TLS itself gives up after five seconds if the other side is not reading, and
// the end of a command's input would then never arrive.
func (c Conn) CloseWrite() error {
	if below, ok := c.NetConn().(interface{ CloseWrite() error }); ok {
		return below.CloseWrite()
	}
	return c.Conn.CloseWrite()
}
