package data

import (
	"github.com/spf13/cobra"

	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/objects/verbs"
	"holdfast/internal/model/kinds"
)

// Verbs returns verbs.All for secrets or configs. Their "ls" also accepts --all, which showed the objects that stored releases.
func Verbs(env *command.Env, k *kinds.Kind) []*cobra.Command {
	verbs := verbs.All(env, k)
	for _, cmd := range verbs {
		if cmd.Name() != "ls" {
			continue
		}
		// pflag's MarkDeprecated would print its warning into the list on stdout.
		all := cmd.Flags().BoolP("all", "a", false, "deprecated: all objects are always listed")
		cmd.Flags().Lookup("all").Hidden = true
		cmd.PreRun = func(cmd *cobra.Command, _ []string) {
			if *all {
				cmd.PrintErrf("--all is deprecated: all %ss are always listed\n", k.Noun)
			}
		}
	}
	return verbs
}
