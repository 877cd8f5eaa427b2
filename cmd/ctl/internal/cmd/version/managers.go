package version

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
)

// noteManagers says which versions the managers run. The command must also work without a cluster, so it asks as a completion does:
// briefly, without a leader, and without reporting a failure.
func noteManagers(env *command.Env, cmd *cobra.Command) {
	sentences := env.Complete(cmd, func(ctx context.Context, c *client.Client) ([]string, error) {
		r, err := c.Cluster().Members(ctx, &holdfast.MembersRequest{})
		return []string{describeVersions(r.GetMembers())}, err
	})
	if len(sentences) > 0 && sentences[0] != "" {
		env.Notef("%s", sentences[0])
	}
}

// describeVersions returns a sentence about the versions of the members, or "" if none is known.
func describeVersions(members []*holdfast.Member) string {
	var versions, each []string
	for _, m := range members {
		if m.Version != "" {
			versions = append(versions, m.Version)
			each = append(each, m.Hostname+" runs version "+m.Version)
		}
	}
	slices.Sort(each)

	allTheSame := len(versions) == len(members) && len(slices.Compact(versions)) == 1
	switch {
	case len(each) == 0:
		return ""
	case len(members) == 1:
		return "The manager runs version " + versions[0] + "."
	case allTheSame:
		return "The managers run version " + versions[0] + "."
	}
	return "Of the managers, " + strings.Join(each, ", ") + "."
}
