package service

import (
	"context"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/cmd/ctl/internal/deploy/change"
	"holdfast/cmd/ctl/internal/deploy/registry"
	"holdfast/cmd/ctl/internal/deploy/rollout"
	"holdfast/cmd/ctl/internal/objects/past"
	"holdfast/internal/cli"
	"holdfast/internal/model/id"
	"holdfast/internal/model/kinds"
)

type createOptions struct {
	edits   edits
	name    string
	mode    string
	refs    references
	resolve registry.PinFlag
	auth    registry.Flag
	wait    rollout.Wait
}

func newCreate(env *command.Env) *cobra.Command {
	o := &createOptions{}
	cmd := &cobra.Command{
		Use:   "create [flags] IMAGE [ARG…]",
		Short: "Create a service",
		Long:  "Create a service.\n\n" + rollout.Help,
		Example: `  ctl service create --name web --replicas 3 --publish 8080:80 nginx:alpine
  ctl service create --name db --secret source=db-password,env=POSTGRES_PASSWORD \
    --mount source=data,target=/var/lib/postgresql/data postgres:17
  ctl service create --name backup --mode replicated-job --schedule '0 3 * * *' alpine sh -c 'echo done'`,
		Args: usage.MinArgs(1),
		RunE: o.wait.Run(env, func(ctx context.Context, c *client.Client, args []string) error {
			return runCreate(ctx, env, c, o, args)
		}),
	}
	cmd.Flags().SetInterspersed(false) // flags after IMAGE belong to the container's command
	cmd.Flags().SortFlags = true
	o.flags(env, cmd)
	return cmd
}

func (o *createOptions) flags(env *command.Env, cmd *cobra.Command) {
	fs := cmd.Flags()
	o.edits.fs = fs
	fs.StringVar(&o.name, "name", "", "service name (default: a random one)")
	fs.StringVar(&o.mode, "mode", "replicated", "service mode: replicated|global|replicated-job|global-job")
	e := &o.edits
	e.list("env-file", "", "set the environment variables in a `FILE` of KEY=VALUE lines; --env overrides them", addEnvFiles(env))
	e.fill(env)
	e.common()
	e.add("max-concurrent", func(s *api.ServiceSpec) error {
		if job := s.GetReplicatedJob(); job != nil && !fs.Changed("replicas") {
			job.TotalCompletions = job.MaxConcurrent
		}
		return nil
	})
	o.refs.flags(fs, "network", "secret", "config")
	o.resolve.AddServiceFlags(fs)
	o.auth.AddFlag(fs)
	o.wait.AddFlag(fs)
}

func runCreate(ctx context.Context, env *command.Env, c *client.Client, o *createOptions, args []string) error {
	if err := o.resolve.Check(env); err != nil {
		return err
	}
	if o.name == "" {
		o.name = id.NewName("service")
	}
	spec := &api.ServiceSpec{Annotations: api.Annotations{Name: o.name}}
	if err := setMode(spec, o.mode); err != nil {
		return err
	}
	container(spec).Image = args[0]
	container(spec).Args = args[1:]
	if err := o.edits.apply(spec); err != nil {
		return err
	}
	if err := o.refs.check(); err != nil {
		return err
	}
	if err := o.refs.checkVariables(container(spec).Env); err != nil {
		return err
	}
	add, err := o.refs.resolve(ctx, c)
	if err != nil {
		return err
	}
	if err := add(spec); err != nil {
		return err
	}
	if err := o.auth.Apply(ctx, env, container(spec)); err != nil {
		return err
	}
	if _, err := o.resolve.Apply(ctx, env, registry.Service{Spec: spec}); err != nil { // no build runs yet, so there is no question
		return err
	}
	if err := noteMissing(ctx, env, c, spec); err != nil {
		return err
	}
	r, err := c.Control().CreateService(ctx, &api.CreateServiceRequest{Spec: spec})
	if err != nil {
		return err
	}
	past.Warn(env, change.SpecWarnings(ctx, c, nil, r.Service))
	o.wait.For(r.Service.ID)
	o.wait.Expect(r.Service)
	return command.PrintCreated(env, kinds.Service(), r.Service)
}

func setMode(s *api.ServiceSpec, mode string) error {
	if !kinds.SetServiceMode(s, mode, 1) {
		return cli.Usagef("--mode: %q is not one of replicated, global, replicated-job, global-job", mode)
	}
	return nil
}
