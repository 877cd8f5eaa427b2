package listing

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/errkind"
	"holdfast/internal/cli"
	"holdfast/internal/cli/holds"
	"holdfast/internal/model/id"
	"holdfast/internal/model/kinds"
)

// nameWidth is the initial width of the NAME column. Names that come later may be longer.
const nameWidth = 20

// watch lists the selected objects, and then prints each change. If it missed changes because they were compacted, it
// starts over with a new list.
func (l Ls) watch(ctx context.Context, env *command.Env, c *client.Client, o *lsOptions, s holdfast.Selector) error {
	for {
		f := &follower{env: env, kind: l.Kind, view: command.ViewOf(l.Kind).For(env.Printer()), filter: &o.filter}
		if l.Computed != nil && f.table() {
			f.computed = newComputed(c, l.Computed)
		}

		err := f.run(ctx, c, s)
		if !f.listed || !errkind.Is(err, errkind.OutOfRange) {
			return err
		}
		env.Notef("some changes were compacted before they could be shown (%v); listing again", err)
	}
}

// follower prints the existing objects, and then each change.
type follower struct {
	env     *command.Env
	kind    *kinds.Kind
	view    cli.View[kinds.Object]
	filter  *Filter
	initial []client.Event
	listed  bool

	// The mutex guards the table, which both events and refreshes print to.
	mu       sync.Mutex
	rows     *cli.Stream // nil unless a table was begun
	computed *computed   // nil unless the table has such columns
}

func (f *follower) run(ctx context.Context, c *client.Client, s holdfast.Selector) error {
	var refreshing sync.WaitGroup
	defer refreshing.Wait()
	refreshCtx, stop := context.WithCancel(ctx)
	defer stop()
	if f.computed != nil {
		refreshing.Go(func() { f.keepComputing(refreshCtx) })
	}

	return command.Watch(ctx, f.env, c, client.WatchOptions{
		Kinds: []holdfast.Kind{f.kind.Number}, Selector: s, Initial: true,
		Previous: true, // the event of a removal has little more than the ID of the object
	}, func(ev client.Event) error { return f.handle(ctx, ev) })
}

// keepComputing prints a row again whenever its computed cells change, until ctx ends.
func (f *follower) keepComputing(ctx context.Context) {
	for took := time.Duration(0); ; {
		select {
		case <-ctx.Done():
			return
		case <-time.After(refreshPause(took)):
		}

		began := time.Now()
		f.mu.Lock()
		for _, o := range f.computed.refreshAll(ctx) {
			_ = f.rows.Print(f.row(command.ActionWord(holdfast.Action_ACTION_UPDATE), o)) // the next event reports a broken output
		}
		f.mu.Unlock()
		took = time.Since(began)
	}
}

func (f *follower) handle(ctx context.Context, ev client.Event) error {
	f.mu.Lock()
	defer f.mu.Unlock()

	switch ev.Type {
	case client.Present:
		f.initial = append(f.initial, ev)
	case client.Restarted:
		f.initial = nil
	case client.Synced:
		return f.list(ctx)
	case client.Changed:
		return f.change(ctx, ev)
	}
	return nil
}

// list prints the objects that existed at the start.
func (f *follower) list(ctx context.Context) error {
	f.listed = true
	var shown []kinds.Object
	for _, ev := range f.initial {
		o, err := command.Unwrap(f.kind, ev.Object)
		switch {
		case err != nil:
			return err
		case !f.filter.passes(o):
		case f.table():
			shown = append(shown, o)
		default:
			if err := f.line(ev, command.Present, o); err != nil {
				return err
			}
		}
	}
	f.initial = nil
	if !f.table() {
		return nil
	}

	f.computed.refresh(ctx, shown...)
	var rows [][]string
	for _, o := range shown {
		rows = append(rows, f.row(command.Present, o))
	}

	headings := []cli.Heading{{Title: "ACTION"}}
	for _, c := range slices.Concat(f.view.Columns, f.computed.lastColumns()) {
		headings = append(headings, cli.Heading{Title: c.Title, Holds: c.Holds, Fit: cli.Fit{Optional: c.Holds.Any(holds.ID)}})
	}
	widths := []string{"created", strings.Repeat("x", id.Length)}
	if len(headings) > 2 && headings[2].Title == "NAME" {
		widths = append(widths, strings.Repeat("x", nameWidth))
	}
	var err error
	f.rows, err = cli.NewStream(f.env.Printer(), headings, widths, rows...)
	return err
}

// change prints a change. A removed object is shown as it was before.
func (f *follower) change(ctx context.Context, ev client.Event) error {
	shown, err := command.Unwrap(f.kind, ev.Object)
	if err != nil {
		return err
	}
	removed := ev.Action == holdfast.Action_ACTION_REMOVE
	is, was := !removed && f.filter.passes(shown), removed
	if ev.Previous != nil {
		before, err := command.Unwrap(f.kind, ev.Previous)
		if err != nil {
			return err
		}
		was = f.filter.passes(before)
		if !is {
			shown = before
		}
	}
	action := command.ActionOf(ev)
	switch {
	case !is && !was:
		return nil
	// Managers report an object that starts to match a selector as created, and one that no longer matches as removed.
	// Do the same for the part of the filter that is applied here.
	case is && !was && f.filter.clientSide():
		action = command.ActionWord(holdfast.Action_ACTION_CREATE)
	case !is:
		ev.Left = ev.Left || !removed
		action = command.ActionWord(holdfast.Action_ACTION_REMOVE)
	}
	if !f.table() {
		return f.line(ev, action, shown)
	}

	if is {
		f.computed.refresh(ctx, shown)
	} else {
		defer f.computed.forget(shown)
	}
	return f.rows.Print(f.row(action, shown))
}

func (f *follower) table() bool {
	format := f.env.Printer().Format
	return format == "" || format == cli.Table
}

func (f *follower) row(action string, o kinds.Object) []string {
	row := []string{action}
	for _, c := range f.view.Columns {
		row = append(row, c.Value(o))
	}
	return append(row, f.computed.cellsOf(o)...)
}

// line prints a change in a format other than a table.
func (f *follower) line(ev client.Event, action string, o kinds.Object) error {
	p := f.env.Printer()
	if p.Format == cli.JSON {
		return command.PrintChange(p, f.kind, ev, action, false)
	}
	return cli.PrintList(p, f.view, []kinds.Object{o})
}
