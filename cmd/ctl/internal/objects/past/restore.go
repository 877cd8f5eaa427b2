package past

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/cmd/ctl/internal/volumecheck"
	"holdfast/errkind"
	"holdfast/internal/model/kinds"
)

// AfterRestore lets the command "restore" continue after the write. The zero value ends the command there.
type AfterRestore struct {
	Run      func(command.Func) func(*cobra.Command, []string) error // makes the command's RunE; default: Env.Run
	Restored func(id string)                                         // gets the ID of the restored object; may be nil
}

// NewRestore returns the command that brings an object back as it was in an earlier version.
func NewRestore(env *command.Env, k *kinds.Kind, after AfterRestore) *cobra.Command {
	if after.Run == nil {
		after.Run = env.Run
	}

	r := &holdfast.Restore{Kind: k.Number}
	cmd := &cobra.Command{
		Use:   "restore [flags] NAME|ID",
		Short: "Restore a removed " + k.Noun + " or an earlier version",
		Long: "Restore a removed " + k.Noun + ", or an earlier version of one.\n" +
			"A removed " + k.Noun + " is restored with its original ID, so references to it remain valid.\n" +
			"To list the versions, run \"ctl " + k.Noun + " history\".",
		Example: fmt.Sprintf("  ctl %[1]s restore %[2]s\n  ctl %[1]s restore %[2]s --version 3", k.Noun, usage.ExampleOf(k)),
		Args:    usage.ExactArgs(1),
		RunE: after.Run(func(ctx context.Context, c *client.Client, args []string) error {
			err := RunRestore(ctx, env, c, k, r, args[0])
			if err != nil {
				return explainReplacement(ctx, c, k, r, args[0], err)
			}
			if after.Restored != nil {
				after.Restored(r.ID)
			}
			return nil
		}),
	}
	questions := []string{command.AskSwarm}
	if k.Number == holdfast.Kind_KIND_SERVICE {
		questions = append(questions, volumecheck.Ask)
	}
	env.AddYes(cmd.Flags(), questions...)
	cmd.Flags().Var((*VersionNumber)(&r.Number), "version",
		"`NUMBER` of the version to restore (default: the last version before the current one)")
	return cmd
}

// RunRestore restores the object that has or had a name or ID.
func RunRestore(ctx context.Context, env *command.Env, c *client.Client, k *kinds.Kind, r *holdfast.Restore, arg string) error {
	var err error
	if r.ID, err = findPast(ctx, c, k, []string{arg}); err != nil {
		return err
	}
	ctx, cancel, err := env.Agree(ctx, restoreQuestion(ctx, c, k, *r, arg))
	defer cancel()
	if err != nil {
		return err
	}

	explains := env.HumanOutput() && !r.Rollback
	return env.ChangeOrConfirm(ctx, c, func(preview *command.Env) (bool, error) {
		explains = false
		return showRestore(ctx, preview, c, k, r, arg)
	}, func(ctx context.Context) error {
		before, _ := present(ctx, c, k, r.ID) // if that cannot be read, the restore says why
		if err := restore(ctx, env, c, k, r, arg, before); err != nil || before == nil || !explains {
			return err
		}
		noteChanges(ctx, env, c, k, before)
		return nil
	})
}

// restoreQuestion returns the question of a restore. If that cannot be found out, the restore fails too, and says why.
func restoreQuestion(ctx context.Context, c *client.Client, k *kinds.Kind, r holdfast.Restore, arg string) command.Question {
	if r.Kind != holdfast.Kind_KIND_SERVICE {
		return command.Question{}
	}
	before, _ := present(ctx, c, k, r.ID)
	if s, _ := before.(*api.Service); s == nil || len(s.Spec.Task.GetContainer().GetMounts()) == 0 {
		return command.Question{}
	}

	p, err := PlanRestore(ctx, c, k, &r, arg)
	if err != nil {
		return command.Question{}
	}
	return p.Question()
}

// noteChanges says what a restore has changed in an object that existed. The word does not suggest that it replaces anything.
func noteChanges(ctx context.Context, env *command.Env, c *client.Client, k *kinds.Kind, before kinds.Object) {
	r := &holdfast.DiffRequest{Kind: k.Number, ID: before.GetID(), From: before.GetMeta().Version.Index}
	diff, err := c.Diff(ctx, r)
	if err == nil {
		DropStatus(r, diff)
		err = PrintObjectDiffs(env.OnStandardError(), diff.Objects, nil)
	}
	switch {
	case err != nil:
		env.Notef("the %s has an earlier version now, but the changes cannot be shown: %v", k.Noun, err)
	case len(diff.Objects) == 0:
		env.Notef("nothing to change")
	}
}

// showRestore prints what a restore changes. It sets the number of the version, so that exactly this is done.
func showRestore(ctx context.Context, env *command.Env, c *client.Client, k *kinds.Kind, r *holdfast.Restore, arg string) (bool, error) {
	found, err := c.Objects().Get(ctx, &holdfast.GetRequest{Kind: k.Number, ID: r.ID})
	if errkind.Is(err, errkind.NotFound) {
		return true, PrintObjectDiffs(env, []*holdfast.ObjectDiff{{Kind: k.Number, Name: arg, Action: holdfast.Action_ACTION_CREATE}}, nil)
	}
	if err != nil {
		return false, err
	}
	now, err := command.Unwrap(k, found.Object)
	if err != nil {
		return false, err
	}
	m := now.GetMeta()
	if r.Number == 0 {
		r.Number = m.Generation - 1
	}
	if r.Number == 0 {
		return false, errkind.New(errkind.NotFound, "has no earlier version").On(k.Noun, arg)
	}
	version, err := c.Objects().FindRevision(ctx, &holdfast.FindRevisionRequest{Kind: k.Number, ID: r.ID, Number: r.Number})
	if err != nil {
		return false, calling(err, k, r.ID, arg)
	}
	diff, err := c.Diff(ctx, &holdfast.DiffRequest{Kind: k.Number, ID: r.ID, From: m.Version.Index, To: version.Revision})
	if err != nil {
		return false, calling(err, k, r.ID, arg)
	}
	if len(diff.Objects) == 0 {
		env.Notef("nothing to change")
	}
	return len(diff.Objects) > 0, PrintObjectDiffs(env, diff.Objects, nil)
}

// sendRestore runs a restore, followed by other operations. before is the object, or nil if it was removed.
func sendRestore(
	ctx context.Context, c *client.Client, k *kinds.Kind, r *holdfast.Restore, arg string, before kinds.Object, then ...*holdfast.Operation,
) (*Restoration, error) {
	operations := append([]*holdfast.Operation{{Op: &holdfast.Operation_Restore{Restore: r}}}, then...)
	done, err := c.Objects().Txn(ctx, &holdfast.TxnRequest{Operations: operations})
	if e, ok := errors.AsType[*errkind.Error](err); ok { // the user has not written the transaction
		e.Field = strings.TrimPrefix(strings.TrimPrefix(e.Field, "operations[0].restore"), ".")
	}
	if err != nil {
		return nil, calling(err, k, r.ID, arg)
	}

	p := &Restoration{Before: before, Others: done.Warnings}
	if p.After, err = command.Unwrap(k, done.Objects[0]); err != nil {
		return nil, err
	}
	p.explain(ctx, c, r)
	return p, nil
}

func restore(
	ctx context.Context, env *command.Env, c *client.Client, k *kinds.Kind, r *holdfast.Restore, arg string, before kinds.Object,
) error {
	done, err := sendRestore(ctx, c, k, r, arg, before)
	if err != nil {
		return err
	}
	o := done.After
	Warn(env, done.Warnings())
	if s, isService := o.(*api.Service); isService && r.Rollback {
		NoteRollback(ctx, env, c, s, r.Number)
	}

	switch {
	case r.Rollback: // NoteRollback has named the version
		return command.PrintChanged(env, k, o)
	case r.Number != 0:
		return command.PrintDone(env, k, o, "Restored version %[2]d of %[1]s.", r.Number)
	case o.GetMeta().CreatedVersion.Index == o.GetMeta().Version.Index:
		return command.PrintDone(env, k, o, "Restored %s, which had been removed.")
	}
	return command.PrintDone(env, k, o, "Restored the previous version of %s, which had not been removed.")
}

// calling returns an error about the object with an ID as one about the name that the user gave.
func calling(err error, k *kinds.Kind, id, name string) error {
	e, ok := errors.AsType[*errkind.Error](err)
	if !ok || e.ID != id {
		return err
	}
	at := *e
	at.Hint = strings.ReplaceAll(at.Hint, id, name)
	return at.On(k.Noun, name)
}

// findPast returns the ID of the object that has a name or ID or, if there is none, of the last one that was removed with it.
func findPast(ctx context.Context, c *client.Client, k *kinds.Kind, args []string) (id string, err error) {
	if len(args) > 0 {
		o, err := command.Resolve(ctx, c, k, args[0])
		if err == nil {
			return o.GetID(), nil
		}
		if !errkind.Is(err, errkind.NotFound) {
			return "", err
		}
	}
	err = locate(ctx, c, k, args, func(byID, name string) error {
		if len(args) == 0 { // the only object of its kind
			id = byID
			return nil
		}
		r := historyOf(k, byID, name)
		r.NewestFirst = true
		for v, err := range c.History(ctx, r) {
			if err != nil {
				return err
			}
			if v.Action == holdfast.Action_ACTION_REMOVE {
				id = v.Object.Value().GetID()
				return nil
			}
		}
		return errkind.New(errkind.NotFound, "not found in the current state or in the history").On(k.Noun, args[0])
	})
	return id, err
}
