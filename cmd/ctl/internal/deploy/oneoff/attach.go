package oneoff

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/cmd/ctl/internal/command/tty"
	"holdfast/errkind"
	"holdfast/internal/wire/containers"
	"holdfast/internal/wire/supervised"
)

// attachError says why the streams of a command have ended before the command. The command must then be stopped.
type attachError struct{ error }

func (e attachError) Unwrap() error { return e.error }

// attach runs the command in a task whose supervisor waits for it. It returns once all output has been printed.
func (r *Runner) attach(ctx context.Context, t *api.Task, o Options) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)

	// The heartbeats have an exec of their own, because the command's input may be a terminal, or may not be read for a long time.
	heartbeats, err := r.exec(ctx, t, &holdfast.ContainerExec{Stdin: true}, supervised.KeepAlive)
	if err != nil {
		return fmt.Errorf("the command was not started: %w", err)
	}
	go heartbeats.SendInput(pulse{ctx.Done()}) //nolint:errcheck // without heartbeats, the supervisor fails the task

	request, verb := &holdfast.ContainerExec{Stdin: o.Interactive, TTY: o.TTY}, supervised.Join
	if o.TTY {
		request.Terminal = tty.Size(r.Env.Streams)
	} else {
		verb = supervised.JoinInput
	}
	stream, err := r.exec(ctx, t, request, verb)
	if err != nil {
		return err
	}

	if o.TTY && o.Interactive {
		restore, err := tty.MakeRaw(r.Env.Streams)
		if err != nil {
			return err
		}
		defer restore()
	}
	if o.TTY {
		go tty.FollowSize(ctx, r.Env.Streams, request.Terminal, stream.Resize)
	}

	inputErr := make(chan error, 1)
	if o.Interactive {
		go func() {
			if err := sendInput(stream, r.Env.Streams.In, !o.TTY); err != nil {
				inputErr <- err
				cancel(nil)
			}
		}()
	}

	exit, err := stream.Wait(r.Env.Streams.Out, r.Env.Streams.Err)
	switch {
	case len(inputErr) > 0:
		return fmt.Errorf("could not read the standard input: %w", <-inputErr)
	case err != nil:
		return err
	case exit == nil:
		return errkind.New(errkind.Internal, "the manager did not send the command's exit code")
	case exit.Detached:
		return errors.New("the terminal was detached, and a one-off command does not run without it")
	case exit.NotStarted:
		return errors.New("the engine could not start the command")
	}
	return nil // the task gets the command's exit code
}

// exec starts the supervisor's program in the container of a task.
func (r *Runner) exec(ctx context.Context, t *api.Task, request *holdfast.ContainerExec, verb string) (*containers.Stream, error) {
	request.Command = []string{supervised.Path, verb}
	begin := &holdfast.ContainerBegin{TaskID: t.ID, Operation: &holdfast.ContainerBegin_Exec{Exec: request}}
	return containers.Open(ctx, r.Client.Containers(), begin, func(text string) { r.Env.Notef("%s", text) })
}

// sendInput returns only the errors of the input.
func sendInput(stream *containers.Stream, input io.Reader, isFramed bool) error {
	if !isFramed {
		return stream.SendInput(input)
	}

	frames, w := io.Pipe()
	defer frames.Close()
	go func() { w.CloseWithError(supervised.Frame(w, input)) }()
	return stream.SendInput(frames)
}

// pulse is an input that has a byte at each heartbeat.
type pulse struct{ done <-chan struct{} }

// Read implements io.Reader.
func (p pulse) Read(buffer []byte) (int, error) {
	select {
	case <-time.After(supervised.Heartbeat):
		return copy(buffer, "."), nil
	case <-p.done:
		return 0, io.EOF
	}
}
