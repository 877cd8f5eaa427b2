package spool

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"sync"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"
)

// engine plays a Docker Engine whose command prints as fast as it can. Its buffer takes a megabyte at a time, as a real one does.
type engine struct {
	isOld    bool          // it answers during its grace
	slowness time.Duration // how long each answer takes
	rate     int           // the bytes per second that can be read from it, or 0 for any number

	mu       sync.Mutex
	changed  *sync.Cond
	unsent   int // the bytes that the command has yet to print, including those in its pipe
	buffered int
	endedAt  time.Time
	isClosed bool
}

// pipeSize is what a command can print without the engine taking it.
const pipeSize = 160 << 10

func (e *engine) start(pool *Pool, size int) *Spool {
	e.changed, e.unsent = sync.NewCond(&e.mu), size
	e.take()
	return pool.Start(e, e.probe)
}

// take moves output from the command to the buffer. The caller must hold mu.
func (e *engine) take() {
	if !e.endedAt.IsZero() && time.Since(e.endedAt) >= engineGrace {
		e.unsent = 0
	}
	for e.unsent > 0 && e.buffered < engineBuffer {
		n := min(e.unsent, engineBuffer)
		e.unsent -= n
		e.buffered += n
	}
	if e.unsent <= pipeSize && e.endedAt.IsZero() {
		e.endedAt = time.Now()
	}
	e.changed.Broadcast()
}

func (e *engine) crash() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.unsent = pipeSize
	e.take()
}

// isBlocked reports whether the engine cannot handle events. The caller must hold mu.
func (e *engine) isBlocked() bool { return !e.endedAt.IsZero() && e.unsent > 0 && !e.isClosed }

func (e *engine) Read(buffer []byte) (int, error) {
	if e.rate > 0 {
		time.Sleep(time.Duration(len(buffer)) * time.Second / time.Duration(e.rate))
	}

	e.mu.Lock()
	defer e.mu.Unlock()
	if e.buffered == 0 || e.isClosed {
		return 0, io.EOF
	}
	n := min(len(buffer), e.buffered)
	e.buffered -= n
	e.take()
	return n, nil
}

func (e *engine) Close() error {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.isClosed = true
	e.changed.Broadcast()
	return nil
}

func (e *engine) probe() (bool, error) {
	time.Sleep(e.slowness)
	e.mu.Lock()
	defer e.mu.Unlock()
	for e.isBlocked() && !e.isOld {
		e.changed.Wait()
	}
	return !e.endedAt.IsZero(), nil
}

// readAt reads a number of bytes per second, and closes the spool.
func readAt(s *Spool, rate int) (total int, _ error) {
	defer time.Sleep(time.Minute) // for the spool's goroutines
	defer s.Close()
	for buffer := make([]byte, rate/10); ; time.Sleep(time.Second / 10) {
		n, err := s.Read(buffer)
		total += n
		if err != nil {
			return total, err
		}
	}
}

func TestOutputIsCompleteOrFails(t *testing.T) {
	const large = 40*engineBuffer + pipeSize // more than a spool holds, and the command ends just when the engine's buffer is fullest
	for name, test := range map[string]struct {
		engine *engine
		rate   int
		want   error
	}{
		"a fast reader":                           {&engine{}, 100 << 20, io.EOF},
		"a slow reader":                           {&engine{}, 50 << 10, io.EOF},
		"a slow reader of an old engine":          {&engine{isOld: true}, 50 << 10, io.EOF},
		"a slow reader of a busy engine":          {&engine{slowness: 250 * time.Millisecond}, 50 << 10, io.EOF},
		"a slow reader of an engine that is mute": {&engine{slowness: 30 * time.Second}, 50 << 10, Overflow},
		"a node that is too slow for its engine":  {&engine{rate: 200 << 10}, 100 << 20, Late},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var pool Pool
				got, err := readAt(test.engine.start(&pool, large), test.rate)
				if !errors.Is(err, test.want) || (got == large) != errors.Is(err, io.EOF) || pool.held.Load() != 0 {
					t.Errorf("got %d of %d bytes and %v, and the pool still holds %d", got, large, err, pool.held.Load())
				}
			})
		})
	}
}

func TestPausedReaderDoesNotBlockTheEngine(t *testing.T) {
	for name, test := range map[string]struct {
		othersHold int64
		want       error
	}{
		"the pool has room": {0, io.EOF},
		"the pool is full":  {maxTotalBytes, Overflow},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var pool Pool
				pool.held.Store(test.othersHold)
				e := &engine{}
				s := e.start(&pool, 1<<30)

				time.Sleep(10 * time.Minute)
				if held := pool.held.Load() - test.othersHold; held > readAhead+chunkSize {
					t.Errorf("the spool holds %d bytes of a command that runs", held)
				}

				e.crash()
				time.Sleep(engineGrace - tick)
				e.mu.Lock()
				isBlocked := e.isBlocked()
				e.mu.Unlock()

				time.Sleep(time.Hour)
				if _, err := readAt(s, 1<<20); isBlocked || !errors.Is(err, test.want) {
					t.Errorf("the output ends with %v, and the engine is blocked: %v", err, isBlocked)
				}
			})
		})
	}
}

func TestBurstAfterSilence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, w := io.Pipe()
		s := new(Pool).Start(r, func() (bool, error) {
			t.Error("the engine is asked about a silent command")
			return false, nil
		})
		go func() {
			time.Sleep(time.Minute + tick/2)
			_, err := w.Write(make([]byte, 3*engineBuffer))
			w.CloseWithError(err)
		}()

		if n, err := io.Copy(io.Discard, s); n != 3*engineBuffer || err != nil {
			t.Errorf("got %d bytes and %v", n, err)
		}
		time.Sleep(tick)
	})
}

func TestFrames(t *testing.T) {
	data := strings.Repeat("0123456789", chunkSize/4)
	for end, want := range map[error]error{io.EOF: nil, Overflow: Overflow, Late: Late, io.ErrClosedPipe: io.ErrUnexpectedEOF} {
		frames, _ := io.ReadAll(Encode(io.MultiReader(strings.NewReader(data), iotest.ErrReader(end))))
		got, err := io.ReadAll(Decode(iotest.HalfReader(bytes.NewReader(frames))))
		if string(got) != data || !errors.Is(err, want) {
			t.Errorf("an output that ends with %v arrives with %d bytes and %v", end, len(got), err)
		}

		for _, cut := range []int{0, 1, headerSize, chunkSize, len(frames) - headerSize, len(frames) - 1} {
			if _, err := io.ReadAll(Decode(bytes.NewReader(frames[:cut]))); !errors.Is(err, io.ErrUnexpectedEOF) {
				t.Errorf("a stream that is cut after %d bytes ends with %v", cut, err)
			}
		}
	}
}

func TestParseAnswer(t *testing.T) {
	const ok = "HTTP/1.0 200 OK\r\n\r\n"
	for answer, want := range map[string]struct{ hasEnded, fails bool }{
		ok + `{"Running":true,"ExitCode":null}`:                    {},
		ok + `{"Running":false,"ExitCode":null}`:                   {},
		ok + `{"arguments":["\"ExitCode\":0"],"ExitCode":null}`:    {},
		ok + `{"Running":false,"ExitCode":0}`:                      {hasEnded: true},
		"HTTP/1.0 404 Not Found\r\n\r\n":                           {hasEnded: true},
		"HTTP/1.0 500 Internal Server Error\r\n\r\n" + `{"a":"b"}`: {fails: true},
	} {
		if hasEnded, err := parseAnswer([]byte(answer)); hasEnded != want.hasEnded || (err != nil) != want.fails {
			t.Errorf("%q: got %v and %v", answer, hasEnded, err)
		}
	}
}
