package stack

import (
	"context"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/docker"
	"holdfast/cmd/ctl/internal/objects/listing"
	"holdfast/internal/cli"
	"holdfast/internal/cli/display"
	"holdfast/internal/cli/holds"
)

func newLs(env *command.Env) *cobra.Command {
	cmd := listing.Relist{
		Use: "ls [flags]", Short: "List stacks", List: runLs,
		Kinds: []holdfast.Kind{
			holdfast.Kind_KIND_RELEASE, holdfast.Kind_KIND_SERVICE, holdfast.Kind_KIND_NETWORK, holdfast.Kind_KIND_SECRET, holdfast.Kind_KIND_CONFIG,
			holdfast.Kind_KIND_TASK, holdfast.Kind_KIND_NODE, // for the column STATE
		},
	}.New(env)
	cmd.Long = `List stacks.

STATUS is the outcome of the newest release. STATE is the present state of the service that needs the most attention,
as in "ctl service ls". It is not shown in JSON.

If any stack has drifted from its release, the column DRIFT names the changed objects. The column is not shown to
read-only users, in JSON, or with --local.`
	env.AddFormat(cmd.Flags())
	return cmd
}

func runLs(ctx context.Context, env *command.Env, c *client.Client) error {
	r, err := c.Stacks().List(ctx, &holdfast.ListStacksRequest{})
	if err != nil {
		return err
	}
	if env.Template() != "" {
		return docker.Stacks().Print(env.Printer(), env.Template(), r.Stacks)
	}
	v := view(env.Clock(), r.Stacks)
	if env.HumanOutput() && !env.Local() { // only the leader can compare
		v.Columns = append(v.Columns, driftColumns(ctx, env, c, r.Stacks)...)
	}
	if env.HumanOutput() {
		v.Columns = withStates(ctx, env, c, v.Columns)
	}
	return cli.PrintList(env.Printer(), v, r.Stacks)
}

// view returns the columns of a list of stacks. Ages are relative to now. A stack has no ID, but its name is unique.
func view(now time.Time, shown []*holdfast.Stack) cli.View[*holdfast.Stack] {
	number := func(title string, of func(*holdfast.Stack) uint64) cli.Column[*holdfast.Stack] {
		return cli.Column[*holdfast.Stack]{Title: title, Value: func(s *holdfast.Stack) string {
			return strconv.FormatUint(of(s), 10)
		}}
	}
	optional := func(c cli.Column[*holdfast.Stack]) cli.Column[*holdfast.Stack] {
		c.Optional = true
		return c
	}
	// Stacks that were deployed with other tools have no release.
	release := func(title string, content holds.Content, of func(*holdfast.Release) string) cli.Column[*holdfast.Stack] {
		return cli.Column[*holdfast.Stack]{Title: title, Holds: content, Value: func(s *holdfast.Stack) string {
			if s.Release == nil {
				return ""
			}
			return of(s.Release)
		}}
	}
	view := cli.View[*holdfast.Stack]{
		ID:   (*holdfast.Stack).GetName,
		Name: (*holdfast.Stack).GetName,
		Columns: []cli.Column[*holdfast.Stack]{
			{Title: "NAME", Holds: holds.Name | holds.Essential, Value: (*holdfast.Stack).GetName},
			release("RELEASE", holds.Text, releaseNumber),
			release("STATUS", holds.Essential, (*holdfast.Release).GetStatus),
			number("SERVICES", (*holdfast.Stack).GetServices),
			optional(number("NETWORKS", (*holdfast.Stack).GetNetworks)),
			optional(number("SECRETS", (*holdfast.Stack).GetSecrets)),
			optional(number("CONFIGS", (*holdfast.Stack).GetConfigs)),
			release("AGE", holds.Text, func(r *holdfast.Release) string { return display.Age(r.GetAt(), now) }),
		},
	}
	view.Columns[len(view.Columns)-1].TerminalTitle = "DEPLOYED" // it is the age of the release, and not of the stack
	view.Order = func(a, b *holdfast.Stack) int { return display.CompareNames(a.Name, b.Name) }

	if slices.ContainsFunc(shown, func(s *holdfast.Stack) bool { return hasFailed(s.Release) }) {
		view.Columns = append(view.Columns, release("FAILURE", holds.Sentence, (*holdfast.Release).GetFailure))
	}
	return view
}

func releaseNumber(r *holdfast.Release) string { return strconv.FormatUint(r.GetNumber(), 10) }

func releaseTime(r *holdfast.Release) string { return display.Time(r.GetAt()) }
