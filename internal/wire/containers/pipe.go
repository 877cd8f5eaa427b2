package containers

import (
	"cmp"
	"io"
	"sync"
)

// Pipe is like io.Pipe for one writer and one reader. The writer sleeps until all of its data has been read, while io.Pipe would wake it
// for every Read, which is costly if a large message is read in small pieces.
type Pipe struct {
	mu      sync.Mutex
	changed sync.Cond
	unread  []byte // of the Write in progress
	err     error  // why the pipe has ended
}

// NewPipe returns an open pipe.
func NewPipe() *Pipe {
	p := &Pipe{}
	p.changed.L = &p.mu
	return p
}

// Write implements io.Writer. It returns when data has been read, or the pipe has ended.
func (p *Pipe) Write(data []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.unread = data
	p.changed.Broadcast()
	for len(p.unread) > 0 && p.err == nil {
		p.changed.Wait()
	}

	left := len(p.unread)
	p.unread = nil
	if left > 0 {
		return len(data) - left, io.ErrClosedPipe
	}
	return len(data), nil
}

// Read implements io.Reader.
func (p *Pipe) Read(into []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for len(p.unread) == 0 && p.err == nil {
		p.changed.Wait()
	}
	if p.err != nil {
		return 0, p.err
	}

	n := copy(into, p.unread)
	p.unread = p.unread[n:]
	if len(p.unread) == 0 {
		p.changed.Broadcast()
	}
	return n, nil
}

// End makes Read return err, or io.EOF if err is nil. It has no effect on a pipe that has ended.
func (p *Pipe) End(err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.err = cmp.Or(p.err, err, io.EOF)
	p.changed.Broadcast()
}

// Close makes Read and Write fail, also those that are waiting.
func (p *Pipe) Close() error {
	p.End(io.ErrClosedPipe)
	return nil
}
