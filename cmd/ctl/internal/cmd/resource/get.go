package resource

import (
	"context"

	"github.com/gogo/protobuf/types"
	"github.com/spf13/cobra"

	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/errkind"
	"holdfast/internal/cli"
	"holdfast/internal/cli/display"
	"holdfast/internal/model/kinds"
	"holdfast/internal/wire/jsonvalue"
)

func newGet(env *command.Env) *cobra.Command {
	var status bool
	cmd := &cobra.Command{
		Use:     "get [flags] KIND/NAME",
		Short:   "Print the value of a resource",
		Long:    `Print the value of a resource as JSON, and nothing else. A template of -o receives the value.`,
		Example: "  ctl resource get widget/a\n  ctl resource get --status -o 'go-template={{.phase}}' widget/a",
		Args:    usage.ExactArgs(1),
	}
	cmd.Flags().BoolVar(&status, "status", false, "print the status in place of the value, or null if there is none")

	cmd.RunE = env.Run(func(ctx context.Context, c *client.Client, args []string) error {
		r, err := resolve(ctx, c, args[0])
		if err != nil {
			return err
		}

		p := env.Printer()
		if p.Format == cli.Name || p.Format == cli.ID {
			return command.PrintChanged(env, kinds.Resource(), r)
		}

		field, stored := "value", r.Payload
		if status {
			field, stored = "status", r.Status
		}
		data, isJSON := jsonIn(stored)
		if !isJSON {
			return errkind.Field(field, "is not JSON").On(kinds.Resource().Noun, nameOf(r)).
				WithHint("to see it in base64: ctl resource inspect %s", display.ShellWord(nameOf(r)))
		}

		if p.Width > 0 {
			data = []byte(escapeControls(string(data)))
		}
		return printJSON(p, data)
	})
	return env.WithLocal(cmd)
}

// jsonIn returns the JSON of a value or a status, which is null if there is none. ok is false for other data.
func jsonIn(a *types.Any) (data []byte, ok bool) {
	if a == nil {
		return []byte("null"), true
	}
	return a.Value, jsonvalue.Is(a) || jsonvalue.IsUnmarked(a)
}

// printJSON prints encoded JSON in the printer's style. It keeps the spelling of strings, in which encoding/json would escape HTML.
func printJSON(p cli.Printer, data []byte) error {
	p.Encode = func(any) ([]byte, error) { return data, nil }
	return p.JSON(nil)
}
