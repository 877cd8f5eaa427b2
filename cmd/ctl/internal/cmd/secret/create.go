package secret

import (
	"context"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/cmd/ctl/internal/data"
	"holdfast/internal/model/kinds"
)

func newCreate(env *command.Env) *cobra.Command {
	var driver string
	cmd := data.NewCreate(env, "secret", func(ctx context.Context, c *client.Client, d data.Spec) error {
		spec := &api.SecretSpec{Annotations: d.Annotations, Data: d.Bytes, Templating: d.Templating}
		if driver != "" {
			spec.Driver = &api.Driver{Name: driver}
		}
		r, err := c.Control().CreateSecret(ctx, &api.CreateSecretRequest{Spec: spec})
		if err != nil {
			return err
		}
		return command.PrintCreated(env, kinds.Secret(), r.Secret)
	})
	cmd.Flags().StringVarP(&driver, "driver", "d", "", "secret driver `PLUGIN` that provides the data instead of FILE")
	cmd.Example += "\n  ctl secret create --driver vault db-password"
	withFile := cmd.Args
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		if driver != "" {
			return usage.ExactArgs(1)(cmd, args)
		}
		return withFile(cmd, args)
	}
	return cmd
}
