package past

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/errkind"
	"holdfast/internal/cli"
	"holdfast/internal/cli/display"
	"holdfast/internal/cli/holds"
	"holdfast/internal/model/kinds"
)

// outcomesHelp explains the column OUTCOME of a service's history.
const outcomesHelp = `The column OUTCOME says how each version did:
  stable          No reachable slot had an older spec, and the tasks had outlasted the monitor period.
  failed          The update failed, or most tasks kept exiting.
  never promoted  The version was replaced before its canaries were promoted.
  aborted         A user rolled the version back before its canaries were promoted.
  rollback to v2  The version restored version 2. It can also be stable or have failed.
For a job, the last run decides. A version has no outcome if it had no tasks, or was replaced before its outcome was
known. The managers keep 20 outcomes for each service, always including the last stable one. They keep none for a
Docker swarm that they follow.`

// maxChanged is the number of changed fields that a line of the history names.
const maxChanged = 3

type historyOptions struct {
	newest uint64
	status bool
}

// NewHistory returns the command that shows the versions of an object.
func NewHistory(env *command.Env, k *kinds.Kind) *cobra.Command {
	o := &historyOptions{}
	use, args := historyArgs(k)
	long := "Show the retained history of " + usage.SubjectOf(k) + ": who changed what, when and why.\n"
	if !k.Single {
		long += fmt.Sprintf("\nTo select a removed %[1]s, use its name or its full ID. "+
			"A name selects every %[1]s that has had that name.", k.Noun)
	}
	if hasStatus(k) {
		long += "\nThe table shows spec changes. The JSON output and the revisions that -q prints also include status changes."
	}
	if k.Number == holdfast.Kind_KIND_SERVICE {
		long += "\nThe table also shows who paused, resumed, promoted, stopped, started or rebalanced it, until that is compacted."
		long += "\n\n" + outcomesHelp
	}
	if k.Number == holdfast.Kind_KIND_NODE {
		long += "\n\n" + outagesHelp
	}
	cmd := &cobra.Command{
		Use:     "history " + use,
		Short:   "Show the history of " + usage.SubjectOf(k),
		Long:    strings.TrimSpace(long),
		Example: usage.ExamplesOf(k, "history", "history -n 5"),
		Args:    args,
		RunE: env.Run(func(ctx context.Context, c *client.Client, args []string) error {
			return runHistory(ctx, env, c, k, o, args)
		}),
	}
	cmd.Flags().Uint64VarP(&o.newest, "newest", "n", 0, "only show the newest `N` versions; 0 for all")
	AddStatusFlag(cmd.Flags(), &o.status)
	env.AddNoTrunc(cmd.Flags())
	return env.WithLocal(cmd)
}

func runHistory(
	ctx context.Context, env *command.Env, c *client.Client, k *kinds.Kind, o *historyOptions, args []string,
) error {
	var found []*holdfast.Version
	err := locate(ctx, c, k, args, func(id, name string) (err error) {
		r := historyOf(k, id, name)
		r.NewestFirst, r.Fields = o.newest > 0, true
		found, err = versions(ctx, c, r, o.newest, o.shown(env, k))
		if err == nil && len(found) == 0 {
			err = errkind.New(errkind.NotFound, "not found in the current state or in the history").On(k.Noun, id+name)
		}
		return err
	})
	if err != nil {
		return err
	}

	if showsTaskStates(env, k) && !o.status {
		return printTaskStates(ctx, env, c, found)
	}
	if err := printHistory(env.Printer(), k, found); err != nil {
		return err
	}
	return printOutages(ctx, env, c, found, o.newest)
}

// PrintLastChanges prints the end of an object's history, for a description of that object.
func PrintLastChanges(ctx context.Context, env *command.Env, c *client.Client, k *kinds.Kind, id string, newest uint64) error {
	o, r := &historyOptions{}, historyOf(k, id, "")
	r.NewestFirst, r.Fields = true, true
	found, err := versions(ctx, c, r, newest, o.shown(env, k))
	if err != nil {
		return err
	}
	if err := printHistory(env.Printer(), k, found); err != nil {
		return err
	}
	return printOutages(ctx, env, c, found, newest)
}

// historyOf returns the request for the history of an object, by its ID or by what the user has given as its name.
func historyOf(k *kinds.Kind, id, name string) *holdfast.HistoryRequest {
	r := &holdfast.HistoryRequest{Kind: k.Number, ID: id}
	r.ResourceKind, r.Name = kinds.SplitName(k.Number, name)
	return r
}

// shown returns a function that reports whether a version is printed, and removes the fields that are not.
func (o *historyOptions) shown(env *command.Env, k *kinds.Kind) func(*holdfast.Version) bool {
	return func(v *holdfast.Version) bool {
		switch {
		case !env.HumanOutput():
			return true
		case o.status:
			return !onlyBookkeeping(v.Fields)
		case v.Step != "":
			v.Fields, v.Outcome = nil, nil // the row of the version has the outcome
		case OnlyStatus(k, v.Fields):
			return false
		case showsTaskStates(env, k):
			return isTaskEvent(v)
		}
		v.Fields = SpecFields(k, v.Fields)
		return true
	}
}

// versions returns the requested versions, the oldest first. It returns at most newest of them, or all if that is 0.
func versions(
	ctx context.Context, c *client.Client, r *holdfast.HistoryRequest, newest uint64, shown func(*holdfast.Version) bool,
) ([]*holdfast.Version, error) {
	var found []*holdfast.Version
	for v, err := range c.History(ctx, r) {
		if err != nil {
			return nil, err
		}
		if !shown(v) {
			continue
		}
		found = append(found, v)
		if uint64(len(found)) == newest {
			break
		}
	}
	slices.SortStableFunc(found, func(a, b *holdfast.Version) int {
		return cmp.Compare(a.Revision, b.Revision)
	})
	return found, nil
}

// Deleted is the verb for the deletion of a resource that has to wait for its finalizers or its children.
const Deleted = "deleted"

// Verb says what a change has done to its object. It needs the changed fields.
func Verb(v *holdfast.Version) string {
	beginsDeletion := func(f holdfast.FieldDiff) bool { return isBelow(f.Path, "deletedAt") }
	if v.Object.GetResource() != nil && slices.ContainsFunc(v.Fields, beginsDeletion) {
		return Deleted
	}
	return cmp.Or(v.Step, command.ActionWord(v.Action))
}

// version is one version of an object, as -o json prints it.
type version struct {
	Revision  uint64          `json:"revision,string"`
	Number    uint64          `json:"version,string,omitempty"`
	Action    string          `json:"action"`
	Step      string          `json:"step,omitempty"`
	At        string          `json:"at,omitempty"`
	Actor     string          `json:"actor,omitempty"`
	Message   string          `json:"message,omitempty"`
	Compacted bool            `json:"compacted,omitempty"`
	Outcome   *outcome        `json:"outcome,omitempty"`
	Fields    []field         `json:"fields,omitempty"`
	Object    json.RawMessage `json:"object"`

	id, verb string
}

func printHistory(p cli.Printer, k *kinds.Kind, found []*holdfast.Version) error {
	all := make([]version, len(found))
	ids := make(map[string]bool)
	for i, v := range found {
		o, err := command.Unwrap(k, v.Object)
		if err != nil {
			return err
		}
		all[i] = version{
			Revision: v.Revision, Number: v.Number, Action: command.ActionWord(v.Action), At: display.Time(v.At), Actor: v.Actor,
			Message: v.Message, Compacted: v.Compacted, Outcome: outcomeOf(v), Fields: fields(v.Fields), id: o.GetID(),
			Step: v.Step, verb: Verb(v),
		}
		if p.Format == cli.JSON { // a table does not show the object, and encoding it loads all descriptors
			if all[i].Object, err = p.Encode(o); err != nil {
				return err
			}
		}
		ids[o.GetID()] = true
	}
	view := historyView(k, len(ids) > 1)
	if slices.ContainsFunc(all, func(v version) bool { return v.Outcome != nil }) {
		view.Columns = append(view.Columns, outcomeColumns()...)
	}
	return cli.PrintList(p, view, all)
}

// outcomeColumns returns the outcome of a version. A terminal has the reason for a failure below the row.
func outcomeColumns() []cli.Column[version] {
	whole := func(v version) string { return v.Outcome.text() }
	return []cli.Column[version]{
		{Title: "OUTCOME", Holds: holds.Outcome | holds.Essential, Value: whole, Fit: cli.Fit{Whole: true}, Brief: func(v version) string {
			words, _, _ := strings.Cut(whole(v), ": ")
			return words
		}},
		{Title: "FAILURE", Holds: holds.Sentence, Fit: cli.Fit{Where: cli.OnlyFitted, Below: true}, Value: func(v version) string {
			_, reason, _ := strings.Cut(whole(v), ": ")
			return reason
		}},
	}
}

// historyView returns the columns of a history, with the IDs if it covers several objects.
func historyView(k *kinds.Kind, several bool) cli.View[version] {
	revision := func(v version) string { return strconv.FormatUint(v.Revision, 10) }
	columns := []cli.Column[version]{{Title: "REVISION", Value: revision, Fit: cli.Fit{Whole: true}}}
	if !k.Passing {
		number := func(v version) string { return strconv.FormatUint(v.Number, 10) }
		columns[0].Optional = true // people go by the version
		columns = append(columns, cli.Column[version]{
			Title: "VERSION", Holds: holds.Essential, Value: number, Brief: func(v version) string { return "v" + number(v) },
		})
	}
	if several {
		columns = append(columns, cli.Column[version]{Title: "ID", Holds: holds.ID, Value: func(v version) string { return v.id }})
	}
	return cli.View[version]{
		ID: revision, Name: revision,
		Columns: append(columns,
			cli.Column[version]{Title: "WHEN", Holds: holds.Time, Value: func(v version) string { return v.At }},
			cli.Column[version]{Title: "WHO", Value: func(v version) string { return v.Actor }},
			cli.Column[version]{Title: "ACTION", Value: func(v version) string { return v.verb }, Fit: cli.Fit{Where: cli.InFull}},
			cli.Column[version]{Title: "CHANGED", Holds: holds.Essential, Value: changedFields, Brief: actionOrFields},
			cli.Column[version]{Title: "MESSAGE", Holds: holds.Message, Value: func(v version) string { return v.Message }},
		),
	}
}

// actionOrFields is changedFields for a table without the column ACTION.
func actionOrFields(v version) string {
	if v.verb != command.ActionWord(holdfast.Action_ACTION_UPDATE) {
		return "(" + v.verb + ")"
	}

	// The old secret or config of a rotation gets another name, and an index with its former one.
	if slices.ContainsFunc(v.Fields, func(f field) bool { return strings.Contains(f.Path, "indices[holdfast.former-name]") }) {
		return "(renamed by a rotation)"
	}
	return changedFields(v)
}

// changedFields returns the short names of the first fields that a version changed.
func changedFields(v version) string {
	if v.Compacted {
		return "(compacted)"
	}
	return shortNames(v.Fields)
}

// ShortNames returns the names of the first of some changed fields, without the parts that most of them have.
func ShortNames(changed []holdfast.FieldDiff) string { return shortNames(fields(changed)) }

func shortNames(changed []field) string {
	var names []string
	for _, f := range folded(changed) {
		name := f.Path
		for _, prefix := range []string{"spec.", "annotations.", "task.", "container."} {
			name = strings.TrimPrefix(name, prefix)
		}
		names = append(names, name)
	}
	if more := len(names) - maxChanged; more > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:maxChanged], ", "), more)
	}
	return strings.Join(names, ", ")
}
