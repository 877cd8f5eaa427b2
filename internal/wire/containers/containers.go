// Package containers is the caller's side of the Containers service. ctl and Docker's API both use it.
//
//	s, err := containers.Open(ctx, c.Containers(), begin, notice)
//	…
//	go s.SendInput(stdin)
//	exit, err := s.Wait(stdout, stderr)
package containers

import (
	"context"
	"errors"
	"io"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"holdfast/api/holdfast"
	"holdfast/errkind"
)

const (
	// ChunkSize is the most data in one message, except for those of SendArchive.
	ChunkSize = 128 << 10
	// maxArchiveChunk is the most data in one message of SendArchive. It leaves room for the encoding, because buffers are sized in powers
	// of two.
	maxArchiveChunk = 2<<20 - 16
	// archiveChunkTime is how long such a message may take. A manager limits that time, and holds memory for the message meanwhile.
	archiveChunkTime = time.Second
)

// PathStatHeader is the header in which Docker's API describes a file, as JSON in base64.
const PathStatHeader = "X-Docker-Container-Path-Stat"

// askTimeout is how long a manager that has closed a connection may take to say why.
const askTimeout = 2 * time.Second

// Stream is an operation that has begun. One goroutine may call Wait, while others send. Cancel the context of Open to release it.
type Stream struct {
	// PathStat is the JSON that describes the file of a stat or copy_from operation.
	PathStat []byte
	// Observe, if set, gets the notices, the progress and the results that arrive during Wait.
	Observe func(*holdfast.ContainerResponse)

	raw     holdfast.Containers_OpenClient
	explain func(error) error // describes an error of raw
	sending sync.Mutex
}

// Open starts an operation, and waits until it has begun. notice is called with the reasons for a delay.
func Open(ctx context.Context, c holdfast.ContainersClient, begin *holdfast.ContainerBegin, notice func(string)) (*Stream, error) {
	raw, err := c.Open(ctx)
	if err != nil {
		return nil, err
	}
	if err := raw.Send(&holdfast.ContainerRequest{Begin: begin}); err != nil && !errors.Is(err, io.EOF) { // Recv returns the reason for EOF
		return nil, err
	}
	explain := func(err error) error { return explainEnd(ctx, c, err) }
	for {
		response, err := raw.Recv()
		switch {
		case err != nil:
			return nil, explain(err)
		case response.Begun != nil:
			return &Stream{PathStat: response.Begun.PathStat, raw: raw, explain: explain}, nil
		case response.Notice != "":
			notice(response.Notice)
		}
	}
}

// Wait writes the output until the operation ends. It returns how a command has ended, or nil for other operations.
func (s *Stream) Wait(stdout, stderr io.Writer) (exit *holdfast.ContainerExit, _ error) {
	for receive := Responses(s.raw); ; {
		response, err := receive()
		if errors.Is(err, io.EOF) {
			return exit, nil
		}
		if err != nil {
			return nil, s.explain(err)
		}
		if err := errors.Join(write(stdout, response.Stdout), write(stderr, response.Stderr)); err != nil {
			return nil, err
		}
		if s.Observe != nil {
			s.Observe(response)
		}
		if response.Exit != nil {
			exit = response.Exit
		}
	}
}

// Responses returns a function like raw.Recv that allocates nothing for standard output, which is valid only until its next call.
func Responses(raw holdfast.Containers_OpenClient) func() (*holdfast.ContainerResponse, error) {
	var buffer []byte
	return func() (*holdfast.ContainerResponse, error) {
		response := &holdfast.ContainerResponse{Stdout: buffer[:0]}
		err := raw.RecvMsg(response)
		if cap(response.Stdout) > cap(buffer) {
			buffer = response.Stdout
		}
		return response, err
	}
}

func write(w io.Writer, data []byte) (err error) {
	if len(data) > 0 {
		_, err = w.Write(data)
	}
	return err
}

// Output returns the standard output, which ends with the operation's error if there is one. Use it instead of Wait, and close it.
func (s *Stream) Output() io.ReadCloser {
	pipe := NewPipe()
	go func() {
		_, err := s.Wait(pipe, io.Discard)
		pipe.End(err)
	}()
	return pipe
}

// SendInput sends everything that r yields, and then the end of the input. It returns only the errors of r. If the operation has ended
// before the input, Wait returns the reason.
func (s *Stream) SendInput(r io.Reader) error { return s.sendAll(r, ChunkSize) }

// SendArchive is SendInput for the archive of a copy. A manager's flow-control window is small, and opens only for a message that the
// manager has begun to read, so each message takes a round trip. SendArchive therefore sends large ones.
func (s *Stream) SendArchive(r io.Reader) error { return s.sendAll(InChunks(r), maxArchiveChunk) }

func (s *Stream) sendAll(r io.Reader, maxChunk int) error {
	ended := errors.New("the operation has ended")
	err := pump(r, maxChunk, func(data []byte) error {
		if !s.send(&holdfast.ContainerRequest{Input: data}) {
			return ended
		}
		return nil
	})
	if err == nil {
		s.send(&holdfast.ContainerRequest{EndOfInput: true})
	}
	if errors.Is(err, ended) {
		return nil
	}
	return err
}

// Resize sets the size of a command's terminal.
func (s *Stream) Resize(size *holdfast.TerminalSize) {
	s.send(&holdfast.ContainerRequest{Resize: size})
}

func (s *Stream) send(r *holdfast.ContainerRequest) bool {
	s.sending.Lock()
	defer s.sending.Unlock()
	return s.raw.Send(r) == nil
}

// Pump calls send with each piece that r yields, until r ends. send must not keep the piece.
func Pump(r io.Reader, send func([]byte) error) error { return pump(r, ChunkSize, send) }

// pump is Pump with pieces that grow from ChunkSize up to most, as long as they are sent quickly.
func pump(r io.Reader, most int, send func([]byte) error) error {
	for buffer, size := make([]byte, most), ChunkSize; ; {
		began := time.Now()
		n, err := r.Read(buffer[:size])
		if n > 0 {
			if err := send(buffer[:n]); err != nil {
				return err
			}
		}
		if err == io.EOF { // a wrapped EOF is a failure
			return nil
		}
		if err != nil {
			return err
		}
		switch took := time.Since(began); {
		case took > archiveChunkTime:
			size = ChunkSize
		case took < archiveChunkTime/2:
			size = min(2*size, most)
		}
	}
}

// InChunks returns a reader that fills each buffer completely, until r ends.
func InChunks(r io.Reader) io.Reader { return filler{r} }

type filler struct{ r io.Reader }

// Read implements io.Reader. Unlike io.ReadFull, it returns the errors of r unchanged, so that a broken input differs from a short one.
func (f filler) Read(buffer []byte) (n int, err error) {
	for n < len(buffer) && err == nil {
		var more int
		more, err = f.r.Read(buffer[n:])
		n += more
	}
	return n, err
}

// explainEnd describes the error of a stream. A manager closes the connection of a certificate that it no longer accepts, and its reason
// does not arrive if unread output is in the way. So after a lost connection, explainEnd makes an empty call to see whether it is refused.
func explainEnd(ctx context.Context, c holdfast.ContainersClient, err error) error {
	if !isLost(err) {
		return errkind.FromStatus(err)
	}
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	raw, answer := c.Open(ctx)
	if answer == nil {
		raw.Send(&holdfast.ContainerRequest{}) //nolint:errcheck,gosec // Recv returns the reason
		_, answer = raw.Recv()
	}
	if refusal := errkind.FromStatus(answer); errkind.Is(refusal, errkind.NotAllowed) {
		return refusal
	}
	return Lost(err, "the manager")
}

func isLost(err error) bool {
	s, isGRPC := status.FromError(errors.Unwrap(errkind.FromStatus(err)))
	return isGRPC && s.Code() == codes.Unavailable
}

// HintLost is the hint of the error that Lost makes.
const HintLost = "a command that had started may still be running in the container"

// Lost replaces gRPC's text for a broken connection to a manager. It returns the errors that a manager has sent unchanged.
func Lost(err error, manager string) error {
	if isLost(err) {
		return errkind.New(errkind.UnknownOutcome, "the connection to %s was lost", manager).WithHint(HintLost)
	}
	return errkind.FromStatus(err)
}
