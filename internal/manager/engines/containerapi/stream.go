package containerapi

import (
	"errors"
	"io"
	"sync"
	"sync/atomic"

	"holdfast/api/holdfast"
	"holdfast/internal/wire/containers"
)

// stream is the caller's end of a call. Several goroutines may send, and one may receive.
type stream struct {
	raw     holdfast.Containers_OpenServer
	carried func(direction string, bytes int)
	abort   func(error) // ends the call with an error
	sending sync.Mutex
	closed  atomic.Bool
}

func (s *stream) send(r *holdfast.ContainerResponse) error {
	s.sending.Lock()
	defer s.sending.Unlock()
	if s.closed.Load() {
		return io.ErrClosedPipe
	}
	s.carried("output", len(r.Stdout)+len(r.Stderr))
	return s.raw.Send(r)
}

// close stops all further sending. It does not wait for a send that is blocked, because that ends with the call.
func (s *stream) close() { s.closed.Store(true) }

func (s *stream) notice(text string) {
	s.send(&holdfast.ContainerResponse{Notice: text}) //nolint:errcheck,gosec // the call ends if the caller is gone
}

func (s *stream) begin(pathStat []byte) error {
	return s.send(&holdfast.ContainerResponse{Begun: &holdfast.ContainerBegun{PathStat: pathStat}})
}

// receive returns the next request. A request that is refused, for example for its size, ends the call, because a part of the input is
// lost. The request's input is valid only until the next call, because package receive lends its buffer.
func (s *stream) receive() (*holdfast.ContainerRequest, error) {
	r, err := s.raw.Recv()
	if err != nil && !errors.Is(err, io.EOF) {
		s.abort(err)
	}
	s.carried("input", len(r.GetInput()))
	return r, err
}

// sendOutput sends everything that r yields as standard output.
func (s *stream) sendOutput(r io.Reader) error {
	return containers.Pump(r, func(data []byte) error { return s.send(&holdfast.ContainerResponse{Stdout: data}) })
}

// input returns the caller's input. It ends with io.EOF only if the caller has said that it is complete, so that a part of an archive is
// never taken for the whole. Closing it discards the rest.
func (s *stream) input() io.ReadCloser {
	pipe := containers.NewPipe()
	go func() {
		for {
			request, err := s.receive()
			if errors.Is(err, io.EOF) {
				err = io.ErrUnexpectedEOF
			}
			if err == nil && len(request.Input) > 0 {
				_, err = pipe.Write(request.Input)
			}
			if err != nil || request.EndOfInput {
				pipe.End(err)
				return
			}
		}
	}()
	return pipe
}
