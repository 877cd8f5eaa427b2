package supervisor

import (
	"bytes"
	"errors"
	"os"
	"syscall"
	"time"

	"holdfast/internal/wire/supervised"
)

const (
	// maxPipeSize is the most that an unprivileged process can make a pipe hold.
	maxPipeSize = 1 << 20
	// maxSharedLine is the longest unfinished line that the summary may follow. An engine cuts lines at 16 KiB, and must not cut the summary.
	maxSharedLine = 8 << 10
)

// runLogged runs a command, and ends the log with the summary of its output.
func runLogged(jobID string, command []string) int {
	signals := catchSignals()
	stdout, err := intercept(syscall.Stdout)
	if err != nil {
		return fail(err)
	}
	stderr, err := intercept(syscall.Stderr)
	if err != nil {
		return fail(err)
	}

	code := run(command, os.Stdin, signals)
	stdout.finish()
	stderr.finish()

	if stderr.lineLength > maxSharedLine {
		stderr.pass([]byte("\n"))
	}
	stderr.pass([]byte(supervised.Summary{Stdout: stdout.total, Stderr: stderr.total}.Line(jobID)))
	return code
}

// counter copies a pipe to the log. Its numbers may be read after finish.
type counter struct {
	pipe, log  *os.File
	done       chan struct{}
	total      int64
	lineLength int // the number of bytes since the last newline
}

// intercept puts a counter behind a descriptor of this process. It thereby also counts what a script writes to /proc/1/fd/1.
func intercept(fd int) (*counter, error) {
	log, err := syscall.Dup(fd)
	if err != nil {
		return nil, err
	}
	syscall.CloseOnExec(log)

	var ends [2]int
	if err := syscall.Pipe2(ends[:], syscall.O_CLOEXEC); err != nil {
		return nil, err
	}
	if err := errors.Join(syscall.SetNonblock(ends[0], true), syscall.Dup3(ends[1], fd, 0), syscall.Close(ends[1])); err != nil {
		return nil, err
	}

	c := &counter{pipe: os.NewFile(uintptr(ends[0]), "pipe"), log: os.NewFile(uintptr(log), "log"), done: make(chan struct{})}
	go c.copy(ends[0])
	return c, nil
}

// copy passes the output on until finish is called. fd is the descriptor of the pipe.
func (c *counter) copy(fd int) {
	defer close(c.done)
	buffer := make([]byte, maxPipeSize)
	for {
		n, err := c.pipe.Read(buffer)
		c.pass(buffer[:n])
		if err != nil {
			break
		}
	}

	// The pipe never ends, because background processes may keep it open. One more read takes all that the command has left in it.
	if n, err := syscall.Read(fd, buffer); err == nil {
		c.pass(buffer[:n])
	}
}

func (c *counter) pass(data []byte) {
	c.log.Write(data) //nolint:errcheck,gosec // the data is counted anyway, so the reader of the log notices the gap
	c.total += int64(len(data))
	c.lineLength += len(data)
	if i := bytes.LastIndexByte(data, '\n'); i >= 0 {
		c.lineLength = len(data) - i - 1
	}
}

// finish returns once all that was written so far is in the log.
func (c *counter) finish() {
	c.pipe.SetReadDeadline(time.Now()) //nolint:errcheck,gosec // a pipe that does not block supports it
	<-c.done
}
