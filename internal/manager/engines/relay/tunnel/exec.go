package tunnel

import (
	"io"
	"net"

	"holdfast/internal/manager/engines/relay/spool"
)

const (
	// execMark begins the connection that starts an exec. No HTTP request begins with it.
	execMark   = 0
	execIDSize = 64
)

// ExecPreface returns what a manager sends before the request that starts an exec. The relay then passes all that the engine sends through
// a spool, and encodes it with spool.Encode.
func ExecPreface(execID string) []byte { return append([]byte{execMark}, execID...) }

// engineConn is a connection to the engine.
type engineConn interface {
	io.ReadWriteCloser
	CloseWrite() error
}

// spooledConn is the connection of an exec.
type spooledConn struct {
	engineConn
	output *spool.Spool
	frames io.Reader
}

// Read implements io.Reader.
func (c spooledConn) Read(buffer []byte) (int, error) { return c.frames.Read(buffer) }

// Close implements io.Closer.
func (c spooledConn) Close() error { return c.output.Close() }

// dialEngine returns the connection to the engine for a connection from the manager, whose first bytes it consumes.
func (t Tunnel) dialEngine(manager io.Reader) (engineConn, error) {
	first := make([]byte, 1)
	if _, err := io.ReadFull(manager, first); err != nil {
		return nil, err
	}
	engine, err := net.DialUnix("unix", nil, &net.UnixAddr{Name: t.Socket, Net: "unix"})
	if err != nil {
		return nil, err
	}

	isExec := first[0] == execMark
	execID := make([]byte, execIDSize)
	if isExec {
		_, err = io.ReadFull(manager, execID)
	} else {
		_, err = engine.Write(first)
	}

	switch {
	case err != nil:
		engine.Close() //nolint:errcheck,gosec // it has already failed
		return nil, err
	case !isExec:
		return engine, nil
	}
	output := t.spools.Start(engine, spool.Ask(t.Socket, string(execID)))
	return spooledConn{engine, output, spool.Encode(output)}, nil
}
