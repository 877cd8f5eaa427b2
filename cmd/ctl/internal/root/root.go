// Package root assembles ctl from its commands.
package root

import (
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

// New returns ctl with all its commands. Kinds of object without a package of their own get the common verbs.
func New(env *command.Env) *cobra.Command {
	root := usage.Group("ctl", "Manage a Holdfast cluster",
		cluster.New(env),
		node.New(env),
		member.New(env),
		service.New(env),
		network.New(env),
		volume.New(env),
		volume.NewLocal(env),
		resource.New(env),
		secret.New(env),
		config.New(env),
		context.New(env),
		task.New(env),
		stack.New(env),
		watchcmd.New(env),
		diff.New(env),
		lock.New(env),
		command.WithoutOutput(ui.New(env), ""),
		version.New(env),
		command.WithoutOutput(complete.New(env), ""),
	)
	for _, k := range kinds.All() {
		if !slices.ContainsFunc(root.Commands(), func(c *cobra.Command) bool { return c.Name() == k.Noun }) {
			root.AddCommand(usage.Group(k.Noun, usage.Summary(k), verbs.All(env, k)...))
		}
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
