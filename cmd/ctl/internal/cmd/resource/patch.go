package resource

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/gogo/protobuf/types"
	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/internal/cli"
	"holdfast/internal/wire/jsonvalue"
)

type patchOptions struct{ text, file string }

func newPatch(env *command.Env) *cobra.Command {
	o := &patchOptions{}
	cmd := &cobra.Command{
		Use:   "patch [flags] KIND/NAME -p PATCH",
		Short: "Change some fields of a resource",
		Long: `Change some fields of a resource with a JSON merge patch (RFC 7396), which can also be written as YAML.

The patch can have the fields value, status, labels, ttl, owner and finalizers. Objects are merged, null removes a
field, and anything else replaces what is stored, even a list. If somebody else changes the resource at the same time,
the patch is applied to the result of that change.

In YAML, null must be written out. A key without a value is an error, as in "color: #f00", where # begins a comment.`,
		Example: `  ctl resource patch widget/a -p '{"value": {"color": "blue", "size": null}}'
  ctl resource patch widget/a -p 'labels: {tier: front}'
  ctl resource patch database/shop -p 'owner: null'`,
		Args: usage.ExactArgs(1),
	}
	cmd.Flags().StringVarP(&o.text, "patch", "p", "", "the `PATCH`, as JSON or YAML")
	cmd.Flags().StringVarP(&o.file, "file", "f", "", "read the patch from a `FILE`, or from standard input for -")

	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		patch, err := o.read(env) // before --timeout begins, since standard input may be slow
		if err != nil {
			return err
		}
		return env.Run(func(ctx context.Context, c *client.Client, _ []string) error {
			return change(ctx, env, c, args[0], func(stored *api.Resource) (*api.Resource, error) { return patched(stored, patch) })
		})(cmd, args)
	}
	return cmd
}

func (o *patchOptions) read(env *command.Env) (_ map[string]any, err error) {
	if (o.text == "") == (o.file == "") {
		return nil, cli.Usagef("either --patch or --file is required")
	}

	name, text := "--patch", o.text
	if o.file != "" {
		if name, text, err = readFile(env, o.file); err != nil {
			return nil, fmt.Errorf("cannot read the patch: %w", err)
		}
	}

	patch, warnings, err := parsePatch(name, text)
	warn(env, warnings)
	return patch, err
}

// parsePatch returns the patch in the text of a file or a flag. Warnings and errors begin with the name.
func parsePatch(name, text string) (_ map[string]any, warnings []string, _ error) {
	documents, warnings, err := parseDocuments(name, text, asPatch)
	if err != nil {
		return nil, nil, err
	}

	if len(documents) == 1 {
		if patch, isObject := documents[0].tree.(map[string]any); isObject {
			return patch, warnings, nil
		}
	}
	return nil, nil, fmt.Errorf(`%s: a patch must be one object, such as {"value": {"color": "blue"}}`, name)
}

// patched returns what a patch makes of a resource.
func patched(stored *api.Resource, patch map[string]any) (*api.Resource, error) {
	d := declared{Resource: stored.Copy()}
	for _, key := range slices.Sorted(maps.Keys(patch)) {
		var err error
		switch given := patch[key]; key {
		case "value":
			d.Payload, err = patchedJSON(d.Payload, given)
			if given == nil {
				err = errors.New("cannot be removed")
			}
		case "status":
			d.Status, err = patchedJSON(d.Status, given)
		case "labels":
			d.Annotations.Labels, err = patchedLabels(d.Annotations.Labels, given)
		case "ttl", "owner", "finalizers":
			err = d.setField(key, given)
		default:
			err = fmt.Errorf(`cannot be patched; a field of the value is written as {"value": {%q: …}}`, key)
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", key, err)
		}
	}
	return d.Resource, nil
}

func patchedLabels(stored map[string]string, patch any) (map[string]string, error) {
	given, isObject := patch.(map[string]any)
	if !isObject {
		return labelsOf(patch) // null removes all labels, and anything else is an error
	}

	all := map[string]any{}
	for key, value := range stored {
		all[key] = value
	}
	maps.Copy(all, given)
	maps.DeleteFunc(all, func(_ string, value any) bool { return value == nil })
	return labelsOf(all)
}

// patchedJSON returns the new value or status. JSON that means the same stays as it is, so that it makes no new version.
func patchedJSON(stored *types.Any, patch any) (*types.Any, error) {
	if patch == nil {
		return nil, nil
	}
	data, ok := jsonIn(stored)
	if !ok {
		return nil, errors.New("is not JSON, so it cannot be patched")
	}

	// The exact forms keep every string that the patch does not touch, even if it is not valid Unicode.
	tree, errTree := jsonvalue.DecodeExact(data)
	changes, errChanges := jsonvalue.DecodeExact(jsonvalue.Encode(patch))
	if err := errors.Join(errTree, errChanges); err != nil {
		return nil, err
	}

	if next := jsonvalue.Wrap(jsonvalue.EncodeExact(jsonvalue.MergePatch(tree, changes))); !jsonvalue.Same(stored, next) {
		return next, nil
	}
	return stored, nil
}
