// Package tty connects the terminal of the user to the terminal of a command in a container.
package tty

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"

	"golang.org/x/term"

	"holdfast/api/holdfast"
	"holdfast/internal/cli"
)

// sizeInterval is how often the terminal's size is read. Windows has no signal for a change of size.
const sizeInterval = 100 * time.Millisecond

// UntilHangup returns a context that ends with the signals that would otherwise end the process before it has restored the terminal.
func UntilHangup(ctx context.Context) (context.Context, context.CancelFunc) {
	signal.Ignore(syscall.SIGPIPE) // a write to a closed output then fails with an error
	return signal.NotifyContext(ctx, syscall.SIGHUP, syscall.SIGQUIT)
}

// MakeRaw lets every key reach the command, including Ctrl-C.
func MakeRaw(s cli.Streams) (restore func(), err error) {
	in, ok := s.In.(*os.File)
	if !ok {
		return nil, errors.New("the input is not a terminal")
	}
	fd := int(in.Fd())
	before, err := term.MakeRaw(fd)
	if err != nil {
		return nil, fmt.Errorf("could not switch the terminal to raw mode: %w", err)
	}
	return func() { term.Restore(fd, before) }, nil //nolint:errcheck,gosec // it fails only if the terminal is gone
}

// Size returns the size of the user's terminal, or nil if there is none.
func Size(s cli.Streams) *holdfast.TerminalSize {
	for _, stream := range []any{s.Out, s.In} {
		if f, ok := stream.(*os.File); ok {
			if columns, rows, err := term.GetSize(int(f.Fd())); err == nil && rows > 0 {
				return &holdfast.TerminalSize{Rows: uint32(rows), Columns: uint32(columns)} //nolint:gosec // they have 16 bits
			}
		}
	}
	return nil
}

// FollowSize calls resize whenever the terminal's size differs from the last one, until ctx ends.
func FollowSize(ctx context.Context, s cli.Streams, last *holdfast.TerminalSize, resize func(*holdfast.TerminalSize)) {
	ticker := time.NewTicker(sizeInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		if now := Size(s); now != nil && !now.Equal(last) {
			last = now
			resize(now)
		}
	}
}
