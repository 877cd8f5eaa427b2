// Package spool reads the output of an exec from an engine, so that a slow reader neither loses a part of it nor blocks the engine.
//
// When a command ends, an engine waits two seconds for room in its own buffer, and drops the rest of the output without an error. Until it
// has that room, it handles no other event of the container, not even a crash.
//
// While the command runs, a Spool reads only as fast as its reader, so a dump of any size can wait for a reader of any speed. Meanwhile it
// keeps asking the engine whether the command still runs. Once that is not so, it takes all that the engine holds, which is a few
// megabytes. Newer engines do not answer during their two seconds, so a Spool also takes output while an answer is overdue.
//
//	output := pool.Start(conn, spool.Ask(socket, execID))
//	defer output.Close()
//	_, err := io.Copy(w, output) // nil only if the output is complete
//
// A Spool must run on the engine's machine, because a network may be too slow for it. The package is part of the relay, so it must import
// little.
package spool

import (
	"bytes"
	"errors"
	"io"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

const (
	// maxBytes bounds one spool, and maxTotalBytes all spools of a pool.
	maxBytes      = 32 << 20
	maxTotalBytes = 256 << 20
	// readAhead is what a spool holds while its command runs. It gets that much even if the pool is full.
	readAhead = 128 << 10
	chunkSize = 32 << 10
)

// Failure is the reason why the output may be incomplete.
type Failure uint8

// The failures. Their numbers are part of the encoding.
const (
	Overflow Failure = iota + 1 // the spool or its pool was full
	Late                        // the spool did not take the output before the engine's deadline
)

// Error implements error.
func (f Failure) Error() string {
	if f == Overflow {
		return "the buffer for output that has not been read is full"
	}
	return "the node was too busy to pass on the last output in time"
}

// Pool bounds the memory of its spools. The zero value is ready for use.
type Pool struct{ held atomic.Int64 }

// Spool is the output of one command. One goroutine may read it, and any may close it.
type Spool struct {
	pool   *Pool
	source io.ReadCloser

	mu      sync.Mutex
	changed *sync.Cond
	chunks  [][]byte
	size    int   // the number of bytes in chunks
	end     error // why nothing more is read from the source, or nil
	command command
}

// Start begins to read the output of a command. The caller must close the spool, which closes the source.
func (p *Pool) Start(source io.ReadCloser, probe Probe) *Spool {
	s := &Spool{pool: p, source: source, command: command{safeAt: time.Now()}}
	s.changed = sync.NewCond(&s.mu)
	go s.fill()
	go s.watch(probe)
	return s
}

// Read implements io.Reader. It returns io.EOF only if the engine has dropped nothing, and otherwise a Failure.
func (s *Spool) Read(buffer []byte) (n int, _ error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for s.size == 0 && s.end == nil {
		s.changed.Wait()
	}
	if s.size == 0 {
		return 0, s.end
	}

	for n < len(buffer) && len(s.chunks) > 0 {
		copied := copy(buffer[n:], s.chunks[0])
		n += copied
		s.chunks[0] = s.chunks[0][copied:]
		if len(s.chunks[0]) == 0 {
			s.chunks[0] = nil
			s.chunks = s.chunks[1:]
		}
	}
	s.grow(-n)
	return n, nil
}

// Close discards the output that has not been read.
func (s *Spool) Close() error {
	s.mu.Lock()
	s.discard(io.ErrClosedPipe)
	s.mu.Unlock()
	return s.source.Close()
}

// fill reads the source until the output ends.
func (s *Spool) fill() {
	buffer := make([]byte, chunkSize)
	for s.awaitRoom() {
		n, err := s.source.Read(buffer)

		// The engine resets the connection after the output if the command has left input unread. If the engine has died instead, there is no
		// exit code.
		if errors.Is(err, syscall.ECONNRESET) {
			err = io.EOF
		}
		s.add(buffer[:n], err)
	}
}

// awaitRoom waits until more output is to be read. It returns false if the output has ended.
func (s *Spool) awaitRoom() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for s.end == nil && s.size >= readAhead && !s.command.isUrgent() {
		s.changed.Wait()
	}

	isFull := s.size >= maxBytes || (s.size >= readAhead && s.pool.held.Load() >= maxTotalBytes)
	if s.end == nil && isFull {
		s.discard(Overflow)
		s.source.Close() //nolint:errcheck,gosec // this frees the engine, and the reader already gets an error
	}

	s.command.isAwaited = true
	return s.end == nil
}

// add stores the result of a read from the source.
func (s *Spool) add(data []byte, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.end != nil {
		return
	}

	// Small pieces are joined, so that their slices cannot take more memory than the data.
	if last := len(s.chunks) - 1; last >= 0 && len(s.chunks[last])+len(data) <= chunkSize {
		s.chunks[last] = append(s.chunks[last], data...)
	} else {
		s.chunks = append(s.chunks, bytes.Clone(data))
	}
	s.grow(len(data))

	s.command.received(len(data))
	s.end = err
	if errors.Is(err, io.EOF) && s.command.mayHaveLostOutput() {
		s.end = Late
	}
}

// discard ends the output at once. The caller must hold mu.
func (s *Spool) discard(cause error) {
	s.chunks = nil
	s.end = cause
	s.grow(-s.size)
}

// grow accounts for a change of the chunks, and wakes those who wait for one. The caller must hold mu.
func (s *Spool) grow(by int) {
	s.size += by
	s.pool.held.Add(int64(by))
	s.changed.Broadcast()
}
