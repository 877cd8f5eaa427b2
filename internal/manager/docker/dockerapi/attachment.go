package dockerapi

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"

	"github.com/moby/moby/api/types/container"

	"holdfast/internal/model/convert"
)

// The first byte of a frame's header names its stream.
const (
	stdoutFrame = 1
	stderrFrame = 2
)

// attachment is the connection of a client to a command.
type attachment struct {
	net.Conn
	input io.Reader
	// framed says that each piece of output has a header with its stream and its length. As at an engine, the request that starts the command
	// decides that, whether or not the command has a terminal.
	framed bool
}

// upgrade takes over the connection of a request.
func (q *request) upgrade(framed bool) (*attachment, error) {
	conn, buffered, err := http.NewResponseController(q.w).Hijack()
	if err != nil {
		return nil, err
	}
	contentType, headers := "application/vnd.docker.raw-stream", "Connection: Upgrade\r\nUpgrade: tcp\r\n"
	if multiplexed, _ := convert.ParseVersion("1.42"); framed && q.version >= multiplexed {
		contentType = "application/vnd.docker.multiplexed-stream"
	}
	q.status = http.StatusSwitchingProtocols
	if q.Header.Get("Upgrade") == "" {
		q.status, headers = http.StatusOK, ""
	}
	_, err = fmt.Fprintf(conn, "HTTP/1.1 %d %s\r\nContent-Type: %s\r\n%s\r\n", q.status, http.StatusText(q.status), contentType, headers)
	if err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return &attachment{conn, buffered.Reader, framed}, nil
}

// refuseStart tells a client why its command could not be started. A client that attaches gets the reason as output, as from an engine,
// because docker shows only the status of an upgrade that has failed.
func (q *request) refuseStart(r container.ExecStartRequest, reason error) error {
	if r.Detach {
		return reason
	}
	conn, err := q.upgrade(!r.Tty)
	if err != nil {
		return err
	}
	conn.report(reason)
	return conn.Close()
}

// output returns the writer for one of a command's streams. Without frames, an engine sends only the standard output.
func (a *attachment) output(stream byte, isAttached bool) io.Writer {
	if !isAttached || !a.framed && stream != stdoutFrame {
		return io.Discard
	}
	return writerFunc(func(data []byte) error { return a.send(stream, data) })
}

func (a *attachment) send(stream byte, data []byte) error {
	if a.framed {
		header := binary.BigEndian.AppendUint32([]byte{stream, 0, 0, 0}, uint32(len(data))) //nolint:gosec // at most a chunk
		data = append(header, data...)
	}
	_, err := a.Write(data)
	return err
}

// report sends an error, whichever streams the client has asked for.
func (a *attachment) report(err error) {
	a.send(stderrFrame, fmt.Appendf(nil, "error: %s\r\n", translate(err).Message)) //nolint:errcheck,gosec // the client may be gone
}

// watch calls gone when the client has disconnected. The end of its input does not show that, and a command may never print anything.
// So it writes empty frames. Without frames, an empty write detects the end only on a Unix socket.
func (a *attachment) watch(ctx context.Context, gone func()) {
	const interval = 5 * time.Second
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		if a.send(stdoutFrame, nil) != nil {
			gone()
		}
	}
}
