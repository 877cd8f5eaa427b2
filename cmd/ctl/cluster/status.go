package cluster

import (
	"context"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/cmd/ctl/member"
	"holdfast/internal/model/clusterstate"
	"holdfast/internal/terminal/cli"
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
		Short: "Show the leader, the current revision and the state of each member",
		Args:  usage.NoArgs,
		RunE: env.Run(func(ctx context.Context, c *client.Client, _ []string) error {
			return runStatus(ctx, env, c)
		}),
	}
}

func runStatus(ctx context.Context, env *command.Env, c *client.Client) error {
	r, err := c.Cluster().Status(ctx, &holdfast.StatusRequest{})
	if err != nil {
		return err
	}
	p := env.Printer()
	switch p.Format {
	case cli.JSON:
		return p.JSON(toJSON(r))
	case cli.ID, cli.Name:
		return env.Printf("%s", cli.Clean(r.ClusterID))
	}
	number := func(n uint64) string { return strconv.FormatUint(n, 10) }
	err = p.Table([]string{"CLUSTER ID", "LEADER", "TERM", "REVISION", "FLOOR", "FORMAT"},
		[]string{r.ClusterID, leaderOf(r, p), number(r.Term), number(r.Revision), number(r.Floor), number(uint64(r.Format))})
	if err != nil {
		return err
	}
	noteSwarm(env, r)
	noteUnfed(ctx, env, c, r.UnfedEngines)
	if problem := clusterstate.PendingKey(r.UnlockKeyPending).Problem(); problem != "" {
		env.Notef("%s", problem)
	}
	noteClocks(env, r.Members)
	noteBackups(env, r.Members)
	noteDisks(env, r.Members)
	noteLags(env, r.Members)
	if r.ReplacingAuthority {
		env.Notef("%s", rotationText(r.OutdatedNodes))
	}
	const warning = 80 // percent
	switch {
	case r.WantedTasks > r.MaxTasks:
		env.Notef("services request %d tasks, but the limit is %d, so no more tasks are created for the largest services; "+
			"scale them down, or raise the limit: ctl cluster update --max-tasks N", r.WantedTasks, r.MaxTasks)
	case r.MaxTasks > 0 && 100*r.WantedTasks/r.MaxTasks >= warning:
		env.Notef("services request %d tasks, and the limit is %d", r.WantedTasks, r.MaxTasks)
	}
	for _, q := range r.ResourceQuotas {
		if q.UsedBytes >= q.QuotaBytes/100*warning {
			env.Notef("%s", clusterstate.QuotaUse(q))
		}
	}
	for _, n := range r.Networks {
		if n.Total > 0 && 100*n.Used >= warning*n.Total {
			env.Notef("network %s has used %d of its %d addresses; when they run out, new tasks will wait for a free address",
				cli.Clean(n.Name), n.Used, n.Total)
		}
	}
	if err := env.Printf(""); err != nil {
		return err
	}
	view := member.View()
	for i, c := range view.Columns { // ctl member ls has these, and the first table names the leader
		view.Columns[i].Optional = c.Title == "ADDRESS" || c.Title == "LEADER"
	}
	type column = cli.Column[*holdfast.Member]
	optional := cli.Fit{Optional: true}
	view.Columns = append(view.Columns,
		column{Title: "MATCH", Value: func(m *holdfast.Member) string { return number(m.MatchIndex) }, Fit: optional},
		column{Title: "STATE", Value: (*holdfast.Member).GetState},
		column{Title: "HASH", Value: (*holdfast.Member).GetStateHash},
		column{Title: "FORMAT", Value: func(m *holdfast.Member) string { return number(uint64(m.Format)) }, Fit: optional})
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

// noteSwarm says how the cluster stands towards Docker's managers.
func noteSwarm(env *command.Env, r *holdfast.StatusResponse) {
	if f := r.Following; f != nil {
		env.Notef("%s", followingText(f))
	}
	if r.HandBack != "" {
		env.Notef("%s", clusterstate.HandBackState(r.HandBack))
	}
	if len(r.AwaitedNodes) > 0 {
		env.Notef("%s", cli.Clean(clusterstate.AwaitedIn(r)))
	}
}

func noteClocks(env *command.Env, members []*holdfast.Member) {
	for _, m := range members {
		if problem := clusterstate.ClockProblemOf(m); problem != "" {
			env.Notef("manager %s: %s", cli.Clean(m.Hostname), problem)
		}
	}
}

// noteBackups names the managers whose scheduled backups fail.
func noteBackups(env *command.Env, members []*holdfast.Member) {
	for _, m := range members {
		if reason := m.Upkeep.GetBackupError(); reason != "" {
			env.Notef("manager %s cannot make backups: %s", m.Hostname, reason)
		}
	}
}

// noteLags names the managers that are behind.
func noteLags(env *command.Env, members []*holdfast.Member) {
	for _, m := range members {
		if m.Upkeep.GetBehind() {
			env.Notef("manager %s is behind the leader, and sends its clients to other managers; check its disk", cli.Clean(m.Hostname))
		}
	}
}

// noteDisks names the managers that lack disk space, or soon will.
func noteDisks(env *command.Env, members []*holdfast.Member) {
	for _, m := range members {
		if problem := diskProblem(m.Upkeep.GetDisk()); problem != "" {
			env.Notef("manager %s: %s", cli.Clean(m.Hostname), problem)
		}
	}
}

func diskProblem(d *holdfast.DiskState) string {
	const mebibyte = 1 << 20
	sizes := fmt.Sprintf("%d MiB are free, and %d MiB are needed", d.GetFreeBytes()/mebibyte, (d.GetNeededBytes()+mebibyte-1)/mebibyte)
	switch {
	case d.GetLacksInodes():
		return "its disk has run out of inodes, and counts as full; while a majority lacks space, writes that add data are refused"
	case d.GetFreeBytes() < d.GetNeededBytes():
		return "the next snapshot does not fit on its disk: " + sizes + "; while a majority lacks space, writes that add data are refused"
	case d.GetFreeBytes() < 2*d.GetNeededBytes():
		return "its disk will soon be too small for a snapshot: " + sizes
	}
	return ""
}

func followingText(f *holdfast.Following) string {
	text := fmt.Sprintf("this cluster follows the Docker swarm %s, and has recorded the swarm's Raft log up to entry %d",
		cli.Clean(f.Swarm), f.Index)
	switch {
	case !f.Member:
		return text + "; the follower is not connected to the swarm, so new changes are not recorded"
	case f.Leader == "":
		return text + "; the follower has no contact with the swarm's leader"
	}
	return text + "; the swarm's leader is " + cli.Clean(f.Leader)
}

func toJSON(r *holdfast.StatusResponse) status {
	s := status{
		ClusterID: r.ClusterID, Leader: r.Leader, Term: r.Term, Revision: r.Revision, Floor: r.Floor, Hash: r.Hash, Format: r.Format,
		Members: []memberStatus{}, ReplacingAuthority: r.ReplacingAuthority, OutdatedNodes: append([]string{}, r.OutdatedNodes...),
		WantedTasks: r.WantedTasks, MaxTasks: r.MaxTasks, HandBack: r.HandBack, UnfedEngines: append([]string{}, r.UnfedEngines...),
		AwaitedNodes: append([]string{}, r.AwaitedNodes...), UnlockKeyPending: r.UnlockKeyPending,
	}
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
