package stack

import (
	"context"

	"github.com/spf13/cobra"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/errkind"
	"holdfast/internal/cli"
	"holdfast/internal/cli/yamltext"
	"holdfast/internal/model/hidden"
)

func newGet(env *command.Env) *cobra.Command {
	return env.WithLocal(&cobra.Command{
		Use:   "get [flags] NAME [RELEASE]",
		Short: "Print the Compose file of a release",
		Long: `Print the Compose file of a release, merged and with variables substituted. The default is the deployed release, or
the newest release if none is deployed.

If the release has no Compose file, the specs of its objects are printed instead. This applies, for example, to
releases recorded from a Docker swarm.

With -o json, the whole release is printed. Secret data is never shown.`,
		Args: usage.Args(1, 2),
		RunE: env.Run(func(ctx context.Context, c *client.Client, args []string) error {
			return runGet(ctx, env, c, args)
		}),
	})
}

func runGet(ctx context.Context, env *command.Env, c *client.Client, args []string) error {
	number, err := parseRelease(args)
	if err != nil {
		return err
	}
	r, err := c.Stacks().GetRelease(ctx, &holdfast.GetReleaseRequest{Name: args[0], Number: number})
	if err != nil {
		return err
	}
	p := env.Printer()
	switch p.Format {
	case cli.JSON:
		return p.JSON(r)
	case cli.ID, cli.Name:
		return env.Printf("%s", releaseNumber(r.Release))
	}
	if hasFailed(r.Release) {
		env.Notef("release %s has failed: %s", releaseNumber(r.Release), r.Release.Failure)
	}
	if r.Compose == hidden.Mark {
		return errkind.New(errkind.NotAllowed, "this certificate may not read the Compose files of the stack %s", args[0]).
			WithHint("use a certificate with --allow env; -o json shows the specs without their values")
	}
	if r.Compose == "" {
		env.Notef("release %s has no Compose file; showing its specs in the API format instead", releaseNumber(r.Release))
		return printSpecs(p, r.Request)
	}
	// Not cleaned for the terminal, since it may be redirected to a file.
	_, err = p.Out.Write([]byte(r.Compose))
	return err
}

// printSpecs prints what a release deployed as YAML.
func printSpecs(p cli.Printer, r *holdfast.DeployRequest) error {
	r.StagedSecrets, r.StagedConfigs = nil, nil // IDs of the managers' own
	specs, err := p.Encode(r)
	if err != nil {
		return err
	}
	if specs, err = yamltext.FromJSON(specs); err != nil {
		return err
	}
	_, err = p.Out.Write(specs)
	return err
}
