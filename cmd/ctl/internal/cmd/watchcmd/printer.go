package watchcmd

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/objects/past"
	"holdfast/internal/cli"
	"holdfast/internal/cli/display"
	"holdfast/internal/cli/holds"
	"holdfast/internal/model/id"
	"holdfast/internal/model/kinds"
	"holdfast/internal/wire/jsonvalue"
)

// nameWidth is the initial width of the NAME column. Names that come later may be longer.
const nameWidth = 20

// printer prints events. It holds back the objects that existed at the start until the list of them is complete, since
// a broken connection makes the list start over.
type printer struct {
	env          *command.Env
	previous     bool
	onlyProblems bool
	differ       past.Differ
	initial      []client.Event
	rows         *cli.Stream // nil until the table was begun
	narrator     *narrator   // set in place of a table
}

func (p *printer) handle(ctx context.Context, ev client.Event) error {
	isAboutObject := ev.Type == client.Present || ev.Type == client.Changed
	if p.onlyProblems && isAboutObject && problemIn(ev) == "" {
		return nil
	}

	switch ev.Type {
	case client.Present:
		p.initial = append(p.initial, ev)
	case client.Restarted:
		p.initial = nil
	case client.Synced:
		initial := p.initial
		p.initial = nil
		if p.narrator != nil {
			return p.narrator.catchUp(ctx, initial)
		}
		return p.print(ctx, initial...)
	case client.Changed:
		return p.print(ctx, ev)
	}
	return nil
}

// print prints events, after the header of the table if they are the first.
func (p *printer) print(ctx context.Context, events ...client.Event) error {
	if p.narrator != nil {
		return p.narrator.tell(ctx, events)
	}

	out := p.env.Printer()
	if p.rows == nil && (out.Format == "" || out.Format == cli.Table) {
		headings := []cli.Heading{
			{Title: "REVISION", Fit: cli.Fit{Whole: true}},
			{Title: "WHO"},
			{Title: "ACTION"},
			{Title: "KIND", Holds: holds.Name},
			{Title: "ID", Holds: holds.ID, Fit: cli.Fit{Optional: true}},
			{Title: "NAME", Holds: holds.Name | holds.Essential},
			{Title: "CHANGED", Holds: holds.Essential},
			{Title: "MESSAGE", Holds: holds.Message},
		}
		typical := []string{
			"", "127.0.0.1", "created", "service", strings.Repeat("x", id.Length), strings.Repeat("x", nameWidth), "state, now running",
		}
		if out.Wide {
			headings = append(headings, cli.Heading{Title: "TIME", Holds: holds.Time}, cli.Heading{Title: "REASON"})
			typical = append(typical, "", "2006-01-02T15:04:05Z")
		}
		var err error
		if p.rows, err = cli.NewStream(out, headings, typical); err != nil {
			return err
		}
	}
	for _, ev := range events {
		if err := p.one(out, ev); err != nil {
			return err
		}
	}
	return nil
}

func (p *printer) one(out cli.Printer, ev client.Event) error {
	k, o := command.KindOf(ev.Kind), ev.Object.Value()
	name, id := "", ""
	if o != nil { // nil if this version does not know the kind
		name, id = command.PrintedName(k, o), o.GetID()
	}
	if before := ev.Previous.GetResource(); before != nil && ev.Action == holdfast.Action_ACTION_REMOVE {
		name = command.PrintedName(k, before) // that depends on the value, which a removed resource lacks
	}
	switch out.Format {
	case cli.JSON:
		return command.PrintChange(out, k, ev, command.ActionOf(ev), p.previous)
	case cli.Name:
		if name != "" {
			return p.env.Printf("%s", cli.Clean(name))
		}
		return p.env.Printf("%s", cli.Clean(id))
	case cli.ID:
		return p.env.Printf("%s", cli.Clean(id))
	}
	what := changed(k, o, ev)
	if r := ev.Object.GetResource(); jsonvalue.Is(r.GetPayload()) || jsonvalue.IsUnmarked(r.GetPayload()) {
		var err error
		if what, err = changedValue(&p.differ, r, ev.Previous.GetResource()); err != nil {
			return err
		}
	}
	row := []string{strconv.FormatUint(ev.Revision, 10), ev.Actor, command.ActionOf(ev), k.Noun, id, name, what, ev.Message}
	if out.Wide {
		row = append(row, display.Time(ev.At), problemIn(ev))
	}
	return p.rows.Print(row)
}

// changedValue returns the text in the column CHANGED for a resource with JSON: the fields that differ, or the value of a new one.
func changedValue(differ *past.Differ, now, before *api.Resource) (string, error) {
	if before == nil {
		return command.ValueText(now.Payload), nil
	}
	fields, err := differ.Fields(before, now)
	var texts []string
	for _, l := range past.FieldLines(fields) {
		texts = append(texts, fmt.Sprintf("%s: %s → %s", l.Path, cmp.Or(l.Old, "(none)"), cmp.Or(l.New, "(none)")))
	}
	return strings.Join(texts, ", "), err
}

// changed returns a short text for the column CHANGED: whether the spec or the state was updated, and the new state.
func changed(k *kinds.Kind, o kinds.Object, ev client.Event) string {
	state := ""
	if o != nil && k.State != nil {
		state = command.StateOf(k, o)
	}
	switch {
	case ev.Left:
		return "no longer matches the selector"
	case ev.Action == holdfast.Action_ACTION_REMOVE:
		return ""
	case ev.Action != holdfast.Action_ACTION_UPDATE:
		return state
	}
	about := "state"
	if o != nil {
		if m := o.GetMeta(); m.SpecVersion.Index == m.Version.Index {
			about = "spec"
		}
	}
	if state != "" {
		about += ", now " + state
	}
	return about
}
