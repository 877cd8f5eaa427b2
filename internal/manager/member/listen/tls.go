package listen

import (
	"crypto/tls"
	"errors"
	"net"
	"sync"
	"time"

	"google.golang.org/grpc/credentials"
)

// acceptPause follows an error of Accept, which is mostly a lack of file descriptors.
const acceptPause = 50 * time.Millisecond

// HTTPS returns credentials whose connections are a *tls.Conn, as package http needs them. Only ServerHandshake may be used.
func HTTPS(config *tls.Config) credentials.TransportCredentials { return https{config: config} }

type https struct {
	credentials.TransportCredentials
	config *tls.Config
}

// ServerHandshake implements credentials.TransportCredentials.
func (h https) ServerHandshake(raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	conn := tls.Server(raw, h.config)
	err := conn.Handshake()
	if plain, ok := errors.AsType[tls.RecordHeaderError](err); ok && plain.Conn != nil { // docker knows this text of package http
		_, failed := raw.Write([]byte("HTTP/1.0 400 Bad Request\r\n\r\nClient sent an HTTP request to an HTTPS server.\n"))
		err = errors.Join(err, failed)
	}
	if err != nil {
		return nil, nil, err
	}
	return conn, credentials.TLSInfo{State: conn.ConnectionState()}, nil
}

// secured is a listener whose connections have finished their handshake.
type secured struct {
	net.Listener
	creds  credentials.TransportCredentials
	ready  chan net.Conn
	closed chan struct{}
	start  sync.Once
}

// Secured returns a listener that accepts what passes the handshake of creds. These must limit the number and the time of handshakes.
func Secured(l net.Listener, creds credentials.TransportCredentials) net.Listener {
	return &secured{Listener: l, creds: creds, ready: make(chan net.Conn), closed: make(chan struct{})}
}

// Accept implements net.Listener.
func (s *secured) Accept() (net.Conn, error) {
	s.start.Do(func() { go s.acceptAll() })
	select {
	case conn := <-s.ready:
		return conn, nil
	case <-s.closed:
		return nil, net.ErrClosed
	}
}

func (s *secured) acceptAll() {
	defer close(s.closed)
	for {
		switch raw, err := s.Listener.Accept(); {
		case errors.Is(err, net.ErrClosed):
			return
		case err != nil:
			time.Sleep(acceptPause)
		default:
			go s.handshake(raw)
		}
	}
}

func (s *secured) handshake(raw net.Conn) {
	conn, _, err := s.creds.ServerHandshake(raw)
	if err != nil {
		raw.Close() //nolint:errcheck,gosec // the peer is a stranger
		return
	}
	if conn.SetDeadline(time.Time{}) == nil {
		select {
		case s.ready <- conn:
			return
		case <-s.closed:
		}
	}
	conn.Close() //nolint:errcheck,gosec // nothing was served
}
