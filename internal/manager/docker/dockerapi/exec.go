package dockerapi

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"net/http"
	"strconv"
	"sync"
	"time"

	"github.com/moby/moby/api/types/container"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/wire/containers"
)

const (
	maxExecs = 1000
	// execLifetime is how long an exec is remembered before it starts, and after it ends.
	execLifetime = 5 * time.Minute
	// maxExecRequest bounds what is remembered of an exec.
	maxExecRequest = 128 << 10
	// exitLost is the exit code of a command whose real one is not known, because the connection to it was lost.
	exitLost = 255
	// exitNotStarted is the exit code that an engine gives a command that it could not start.
	exitNotStarted = 126
)

// execs are the commands for containers on other nodes. Docker's API creates, starts, resizes and inspects a command in separate requests,
// while the Containers service does all of that in one call.
type execs struct {
	mu   sync.Mutex
	byID map[string]*exec
}

// exec is one command. execs.mu guards the fields after options.
type exec struct {
	// name is what the client has called the container. containerID is only shown, because it comes from the engine, which
	// could name any other container.
	id, name, containerID      string
	attachStdout, attachStderr bool
	options                    holdfast.ContainerExec

	started bool
	stream  *containers.Stream     // nil unless the command is attached
	size    *holdfast.TerminalSize // the last size that was set
	exit    *holdfast.ContainerExit
	expires time.Time // zero while the command is attached
}

func (all *execs) add(e *exec) error {
	all.mu.Lock()
	defer all.mu.Unlock()
	maps.DeleteFunc(all.byID, func(_ string, e *exec) bool { return !e.expires.IsZero() && time.Now().After(e.expires) })
	if len(all.byID) >= maxExecs { // make room at the cost of the exit code that has been available for the longest time
		var oldest *exec
		for _, e := range all.byID {
			if e.started && !e.expires.IsZero() && (oldest == nil || e.expires.Before(oldest.expires)) {
				oldest = e
			}
		}
		if oldest == nil {
			return failure(http.StatusTooManyRequests, "this manager already has %d execs that have not ended; try again later", maxExecs)
		}
		delete(all.byID, oldest.id)
	}
	if all.byID == nil {
		all.byID = map[string]*exec{}
	}
	e.expires, all.byID[e.id] = time.Now().Add(execLifetime), e
	return nil
}

// locked calls fn with the lock held.
func (all *execs) locked(fn func()) {
	all.mu.Lock()
	defer all.mu.Unlock()
	fn()
}

// forExec returns a handler for the commands that this server has created. It leaves others to this manager's own engine.
func (s *Server) forExec(handle func(context.Context, *request, *exec) error) func(context.Context, *request) error {
	return func(ctx context.Context, q *request) error {
		var e *exec
		s.execs.locked(func() { e = s.execs.byID[q.name] })
		if e == nil || q.caller.IsViewer() {
			return s.passOn(ctx, q)
		}
		return handle(ctx, q, e)
	}
}

func (s *Server) createExec(ctx context.Context, q *request) error {
	containerID, err := s.containerID(ctx, q.name)
	if err != nil {
		return err
	}
	var r container.ExecCreateRequest
	switch err := q.decode(&r); {
	case err != nil:
		return err
	case r.Privileged:
		refusal := errkind.New(errkind.NotAllowed, "a privileged exec is possible only at the socket of the container's own engine")
		s.auditRefusal(q, refusal)
		return refusal
	case len(r.Cmd) == 0:
		return failure(http.StatusBadRequest, "No exec command specified")
	case len(q.body) > maxExecRequest:
		return failure(http.StatusRequestEntityTooLarge, "the request is larger than %d KiB", maxExecRequest>>10)
	}
	random := make([]byte, 32)
	rand.Read(random)
	e := &exec{id: hex.EncodeToString(random), name: q.name, containerID: containerID, options: holdfast.ContainerExec{
		Command: r.Cmd, Env: r.Env, User: r.User, Dir: r.WorkingDir, Stdin: r.AttachStdin, TTY: r.Tty, DetachKeys: r.DetachKeys,
	}}
	e.attachStdout, e.attachStderr, e.size = r.AttachStdout, r.AttachStderr, terminalSize(r.ConsoleSize)
	if err := s.execs.add(e); err != nil {
		return err
	}
	return q.reply(http.StatusCreated, container.ExecCreateResponse{ID: e.id})
}

// containerID returns the ID of a task's container. It asks the engine, so that most refusals arrive before the command is started.
func (s *Server) containerID(ctx context.Context, name string) (string, error) {
	begin := inspection()
	begin.Container = name
	stream, err := s.open(ctx, begin)
	if err != nil {
		return "", err
	}
	out := stream.Output()
	defer out.Close()
	var found struct{ ID string }
	if err := json.NewDecoder(io.LimitReader(out, maxBody)).Decode(&found); err != nil {
		return "", err
	}
	_, err = io.Copy(io.Discard, io.LimitReader(out, maxBody)) // otherwise the audit log would show the call as canceled
	return found.ID, err
}

func terminalSize(size *[2]uint) *holdfast.TerminalSize {
	if size == nil {
		return nil
	}
	return &holdfast.TerminalSize{Rows: uint32(size[0]), Columns: uint32(size[1])} //nolint:gosec // the engine checks the range
}

func (s *Server) startExec(ctx context.Context, q *request, e *exec) error {
	var r container.ExecStartRequest
	if err := q.decode(&r); err != nil {
		return err
	}
	options, again := e.options, false
	s.execs.locked(func() {
		again = e.started
		if !again {
			e.started, e.expires, options.Terminal = true, time.Time{}, cmp.Or(terminalSize(r.ConsoleSize), e.size)
		}
	})
	if again {
		return failure(http.StatusConflict, "exec %s has already been started", e.id)
	}
	exit := &holdfast.ContainerExit{Code: exitLost}
	ended := func() {
		s.execs.locked(func() { e.stream, e.exit, e.expires = nil, exit, time.Now().Add(execLifetime) })
	}
	defer ended()
	// After the upgrade, the request's context ends when the client closes its input. The command must outlast that.
	detached, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	stopFollowing := context.AfterFunc(ctx, cancel)
	options.Detach = r.Detach
	stream, err := s.open(detached, &holdfast.ContainerBegin{Container: e.name, Operation: &holdfast.ContainerBegin_Exec{Exec: &options}})
	if err != nil {
		if !errkind.Is(err, errkind.UnknownOutcome) {
			exit.Code = exitNotStarted
		}
		ended() // before the answer, because the client then asks for the exit code
		return q.refuseStart(r, err)
	}
	if r.Detach {
		exit.Detached = true
		_, err := stream.Wait(io.Discard, io.Discard)
		return q.done(http.StatusOK, err)
	}
	stopFollowing()
	conn, err := q.upgrade(!r.Tty)
	if err != nil {
		return err
	}
	defer conn.Close()
	defer ended() // before the connection closes, because the client then asks for the exit code
	var size *holdfast.TerminalSize
	s.execs.locked(func() { e.stream, size = stream, e.size })
	go func() {
		stream.Resize(size) // it may have been set while the command was starting
		if stream.SendInput(conn.input) != nil {
			cancel()
		}
	}()
	go conn.watch(detached, cancel)
	if end, err := stream.Wait(conn.output(stdoutFrame, e.attachStdout), conn.output(stderrFrame, e.attachStderr)); err != nil {
		conn.report(err)
	} else if end != nil {
		exit = end
	}
	return nil
}

func (s *Server) resizeExec(_ context.Context, q *request, e *exec) error {
	rows, badRows := strconv.ParseUint(q.query.Get("h"), 10, 16)
	columns, badColumns := strconv.ParseUint(q.query.Get("w"), 10, 16)
	if errors.Join(badRows, badColumns) != nil {
		return failure(http.StatusBadRequest, "h and w must be numbers from 0 to 65535")
	}
	size := &holdfast.TerminalSize{Rows: uint32(rows), Columns: uint32(columns)}
	var stream *containers.Stream
	s.execs.locked(func() { e.size, stream = size, e.stream })
	if stream != nil {
		stream.Resize(size)
	}
	return q.done(http.StatusOK, nil)
}

func (s *Server) inspectExec(_ context.Context, q *request, e *exec) error {
	o := e.options
	found := container.ExecInspectResponse{
		ID: e.id, ContainerID: e.containerID, OpenStdin: o.Stdin, OpenStdout: e.attachStdout, OpenStderr: e.attachStderr,
		ProcessConfig: &container.ExecProcessConfig{Tty: o.TTY, Entrypoint: o.Command[0], Arguments: o.Command[1:], User: o.User},
	}
	s.execs.locked(func() {
		found.Running = e.started && (e.exit == nil || e.exit.Detached)
		if e.started && !found.Running {
			found.ExitCode = new(int(e.exit.Code))
		}
	})
	return q.reply(http.StatusOK, found)
}
