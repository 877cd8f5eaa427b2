package cluster

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/deploy/glance"
	"holdfast/cmd/ctl/internal/deploy/rollout"
	"holdfast/internal/cli"
	"holdfast/internal/cli/display"
	"holdfast/internal/cli/holds"
	"holdfast/internal/model/clusterstate"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/servicestate"
)

// maxNamed is how many nodes or services in the same state the status names.
const maxNamed = 3

// printHealth prints the status for people: the verdict first, and what to do last.
func printHealth(ctx context.Context, env *command.Env, c *client.Client, r *holdfast.StatusResponse) error {
	p, next := env.Printer(), nextForManagers(r.Members)
	fields := []cli.Field{cli.Line("Cluster", fmt.Sprintf("ID %s, format %d, revision %d", p.ID(r.ClusterID), r.Format, r.Revision))}

	// The verdict on the managers is of use even if the rest cannot be read, as with a certificate for one stack.
	work, advice, err := describeWork(ctx, c)
	if err != nil {
		work = []cli.Field{cli.Line("Services", "unknown: "+err.Error())}
	}

	var warnings []string
	for _, warning := range warningsOf(ctx, env, c, r) {
		warnings = append(warnings, display.Sentence(p.Prose(warning)))
	}

	next = append(next, advice...)
	if len(next) == 0 && len(warnings) > 0 {
		next = []string{"Attend to the warnings."}
	} else if len(next) == 0 {
		next = []string{"Nothing needs attention."}
	}

	fields = slices.Concat(fields, work, []cli.Field{{Label: "Warnings", Lines: warnings}, {Label: "Next", Lines: next}})
	return printVerdict(ctx, env, c, clusterstate.QuorumOf(r.Members).Verdict(), r.Members, fields)
}

// printVerdict prints a verdict, the table of the managers, and some fields.
func printVerdict(
	ctx context.Context, env *command.Env, c *client.Client, verdict string, members []*holdfast.Member, fields []cli.Field,
) error {
	p := env.Printer()
	if _, err := io.WriteString(p.Out, cli.Wrap(cli.Clean(verdict), "", "", p.Width)+"\n"); err != nil {
		return err
	}

	var leader *holdfast.Member
	if i := slices.IndexFunc(members, (*holdfast.Member).GetLeader); i >= 0 && hasLeader(members) {
		leader = members[i]
	}

	var rows [][]string
	for _, m := range byHostname(members) {
		state, behind := stateOf(m, leader), "-"
		if leader != nil && !m.Reachable {
			state = strings.TrimSpace(state + " " + display.Age(unreachableSince(ctx, c, m), env.Clock()))
		}
		if leader != nil && m != leader && m.AppliedRevision > 0 {
			behind = display.Count(leader.AppliedRevision-min(m.AppliedRevision, leader.AppliedRevision), "revision")
		}
		rows = append(rows, []string{m.Hostname, m.Addr, state, behind, cmp.Or(m.Version, "-")})
	}
	headings := []cli.Heading{
		{Title: "MANAGER", Holds: holds.Name},
		{Title: "ADDRESS"},
		{Title: "STATE", Holds: holds.Essential},
		{Title: "BEHIND"},
		{Title: "VERSION", Holds: holds.Essential},
	}
	if err := p.Table(headings, rows...); err != nil {
		return err
	}

	if err := env.Printf(""); err != nil {
		return err
	}
	return p.Fields(fields)
}

func byHostname(members []*holdfast.Member) []*holdfast.Member {
	return slices.SortedStableFunc(slices.Values(members), func(a, b *holdfast.Member) int {
		return display.CompareNames(a.Hostname, b.Hostname)
	})
}

// stateOf returns the state of a manager. leader may be nil.
func stateOf(m, leader *holdfast.Member) string {
	switch {
	case m == leader:
		return "leader"
	case !m.Reachable:
		return "unreachable"
	case m.StateHash == "differs":
		return "state differs"
	case m.Role != "voter":
		return "joining"
	case leader == nil:
		return "up"
	}
	return "follower"
}

// unreachableSince returns when the leader recorded that a manager is unreachable, or nil if the history has no record.
func unreachableSince(ctx context.Context, c *client.Client, m *holdfast.Member) *types.Timestamp {
	isReachability := func(f holdfast.FieldDiff) bool { return f.Path == "managerStatus.reachability" }
	r := &holdfast.HistoryRequest{Kind: holdfast.Kind_KIND_NODE, ID: m.NodeID, NewestFirst: true, Fields: true}
	for v, err := range c.History(ctx, r) {
		if err != nil || v.Object.GetNode().GetManagerStatus().GetReachability() != api.RaftMemberStatus_UNREACHABLE {
			break
		}
		if slices.ContainsFunc(v.Fields, isReachability) {
			return v.At
		}
	}
	return nil
}

func nextForManagers(members []*holdfast.Member) (next []string) {
	for _, m := range byHostname(members) {
		name := display.ShellWord(m.Hostname)
		if !m.Reachable {
			next = append(next, fmt.Sprintf("Start managerd on %s.", m.Hostname),
				fmt.Sprintf("If %s is gone for good, remove it: ctl member rm %s; then add another manager: ctl cluster token manager",
					m.Hostname, name))
		} else if m.StateHash == "differs" {
			next = append(next, fmt.Sprintf("The state of %s differs from the leader's. Replace that manager: ctl member rm %s", m.Hostname, name))
		}
	}
	return next
}

// describeWork sums up the engines and the services, and says what to do about them. A cluster that is only a store has neither.
func describeWork(ctx context.Context, c *client.Client) (fields []cli.Field, next []string, _ error) {
	nodes, err := rollout.NodesByID(ctx, c)
	if err != nil {
		return nil, nil, err
	}
	found, err := command.FindAs[*api.Service](ctx, c, kinds.Service(), holdfast.Selector{})
	if err != nil {
		return nil, nil, err
	}
	services, err := glance.OfServices(ctx, c, found, nodes)
	if err != nil {
		return nil, nil, err
	}

	engines, down := describeEngines(nodes)
	switch {
	case len(down) > 0:
		next = append(next, fmt.Sprintf("Check the Docker Engine on %s.", display.Some(down, maxNamed)))
	case engines == "" && len(services) > 0:
		next = append(next, "No service can run without an engine. To add one: ctl cluster token worker")
	}

	lines, worst := describeServices(services)
	if worst != nil && engines != "" {
		next = append(next, fmt.Sprintf("To see what is wrong with %s: ctl service why %s", worst.Name(), display.ShellWord(worst.Name())))
	}
	return []cli.Field{cli.Line("Engines", cmp.Or(engines, "none")), {Label: "Services", Lines: lines}}, next, nil
}

// describeEngines counts the engines by their states, or returns "" if there is none. down names those that should be up.
func describeEngines(nodes map[string]*api.Node) (text string, down []string) {
	byState := map[string][]string{}
	for _, n := range nodes {
		state := display.Word(n.Status.State)
		switch {
		case !kinds.IsWorker(n):
			continue
		case n.Spec.Availability == api.NodeSpec_DRAIN && n.Status.State == api.NodeStatus_DOWN: // as planned, so it needs no advice
			state = "drained and down"
		case n.Spec.Availability == api.NodeSpec_DRAIN:
			state = "drained"
		case n.Spec.Availability == api.NodeSpec_PAUSE && n.Status.State == api.NodeStatus_READY:
			state = "paused"
		}
		byState[state] = append(byState[state], kinds.Node().Name(n))
	}

	var parts []string
	if ready := len(byState["ready"]); ready > 0 {
		parts = append(parts, fmt.Sprintf("%d ready", ready))
	}
	delete(byState, "ready")
	for _, state := range slices.Sorted(maps.Keys(byState)) {
		slices.SortFunc(byState[state], display.CompareNames)
		parts = append(parts, fmt.Sprintf("%d %s (%s)", len(byState[state]), state, display.Some(byState[state], maxNamed)))
	}
	return strings.Join(parts, ", "), byState["down"]
}

// describeServices counts the services that are fine, and names the others by their states. worst is nil if none has a problem.
func describeServices(services []*glance.Service) (lines []string, worst *glance.Service) {
	urgent := glance.MostUrgentFirst(services)
	switch {
	case len(services) == 0:
		return []string{"none"}, nil
	case len(urgent) == 0:
		return []string{fmt.Sprintf("%d fine", len(services))}, nil
	}
	lines = []string{fmt.Sprintf("%d fine, and %d not:", len(services)-len(urgent), len(urgent))}

	var states []servicestate.State
	names := map[servicestate.State][]string{}
	for _, o := range urgent {
		if names[o.State] == nil {
			states = append(states, o.State)
		}
		names[o.State] = append(names[o.State], o.Name())
	}
	for _, state := range states {
		words := string(state)
		if state == servicestate.Canary {
			words = "held at the canary stage"
		}
		lines = append(lines, display.Some(names[state], maxNamed)+": "+words)
	}

	if len(urgent) > 0 && urgent[0].IsProblem() {
		worst = urgent[0]
	}
	return lines, worst
}
