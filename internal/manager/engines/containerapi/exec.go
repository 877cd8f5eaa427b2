package containerapi

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"time"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/wire/containers"
)

// exitPatience is how long a command may still be reported as running after its output has ended.
const exitPatience = 2 * time.Second

// attached is the connection of a command whose request was upgraded.
type attached interface {
	io.ReadWriteCloser
	CloseWrite() error
}

// execConfig is the body of the requests that create and start a command. It has no field Privileged, so that no caller can set it.
type execConfig struct {
	Cmd, Env                                []string
	User, WorkingDir, DetachKeys            string
	Tty, Detach                             bool
	AttachStdin, AttachStdout, AttachStderr bool
	ConsoleSize                             []uint32 `json:",omitempty"` // engines before 23.0 ignore it
}

func configOf(o *holdfast.ContainerExec) execConfig {
	c := execConfig{
		Cmd: o.Command, Env: o.Env, User: o.User, WorkingDir: o.Dir, DetachKeys: o.DetachKeys, Tty: o.TTY, Detach: o.Detach,
		AttachStdin: o.Stdin && !o.Detach, AttachStdout: !o.Detach, AttachStderr: !o.Detach,
	}
	if o.TTY && o.Terminal != nil {
		c.ConsoleSize = []uint32{o.Terminal.Rows, o.Terminal.Columns}
	}
	return c
}

// exec runs a command, and sends its output and its exit code.
func (e engine) exec(ctx context.Context, o *holdfast.ContainerExec, peer *stream) (*holdfast.ContainerExit, error) {
	var created struct{ ID string }
	if err := e.call(e.request(ctx, http.MethodPost, e.path("exec"), nil), configOf(o), &created); err != nil {
		return nil, err
	}
	if !isContainerID(created.ID) {
		return nil, errAnswer(errors.New("it contains no ID"))
	}
	path := "/exec/" + created.ID
	start := e.request(ctx, http.MethodPost, path+"/start", nil)
	exit, err := &holdfast.ContainerExit{Detached: true}, error(nil)
	keys := newDetacher(o)
	if o.Detach {
		if err = e.call(start, configOf(o), nil); err == nil {
			err = peer.begin(nil)
		}
	} else {
		err = e.attach(ctx, start, path, o, peer, keys)
		if err == nil && !keys.found.Load() {
			exit, err = e.awaitExit(ctx, path, o.TTY && o.Stdin)
		}
	}
	if err != nil {
		return nil, err
	}
	return exit, peer.send(&holdfast.ContainerResponse{Exit: exit})
}

// attach starts a command, and carries its input and output until the output ends.
func (e engine) attach(
	ctx context.Context, start *http.Request, path string, o *holdfast.ContainerExec, peer *stream, keys *detacher,
) error {
	start.Header = http.Header{"Connection": {"Upgrade"}, "Upgrade": {"tcp"}}
	if err := setJSON(start, configOf(o)); err != nil {
		return err
	}
	reply, err := e.do(start)
	if err != nil {
		return err
	}
	defer reply.Body.Close()
	conn, ok := reply.Body.(attached)
	if !ok {
		return errAnswer(fmt.Errorf("it is %s instead of an upgrade", reply.Status))
	}
	defer context.AfterFunc(ctx, func() { conn.Close() })() //nolint:errcheck,gosec // an upgraded connection ignores its request's context
	if err := peer.begin(nil); err != nil {
		return err
	}
	go e.passInput(ctx, path, o, peer, keys, conn)
	if o.TTY {
		return explainOutput(peer.sendOutput(conn))
	}
	return explainOutput(demultiplex(conn, peer.send))
}

// passInput passes the caller's input and terminal sizes to a command. It ignores errors, because a command may end or close its input at
// any time. A lost connection shows in the output.
func (e engine) passInput(ctx context.Context, path string, o *holdfast.ContainerExec, peer *stream, keys *detacher, conn attached) {
	isOpen := o.Stdin
	for request := (&holdfast.ContainerRequest{Resize: o.Terminal}); ; {
		if size := request.Resize; size != nil && o.TTY {
			query := url.Values{"h": {fmt.Sprint(size.Rows)}, "w": {fmt.Sprint(size.Columns)}}
			e.call(e.request(ctx, http.MethodPost, path+"/resize", query), nil, nil) //nolint:errcheck,gosec // see above
		}
		if input := keys.filter(request.Input); isOpen && len(input) > 0 {
			_, err := conn.Write(input)
			isOpen = err == nil
		}
		// When the input of a terminal ends, the engine ends the output, and leaves the command running.
		if isOpen && (request.EndOfInput || keys.found.Load()) {
			isOpen = false
			conn.CloseWrite() //nolint:errcheck,gosec // see above
		}
		var err error
		request, err = peer.receive()
		if errors.Is(err, io.EOF) && isOpen {
			request = &holdfast.ContainerRequest{EndOfInput: true}
		} else if err != nil {
			return
		}
	}
}

// demultiplex splits the output of a command without a terminal. Each frame has a header with its stream and its length. Unlike Moby's
// stdcopy, it does not allocate the length that an engine announces.
func demultiplex(r io.Reader, send func(*holdfast.ContainerResponse) error) error {
	const stdout = 1
	for header := make([]byte, 8); ; {
		if _, err := io.ReadFull(r, header); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		for left := binary.BigEndian.Uint32(header[4:]); left > 0; {
			data := make([]byte, min(left, containers.ChunkSize))
			if _, err := io.ReadFull(r, data); err != nil {
				return fmt.Errorf("the output ends in the middle of a frame: %w", err)
			}
			left -= uint32(len(data)) //nolint:gosec // at most a chunk
			response := &holdfast.ContainerResponse{Stderr: data}
			if header[0] == stdout {
				response = &holdfast.ContainerResponse{Stdout: data}
			}
			if err := send(response); err != nil {
				return err
			}
		}
	}
}

// awaitExit returns how a command has ended, once its output has ended. If it keeps running, either the input of its terminal has ended,
// or the connection has broken.
func (e engine) awaitExit(ctx context.Context, path string, canDetach bool) (*holdfast.ContainerExit, error) {
	const pause = 10 * time.Millisecond
	for end := time.Now().Add(exitPatience); time.Now().Before(end); time.Sleep(pause) {
		var state struct {
			Running  bool
			ExitCode *int32
			Pid      int
		}
		if err := e.call(e.request(ctx, http.MethodGet, path+"/json", nil), nil, &state); err != nil {
			return nil, err
		}
		if !state.Running && state.ExitCode != nil {
			return &holdfast.ContainerExit{Code: *state.ExitCode, NotStarted: state.Pid == 0}, nil
		}
	}
	if !canDetach {
		return nil, errkind.New(errkind.UnknownOutcome, "the connection to the command was lost, and the command is still running")
	}
	return &holdfast.ContainerExit{Detached: true}, nil
}
