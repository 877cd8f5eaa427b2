package supervisor

import (
	"errors"
	"io"
	"net"
	"os"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"holdfast/internal/wire/supervised"
)

// join runs the container's command in an exec. The engine gives an exec the container's variables, user and directory.
func join(jobID string, isFramed bool) int {
	catchSignals() // those of a terminal reach the command by themselves
	arguments, err := os.ReadFile("/proc/1/cmdline")
	if err != nil {
		return fail(err)
	}
	_, command, _ := strings.Cut(strings.TrimSuffix(string(arguments), "\x00"), "\x00--\x00")

	supervisor, err := dialSupervisor(jobID)
	if err != nil {
		return fail(err)
	}
	var wasSignaled atomic.Bool
	signals := make(chan os.Signal)
	go func() {
		for number := make([]byte, 1); ; signals <- syscall.Signal(number[0]) {
			if _, err := supervisor.Read(number); err != nil {
				return
			}
			wasSignaled.Store(true)
		}
	}()

	stdin := os.Stdin
	var feed *os.File
	if isFramed {
		if stdin, feed, err = os.Pipe(); err != nil {
			return fail(err)
		}
		go passInput(feed, os.Stdin)
	}

	code := run(strings.Split(command, "\x00"), stdin, signals)
	supervisor.Write([]byte{byte(code)}) //nolint:errcheck,gosec // without the supervisor, the container has ended

	// An exit would end the input of the processes that the command has left, such as the rest of a shell's pipeline. They must be killed
	// first, which the end of the container does.
	if isFramed && wasSignaled.Load() {
		supervisor.Close() //nolint:errcheck,gosec // see above
		time.Sleep(abandonedGrace)
		feed.Close() //nolint:errcheck,gosec // this keeps the garbage collector from closing it earlier
	}
	return code
}

// dialSupervisor waits for the supervisor, which may have started only just now.
func dialSupervisor(jobID string) (*net.UnixConn, error) {
	const patience, pause = 10 * time.Second, 20 * time.Millisecond
	for end := time.Now().Add(patience); time.Now().Before(end); time.Sleep(pause) {
		conn, err := net.DialUnix("unix", nil, socketOf(jobID))
		if err != nil {
			continue
		}
		if peerOf(conn) == 1 {
			return conn, nil
		}
		conn.Close() //nolint:errcheck,gosec // nothing was written
	}
	return nil, errors.New("the container does not wait for its command, which may have been started already")
}

// passInput ends the command's input only if that is complete. Otherwise the command waits for more, until the supervisor stops it.
func passInput(feed io.WriteCloser, frames io.Reader) {
	if supervised.Unframe(feed, frames) == nil {
		feed.Close() //nolint:errcheck,gosec // closing a pipe cannot fail
	}
}
