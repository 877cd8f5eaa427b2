// Package root assembles ctl from its commands.
package root

import (
	"maps"
	"slices"

	"github.com/spf13/cobra"

	"holdfast/cmd/ctl/internal/cmd/cluster"
	"holdfast/cmd/ctl/internal/cmd/config"
	"holdfast/cmd/ctl/internal/cmd/context"
	"holdfast/cmd/ctl/internal/cmd/diff"
	"holdfast/cmd/ctl/internal/cmd/lock"
	"holdfast/cmd/ctl/internal/cmd/member"
	"holdfast/cmd/ctl/internal/cmd/network"
	"holdfast/cmd/ctl/internal/cmd/node"
	"holdfast/cmd/ctl/internal/cmd/resource"
	"holdfast/cmd/ctl/internal/cmd/secret"
	"holdfast/cmd/ctl/internal/cmd/service"
	"holdfast/cmd/ctl/internal/cmd/stack"
	"holdfast/cmd/ctl/internal/cmd/task"
	"holdfast/cmd/ctl/internal/cmd/ui"
	"holdfast/cmd/ctl/internal/cmd/version"
	"holdfast/cmd/ctl/internal/cmd/volume"
	"holdfast/cmd/ctl/internal/cmd/watchcmd"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/cmd/ctl/internal/objects/verbs"
	"holdfast/cmd/ctl/internal/root/complete"
	"holdfast/internal/cli/commandline"
	"holdfast/internal/model/kinds"
)

// New returns ctl with all its commands.
func New(env *command.Env) *cobra.Command { return For(env, nil) }

// For returns ctl with the commands that a command line can reach. If that begins with a noun, the other nouns are left out, since
// declaring all their flags would slow down every start.
func For(env *command.Env, args []string) *cobra.Command {
	all := nouns()
	names := slices.Sorted(maps.Keys(all))
	if len(args) > 0 && all[args[0]] != nil {
		names = args[:1]
	}

	root := usage.Group("ctl", "Manage a Holdfast cluster")
	for _, name := range names {
		root.AddCommand(all[name](env))
	}

	root.Long = help
	root.Example = `  ctl service create --name web --replicas 3 --publish 8080:80 nginx:alpine
  ctl stack deploy -c compose.yml shop
  ctl watch services`
	root.SilenceErrors, root.SilenceUsage = true, true
	root.SetFlagErrorFunc(usage.FlagError)
	root.CompletionOptions.DisableDefaultCmd = true
	root.SetOut(env.Streams.Out)
	root.SetErr(env.Streams.Err)
	root.SetIn(env.Streams.In)
	env.AddFlags(root.PersistentFlags())
	version.AddFlag(env, root)
	commandline.SetHelp(root, layout())
	return root
}

// nouns returns the constructors of the commands directly below ctl, by name. Kinds of object without a package of their own get the
// common verbs.
func nouns() map[string]func(*command.Env) *cobra.Command {
	all := map[string]func(*command.Env) *cobra.Command{
		"cluster":      cluster.New,
		"node":         node.New,
		"member":       member.New,
		"service":      service.New,
		"network":      network.New,
		"volume":       volume.New,
		"local-volume": volume.NewLocal,
		"resource":     resource.New,
		"secret":       secret.New,
		"config":       config.New,
		"context":      context.New,
		"task":         task.New,
		"stack":        stack.New,
		"watch":        watchcmd.New,
		"diff":         diff.New,
		"lock":         lock.New,
		"version":      version.New,
		"ui":           func(env *command.Env) *cobra.Command { return command.WithoutOutput(ui.New(env), "") },
		"completion":   func(env *command.Env) *cobra.Command { return command.WithoutOutput(complete.New(env), "") },
	}

	for _, k := range kinds.All() {
		if all[k.Noun] == nil {
			all[k.Noun] = func(env *command.Env) *cobra.Command {
				return usage.Group(k.Noun, usage.Summary(k), verbs.All(env, k)...)
			}
		}
	}
	return all
}
