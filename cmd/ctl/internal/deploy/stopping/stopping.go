// Package stopping has the commands stop and start, which services and stacks share.
//
//	usage.Group("stack", "Manage stacks", stopping.Stacks.NewStop(env), stopping.Stacks.NewStart(env))
package stopping

import (
	"context"
	"slices"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/cmd/ctl/internal/deploy/rollout"
	"holdfast/cmd/ctl/internal/objects/past"
	"holdfast/errkind"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/progress"
)

// Noun says what the arguments of a command name.
type Noun string

// The nouns.
const (
	Services Noun = "service"
	Stacks   Noun = "stack"
)

const stopHelp = `The spec, the replicas, the addresses and the history stay as they are, and each task later
returns to its data. Schedules pause. Tasks stop in the reverse order of their dependencies.

The command asks first if a job is running, or if a task has an anonymous volume, which its successor will not get. It
then waits until the containers have stopped, and fails if one may still run on a node that is down.`

const startHelp = `Tasks start in the order of their dependencies, and the command waits until they have stayed up.
An update continues where it was. Completed jobs do not run again, and missed runs of a schedule are not made up.`

// NewStop returns the command stop.
func (n Noun) NewStop(env *command.Env) *cobra.Command {
	wait := &rollout.Wait{}
	cmd := n.newCommand("stop", "Stop "+n.object()+", without removing anything", stopHelp)
	cmd.RunE = wait.Run(env, func(ctx context.Context, c *client.Client, args []string) error {
		selection, services, err := n.Select(ctx, c, args)
		if err != nil {
			return err
		}

		questions, warnings, err := Questions(ctx, c, services, !env.IsAnswered(askAnonymousVolume))
		if err != nil {
			return err
		}
		past.Warn(env, warnings)
		ctx, cancel, err := env.Agree(ctx, questions...)
		defer cancel()
		if err != nil {
			return err
		}

		result, err := c.Stops().Stop(ctx, selection)
		if err != nil {
			return err
		}
		for _, change := range result.Changes {
			wait.ForStop(change.ID)
		}
		return report(ctx, env, c, result, "is stopping", "was already stopped")
	})
	wait.AddFlag(cmd.Flags())
	env.AddYes(cmd.Flags(), askRunningJob, askAnonymousVolume)
	return cmd
}

// NewStart returns the command start.
func (n Noun) NewStart(env *command.Env) *cobra.Command {
	wait := &rollout.Wait{}
	cmd := n.newCommand("start", "Start "+n.object()+" again after a stop", startHelp)
	cmd.RunE = wait.Run(env, func(ctx context.Context, c *client.Client, args []string) error {
		selection, services, err := n.Select(ctx, c, args)
		if err != nil {
			return err
		}

		result, err := c.Stops().Start(ctx, selection)
		if err != nil {
			return err
		}
		for _, s := range services {
			wait.ForStart(env, s)
		}
		return report(ctx, env, c, result, "is starting", "was not stopped")
	})
	wait.AddFlag(cmd.Flags())
	return cmd
}

func (n Noun) object() string {
	if n == Stacks {
		return "the services of a stack"
	}
	return "services"
}

func (n Noun) newCommand(verb, short, help string) *cobra.Command {
	cmd := &cobra.Command{Short: short, Long: short + ".\n\n" + help}
	if n == Stacks {
		cmd.Use, cmd.Args, cmd.Example = verb+" [flags] NAME", usage.ExactArgs(1), "  ctl stack "+verb+" shop"
	} else {
		cmd.Use, cmd.Args, cmd.Example = verb+" [flags] NAME|ID…", usage.MinArgs(1), "  ctl service "+verb+" web db"
	}
	return cmd
}

// Select returns the request for some names, and the services that it is about.
func (n Noun) Select(ctx context.Context, c *client.Client, names []string) (*holdfast.StopSelection, []*api.Service, error) {
	if n == Stacks {
		ofStack := holdfast.Selector{Labels: map[string]string{kinds.StackLabel: names[0]}}
		services, err := command.FindAs[*api.Service](ctx, c, kinds.Service(), ofStack)
		if err == nil && (len(services) == 0 || names[0] == "") {
			err = errkind.New(errkind.NotFound, "has no services").On("stack", names[0]).WithHint("to list the stacks: ctl stack ls")
		}
		return &holdfast.StopSelection{Stack: names[0]}, services, err
	}

	selection, services := &holdfast.StopSelection{}, []*api.Service{}
	for _, name := range names {
		s, err := command.ResolveAs[*api.Service](ctx, c, kinds.Service(), name)
		if err != nil {
			return nil, nil, err
		}
		if !slices.Contains(selection.ServiceIDs, s.ID) {
			selection.ServiceIDs, services = append(selection.ServiceIDs, s.ID), append(services, s)
		}
	}
	return selection, services, nil
}

// report prints a line for each service, or the service itself with -o.
func report(ctx context.Context, env *command.Env, c *client.Client, r *holdfast.StopResult, changed, unchanged string) error {
	for _, change := range r.Changes {
		s, what := &api.Service{}, changed
		if change.Action == holdfast.StackChange_UNCHANGED {
			what = unchanged
		}

		var err error
		if env.Printer().Format != "" {
			s, err = command.ResolveAs[*api.Service](ctx, c, kinds.Service(), change.ID)
		}
		if err == nil {
			err = command.PrintLineOrObject(env, kinds.Service(), s, "%s %s", change.Name, what)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// AwaitsStart reports whether StartScaled would start a service.
func AwaitsStart(s *api.Service) bool { return progress.IsStopped(s) && progress.WantedSlots(s) > 0 }

// StartScaled starts a service that is still stopped after a user has scaled it above 0. The managers see no scaling in the number that
// the service already has.
func StartScaled(ctx context.Context, c *client.Client, s *api.Service) (*api.Service, error) {
	if !AwaitsStart(s) {
		return s, nil
	}
	if _, err := c.Stops().Start(ctx, &holdfast.StopSelection{ServiceIDs: []string{s.ID}}); err != nil {
		return nil, err
	}
	return command.ResolveAs[*api.Service](ctx, c, kinds.Service(), s.ID)
}
