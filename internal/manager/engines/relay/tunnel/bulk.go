package tunnel

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"

	"holdfast/internal/wire/tlsbatch"
)

// The buffer of a copy grows only if the data fills it, since most connections carry little.
const (
	smallBuffer = 16 << 10
	largeBuffer = 128 << 10
)

// dialBatching is like tls.Dial, for a connection on which Conn can batch records.
func dialBatching(addr string, config *tls.Config) (*tls.Conn, error) {
	ctx, cancel := context.WithTimeout(context.Background(), dialTimeout)
	defer cancel()
	tcp, err := (&net.Dialer{}).DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}

	conn := tls.Client(tlsbatch.Wrap(tcp), config)
	if err := conn.HandshakeContext(ctx); err != nil {
		tcp.Close() //nolint:errcheck,gosec // it has already failed
		return nil, err
	}
	return conn, nil
}

// Read implements net.Conn.
func (c Conn) Read(into []byte) (int, error) { return tlsbatch.Read(c.Conn, into) }

// Write implements net.Conn.
func (c Conn) Write(data []byte) (int, error) { return tlsbatch.Write(c.Conn, data) }

// pass is like io.Copy, with fewer system calls for large amounts.
func pass(to io.Writer, from io.Reader) error {
	for buffer := make([]byte, smallBuffer); ; {
		n, err := from.Read(buffer)
		if n > 0 {
			if _, err := to.Write(buffer[:n]); err != nil {
				return err
			}
		}
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}

		if n == len(buffer) && n < largeBuffer {
			buffer = make([]byte, largeBuffer)
		}
	}
}
