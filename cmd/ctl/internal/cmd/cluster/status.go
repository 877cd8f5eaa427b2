package cluster

import (
	"context"
	"strconv"

	"github.com/spf13/cobra"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/cmd/member"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/internal/cli"
	"holdfast/internal/cli/holds"
	"holdfast/internal/model/clusterstate"
)

// status is the output with -o json. All keys are present, even if their value is zero.
type status struct {
	ClusterID string         `json:"clusterId"`
	Leader    uint64         `json:"leader,string"`
	Term      uint64         `json:"term,string"`
	Revision  uint64         `json:"revision,string"`
	Floor     uint64         `json:"floor,string"`
	Hash      string         `json:"hash"`
	Format    uint32         `json:"format"`
	Members   []memberStatus `json:"members"`

	// While the certificate authority is being replaced: the nodes that this waits for.
	ReplacingAuthority bool     `json:"replacingAuthority"`
	OutdatedNodes      []string `json:"outdatedNodes"`

	Networks []networkUse `json:"networks"`

	WantedTasks uint64 `json:"wantedTasks,string"`
	MaxTasks    uint64 `json:"maxTasks,string"`

	ResourceQuotas []quotaUse `json:"resourceQuotas"`

	Following *following `json:"following,omitempty"`

	HandBack     string   `json:"handBack"`
	UnfedEngines []string `json:"unfedEngines"`
	AwaitedNodes []string `json:"awaitedNodes"`

	Health    clusterstate.Health `json:"health"`
	Tolerates int                 `json:"tolerates"` // how many more managers may fail

	UnlockKeyPending string `json:"unlockKeyPending"`
}

// following says how the cluster follows a Docker swarm.
type following struct {
	Swarm  string `json:"swarm"`
	Index  uint64 `json:"index,string"`
	Member bool   `json:"member"`
	Leader string `json:"leader"`
}

// networkUse says how many addresses of a network are in use.
type networkUse struct {
	ID    string `json:"id"`
	Name  string `json:"name"`
	Used  uint64 `json:"used,string"`
	Total uint64 `json:"total,string"`
}

type memberStatus struct {
	member.JSON
	MatchIndex uint64 `json:"matchIndex,string"`
	State      string `json:"state"`
	StateHash  string `json:"stateHash"`
	Format     uint32 `json:"format"`
	// ClockProblem says why the manager does not trust its clock. It is left out if it does.
	ClockProblem string `json:"clockProblem,omitempty"`

	BackupError string `json:"backupError,omitempty"`
	DiskProblem string `json:"diskProblem,omitempty"`
	Behind      bool   `json:"behind,omitempty"`
}

func newStatus(env *command.Env) *cobra.Command {
	return &cobra.Command{
		Use:   "status [flags]",
		Short: "Show the health of the cluster, and what to do about it",
		Long: `Show the health of the managers, the engines and the services, and what to do next. -o wide shows the details of Raft.

If the managers have no leader, a terminal gets the view of the manager that answers, and the command exits with code 5.
In a pipe, the command waits for a leader until --timeout. It then prints the tables of -o wide, and the verdict on
standard error.`,
		Args: usage.NoArgs,
		RunE: env.Run(func(ctx context.Context, c *client.Client, _ []string) error {
			return runStatus(ctx, env, c)
		}),
	}
}

func runStatus(ctx context.Context, env *command.Env, c *client.Client) error {
	r, err := readStatus(ctx, env, c)
	if err != nil {
		return err
	}

	p := env.Printer()
	switch {
	case p.Format == cli.JSON:
		return p.JSON(toJSON(r))
	case !env.HumanOutput():
		return env.Printf("%s", cli.Clean(r.ClusterID))
	case p.Fits():
		return printHealth(ctx, env, c, r)
	}

	env.Notef("%s", clusterstate.QuorumOf(r.Members).Verdict())
	return printTables(env, r, warningsOf(ctx, env, c, r))
}

// printTables prints the status with the details of Raft.
func printTables(env *command.Env, r *holdfast.StatusResponse, warnings []string) error {
	p := env.Printer()
	number := func(n uint64) string { return strconv.FormatUint(n, 10) }
	headings := []cli.Heading{
		{Title: "CLUSTER ID", Holds: holds.ID},
		{Title: "LEADER"},
		{Title: "TERM"},
		{Title: "REVISION"},
		{Title: "FLOOR"},
		{Title: "FORMAT"},
	}
	err := p.Table(headings,
		[]string{r.ClusterID, leaderOf(r, p), number(r.Term), number(r.Revision), number(r.Floor), number(uint64(r.Format))})
	if err != nil {
		return err
	}

	for _, warning := range warnings {
		env.Notef("%s", warning)
	}
	if err := env.Printf(""); err != nil {
		return err
	}

	view := member.View()
	type column = cli.Column[*holdfast.Member]
	view.Columns = append(view.Columns,
		column{Title: "MATCH", Value: func(m *holdfast.Member) string { return number(m.MatchIndex) }},
		column{Title: "STATE", Holds: holds.Essential, Value: (*holdfast.Member).GetState},
		column{Title: "HASH", Value: (*holdfast.Member).GetStateHash},
		column{Title: "FORMAT", Value: func(m *holdfast.Member) string { return number(uint64(m.Format)) }})
	return cli.PrintList(p, view, r.Members)
}

// leaderOf returns the leader's hostname for people, and its raft ID for scripts.
func leaderOf(r *holdfast.StatusResponse, p cli.Printer) string {
	if p.Width == 0 {
		return strconv.FormatUint(r.Leader, 10)
	}
	for _, m := range r.Members {
		if m.RaftID == r.Leader {
			return m.Hostname
		}
	}
	return "none"
}

func toJSON(r *holdfast.StatusResponse) status {
	s := status{
		ClusterID: r.ClusterID, Leader: r.Leader, Term: r.Term, Revision: r.Revision, Floor: r.Floor, Hash: r.Hash, Format: r.Format,
		Members: []memberStatus{}, ReplacingAuthority: r.ReplacingAuthority, OutdatedNodes: append([]string{}, r.OutdatedNodes...),
		WantedTasks: r.WantedTasks, MaxTasks: r.MaxTasks, HandBack: r.HandBack, UnfedEngines: append([]string{}, r.UnfedEngines...),
		AwaitedNodes: append([]string{}, r.AwaitedNodes...), UnlockKeyPending: r.UnlockKeyPending,
	}
	quorum := clusterstate.QuorumOf(r.Members)
	s.Health, s.Tolerates = quorum.Health(), quorum.Tolerates()
	if f := r.Following; f != nil {
		s.Following = &following{Swarm: f.Swarm, Index: f.Index, Member: f.Member, Leader: f.Leader}
	}
	s.ResourceQuotas = []quotaUse{}
	for _, q := range r.ResourceQuotas {
		s.ResourceQuotas = append(s.ResourceQuotas, quotaUse{Kind: q.Kind, UsedBytes: q.UsedBytes, QuotaBytes: q.QuotaBytes})
	}
	s.Networks = []networkUse{}
	for _, n := range r.Networks {
		s.Networks = append(s.Networks, networkUse{ID: n.ID, Name: n.Name, Used: n.Used, Total: n.Total})
	}
	for _, m := range r.Members {
		s.Members = append(s.Members, memberStatus{
			JSON: member.ToJSON(m), MatchIndex: m.MatchIndex, State: m.State, StateHash: m.StateHash, Format: m.Format,
			ClockProblem: clusterstate.ClockProblemOf(m),
			BackupError:  m.Upkeep.GetBackupError(),
			DiskProblem:  diskProblem(m.Upkeep.GetDisk()),
			Behind:       m.Upkeep.GetBehind(),
		})
	}
	return s
}
