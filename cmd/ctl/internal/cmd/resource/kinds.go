package resource

import (
	"context"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/internal/cli"
	"holdfast/internal/cli/display"
	"holdfast/internal/cli/holds"
	"holdfast/internal/model/kinds"
)

// kindSummary is a kind of resource, as -o json prints it.
type kindSummary struct {
	ID        string `json:"id"` // of the extension
	Kind      string `json:"kind"`
	Resources uint64 `json:"resources,string"`
	HasSchema bool   `json:"hasSchema"`

	MaxVersions uint64 `json:"maxVersions,string,omitempty"`
}

func newKinds(env *command.Env) *cobra.Command {
	return env.WithLocal(&cobra.Command{
		Use:     "kinds [flags]",
		Short:   "List the kinds of resources, and count their resources",
		Example: "  ctl resource kinds",
		Args:    usage.NoArgs,
		RunE: env.Run(func(ctx context.Context, c *client.Client, _ []string) error {
			all, err := summarizeKinds(ctx, c)
			if err != nil {
				return err
			}
			return cli.PrintList(env.Printer(), kindsView(), all)
		}),
	})
}

func summarizeKinds(ctx context.Context, c *client.Client) ([]kindSummary, error) {
	extensions, err := command.FindAs[*api.Extension](ctx, c, kinds.Extension(), holdfast.Selector{})
	if err != nil {
		return nil, err
	}

	var all []kindSummary
	for _, e := range extensions {
		ofKind := holdfast.Selector{Where: kinds.OfResourceKind(e.Annotations.Name, "")}
		counted, err := c.Objects().List(ctx, &holdfast.ListRequest{Kind: holdfast.Kind_KIND_RESOURCE, Selector: ofKind, CountOnly: true})
		if err != nil {
			return nil, err
		}
		all = append(all, kindSummary{
			ID: e.ID, Kind: e.Annotations.Name, Resources: counted.Remaining, HasSchema: e.Schema != nil, MaxVersions: e.MaxVersions,
		})
	}

	slices.SortFunc(all, func(a, b kindSummary) int { return display.CompareNames(a.Kind, b.Kind) })
	return all, nil
}

func kindsView() cli.View[kindSummary] {
	name := func(k kindSummary) string { return k.Kind }
	maxVersions := func(k kindSummary) string {
		if k.MaxVersions == 0 {
			return "default"
		}
		return strconv.FormatUint(k.MaxVersions, 10)
	}

	return cli.View[kindSummary]{
		ID: func(k kindSummary) string { return k.ID }, Name: name,
		Columns: []cli.Column[kindSummary]{
			{Title: "KIND", Holds: holds.Name, Value: name},
			{Title: "RESOURCES", Value: func(k kindSummary) string { return strconv.FormatUint(k.Resources, 10) }},
			{Title: "SCHEMA", Value: func(k kindSummary) string { return yesOrNo(k.HasSchema) }},
			{Title: "MAX VERSIONS", Value: maxVersions},
		},
	}
}

func yesOrNo(is bool) string {
	if is {
		return "yes"
	}
	return "no"
}
