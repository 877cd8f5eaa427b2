package cluster

import (
	"context"
	"fmt"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/cmd/member"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/errkind"
	"holdfast/internal/cli"
	"holdfast/internal/cli/duration"
	"holdfast/internal/host/version"
	"holdfast/internal/wire/diagnosis"
)

// supportPatience limits each question about the cluster, so that one without an answer leaves time for the reports.
const supportPatience = 5 * time.Second

func newSupport(env *command.Env) *cobra.Command {
	var cpu time.Duration
	cmd := &cobra.Command{
		Use:   "support [flags] FILE",
		Short: "Collect status, metrics, logs and profiles in a file, without secrets",
		Long: `Collect troubleshooting data in a tar.gz file. The file contains the cluster's status, members and nodes. It also
contains each manager's version, metrics, health checks, recent log and profiles.

The command works without a leader. It reports any data that it could not collect, and also lists that data in
problems.txt. It skips managers that are unreachable or locked. It needs admin rights, and includes the last 2 MiB
of each log.

The file contains no secrets, configs, service specs, tokens or keys. It does contain names, addresses and node
labels.`,
		Example: "  ctl cluster support support.tar.gz",
		Args:    usage.ExactArgs(1),
		RunE: env.Run(func(ctx context.Context, c *client.Client, args []string) error {
			return runSupport(ctx, env, c, args[0], cpu)
		}),
	}
	duration.Var(cmd.Flags(), &cpu, "cpu-profile", 2*time.Second, "duration of the CPU profiles; 0 to skip them")
	return cmd
}

func runSupport(ctx context.Context, env *command.Env, c *client.Client, file string, cpu time.Duration) error {
	if cpu < 0 || cpu > diagnosis.MaxProfile || env.Timeout() > 0 && cpu >= env.Timeout() {
		return cli.Usagef("--cpu-profile must be between 0 and %v, and shorter than --timeout", diagnosis.MaxProfile)
	}
	if old, err := os.Lstat(file); err == nil && !old.Mode().IsRegular() {
		return errkind.New(errkind.Exists, "cannot replace %s: it is not a regular file", file).WithHint("choose another file name")
	}
	b := &bundle{printer: env.Printer()}
	b.addJSON("ctl-version.json", version.Read(), nil)
	members, err := collectMembers(ctx, c, b)
	if err != nil {
		return err
	}
	collectStatus(ctx, c, b, members)
	collectNodes(ctx, c, b)
	n, err := collectReports(ctx, c, b, members, cpu)
	if err != nil {
		return err
	}
	for _, p := range b.problems {
		env.Notef("could not collect: %s", p)
	}
	if err := b.save(file, env.Clock()); err != nil {
		return errkind.New(errkind.Invalid, "cannot write %s: %v", file, err).
			WithHint("choose a file in a directory that you can write to")
	}
	env.Notef("saved %s, with the reports of %d of %d managers", file, n, len(members))
	return nil
}

// collectMembers returns the managers to ask for reports.
func collectMembers(ctx context.Context, c *client.Client, b *bundle) ([]*holdfast.Member, error) {
	ctx, cancel := context.WithTimeout(client.ReadLocal(ctx), supportPatience)
	defer cancel()
	r, err := c.Cluster().Members(ctx, &holdfast.MembersRequest{})
	var all []member.JSON
	for _, m := range r.GetMembers() {
		all = append(all, member.ToJSON(m))
	}
	b.addJSON("members.json", all, err)
	if errkind.Is(err, errkind.DeadlineReached) { // its raft node may hang, and then its report shows where
		return []*holdfast.Member{{Hostname: "local"}}, nil
	}
	return r.GetMembers(), err
}

func collectStatus(ctx context.Context, c *client.Client, b *bundle, members []*holdfast.Member) {
	if !slices.ContainsFunc(members, (*holdfast.Member).GetLeader) {
		b.lacks("status.json: no leader is known")
		return
	}
	ctx, cancel := context.WithTimeout(ctx, supportPatience)
	defer cancel()
	r, err := c.Cluster().Status(ctx, &holdfast.StatusRequest{})
	if err != nil {
		b.lacks("status.json: %v", err)
		return
	}
	b.addJSON("status.json", toJSON(r), nil)
}

func collectNodes(ctx context.Context, c *client.Client, b *bundle) {
	ctx, cancel := context.WithTimeout(client.ReadLocal(ctx), supportPatience)
	defer cancel()
	nodes, err := client.Collect(c.Nodes(ctx, nil))
	for i, n := range nodes { // without attachments, whose options for network drivers may have credentials
		nodes[i] = &api.Node{
			ID: n.ID, Meta: n.Meta, Spec: n.Spec, Description: n.Description, Status: n.Status, ManagerStatus: n.ManagerStatus, Role: n.Role,
			Certificate: api.Certificate{Role: n.Certificate.Role, Status: n.Certificate.Status},
		}
	}
	b.addJSON("nodes.json", &api.ListNodesResponse{Nodes: nodes}, err)
}

// collectReports asks all managers at once, so that their profiles show the same moment. It returns how many have answered.
func collectReports(ctx context.Context, c *client.Client, b *bundle, members []*holdfast.Member, cpu time.Duration) (n int, err error) {
	reports, errs := make([]*holdfast.GetReportResponse, len(members)), make([]error, len(members))
	var group sync.WaitGroup
	for i, m := range members {
		group.Go(func() {
			reports[i], errs[i] = c.Support().GetReport(ctx, &holdfast.GetReportRequest{RaftID: m.RaftID, CPUMilliseconds: cpu.Milliseconds()})
		})
	}
	group.Wait()
	for i, m := range members {
		if errkind.Is(errs[i], errkind.NotAllowed) || errkind.Is(errs[i], errkind.Canceled) {
			return 0, errs[i]
		}
		if errs[i] != nil {
			b.lacks("%v", errkind.Naming(errs[i], "member", m.Hostname))
			continue
		}
		n++
		b.addReport(fmt.Sprintf("%s-%d", m.Hostname, m.RaftID), reports[i]) // hostnames need not be unique
	}
	return n, nil
}
