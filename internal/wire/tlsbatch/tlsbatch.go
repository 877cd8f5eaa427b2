// Package tlsbatch moves several TLS records with one system call.
//
//	conn := tls.Client(tlsbatch.Wrap(tcp), config)
//	n, err := tlsbatch.Write(conn, data)
//
// A record holds at most 16 KiB, and package tls makes a system call for each. In a large transfer, these calls and the wake-ups at the
// other end cost more than the encryption. Nothing is delayed: Write returns when the socket has all the data, and Read waits only for the
// first record. A connection gets its buffers only when it carries large amounts.
//
// The package must import little, because it is a part of the relay's program.
package tlsbatch

import (
	"crypto/tls"
	"errors"
	"net"
	"os"
	"sync"
	"sync/atomic"
)

const (
	recordSize = 16 << 10 // the most data in a record
	// bufferSize holds eight records with their overhead.
	bufferSize = 8 * (recordSize + 512)
)

// Socket is the connection below TLS. It may be embedded in another connection.
type Socket struct {
	net.Conn

	// Package tls never calls Write concurrently, so that only the flag needs protection.
	isHolding atomic.Bool // another record follows at once
	held      []byte

	reading     sync.Mutex // held by the package's function Read
	received    []byte     // nil until a full record has arrived
	unread      []byte     // a part of received
	mustNotWait bool
}

// Wrap returns a connection that behaves like c, unless the functions Read and Write are used on it.
func Wrap(c net.Conn) *Socket { return &Socket{Conn: c} }

func (s *Socket) socket() *Socket { return s }

func socketOf(conn *tls.Conn) *Socket {
	if below, ok := conn.NetConn().(interface{ socket() *Socket }); ok {
		return below.socket()
	}
	return nil
}

// Write is like conn.Write. After an error, some of the bytes that it counts may not have been sent.
func Write(conn *tls.Conn, data []byte) (int, error) {
	s := socketOf(conn)
	if s == nil || len(data) <= recordSize {
		return conn.Write(data)
	}

	last := (len(data) - 1) / recordSize * recordSize
	s.isHolding.Store(true)
	n, err := conn.Write(data[:last])
	s.isHolding.Store(false)
	if err != nil {
		return n, err
	}

	// The last record takes the others with it. The socket thus blocks and fails only inside conn.Write, which conn.Close relies on.
	more, err := conn.Write(data[last:])
	return n + more, err
}

// Write implements net.Conn.
func (s *Socket) Write(record []byte) (int, error) {
	isHolding := s.isHolding.Load()
	if !isHolding && len(s.held) == 0 {
		return s.Conn.Write(record)
	}

	s.held = append(s.held, record...)
	if isHolding && len(s.held)+recordSize < bufferSize {
		return len(record), nil
	}

	_, err := s.Conn.Write(s.held)
	s.held = s.held[:0]
	if err != nil {
		return 0, err
	}
	return len(record), nil
}

// Read is like conn.Read, but also returns the further records that have arrived.
func Read(conn *tls.Conn, into []byte) (int, error) {
	s := socketOf(conn)
	if s == nil {
		return conn.Read(into)
	}
	s.reading.Lock()
	defer s.reading.Unlock()

	n, err := conn.Read(into)
	if s.received == nil && n == recordSize {
		s.received = make([]byte, bufferSize)
	}
	if s.received == nil || err != nil {
		return n, err
	}

	s.mustNotWait = true
	for n < len(into) && err == nil {
		var more int
		more, err = conn.Read(into[n:])
		n += more
	}
	s.mustNotWait = false

	if errors.Is(err, os.ErrDeadlineExceeded) {
		return n, nil
	}
	return n, err
}

// Read implements net.Conn.
func (s *Socket) Read(into []byte) (int, error) {
	if len(s.unread) == 0 {
		switch {
		case s.mustNotWait:
			// A timeout is the one error after which package tls continues, even in the middle of a record.
			return 0, os.ErrDeadlineExceeded
		case s.received == nil:
			return s.Conn.Read(into)
		}

		n, err := s.Conn.Read(s.received)
		if n == 0 {
			return 0, err
		}
		s.unread = s.received[:n]
	}

	n := copy(into, s.unread)
	s.unread = s.unread[n:]
	return n, nil
}

// CloseWrite ends the sending direction of a TCP connection.
func (s *Socket) CloseWrite() error {
	if tcp, ok := s.Conn.(interface{ CloseWrite() error }); ok {
		return tcp.CloseWrite()
	}
	return errors.ErrUnsupported
}
