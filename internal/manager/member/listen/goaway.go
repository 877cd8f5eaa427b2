package listen

import (
	"bytes"
	"math"
	"net"
	"sync"

	"golang.org/x/net/http2"
)

const frameHeaderSize = 9

// dismissibleConn sends GOAWAY on a single connection of a gRPC server. gRPC itself can do that only for all connections at once.
// GOAWAY must not split a frame, so dismissibleConn tracks where the server's frames end. It wraps the TLS connection.
type dismissibleConn struct {
	net.Conn

	mu          sync.Mutex
	header      bytes.Buffer // the written part of a frame's header
	payloadLeft int
	allowsOther bool // another kind of frame may follow the last one; false before the first, which must be the server's settings
	isDue       bool
}

// dismiss sends GOAWAY as soon as the protocol allows it. Calls that are under way continue. It blocks while the client does not read.
func (c *dismissibleConn) dismiss() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.isDue = true
	c.sendIfDue() //nolint:errcheck,gosec // the server notices a broken connection
}

// Write implements net.Conn.
func (c *dismissibleConn) Write(data []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	n, err := c.Conn.Write(data)
	if err != nil {
		return n, err
	}

	if err := c.follow(data); err != nil {
		return n, err
	}
	return n, c.sendIfDue()
}

func (c *dismissibleConn) follow(written []byte) error {
	for {
		skipped := min(c.payloadLeft, len(written))
		c.payloadLeft, written = c.payloadLeft-skipped, written[skipped:]

		taken := min(frameHeaderSize-c.header.Len(), len(written))
		c.header.Write(written[:taken])
		written = written[taken:]
		if c.header.Len() < frameHeaderSize {
			return nil
		}

		frame, err := http2.ReadFrameHeader(&c.header)
		if err != nil {
			return err
		}
		hasFields := frame.Type == http2.FrameHeaders || frame.Type == http2.FrameContinuation
		c.payloadLeft, c.allowsOther = int(frame.Length), !hasFields || frame.Flags.Has(http2.FlagHeadersEndHeaders)
	}
}

func (c *dismissibleConn) sendIfDue() error {
	isBetweenFrames := c.payloadLeft == 0 && c.header.Len() == 0
	if !c.isDue || !isBetweenFrames || !c.allowsOther {
		return nil
	}

	c.isDue = false
	return http2.NewFramer(c.Conn, nil).WriteGoAway(math.MaxInt32, http2.ErrCodeNo, nil)
}
