package resource

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/errkind"
	"holdfast/internal/cli"
	"holdfast/internal/cli/display"
	"holdfast/internal/host/textfile"
	"holdfast/internal/model/kinds"
	"holdfast/internal/wire/jsonvalue"
)

func newEdit(env *command.Env) *cobra.Command {
	return &cobra.Command{
		Use:   "edit [flags] KIND/NAME",
		Short: "Edit a resource in a text editor",
		Long: `Edit a resource as YAML, with the editor in $VISUAL or $EDITOR, or else with vi. As in git, the shell runs that
command, so put a path with spaces in quotes.

You can change the value, the labels, the time to live, the owner and the finalizers. If somebody else changes one of
these meanwhile, the command fails with the exit code 6. The status is not shown, and its changes are kept.

If your edit cannot be stored, it stays in a file, which the error names. To cancel, leave the file unchanged or empty.
The time in the editor does not count towards --timeout.`,
		Example: "  ctl resource edit widget/a\n  EDITOR='code --wait' ctl resource edit -m 'paint it' widget/a",
		Args:    usage.ExactArgs(1),
		RunE: env.Run(func(ctx context.Context, c *client.Client, args []string) error {
			return runEdit(ctx, env, c, args[0])
		}),
	}
}

func runEdit(ctx context.Context, env *command.Env, c *client.Client, arg string) error {
	editor, err := findEditor(env)
	if err != nil {
		return err
	}
	original, err := resolve(ctx, c, arg)
	if err != nil {
		return err
	}

	before, err := editableText(original)
	if err != nil {
		return err
	}
	file, err := writeDraft(env, before)
	if err != nil {
		return fmt.Errorf("cannot write the file to edit: %w", err)
	}

	errEditor := runEditor(env, editor, file)
	after, err := textfile.Read(file)
	if err != nil {
		return keptIn(file, fmt.Errorf("cannot read the edited file: %w", err))
	}

	isCanceled := after == before || strings.TrimSpace(after) == ""
	switch {
	case isCanceled:
		removeDraft(env, file)
		if errEditor != nil {
			return errEditor
		}
		return printUnchanged(env, original)
	case errEditor != nil:
		return keptIn(file, errEditor)
	}

	ctx, cancel := env.RestartTimeout(ctx)
	defer cancel()
	if err := storeEdit(ctx, env, c, original, file, after); err != nil {
		return keptIn(file, err)
	}
	removeDraft(env, file)
	return nil
}

// editable is what the user can edit.
type editable struct {
	Kind       string            `json:"kind"`
	Name       string            `json:"name"`
	Labels     map[string]string `json:"labels,omitempty"`
	TTL        string            `json:"ttl,omitempty"`
	Owner      string            `json:"owner,omitempty"`
	Finalizers []string          `json:"finalizers,omitempty"`
	Value      json.RawMessage   `json:"value"`
}

func editableText(r *api.Resource) (string, error) {
	value, ok := jsonIn(r.Payload)
	if !ok || jsonvalue.HasLoneSurrogate(value) {
		return "", errkind.Field("value", "is not JSON with valid Unicode, so it cannot be edited").On(kinds.Resource().Noun, nameOf(r))
	}

	e := editable{
		Kind: r.Kind, Name: r.Annotations.Name, Labels: r.Annotations.Labels, Owner: r.Owner, Finalizers: r.Finalizers, Value: value,
	}
	if r.TTL != nil {
		e.TTL = kinds.TTL(r).String()
	}

	var text strings.Builder
	if err := (cli.Printer{Out: &text, Encode: json.Marshal, Style: cli.Style{YAML: true}}).JSON(e); err != nil {
		return "", err
	}

	// With the ID and the version, "apply --if-unchanged" accepts the file of an edit that has failed. With the generation, a plain
	// apply of that file overwrites no newer change.
	const footer = "# These lines say which version you are editing.\nid: %q\nmeta: {generation: %d, version: {index: %d}}\n"
	return text.String() + fmt.Sprintf(footer, r.ID, r.Meta.Generation, r.Meta.Version.Index), nil
}

// storeEdit stores the text of an edit, unless somebody else has changed what the editor has shown.
func storeEdit(ctx context.Context, env *command.Env, c *client.Client, original *api.Resource, file, text string) error {
	all, warnings, err := parseManifest(file, text)
	if err != nil {
		return err
	}
	warn(env, warnings)

	edited := all[0]
	switch {
	case len(all) > 1:
		return fmt.Errorf("%s: an edit cannot add resources", all[1].Position)
	case edited.FullName() != nameOf(original):
		return fmt.Errorf("%s: an edit cannot change the kind or the name", edited.Position)
	case edited.Status != nil:
		return fmt.Errorf("%s: an edit cannot change the status", edited.Position)
	}

	// The editor has shown both fields, so the user has removed one that is missing.
	edited.hasOwner, edited.hasFinalizers = true, true
	err = change(ctx, env, c, original.ID, func(stored *api.Resource) (*api.Resource, error) {
		if !sameEditable(original, stored) {
			return nil, errChangedMeanwhile(stored, "while you were editing it")
		}
		return merged(stored, edited), nil
	})
	if errkind.Is(err, errkind.NotFound) {
		return errkind.New(errkind.NotFound, "was removed while you were editing it").On(kinds.Resource().Noun, nameOf(original))
	}
	return err
}

func sameEditable(a, b *api.Resource) bool {
	return jsonvalue.Same(a.Payload, b.Payload) && maps.Equal(a.Annotations.Labels, b.Annotations.Labels) && a.TTL.Equal(b.TTL) &&
		a.Owner == b.Owner && slices.Equal(a.Finalizers, b.Finalizers)
}

// errConcurrent is the cause of the error for a change that would have overwritten another one.
var errConcurrent = errors.New("changed concurrently")

// errChangedMeanwhile is a refusal, and not errkind.OutOfSequence, because another attempt would fail too.
func errChangedMeanwhile(stored *api.Resource, when string) *errkind.Error {
	return &errkind.Error{
		Kind: errkind.Refused, Object: kinds.Resource().Noun, ID: nameOf(stored), Msg: "was changed " + when, Err: errConcurrent,
		Hint: "to see the changes: ctl resource history " + display.ShellWord(nameOf(stored)),
	}
}

// keptIn adds to an error where the edit is, and how to go on.
func keptIn(file string, err error) error {
	next := "to store it, once it is correct: ctl resource apply --if-unchanged -f "
	if errors.Is(err, errConcurrent) || errkind.Is(err, errkind.NotFound) {
		next = "to compare it with what is stored now: ctl resource apply --dry-run --force -f "
	}
	return &cli.Detailed{Err: err, Lines: []string{"your edit is kept in " + file, next + display.ShellWord(file)}}
}
