package taskexec

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"

	"holdfast/client"
	"holdfast/internal/cli"
)

// maxLine is the length at which a line of output is broken, so that a command without line ends cannot fill the memory.
const maxLine = 64 << 10

// each calls fn for all targets, at most parallel at a time. It returns the errors, in the order of the targets.
func each(ctx context.Context, targets []target, parallel int, fn func(i int, t target) error) error {
	errs := make(cli.Errors, len(targets))
	var group errgroup.Group
	group.SetLimit(parallel)
	for i, t := range targets {
		group.Go(func() error {
			if err := ctx.Err(); err != nil {
				return err
			}
			if err := fn(i, t); err != nil {
				errs[i] = fmt.Errorf("%s: %w", t.name, err)
			}
			return nil
		})
	}
	if err := group.Wait(); err != nil {
		errs = append(errs, fmt.Errorf("stopped before all tasks were reached: %w", err))
	}
	errs = slices.DeleteFunc(errs, func(err error) bool { return err == nil })
	if len(errs) > 0 {
		return errs
	}
	return nil
}

// runEverywhere runs the command in all tasks. A task that fails does not keep the command from running in the others.
func (o *execOptions) runEverywhere(ctx context.Context, c *client.Client, arg string) error {
	targets, err := o.find(ctx, c, arg)
	if err != nil {
		return err
	}
	width := 0
	for _, t := range targets {
		width = max(width, len(t.name))
	}
	var printing sync.Mutex
	highest, notStarted := 0, false
	err = each(ctx, targets, o.parallel, func(_ int, t target) error {
		prefix := fmt.Sprintf("%-*s | ", width, cli.Clean(t.name))
		stdout := &lineWriter{out: o.env.Streams.Out, prefix: prefix, lock: &printing}
		stderr := &lineWriter{out: o.env.Streams.Err, prefix: prefix, lock: &printing}
		exit, err := o.execute(ctx, c, t, stdout, stderr)
		if err := cmp.Or(err, errors.Join(stdout.flush(), stderr.flush())); err != nil {
			return err
		}
		printing.Lock()
		defer printing.Unlock()
		if exit.Code != 0 {
			o.env.Notef("%s: the command exited with code %d", t.name, exit.Code)
		}
		highest, notStarted = max(highest, int(exit.Code)), notStarted || exit.NotStarted
		return nil
	})
	if notStarted {
		o.env.Notef("hint: %s", o.hintNotStarted())
	}
	return cmp.Or(err, cli.Exited(highest))
}

// lineWriter prints whole lines with a prefix.
type lineWriter struct {
	out     io.Writer
	prefix  string
	lock    *sync.Mutex // shared by all writers of a command
	pending []byte
}

// Write implements io.Writer.
func (w *lineWriter) Write(data []byte) (int, error) {
	for line := range bytes.Lines(data) {
		w.pending = append(w.pending, line...)
		if bytes.HasSuffix(line, []byte("\n")) || len(w.pending) >= maxLine {
			if err := w.flush(); err != nil {
				return 0, err
			}
		}
	}
	return len(data), nil
}

func (w *lineWriter) flush() error {
	if len(w.pending) == 0 {
		return nil
	}
	line := string(bytes.TrimSuffix(w.pending, []byte("\n")))
	w.pending = w.pending[:0]
	if cli.IsTerminal(w.out) { // one task must not overwrite the lines of the others
		line = cli.CleanKeepingColours(strings.TrimSuffix(line, "\r"))
	}
	w.lock.Lock()
	defer w.lock.Unlock()
	_, err := io.WriteString(w.out, w.prefix+line+"\n")
	return err
}
