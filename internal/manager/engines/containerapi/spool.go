package containerapi

import (
	"errors"
	"net/http"

	"holdfast/errkind"
	"holdfast/internal/manager/engines/relay"
	"holdfast/internal/manager/engines/relay/spool"
	"holdfast/internal/wire/connection"
)

// localEngine is the transport to the engine on the manager's machine. Like a relay, it passes the output of an exec through a spool.
type localEngine struct {
	socket    string
	transport http.RoundTripper
	spools    spool.Pool
}

func newLocalEngine(socket string) *localEngine {
	return &localEngine{socket: socket, transport: connection.ToEngine(socket)}
}

// RoundTrip implements http.RoundTripper.
func (l *localEngine) RoundTrip(r *http.Request) (*http.Response, error) {
	reply, err := l.transport.RoundTrip(r)
	if err != nil {
		return nil, err
	}

	conn, isUpgraded := reply.Body.(attached)
	if execID := relay.AttachedExec(r); isUpgraded && execID != "" {
		reply.Body = spooledConn{conn, l.spools.Start(conn, spool.Ask(l.socket, execID))}
	}
	return reply, nil
}

// spooledConn is the connection of a command, whose output is read from a spool.
type spooledConn struct {
	attached
	output *spool.Spool
}

// Read implements io.Reader.
func (c spooledConn) Read(buffer []byte) (int, error) { return c.output.Read(buffer) }

// Close implements io.Closer.
func (c spooledConn) Close() error { return c.output.Close() }

// explainOutput describes the error with which the output of a command has ended. err may be nil.
func explainOutput(err error) error {
	switch failure, hasFailed := errors.AsType[spool.Failure](err); {
	case !hasFailed:
		return broken(err)
	case failure == spool.Overflow:
		return errkind.New(errkind.UnknownOutcome, "the command's output is incomplete: %v", failure).
			WithHint("redirect the output to a file instead of a slow reader, and end other commands whose output is paused")
	default:
		return errkind.New(errkind.UnknownOutcome, "the command's output may be incomplete: %v", failure).
			WithHint("try again, or let the command write to a file in the container, and copy that with ctl service cp")
	}
}
