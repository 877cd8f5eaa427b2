// Package complete lets shells complete the arguments and the flags of ctl. What they are is read from the usage of each command, so
// that a new command needs nothing of its own.
//
//	err := complete.Register(env, root)
package complete

import (
	"errors"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/contexts"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/cmd/ctl/internal/objects/listing"
	"holdfast/internal/cli"
)

// New returns the command "completion".
func New(env *command.Env) *cobra.Command {
	return &cobra.Command{
		Use:   "completion bash|zsh|fish",
		Short: "Print a shell completion script for commands, flags and names",
		Example: `  source <(ctl completion bash)    # in ~/.bashrc; needs the package bash-completion
  source <(ctl completion zsh)     # in ~/.zshrc, after compinit
  ctl completion fish | source     # in ~/.config/fish/config.fish`,
		Args: usage.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			env.WarnOfIgnoredOutput(cmd)
			switch root, out := cmd.Root(), env.Streams.Out; args[0] {
			case "bash":
				return root.GenBashCompletionV2(out, false)
			case "zsh":
				return root.GenZshCompletion(out)
			case "fish":
				return root.GenFishCompletion(out, true)
			}
			return cli.Usagef("%q is not one of bash, zsh, fish", args[0])
		},
	}
}

// Asked reports whether a command line is a shell's request for completions.
func Asked(args []string) bool {
	return len(args) > 0 && (args[0] == cobra.ShellCompRequestCmd || args[0] == cobra.ShellCompNoDescRequestCmd)
}

// Register adds completion to a command and all below it.
func Register(env *command.Env, cmd *cobra.Command) error {
	if !cmd.HasSubCommands() {
		cmd.ValidArgsFunction = func(cmd *cobra.Command, args []string, typed string) ([]string, cobra.ShellCompDirective) {
			return request{env, cmd, typed}.argument(args)
		}
	}
	var errs []error
	cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
		values := func(cmd *cobra.Command, args []string, typed string) ([]string, cobra.ShellCompDirective) {
			return request{env, cmd, typed}.flag(f, args)
		}
		errs = append(errs, cmd.RegisterFlagCompletionFunc(f.Name, values))
	})
	for _, sub := range cmd.Commands() {
		errs = append(errs, Register(env, sub))
	}
	return errors.Join(errs...)
}

// request is a word to complete.
type request struct {
	env   *command.Env
	cmd   *cobra.Command
	typed string
}

func (r request) argument(before []string) ([]string, cobra.ShellCompDirective) {
	var words []string
	switch what := placeholder(r.cmd.Use, len(before)); {
	case strings.HasPrefix(what, "FILE"):
		return nil, cobra.ShellCompDirectiveDefault
	case what == "SOURCE" || what == "DESTINATION":
		return r.copyPath(before)
	case strings.HasPrefix(what, "KIND") && what != "KIND/NAME":
		words = r.kinds()
	case what == "FINALIZER":
		words = r.finalizers(before[0])
	case what == "LEVEL":
		words = logLevels()
	case what == "NAME|SERIAL":
		words = r.certificates()
	case what == strings.ToLower(what):
		words = strings.Split(what, "|")
	case r.cmd.Name() == "create" || r.cmd.Name() == "client-cert": // the name is new
	case strings.Contains(what, "="):
		words = withSuffix(r.names(r.cmd.Parent().Name()), "=")
	case strings.Contains(what, ".SLOT") && strings.Contains(r.typed, "."):
		words = append(r.slots(), r.names("service")...) // the name of a service can have a dot, too
	case strings.Contains(what, "NAME") || strings.Contains(what, "SERVICE"):
		words = r.names(r.cmd.Parent().Name())
		if r.cmd.Name() == "restore" {
			words = append(words, r.removed(r.cmd.Parent().Name())...)
		}
	}
	return r.offer(slices.DeleteFunc(words, func(w string) bool { return slices.Contains(before, w) }))
}

// placeholder returns what a line of usage says about argument number n, or "" if there is no such argument.
func placeholder(use string, n int) string {
	words := strings.Fields(regexp.MustCompile(` -\S+ \S+| \[flags\]`).ReplaceAllString(use, ""))[1:]
	for i, w := range words {
		if i == n || strings.ContainsAny(strings.ReplaceAll(w, ".SLOT", ""), "….") {
			return strings.Trim(w, "[]….")
		}
	}
	return ""
}

func (r request) flag(f *pflag.Flag, args []string) ([]string, cobra.ShellCompDirective) {
	switch {
	case f.Name == "to" && len(args) > 0:
		return r.offer(r.targets(args[0]))
	case f.Name == "env-rm" && len(args) > 0:
		return r.offer(r.variables(args[0]))
	case f.Name == "kind":
		return r.offer(command.Nouns())
	}
	switch v := f.Value.(type) {
	case *listing.Filter:
		return r.offer(withSuffix(v.Keys(), "="))
	case *cli.Output:
		return r.offer(cli.Outputs())
	}
	switch noun := strings.TrimSuffix(strings.TrimSuffix(f.Name, "-add"), "-rm"); noun {
	case "network", "secret", "config", "service", "node", "member", "stack", "context":
		return r.offer(r.names(noun))
	case "depends-on":
		return r.offer(r.names("service"))
	}
	if strings.Contains(f.Usage, "`FILE`") {
		return nil, cobra.ShellCompDirectiveDefault
	}
	choices := regexp.MustCompile("[ `][a-z-]+(\\|[a-z-]+)+(`|$)").FindString(f.Usage)
	return r.offer(strings.Split(strings.Trim(choices, " `"), "|"))
}

func (r request) names(noun string) (names []string) {
	if noun != "context" {
		return r.env.Names(r.cmd, noun, r.typed)
	}
	all, err := r.env.Contexts().List()
	if err != nil {
		return nil
	}
	for _, c := range all {
		names = append(names, c.Name)
	}
	return append(names, contexts.Local)
}

func withSuffix(words []string, suffix string) []string {
	for i := range words {
		words[i] += suffix
	}
	return words
}

// offer returns the words that fit. Nodes choose their own names, and a shell may expand what it is given, so only plain words pass.
func (r request) offer(words []string) ([]string, cobra.ShellCompDirective) {
	plain := regexp.MustCompile(`^\w[\w.=/-]*:?$`)
	words = slices.DeleteFunc(words, func(w string) bool { return !strings.HasPrefix(w, r.typed) || !plain.MatchString(w) })
	slices.Sort(words)
	words = slices.Compact(words)

	// The user goes on typing after "KEY=", "SERVICE:" or "DIRECTORY/".
	isWhole := func(w string) bool { return !strings.ContainsAny(w[len(w)-1:], "=:/") }
	if len(words) > 0 && !slices.ContainsFunc(words, isWhole) {
		return words, cobra.ShellCompDirectiveNoFileComp | cobra.ShellCompDirectiveNoSpace
	}
	return words, cobra.ShellCompDirectiveNoFileComp
}
