// Package data holds the commands that create a secret or a config from the data in a file, or give it other data.
//
//	cmd := data.NewCreate(env, "secret", func(ctx context.Context, c *client.Client, d data.Spec) error {
//		r, err := c.Control().CreateSecret(ctx, …)
//		…
//	})
package data

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/cmd/ctl/internal/command/values"
	"holdfast/cmd/ctl/internal/deploy/rollout"
	"holdfast/errkind"
	"holdfast/internal/cli"
	"holdfast/internal/cli/display"
	"holdfast/internal/host/textfile"
	"holdfast/internal/model/kinds"
)

// Spec is the part that the specs of secrets and configs have in common.
type Spec struct {
	Annotations api.Annotations
	Bytes       []byte
	Templating  *api.Driver // nil unless the data is a template
}

// NewCreate returns the command "create" for the kind that noun names, secret or config. create must create the object
// and print it.
func NewCreate(env *command.Env, noun string, create func(context.Context, *client.Client, Spec) error) *cobra.Command {
	var labels []string
	var template string
	example := "  ctl config create site.conf ./site.conf\n  envsubst < site.conf.in | ctl config create site.conf -"
	if noun == "secret" {
		example = "  ctl secret create site.key ./site.key\n  generate-password | ctl secret create db-password -"
	}
	cmd := &cobra.Command{
		Use:     "create [flags] NAME FILE|-",
		Short:   "Create a " + noun + " from a file or from standard input",
		Example: example,
		Args:    usage.ExactArgs(2), //nolint:mnd // NAME and FILE
		RunE: env.Run(func(ctx context.Context, c *client.Client, args []string) error {
			parsed, err := values.ParseLabels(labels)
			if err != nil {
				return cli.Usagef("--label: %v", err)
			}
			d := Spec{Annotations: api.Annotations{Name: args[0], Labels: parsed}}
			if len(args) > 1 { // a secret with a driver has no file
				if d.Bytes, err = read(env, noun, args[1]); err != nil {
					return err
				}
			}
			if template != "" {
				d.Templating = &api.Driver{Name: template}
			}
			return create(ctx, c, d)
		}),
	}
	cmd.Flags().StringArrayVarP(&labels, "label", "l", nil, "set a label, `KEY[=VALUE]`")
	cmd.Flags().StringVar(&template, "template-driver", "", "expand the data as a template with this driver")
	return cmd
}

// NewRotate returns the command "rotate" for secrets or configs.
func NewRotate(env *command.Env, k *kinds.Kind) *cobra.Command {
	wait := &rollout.Wait{}
	example := "  generate-password | ctl secret rotate db-password -"
	if k.Number == holdfast.Kind_KIND_CONFIG {
		example = "  ctl config rotate site.conf ./site.conf"
	}
	cmd := &cobra.Command{
		Use:   "rotate [flags] NAME|ID FILE|-",
		Short: "Replace the data of a " + k.Noun + ", for all services that use it",
		Long: fmt.Sprintf("Replace the data of a %[1]s with the contents of a file, for all services that use it, in one transaction.\n"+
			"A new %[1]s takes over the name. The old %[1]s is renamed and kept, so that services can be rolled back.\n\n%[2]s",
			k.Noun, rollout.Help),
		Example: example,
		Args:    usage.ExactArgs(2), //nolint:mnd // NAME and FILE
		RunE: wait.Run(env, func(ctx context.Context, c *client.Client, args []string) error {
			old, err := command.Resolve(ctx, c, k, args[0])
			if err != nil {
				return err
			}
			r := &holdfast.Rotate{Kind: k.Number, ID: old.GetID()}
			if r.Data, err = read(env, k.Noun, args[1]); err != nil {
				return err
			}
			done, err := c.Objects().Txn(ctx, &holdfast.TxnRequest{Operations: []*holdfast.Operation{{Op: &holdfast.Operation_Rotate{Rotate: r}}}})
			if err != nil {
				return err
			}
			now := done.Objects[0].Value()
			users := holdfast.Selector{SecretIDs: []string{now.GetID()}}
			if k.Number == holdfast.Kind_KIND_CONFIG {
				users = holdfast.Selector{ConfigIDs: users.SecretIDs}
			}
			used := 0
			for s, err := range command.Find(ctx, c, kinds.Service(), &holdfast.ListRequest{Selector: users}) {
				if err != nil {
					return err
				}
				wait.For(s.GetID())
				used++
			}

			if now.GetID() == old.GetID() {
				return command.PrintDone(env, k, now, "Nothing was changed, because %s already has this data.")
			}
			return command.PrintDone(env, k, now, "Rotated %s, for %s.", display.Count(used, "service"))
		}),
	}
	wait.AddFlag(cmd.Flags())
	return cmd
}

// read reads the data of a secret or a config.
func read(env *command.Env, noun, file string) ([]byte, error) {
	data, err := env.ReadData(file)
	if noun == "secret" && err != nil {
		err = textfile.Unnamed(err)
	}
	if err != nil && errkind.Of(err) != errkind.Limit {
		err = fmt.Errorf("cannot read the data: %w", err)
	}
	return data, err
}
