package resource

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/cmd/ctl/internal/objects/past"
	"holdfast/errkind"
	"holdfast/internal/cli"
	"holdfast/internal/model/kinds"
)

type applyOptions struct {
	files       []string
	dryRun      bool
	ifUnchanged bool
	force       bool
}

func newApply(env *command.Env) *cobra.Command {
	o := &applyOptions{}
	cmd := &cobra.Command{
		Use:   "apply -f FILE|DIRECTORY [flags]",
		Short: "Create or update resources from files, in one transaction",
		Long: `Create or update resources from JSON or YAML files, in one transaction.

A file contains one resource, a list of resources, or several documents. Each resource has a kind, a name
and a value. It may also have labels, a time to live, an owner, finalizers and a status:

  kind: widget
  name: a
  labels: {tier: front}
  ttl: 90s
  value: {color: red}

Applying a file replaces the resource's value, labels and time to live. The status and the owner (KIND/NAME) are replaced
only if the file contains them. Finalizers are added to the stored ones; to remove all, write null or []. Owners are
created before their children. If no extension defines the kind yet, the extension is created. A resource that is being
deleted cannot be applied.

The command also accepts the output of "ctl resource inspect", and never writes its status. If the resource has a newer
generation by now, or a newer resource has the name, a file that would change it is refused. Otherwise, the file's
finalizers replace the stored ones. With --if-unchanged, the command fails after any change, even of the status. A copy,
which is applied to a resource with another ID, gets neither the owner nor the finalizers, and is refused if it names a
session.

In YAML, names and labels are text, even if they look like numbers. In a value, dates and words such as "no" are strings,
and ambiguous numbers such as 0755 and 1_000 are refused.

A directory stands for its files that end in .json, .yaml or .yml, without hidden files and subdirectories.

A file that is named .json must be JSON. In a single value, // and /* */ comments and trailing commas cause a warning.`,
		Example: "  ctl resource apply -f widgets.yml --dry-run\n  ctl resource apply -f widgets.yml -m 'paint them red'",
		Args:    usage.NoArgs,
	}
	cmd.Flags().StringArrayVarP(&o.files, "file", "f", nil, "JSON or YAML `FILE`, a directory, or - for standard input; may be repeated")
	cmd.Flags().BoolVar(&o.ifUnchanged, "if-unchanged", false, "fail unless each resource still has the meta.version that its file names")
	cmd.Flags().BoolVar(&o.force, "force", false, "apply the output of inspect even if that overwrites newer changes")
	cmd.Flags().BoolVar(&o.dryRun, "dry-run", false, "check the resources and print what would change, but change nothing")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		wanted, err := o.read(env) // before --timeout begins, since standard input may be slow
		if err != nil {
			return err
		}
		return env.Run(func(ctx context.Context, c *client.Client, _ []string) error {
			return runApply(ctx, env, c, wanted, o)
		})(cmd, args)
	}
	return cmd
}

// read returns the resources in all files.
func (o *applyOptions) read(env *command.Env) (all []declared, err error) {
	if len(o.files) == 0 {
		return nil, cli.Usagef("--file is required")
	}
	if o.force && o.ifUnchanged {
		return nil, cli.Usagef("--force and --if-unchanged cannot be used together")
	}

	files, err := expandDirectories(o.files)
	if err != nil {
		return nil, fmt.Errorf("cannot read the resources: %w", err)
	}

	for _, file := range files {
		name, text, err := readFile(env, file)
		if err != nil {
			return nil, fmt.Errorf("cannot read the resources: %w", err)
		}
		found, warnings, err := parseManifest(name, text)
		if err != nil {
			return nil, err
		}
		warn(env, warnings)
		all = append(all, found...)
	}

	for _, r := range all {
		if o.ifUnchanged && r.version == 0 {
			return nil, fmt.Errorf(`%s: --if-unchanged needs the meta.version of %s, which inspect prints`, r.Position, r.FullName())
		}
	}
	return all, checkUnique(all)
}

func runApply(ctx context.Context, env *command.Env, c *client.Client, wanted []declared, o *applyOptions) error {
	p, err := command.Retry(func() (*plan, error) {
		p, err := newPlan(ctx, c, wanted, o)
		if err != nil {
			return nil, err
		}
		return p, p.commit(ctx, c, o.dryRun)
	})
	if err != nil {
		return err
	}
	warn(env, p.warnings)
	if len(p.steps) == 0 {
		env.Notef("nothing to change")
	}
	diffs, err := p.diffs()
	if err != nil {
		return err
	}
	return past.PrintObjectDiffs(env, diffs, func(all []past.ObjectDiff) any {
		return applied{Revision: p.revision, DryRun: o.dryRun, Objects: all}
	})
}

// applied is the output of apply with -o json.
type applied struct {
	Revision uint64            `json:"revision,string"` // of the transaction or, if there was none, the one that was read
	DryRun   bool              `json:"dryRun,omitempty"`
	Objects  []past.ObjectDiff `json:"objects"`
}

// commit runs the plan as one transaction.
func (p *plan) commit(ctx context.Context, c *client.Client, dryRun bool) error {
	if len(p.steps) == 0 {
		return nil
	}
	request := &holdfast.TxnRequest{Preconditions: p.preconditions, KeysOnly: true}
	for _, s := range p.steps {
		request.Operations = append(request.Operations, s.operation())
	}
	if dryRun {
		request.Operations = append(request.Operations, &holdfast.Operation{Op: &holdfast.Operation_DryRun{DryRun: &holdfast.DryRun{}}})
	}
	reply, err := c.Objects().Txn(ctx, request)
	if err != nil || dryRun {
		return p.located(err)
	}
	p.revision = reply.Revision
	for i, o := range reply.Objects {
		p.steps[i].after.SetID(o.Value().GetID())
	}
	return nil
}

// located returns an error about an operation as one about the resource in the user's file.
func (p *plan) located(err error) error {
	e, ok := errors.AsType[*errkind.Error](err)
	if !ok {
		return err
	}
	at := *e
	for i, s := range p.steps {
		if !strings.HasPrefix(e.Field, fmt.Sprintf("operations[%d]", i)) {
			continue
		}
		at.Field = kinds.ResourceField(e.Field)
		if kinds.ResourceKind(s.after) == "" {
			at.Field = "kind" // the extension has its name from there
		}
		at.Object, at.ID = s.source.Position+":", s.source.FullName()
		return &at
	}
	if e.Field == "operations" || e.Field == "preconditions" {
		return errTooLarge()
	}
	return err
}

func errTooLarge() error {
	const format = "the files are too large for one transaction, which is limited to %d objects and 4 MiB"
	return errkind.New(errkind.Limit, format, maxTxnEntries).WithHint("apply fewer resources at once")
}
