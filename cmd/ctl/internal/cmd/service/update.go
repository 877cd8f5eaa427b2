package service

import (
	"context"
	"slices"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/cmd/ctl/internal/command/values"
	"holdfast/cmd/ctl/internal/deploy/change"
	"holdfast/cmd/ctl/internal/deploy/registry"
	"holdfast/cmd/ctl/internal/deploy/rollout"
	"holdfast/cmd/ctl/internal/deploy/stopping"
	"holdfast/cmd/ctl/internal/deploy/switchoff"
	"holdfast/cmd/ctl/internal/objects/past"
	"holdfast/cmd/ctl/internal/volumecheck"
	"holdfast/errkind"
	"holdfast/internal/cli"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/progress"
)

type updateOptions struct {
	edits    edits
	refs     references
	removals removals
	rollback bool
	resolve  registry.PinFlag
	pinned   *api.ServiceSpec // has the image of --image with its digest, once confirm has looked it up
	auth     registry.Flag
	wait     rollout.Wait
}

func newUpdate(env *command.Env) *cobra.Command {
	o := &updateOptions{}
	cmd := &cobra.Command{
		Use:   "update [flags] NAME|ID",
		Short: "Update a service",
		Long:  "Update a service.\n\n" + rollout.Help,
		Example: `  ctl service update --image nginx:1.29 web
  ctl service update --resolve-image never --image local:2 web
  ctl service update --env-add LOG=debug --publish-rm 8080:80 web
  ctl service update --rollback web`,
		Args: usage.ExactArgs(1),
		RunE: o.wait.Run(env, func(ctx context.Context, c *client.Client, args []string) error {
			return runUpdate(ctx, env, c, o, args[0])
		}),
	}
	o.flags(env, cmd)
	return cmd
}

func (o *updateOptions) flags(env *command.Env, cmd *cobra.Command) {
	fs := cmd.Flags()
	o.edits.fs = fs
	e := &o.edits
	e.text("image", "", "container image", func(s *api.ServiceSpec, v string) error {
		container(s).Image = v
		return nil
	})
	e.text("args", "", "command arguments, as one string that is split into words as in a shell",
		func(s *api.ServiceSpec, v string) (err error) {
			container(s).Args, err = values.SplitWords(v)
			return err
		})
	force := fs.Bool("force", false, "replace the tasks even if nothing else changes")
	e.add("force", func(s *api.ServiceSpec) error {
		if *force {
			s.Task.ForceUpdate++
		}
		return nil
	})
	o.removals.flags(e)
	e.change(env)
	e.common()
	o.refs.flags(fs, "network-add", "secret-add", "config-add")
	fs.BoolVar(&o.rollback, "rollback", false, "roll back to the previous spec")
	o.resolve.AddServiceFlags(fs)
	o.auth.AddFlag(fs)
	o.wait.AddFlag(fs)
	env.AddYes(fs, switchoff.Ask, switchoff.AskAlias, volumecheck.Ask, registry.AskKeepBuild)
}

func runUpdate(ctx context.Context, env *command.Env, c *client.Client, o *updateOptions, name string) error {
	if err := o.check(env); err != nil {
		return err
	}

	add, err := o.refs.resolve(ctx, c)
	if err != nil {
		return err
	}
	removeRefs, err := o.removals.resolve(ctx, c)
	if err != nil {
		return err
	}
	apply := func(spec *api.ServiceSpec) error {
		before := slices.Clone(spec.Task.GetContainer().GetEnv())
		checkVariables := func(spec *api.ServiceSpec) error {
			isStored := func(entry string) bool { return slices.Contains(before, entry) }
			return o.refs.checkVariables(slices.DeleteFunc(slices.Clone(spec.Task.GetContainer().GetEnv()), isStored))
		}
		for _, edit := range []edit{removeRefs, o.edits.apply, checkVariables, add} {
			if err := edit(spec); err != nil {
				return err
			}
		}
		return nil
	}

	questions, err := o.questions(ctx, env, c, name, apply)
	if err != nil {
		return err
	}
	ctx, cancel, err := env.Agree(ctx, questions...)
	defer cancel()
	if err != nil {
		return err
	}

	req := &api.UpdateServiceRequest{}
	if o.rollback {
		req.Rollback = api.UpdateServiceRequest_PREVIOUS
	}
	var stored *api.ServiceSpec
	updated, err := changeSpec(ctx, env, c, name, req, func(spec *api.ServiceSpec) error {
		stored = spec.Copy()
		if err := apply(spec); err != nil {
			return err
		}
		dropOrphanedVariables(stored.Task.GetContainer(), spec.Task.GetContainer())
		if o.pinned != nil {
			registry.CopyImage(spec, o.pinned)
		}
		return o.auth.Apply(ctx, env, spec.Task.GetContainer())
	})
	if err != nil {
		return err
	}

	if o.rollback {
		past.NoteRollback(ctx, env, c, updated, 0)
	}

	if err := o.awaitUpdate(ctx, env, c, updated); err != nil {
		return err
	}
	if err := o.printUpdated(env, stored, updated); err != nil || !o.edits.fs.Changed("depends-on-add") {
		return err
	}
	return noteMissing(ctx, env, c, &updated.Spec)
}

// printUpdated prints the result of an update. stored is the spec before it.
func (o *updateOptions) printUpdated(env *command.Env, stored *api.ServiceSpec, s *api.Service) error {
	switch {
	case o.rollback: // NoteRollback has named the version
		return command.PrintChanged(env, kinds.Service(), s)
	case stored.Equal(&s.Spec):
		return command.PrintDone(env, kinds.Service(), s, "The spec of %s is unchanged.")
	}
	return command.PrintDone(env, kinds.Service(), s, "Updated %s to version %d.", s.Meta.Generation)
}

// awaitUpdate chooses what the command waits for after it has updated a service.
func (o *updateOptions) awaitUpdate(ctx context.Context, env *command.Env, c *client.Client, updated *api.Service) error {
	scales, editsMore := o.edits.fs.Changed("replicas"), o.edits.anyBut("replicas")
	if scales {
		var err error
		if updated, err = stopping.StartScaled(ctx, c, updated); err != nil {
			return err
		}
	}

	switch {
	case scales && editsMore && progress.HasFailed(updated.UpdateStatus):
		// The managers take a spec that differs only in its replicas for a scaling. The same spec again resumes the update.
		again := &api.UpdateServiceRequest{ServiceID: updated.ID, ServiceVersion: &updated.Meta.Version, Spec: &updated.Spec}
		if _, err := c.Control().UpdateService(ctx, again); err != nil {
			return err
		}
		o.wait.For(updated.ID)
	case scales:
		o.wait.ForScaling(env, updated)
	default:
		o.wait.For(updated.ID)
	}

	if editsMore {
		o.wait.Expect(updated)
	}
	return nil
}

// questions returns what the user must agree to before the update. It also pins a new image.
func (o *updateOptions) questions(
	ctx context.Context, env *command.Env, c *client.Client, name string, apply edit,
) ([]command.Question, error) {
	if !o.rollback && !slices.ContainsFunc([]string{"constraint-add", "network-add", "image"}, o.edits.fs.Changed) {
		return nil, nil
	}
	s, err := command.ResolveAs[*api.Service](ctx, c, kinds.Service(), name)
	if err != nil {
		return nil, err
	}

	planned := s.Spec.Copy()
	if o.rollback && s.PreviousSpec != nil {
		planned = s.PreviousSpec
	} else if err := apply(planned); err != nil {
		return nil, err
	}

	var keptBuild command.Question
	if o.edits.fs.Changed("image") {
		if keptBuild, err = o.resolve.Apply(ctx, env, registry.Service{Spec: planned, Stored: &s.Spec}); err != nil {
			return nil, err
		}
		o.pinned = planned
	}

	// Who names a mount knows which volume it is, but a rollback may bring another one unnoticed.
	var replaced []string
	if o.rollback {
		replaced = volumecheck.Replaced(&s.Spec, planned)
	}
	change := switchoff.Change{Before: &s.Spec, After: planned}
	return []command.Question{
		keptBuild, switchoff.Question(ctx, c, change), switchoff.AliasQuestion(ctx, c, change), volumecheck.Question(replaced),
	}, nil
}

func (o *updateOptions) editsSpec() bool {
	return o.edits.any() || o.refs.any() || o.removals.any() || o.auth.Given()
}

func (o *updateOptions) check(env *command.Env) error {
	if o.rollback && o.editsSpec() {
		return cli.Usagef("--rollback cannot be combined with other changes")
	}
	if err := o.checkResolve(env); err != nil {
		return err
	}
	if err := o.edits.check(); err != nil {
		return err
	}
	return o.refs.check()
}

// checkResolve checks the flags that pin the image. As in docker, only --image makes an update ask a registry, so that a change of
// something else never brings a new image with it.
func (o *updateOptions) checkResolve(env *command.Env) error {
	if err := o.resolve.Check(env); err != nil {
		return err
	}
	if o.resolve.Requested() && !o.edits.fs.Changed("image") {
		return cli.Usagef("--%s requires --image; to pin the current tag, pass the current image to --image", registry.PinFlagName)
	}
	return nil
}

// changeSpec applies an edit to the spec of a service. req holds further options of the update.
func changeSpec(
	ctx context.Context, env *command.Env, c *client.Client, name string, req *api.UpdateServiceRequest, edit edit,
) (*api.Service, error) {
	return changeService(ctx, env, c, name, req, func(s *api.Service) error { return edit(&s.Spec) })
}

// changeService is changeSpec for an edit that also reads the status of the service.
func changeService(
	ctx context.Context, env *command.Env, c *client.Client, name string, req *api.UpdateServiceRequest, edit func(*api.Service) error,
) (*api.Service, error) {
	return command.Edit(ctx, c, kinds.Service(), name, func(s *api.Service) (*api.Service, error) {
		old := s.Spec.Copy()
		other := s.Spec.Task.Runtime != nil && s.Spec.Task.GetContainer() == nil
		if err := edit(s); err != nil {
			return nil, err
		}
		if other && s.Spec.Task.GetContainer() != nil {
			return nil, errkind.New(errkind.Invalid, "does not run containers, so container flags cannot be used").
				On("service", s.Spec.Annotations.Name)
		}
		if err := volumecheck.CheckOptions(old, &s.Spec); err != nil {
			return nil, err
		}
		req.ServiceID, req.ServiceVersion, req.Spec = s.ID, &s.Meta.Version, &s.Spec
		r, err := c.Control().UpdateService(ctx, req)
		if err != nil {
			return nil, err
		}
		past.Warn(env, change.SpecWarnings(ctx, c, old, r.Service))
		if req.Rollback == api.UpdateServiceRequest_NONE { // otherwise the user was asked
			env.Warn(volumecheck.Question(volumecheck.Replaced(old, &r.Service.Spec)))
		}
		for _, dropped := range volumecheck.Dropped(old, &r.Service.Spec) {
			env.Notef("warning: %s", dropped)
		}
		return r.Service, nil
	})
}
