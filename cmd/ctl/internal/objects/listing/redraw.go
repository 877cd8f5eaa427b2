package listing

import (
	"context"
	"time"

	"holdfast/cmd/ctl/internal/command"
	"holdfast/internal/cli"
)

// refreshPause returns how long to wait before a list is read again. A list has ages, and values that depend on many other objects, so
// no watch reports its changes. A list that takes long is read less often.
func refreshPause(took time.Duration) time.Duration {
	const idleFactor = 10
	return max(time.Second, idleFactor*took)
}

// redraw keeps a table on a terminal up to date, until ctx ends. It calls otherwise if the output is not such a table, or as soon as the
// table is taller than the terminal.
func redraw(ctx context.Context, env *command.Env, list func(context.Context, *command.Env) error, otherwise func() error) error {
	canvas := &cli.Canvas{Out: env.Streams.Out}
	for isDrawn := false; ; isDrawn = true {
		frame := &cli.Frame{}
		frame.Width, frame.Height = env.Streams.OutSize(env.Lookup)
		if frame.Width == 0 || !env.HumanOutput() {
			return otherwise()
		}

		// Notes belong to the frame, or they would pile up.
		framed := env.Buffered(frame)
		framed.Streams.Err = frame
		began := time.Now()
		err := list(ctx, framed)
		switch {
		case isDrawn && ctx.Err() != nil:
			return nil
		case err != nil:
			return err
		case !frame.Fits():
			return otherwise()
		}
		if err := canvas.Draw(frame); err != nil {
			return err
		}

		select {
		case <-ctx.Done():
			return nil
		case <-time.After(refreshPause(time.Since(began))):
		}
	}
}
