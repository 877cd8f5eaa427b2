package page

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/internal/model/clusterstate"
)

// nearlyFull is the part of a limit, in percent, from which its use is a problem. "ctl cluster status" has the same.
const nearlyFull = 80

// managers is how the managers are.
type managers struct {
	Rows   []managerRow
	Quorum string

	members  []*holdfast.Member
	problems []problem
}

type managerRow struct {
	Name, Addr, Version string
	State               state
}

func readManagers(ctx context.Context, q *request) (m managers, _ error) {
	if q.noLeader {
		m.Quorum = "There is no leader."
		m.problems = []problem{problemOf(state{bad, "no leader"}, link{Text: "Managers"},
			"Containers keep running, but nothing can be changed or restarted until the managers have a quorum again.",
		)}
		return m, m.readWithoutLeader(ctx, q.client)
	}
	status, err := q.client.Cluster().Status(ctx, &holdfast.StatusRequest{})
	if err != nil {
		return m, err
	}
	m.members = status.Members
	for _, member := range m.members {
		m.Rows = append(m.Rows, managerRow{member.Hostname, member.Addr, member.Version, memberState(member)})
	}
	quorum := clusterstate.QuorumOf(m.members)
	m.Quorum = fmt.Sprintf("%d of %d voting managers are up, and a quorum needs %d.", quorum.Up, quorum.Voters, quorum.Needed())
	for _, row := range m.Rows {
		if row.State.IsProblem() {
			m.problems = append(m.problems, problemOf(row.State, link{Text: "Manager " + row.Name}, m.Quorum))
		}
	}
	if f := status.Following; f != nil {
		m.Quorum = "This is the follower, which has no vote. The swarm's leader is " + cmp.Or(f.Leader, "not known") + "."
	}
	m.problems = append(m.problems, slices.Concat(migration(status), pendingKey(status), wrongClocks(status), limits(status))...)
	return m, nil
}

// readWithoutLeader lists the members that one manager knows. Only a leader knows how they are.
func (m *managers) readWithoutLeader(ctx context.Context, c *client.Client) error {
	r, err := c.Cluster().Members(ctx, &holdfast.MembersRequest{})
	m.members = r.GetMembers()
	for _, member := range m.members {
		row := managerRow{member.Hostname, member.Addr, member.Version, state{idle, "unknown"}}
		if member.Reachable {
			row.State = state{good, "answers"}
		}
		m.Rows = append(m.Rows, row)
	}
	return err
}

func memberState(m *holdfast.Member) state {
	switch {
	case m.Leader:
		return state{good, "leader"}
	case !m.Reachable:
		return state{warn, "unreachable"}
	case m.StateHash == "differs":
		return state{bad, "state differs"}
	case m.Role != "voter":
		return state{busy, "joining"}
	}
	return state{good, "reachable"}
}

// migration returns the problems with a hand-back and with the manager engines.
func migration(status *holdfast.StatusResponse) (all []problem) {
	if status.HandBack != "" {
		all = append(all, problemOf(state{warn, status.HandBack}, link{Text: "Hand-back"}, clusterstate.HandBackState(status.HandBack)))
	}
	if names := status.UnfedEngines; len(names) > 0 {
		all = append(all, problemOf(state{warn, "no feed"}, link{Text: "Manager engines"}, clusterstate.Unfed(names, status.Members)))
	}
	if len(status.AwaitedNodes) > 0 {
		all = append(all, problemOf(state{bad, "not connected"}, link{Text: "Takeover"}, clusterstate.AwaitedIn(status)))
	}
	return all
}

// pendingKey returns a problem if nobody has retrieved the newest unlock key.
func pendingKey(status *holdfast.StatusResponse) []problem {
	text := clusterstate.PendingKey(status.UnlockKeyPending).Problem()
	if text == "" {
		return nil
	}
	return []problem{problemOf(state{warn, "key not retrieved"}, link{Text: "Autolock"}, text)}
}

// wrongClocks returns a problem for each manager that does not trust its clock.
func wrongClocks(status *holdfast.StatusResponse) (all []problem) {
	for _, m := range status.Members {
		if why := clusterstate.ClockProblemOf(m); why != "" {
			all = append(all, problemOf(state{warn, "wrong clock"}, link{Text: "Manager " + m.Hostname}, why))
		}
	}
	return all
}

// limits returns a problem for each limit that is nearly reached.
func limits(status *holdfast.StatusResponse) (all []problem) {
	add := func(subject string, used, limit uint64, format string) {
		if limit > 0 && 100*used >= nearlyFull*limit {
			all = append(all, problemOf(state{warn, "nearly full"}, link{Text: subject}, fmt.Sprintf(format, used, limit)))
		}
	}
	add("Task limit", status.WantedTasks, status.MaxTasks, "the services ask for %d tasks, and the limit is %d")
	for _, q := range status.ResourceQuotas {
		if q.UsedBytes >= q.QuotaBytes/100*nearlyFull {
			all = append(all, problemOf(state{warn, "nearly full"}, link{Text: "Resource quota"}, clusterstate.QuotaUse(q)))
		}
	}
	for _, n := range status.Networks {
		add("Network "+n.Name, n.Used, n.Total, "%d of its %d addresses are used; tasks will have to wait when no address is free")
	}
	return all
}
