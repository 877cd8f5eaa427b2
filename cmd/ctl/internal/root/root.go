// Package root assembles ctl from its commands.
package root

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"holdfast/cmd/ctl/cluster"
	"holdfast/cmd/ctl/config"
	"holdfast/cmd/ctl/context"
	"holdfast/cmd/ctl/diff"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/cmd/ctl/internal/lock"
	"holdfast/cmd/ctl/internal/objects/verbs"
	"holdfast/cmd/ctl/internal/resource"
	"holdfast/cmd/ctl/internal/root/complete"
	"holdfast/cmd/ctl/internal/ui"
	"holdfast/cmd/ctl/internal/volume"
	"holdfast/cmd/ctl/member"
	"holdfast/cmd/ctl/network"
	"holdfast/cmd/ctl/node"
	"holdfast/cmd/ctl/secret"
	"holdfast/cmd/ctl/service"
	"holdfast/cmd/ctl/stack"
	"holdfast/cmd/ctl/task"
	"holdfast/cmd/ctl/version"
	"holdfast/cmd/ctl/watch"
	"holdfast/internal/model/kinds"
)

// formatsHelp describes the output and the input files of all commands.
const formatsHelp = `-o prints objects in the format of Holdfast's API. With go-template=TEMPLATE, the template receives the output of
-o json. --format prints objects as docker does. Templates can use the functions json, join, split, upper, lower,
title, pad and truncate. With ls and ps, --format has these placeholders:
  services  .ID .Name .Mode .Replicas .Image .Ports
  tasks     .ID .Name .Image .Node .DesiredState .CurrentState .Error .Ports
  nodes     .ID .Self .Hostname .Status .Availability .ManagerStatus .EngineVersion .TLSStatus
  networks  .ID .Name .Driver .Scope .IPv4 .IPv6 .Internal .CreatedAt .Labels, .Label "KEY"
  secrets   .ID .Name .Driver .CreatedAt .UpdatedAt .Labels, .Label "KEY"
  configs   .ID .Name .CreatedAt .UpdatedAt .Labels, .Label "KEY"
  stacks    .Name .Services

A table is shortened to fit a terminal, unless you pass --no-trunc or -o wide. In a pipe, it is never shortened.

Text files can be UTF-8 or UTF-16, and have at most 4 MiB. Whitespace around tokens, passphrases and keys is ignored.
The data of secrets and configs is read byte for byte.`

// ExitCodes is the end of the help of ctl.
const ExitCodes = `
Exit codes:
  0  success, including a watch that is interrupted or reaches its --timeout
  1  any failure that is not listed below
  2  wrong usage
  4  not allowed
  5  no manager or no leader answered in time, or it is unknown whether the change was made
  6  conflict: the object exists, is in use or was changed concurrently
  7  not found
diff commands exit with 0 for no differences, 1 for differences, 2 for wrong usage and 8 for any other error.
`

// New returns ctl with all its commands. Kinds of object without a package of their own get the common verbs.
func New(env *command.Env) *cobra.Command {
	root := usage.Group("ctl", "Manage a Holdfast cluster",
		cluster.New(env),
		node.New(env),
		member.New(env),
		service.New(env),
		network.New(env),
		volume.New(env),
		resource.New(env),
		secret.New(env),
		config.New(env),
		context.New(env),
		task.New(env),
		stack.New(env),
		watch.New(env),
		diff.New(env),
		lock.New(env),
		ui.New(env),
		version.New(env),
		complete.New(env),
	)
	for _, k := range kinds.All() {
		if !slices.ContainsFunc(root.Commands(), func(c *cobra.Command) bool { return c.Name() == k.Noun }) {
			root.AddCommand(usage.Group(k.Noun, usage.Summary(k), verbs.All(env, k)...))
		}
	}
	root.Long = `Manage a Holdfast cluster: its services, stacks, networks, secrets, configs and nodes.

NAME|ID stands for an object's name, its ID, or a unique prefix of its ID.

` + formatsHelp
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
	root.SetUsageFunc(func(cmd *cobra.Command) error { return printUsage(env, cmd) })
	return root
}

// printUsage prints the usage of a command, wrapped to the width of the terminal.
func printUsage(env *command.Env, cmd *cobra.Command) error {
	var b strings.Builder
	group := cmd.HasAvailableSubCommands()
	// A command with subcommands can also do something itself. It then has flags of its own.
	runs := !group || cmd.HasParent() && hasOwnFlags(cmd)
	if runs {
		fmt.Fprintf(&b, "Usage: %s\n", cmd.UseLine())
	}
	if group {
		label := "Usage:"
		if runs {
			label = "      "
		}
		fmt.Fprintf(&b, "%s %s COMMAND\n\nCommands:\n", label, cmd.CommandPath())
		for _, sub := range cmd.Commands() {
			if sub.IsAvailableCommand() {
				fmt.Fprintf(&b, "  %-*s  %s\n", sub.NamePadding(), sub.Name(), sub.Short)
			}
		}
	}
	if cmd.HasExample() {
		fmt.Fprintf(&b, "\nExamples:\n%s\n", cmd.Example)
	}
	width := env.Streams.Width()
	if runs || !cmd.HasParent() {
		fmt.Fprintf(&b, "\nFlags:\n%s", cmd.LocalNonPersistentFlags().FlagUsagesWrapped(width))
		fmt.Fprintf(&b, "\nGlobal flags:\n%s", cmd.Root().PersistentFlags().FlagUsagesWrapped(width))
	}
	if !cmd.HasParent() {
		b.WriteString(ExitCodes)
	}
	if group {
		fmt.Fprintf(&b, "\nRun \"%s COMMAND --help\" for more information about a command.\n", cmd.CommandPath())
	}
	_, err := cmd.OutOrStdout().Write([]byte(b.String()))
	return err
}

// hasOwnFlags reports whether a command has another local flag than --help.
func hasOwnFlags(cmd *cobra.Command) (found bool) {
	cmd.LocalFlags().VisitAll(func(f *pflag.Flag) { found = found || f.Name != "help" })
	return found
}
