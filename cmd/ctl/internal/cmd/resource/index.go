package resource

import (
	"context"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/internal/cli"
	"holdfast/internal/model/kinds"
)

func newIndex(env *command.Env) *cobra.Command {
	cmd := usage.Group("index", "Manage the indexed and unique labels of kinds", newIndexAdd(env), newIndexLs(env), newIndexRm(env))
	cmd.Long = `Manage the indexed and unique labels of kinds. A selector that names values of an indexed label reads only the
resources that have them. No two resources of a kind can have the same value in a unique label.`
	cmd.Example = "  ctl resource index add booking room\n  ctl resource index add --unique guest email"
	return cmd
}

func newIndexAdd(env *command.Env) *cobra.Command {
	var unique bool
	cmd := &cobra.Command{
		Use:   "add [flags] KIND KEY",
		Short: "Index the resources of a kind by a label",
		Long: `Index the resources of a kind by a label. If no extension defines the kind yet, the extension is created.

With --unique, the command fails if two stored resources have the same value, and names them. A unique label stays
unique until you remove its index.`,
		Example: "  ctl resource index add --unique guest email",
		Args:    usage.ExactArgs(2),
		RunE: env.Run(func(ctx context.Context, c *client.Client, args []string) error {
			e, err := c.AddIndex(ctx, args[0], api.IndexedLabel{Key: args[1], Unique: unique})
			if err != nil {
				return err
			}
			return command.PrintDone(env, kinds.Extension(), e, "Added the index to %s.")
		}),
	}
	cmd.Flags().BoolVar(&unique, "unique", false, "refuse each write after which two resources would have the same value")
	return cmd
}

func newIndexRm(env *command.Env) *cobra.Command {
	return &cobra.Command{
		Use:     "rm [flags] KIND KEY",
		Aliases: []string{"remove"},
		Short:   "Remove the index of a label, which is then no longer unique",
		Example: "  ctl resource index rm guest email",
		Args:    usage.ExactArgs(2),
		RunE: env.Run(func(ctx context.Context, c *client.Client, args []string) error {
			e, err := c.RemoveIndex(ctx, args[0], args[1])
			if err != nil {
				return err
			}
			return command.PrintDone(env, kinds.Extension(), e, "Removed the index from %s.")
		}),
	}
}

// indexSummary is an indexed label, as -o json prints it.
type indexSummary struct {
	Key    string `json:"key"`
	Unique bool   `json:"unique"`
}

func newIndexLs(env *command.Env) *cobra.Command {
	key := func(i indexSummary) string { return i.Key }
	view := cli.View[indexSummary]{ID: key, Name: key, Columns: []cli.Column[indexSummary]{
		{Title: "KEY", Value: key, Fit: cli.Fit{Whole: true}},
		{Title: "UNIQUE", Value: func(i indexSummary) string { return yesOrNo(i.Unique) }},
	}}

	return env.WithLocal(&cobra.Command{
		Use:     "ls [flags] KIND",
		Aliases: []string{"list"},
		Short:   "List the indexed labels of a kind",
		Example: "  ctl resource index ls guest",
		Args:    usage.ExactArgs(1),
		RunE: env.Run(func(ctx context.Context, c *client.Client, args []string) error {
			e, err := command.ResolveAs[*api.Extension](ctx, c, kinds.Extension(), args[0])
			if err != nil {
				return err
			}

			var all []indexSummary
			for _, l := range e.IndexedLabels {
				all = append(all, indexSummary{l.Key, l.Unique})
			}
			return cli.PrintList(env.Printer(), view, all)
		}),
	})
}
