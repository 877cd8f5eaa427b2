// Package member holds the commands that manage the members of the raft group, which are the managers: ctl member.
package member

import (
	"context"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/errkind"
	"holdfast/internal/cli"
	"holdfast/internal/cli/display"
	"holdfast/internal/cli/holds"
)

// New returns the command "member" with its subcommands.
func New(env *command.Env) *cobra.Command {
	return usage.Group("member", "Manage the members of the Raft group, which are the managers",
		newLs(env), newLogLevel(env),
		command.WithoutJSON(newRm(env)), command.WithoutJSON(newUpdate(env)), command.WithoutJSON(newMoveLeader(env)))
}

// View returns the columns of a list of members. -q prints raft IDs, and -o name prints hostnames.
func View() cli.View[*holdfast.Member] {
	applied := func(m *holdfast.Member) string { return strconv.FormatUint(m.AppliedRevision, 10) }
	return cli.View[*holdfast.Member]{
		ID:    raftID,
		Name:  (*holdfast.Member).GetHostname,
		Order: func(a, b *holdfast.Member) int { return display.CompareNames(a.Hostname, b.Hostname) },
		Columns: []cli.Column[*holdfast.Member]{
			{Title: "RAFT ID", Holds: holds.ID, Value: raftID, Fit: cli.Fit{Where: cli.InFull}},
			{Title: "NODE ID", Holds: holds.ID, Value: (*holdfast.Member).GetNodeID, Fit: cli.Fit{Where: cli.InFull}},
			{Title: "HOSTNAME", Holds: holds.Name | holds.Essential, Value: (*holdfast.Member).GetHostname},
			{Title: "ADDRESS", Value: (*holdfast.Member).GetAddr},
			{Title: "ROLE", Value: (*holdfast.Member).GetRole},
			{Title: "LEADER", Value: func(m *holdfast.Member) string { return yes(m.Leader) }},
			{Title: "REACHABLE", Value: func(m *holdfast.Member) string { return yes(m.Reachable) }},
			{Title: "APPLIED", Value: applied, Fit: cli.Fit{Optional: true}},
			{Title: "VERSION", Holds: holds.Essential, Value: (*holdfast.Member).GetVersion},
		},
	}
}

func raftID(m *holdfast.Member) string { return strconv.FormatUint(m.RaftID, 10) }

func yes(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}

// JSON is a member, as -o json prints it. All keys are present, even if their value is zero.
type JSON struct {
	RaftID          uint64 `json:"raftId,string"`
	NodeID          string `json:"nodeId"`
	Hostname        string `json:"hostname"`
	Addr            string `json:"addr"`
	Role            string `json:"role"`
	Leader          bool   `json:"leader"`
	Reachable       bool   `json:"reachable"`
	AppliedRevision uint64 `json:"appliedRevision,string"`
	Version         string `json:"version"`
}

// ToJSON converts a member for -o json.
func ToJSON(m *holdfast.Member) JSON {
	return JSON{
		RaftID: m.RaftID, NodeID: m.NodeID, Hostname: m.Hostname, Addr: m.Addr, Role: m.Role,
		Leader: m.Leader, Reachable: m.Reachable, AppliedRevision: m.AppliedRevision, Version: m.Version,
	}
}

// resolve returns the only member with a raft ID, else with a node ID, a hostname, or a node ID that begins with arg.
func resolve(members []*holdfast.Member, arg string) (*holdfast.Member, error) {
	for _, matches := range []func(*holdfast.Member) bool{
		func(m *holdfast.Member) bool { return raftID(m) == arg },
		func(m *holdfast.Member) bool { return m.NodeID == arg },
		func(m *holdfast.Member) bool { return strings.EqualFold(m.Hostname, arg) },
		func(m *holdfast.Member) bool { return strings.HasPrefix(m.NodeID, arg) },
	} {
		var found []*holdfast.Member
		var names []string
		for _, m := range members {
			if matches(m) {
				found = append(found, m)
				names = append(names, m.Hostname+" (Raft ID "+raftID(m)+")")
			}
		}
		switch {
		case len(found) == 1:
			return found[0], nil
		case len(found) > 1:
			return nil, errkind.New(errkind.Invalid, "is ambiguous: it matches %s", strings.Join(names, ", ")).
				On("member", arg).WithHint("specify the member by its Raft ID")
		}
	}
	return nil, errkind.New(errkind.NotFound, "not found").On("member", arg)
}

func list(ctx context.Context, c *client.Client) ([]*holdfast.Member, error) {
	r, err := c.Cluster().Members(ctx, &holdfast.MembersRequest{})
	return r.GetMembers(), err
}
