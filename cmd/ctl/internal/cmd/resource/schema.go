package resource

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"unicode"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/errkind"
	"holdfast/internal/host/textfile"
	"holdfast/internal/model/kinds"
	"holdfast/internal/wire/jsonvalue"
)

func newSchema(env *command.Env) *cobra.Command {
	cmd := usage.Group("schema", "Manage the JSON Schemas of kinds",
		newSchemaSet(env), command.WithoutNames(newSchemaShow(env)), newSchemaRm(env))
	cmd.Long = `Manage the JSON Schemas of kinds. The managers refuse a value that does not match the schema of its kind.

A schema is a part of the extension that defines the kind, so "ctl extension history" shows its changes.`
	cmd.Example = "  ctl resource schema set widget widget.schema.json\n  ctl extension history widget"
	return cmd
}

func newSchemaSet(env *command.Env) *cobra.Command {
	var force bool
	cmd := &cobra.Command{
		Use:   "set [flags] KIND FILE|-",
		Short: "Set the JSON Schema of a kind",
		Long: `Set the JSON Schema of a kind. If no extension defines the kind yet, the extension is created.
The schema is read as draft 2020-12, unless its "$schema" names draft 7.

The command fails if stored resources do not match the schema, and names them. It also fails if the keyword
"x-holdfast-version" is lower than in the stored schema, or if the schema changes and a positive version stays the same.`,
		Example: "  ctl resource schema set widget widget.schema.json -m 'require a color'",
		Args:    usage.ExactArgs(2),
	}
	cmd.Flags().BoolVar(&force, "force", false, "set the schema even if stored resources do not match it, or its version is not higher")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		text, err := readSchema(env, args[1]) // before --timeout begins, since standard input may be slow
		if err != nil {
			return err
		}
		return env.Run(func(ctx context.Context, c *client.Client, _ []string) error {
			e, err := c.SetSchema(ctx, args[0], &api.Schema{JSON: text})
			if misfits, ok := errors.AsType[*errkind.Error](err); ok && misfits.Kind == errkind.Refused && isAboutSchema(misfits) {
				if !force {
					return misfits.WithHint("%s", strings.Replace(misfits.Hint, "force the schema", "add --force", 1))
				}
				env.Notef("warning: %s", misfits.Msg)
				e, err = c.SetSchema(ctx, args[0], &api.Schema{JSON: text, Forced: true})
			}
			if err != nil {
				return err
			}
			return command.PrintDone(env, kinds.Extension(), e, "Set the schema of %s.")
		})(cmd, args)
	}
	return cmd
}

func isAboutSchema(e *errkind.Error) bool { return e.Field == "schema" }

func readSchema(env *command.Env, name string) (text string, err error) {
	if name == "-" {
		name = "standard input"
		text, err = textfile.ReadFrom(env.Streams.In)
	} else {
		text, err = textfile.Read(name)
	}
	if err != nil {
		return "", fmt.Errorf("cannot read the schema: %w", err)
	}
	text, warnings, err := jsonvalue.CleanFile(name, text)
	for _, warning := range warnings {
		env.Notef("warning: %s", warning)
	}
	return strings.TrimSpace(strings.ReplaceAll(text, "\r\n", "\n")), err
}

func newSchemaShow(env *command.Env) *cobra.Command {
	return &cobra.Command{
		Use:     "show [flags] KIND",
		Short:   "Print the JSON Schema of a kind",
		Example: "  ctl resource schema show widget",
		Args:    usage.ExactArgs(1),
		RunE: env.Run(func(ctx context.Context, c *client.Client, args []string) error {
			e, err := command.ResolveAs[*api.Extension](ctx, c, kinds.Extension(), args[0])
			if err != nil {
				return err
			}
			if e.Schema == nil {
				return errkind.New(errkind.NotFound, "has no schema").On(kinds.Extension().Noun, e.Annotations.Name)
			}
			if p := env.Printer(); p.YAML || p.Template != nil {
				return p.JSON(json.RawMessage(e.Schema.JSON))
			}
			return env.Printf("%s", escapeControls(e.Schema.JSON))
		}),
	}
}

// escapeControls returns the same JSON, without characters that a terminal would obey. JSON allows those from DEL on within strings.
func escapeControls(text string) string {
	var b strings.Builder
	for _, r := range text {
		switch {
		case r == '\r':
		case r > '~' && !unicode.IsPrint(r) && r <= 0xffff:
			fmt.Fprintf(&b, `\u%04x`, r)
		default:
			b.WriteRune(r)
		}
	}
	return b.String()
}

func newSchemaRm(env *command.Env) *cobra.Command {
	return &cobra.Command{
		Use:     "rm [flags] KIND",
		Aliases: []string{"remove"},
		Short:   "Remove the JSON Schema of a kind",
		Example: "  ctl resource schema rm widget",
		Args:    usage.ExactArgs(1),
		RunE: env.Run(func(ctx context.Context, c *client.Client, args []string) error {
			e, err := c.SetSchema(ctx, args[0], nil)
			if err != nil {
				return err
			}
			return command.PrintDone(env, kinds.Extension(), e, "Removed the schema of %s.")
		}),
	}
}
