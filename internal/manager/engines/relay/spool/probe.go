package spool

import (
	"bytes"
	"errors"
	"io"
	"net"
	"time"
)

const (
	probeTimeout = 10 * time.Second
	// maxAnswer has room for the longest command line, which the answer repeats.
	maxAnswer = 4 << 20
)

// Probe reports whether a command has ended. It may block.
type Probe func() (hasEnded bool, err error)

// Ask returns the probe that inspects an exec at an engine's socket. It uses neither net/http nor encoding/json, which would double the
// size of the relay.
func Ask(socket, execID string) Probe {
	return func() (bool, error) {
		conn, err := net.DialTimeout("unix", socket, probeTimeout)
		if err != nil {
			return false, err
		}
		defer conn.Close()
		if err := conn.SetDeadline(time.Now().Add(probeTimeout)); err != nil {
			return false, err
		}

		// With HTTP/1.0, the answer is not in chunks, and ends with the connection.
		if _, err := io.WriteString(conn, "GET /exec/"+execID+"/json HTTP/1.0\r\nHost: engine\r\n\r\n"); err != nil {
			return false, err
		}
		answer, err := io.ReadAll(io.LimitReader(conn, maxAnswer))
		if err != nil {
			return false, err
		}
		return parseAnswer(answer)
	}
}

// parseAnswer looks at the exit code, because "Running" is also false before the start. A command's arguments cannot imitate the field,
// since their quotes are escaped.
func parseAnswer(answer []byte) (hasEnded bool, _ error) {
	_, status, _ := bytes.Cut(answer, []byte(" "))
	_, code, hasCode := bytes.Cut(answer, []byte(`"ExitCode":`))
	switch {
	case bytes.HasPrefix(status, []byte("404")): // the container was removed
		return true, nil
	case !hasCode:
		return false, errors.New("the engine's answer has no exit code")
	}
	return !bytes.HasPrefix(code, []byte("null")), nil
}
