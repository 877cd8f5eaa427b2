package past

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/internal/cli"
	"holdfast/internal/model/kinds"
)

// DiffExitCodes describes the exit codes of all diff commands, for their help.
const DiffExitCodes = "Exit codes: 0 no differences, 1 differences, 2 wrong usage, 8 any other error."

type diffOptions struct {
	from, to Point
	status   bool
}

// NewDiff returns the command that compares an object at two revisions.
func NewDiff(env *command.Env, k *kinds.Kind) *cobra.Command {
	o := &diffOptions{}
	use, args := historyArgs(k)
	long := "Show the changes to " + usage.SubjectOf(k) + " between two revisions, field by field.\n"
	if hasStatus(k) {
		long += "Without --from and --to, show the last change to the spec.\n\n"
	} else {
		long += "Without --from and --to, show the last change.\n\n"
	}
	if !k.Single {
		long += "To select a removed " + k.Noun + ", use its name or its full ID.\n"
	}
	cmd := &cobra.Command{
		Use:     "diff " + use,
		Short:   "Show the changes to " + usage.SubjectOf(k) + " between two revisions",
		Long:    long + PointHelp + "\n\n" + DiffExitCodes,
		Example: usage.ExamplesOf(k, "diff", "diff --from yesterday"),
		Args:    args,
	}
	fs := cmd.Flags()
	o.from.versions, o.to.versions = !k.Passing, !k.Passing
	what := "`REVISION`"
	if !k.Passing {
		what += ", or version such as v3"
	}
	AddPoint(env, fs, &o.from, "from", "older "+what+" (default: the revision before the last change)")
	AddPoint(env, fs, &o.to, "to", "newer "+what+" (default: the current revision)")
	AddStatusFlag(fs, &o.status)
	cmd.RunE = env.RunDiff(func(ctx context.Context, c *client.Client, args []string) error {
		return runDiff(ctx, env, c, k, o, args)
	})
	return env.WithLocal(cmd)
}

func runDiff(
	ctx context.Context, env *command.Env, c *client.Client, k *kinds.Kind, o *diffOptions, args []string,
) error {
	r := holdfast.DiffRequest{Kind: k.Number}
	for _, side := range []struct {
		flag     string
		point    *Point
		revision *uint64
	}{{"from", &o.from, &r.From}, {"to", &o.to, &r.To}} {
		var err error
		if *side.revision, err = side.point.Revision(ctx, c, k, args); err != nil {
			return err
		}
		// The API takes 0 for the default, which is hardly what somebody who types 0 means.
		if *side.revision == 0 && side.point.Given() {
			return cli.Usagef("--%s: revisions start at 1", side.flag)
		}
	}
	var found *holdfast.DiffResponse
	err := locate(ctx, c, k, args, func(id, name string) (err error) {
		r.ID = id
		r.ResourceKind, r.Name = kinds.SplitName(k.Number, name)
		if !o.from.Given() && !o.status && hasStatus(k) {
			if r.From, err = beforeLastSpec(ctx, c, k, &r); err != nil {
				return err
			}
		}
		found, err = c.Diff(ctx, &r)
		return err
	})
	if err != nil {
		return err
	}
	if !o.status {
		DropStatus(&r, found)
	}
	return PrintDiff(env, found)
}

// diff is the output of a comparison with -o json.
type diff struct {
	From    uint64       `json:"from,string"`
	To      uint64       `json:"to,string"`
	Specs   bool         `json:"specs,omitempty"` // only specs were compared
	Objects []ObjectDiff `json:"objects"`
}

// ObjectDiff is the difference of one object, as -o json prints it.
type ObjectDiff struct {
	Kind         string  `json:"kind"`
	ID           string  `json:"id,omitempty"` // empty if the object does not exist yet
	Name         string  `json:"name,omitempty"`
	ResourceKind string  `json:"resourceKind,omitempty"`
	Action       string  `json:"action"`
	Fields       []field `json:"fields,omitempty"`
}

// field is one field that differs. Old and New are JSON, or empty if the field has no value there.
type field struct {
	Path   string          `json:"path"`
	Old    json.RawMessage `json:"old,omitempty"`
	New    json.RawMessage `json:"new,omitempty"`
	Secret bool            `json:"secret,omitempty"`
	Lines  []string        `json:"lines,omitempty"` // the changed lines of a config
}

func fields(all []holdfast.FieldDiff) []field {
	var found []field
	for _, f := range all {
		found = append(found, field{Path: f.Path, Old: rawJSON(f.Old), New: rawJSON(f.New), Secret: f.Secret, Lines: f.Lines})
	}
	return found
}

// rawJSON returns text as it is if it is valid JSON, else as a JSON string.
func rawJSON(text string) json.RawMessage {
	if text == "" || json.Valid([]byte(text)) {
		return json.RawMessage(text)
	}
	quoted, err := json.Marshal(text)
	if err != nil { // cannot happen for a string
		return nil
	}
	return quoted
}

// PrintDiff prints a comparison, and returns cli.Different if there is a difference.
func PrintDiff(env *command.Env, r *holdfast.DiffResponse) error {
	err := PrintObjectDiffs(env, r.Objects, func(all []ObjectDiff) any {
		return diff{From: r.From, To: r.To, Specs: r.Specs, Objects: all}
	})
	if r.Specs {
		env.Notef("revision %d has been compacted, so only specs were compared", min(r.From, r.To))
	}
	if r.Unknown == 1 {
		env.Notef("1 object was not compared, because its version at that revision is no longer kept")
	} else if r.Unknown > 1 {
		env.Notef("%d objects were not compared, because their versions at that revision are no longer kept", r.Unknown)
	}
	if err == nil && len(r.Objects) > 0 {
		err = cli.Different{}
	}
	return err
}

// PrintObjectDiffs prints how objects differ. document returns the value that -o json prints for them.
func PrintObjectDiffs(env *command.Env, objects []*holdfast.ObjectDiff, document func([]ObjectDiff) any) error {
	all := make([]ObjectDiff, len(objects))
	for i, o := range objects {
		all[i] = ObjectDiff{
			Kind: command.KindOf(o.Kind).Noun, ID: o.ID, Name: o.Name, ResourceKind: o.ResourceKind,
			Action: DiffWord(o.Action), Fields: fields(o.Fields),
		}
	}
	p := env.Printer()
	switch p.Format {
	case cli.JSON:
		return p.JSON(document(all))
	case cli.ID, cli.Name:
		return cli.PrintList(p, cli.View[ObjectDiff]{
			ID: func(o ObjectDiff) string { return cmp.Or(o.ID, o.Name) },
			Name: func(o ObjectDiff) string {
				if strings.Contains(o.Name, "/") { // commands would take its beginning for a kind
					return kinds.QualifiedName(o.ResourceKind, o.Name)
				}
				return o.Name
			},
		}, all)
	}
	for _, o := range all {
		if _, err := io.WriteString(p.Out, o.text(p)); err != nil {
			return err
		}
	}
	return nil
}

// text returns a line for the object, followed by one for each field that differs.
func (o ObjectDiff) text(p cli.Printer) string {
	name := cmp.Or(kinds.QualifiedName(o.ResourceKind, o.Name), p.ID(o.ID))
	if p.Fits() { // the name of a task ends with its ID
		name = strings.TrimSuffix(name, "."+o.ID)
	}
	if o.Name != "" && o.ID != "" {
		name = fmt.Sprintf("%s (%s)", name, p.ID(o.ID))
	}
	lines := []string{change(p, "", o.Action, fmt.Sprintf("%s %s %s", o.Kind, cli.Clean(name), o.Action))}
	width, shown := 0, folded(o.Fields)
	for _, f := range shown {
		// One long path must not push all values off a terminal.
		if length := utf8.RuneCountInString(cli.Clean(f.Path)); !p.Fits() || length <= p.Width*2/3 {
			width = max(width, length)
		}
	}
	for _, f := range shown {
		l := f.line()
		if p.Width > 0 {
			l = f.readable(p).line()
		}

		text := fmt.Sprintf("%-*s   %s", width, l.Path, l.values())
		if isTooWide := p.Fits() && utf8.RuneCountInString("  ~ "+text) > p.Width; isTooWide {
			text = l.Path + "\n      " + l.values()
		}
		lines = append(lines, change(p, "  ", l.Action, text))
		for _, one := range l.Text {
			lines = append(lines, "      "+one.paint(p)+"\n")
		}
	}
	return strings.Join(lines, "")
}

// change returns a line for something that was added, removed or changed, in the colour for that.
func change(p cli.Printer, indent, action, text string) string {
	sign, colour := "~ ", cli.Yellow
	switch action {
	case wordAdded:
		sign, colour = "+ ", cli.Green
	case wordRemoved:
		sign, colour = "- ", cli.Red
	}
	return indent + p.Paint(colour, sign+text) + "\n"
}

// FieldLine is a changed field, as people are shown it.
type FieldLine struct {
	Path     string
	Action   string     // added, changed or removed
	Old, New string     // both are empty if the values are secret
	Text     []TextLine // the changed lines of a config, and those around them
}

// TextLine is a line of a diff in the unified format.
type TextLine struct {
	Text   string // with its sign
	Action string // added, removed or empty
}

func textLines(lines []string) (all []TextLine) {
	for _, line := range lines {
		l := TextLine{Text: cli.Clean(strings.ReplaceAll(line, "\t", "    "))}
		switch {
		case strings.HasPrefix(line, "+"):
			l.Action = wordAdded
		case strings.HasPrefix(line, "-"):
			l.Action = wordRemoved
		}
		all = append(all, l)
	}
	return all
}

func (l TextLine) paint(p cli.Printer) string {
	switch l.Action {
	case wordAdded:
		return p.Paint(cli.Green, l.Text)
	case wordRemoved:
		return p.Paint(cli.Red, l.Text)
	}
	return l.Text
}

// FieldLines returns the lines that diff prints for the fields of an object.
func FieldLines(changed []holdfast.FieldDiff) (all []FieldLine) {
	for _, f := range folded(fields(changed)) {
		all = append(all, f.withUnits().line())
	}
	return all
}

// values returns the values in one text.
func (l FieldLine) values() string {
	if l.Old != "" && l.New != "" {
		return l.Old + " → " + l.New
	}
	return cmp.Or(l.Old, l.New, wordChanged)
}

func (f field) line() FieldLine {
	value := func(v json.RawMessage) string {
		switch isJSON := isBelow(f.Path, "value") || isBelow(f.Path, "status"); {
		case len(v) == 0: // the digest of a secret that is gone
			return "(unknown)"
		case string(v) == "null" && !isJSON: // a variable without =
			return "(no value)"
		}
		return cli.Clean(string(v))
	}
	l := FieldLine{Path: cli.Clean(f.Path), Action: wordChanged, Text: textLines(f.Lines)}
	switch {
	case len(f.Old)+len(f.New) == 0: // the values are secret, or folded
	case len(f.Old) == 0 && !f.Secret:
		l.Action, l.New = wordAdded, value(f.New)
	case len(f.New) == 0 && !f.Secret:
		l.Action, l.Old = wordRemoved, value(f.Old)
	default:
		l.Old, l.New = value(f.Old), value(f.New)
	}
	return l
}

// What happened to an object or a field.
const (
	wordAdded   = "added"
	wordChanged = "changed"
	wordRemoved = "removed"
)

// DiffWord returns the word for what happened to an object.
func DiffWord(a holdfast.Action) string {
	switch a {
	case holdfast.Action_ACTION_CREATE:
		return wordAdded
	case holdfast.Action_ACTION_UPDATE:
		return wordChanged
	}
	return command.ActionWord(a)
}
