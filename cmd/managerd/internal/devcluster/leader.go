package devcluster

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"holdfast/api/holdfast"
	"holdfast/internal/host/durable"
)

// LeaderFile is the name of the file that has the leader's PID, while there is a leader.
const LeaderFile = "leader.pid"

const leaderPoll = 250 * time.Millisecond

// reportLeaders calls Config.Ready, and then reports each new leader until ctx ends.
func (c *cluster) reportLeaders(ctx context.Context) error {
	var recorded, reported int // PIDs
	for ticks := time.Tick(leaderPoll); ctx.Err() == nil; <-ticks {
		all, leader := c.survey(ctx)
		if leader.PID != recorded {
			if err := c.recordLeader(leader.PID); err != nil {
				return err
			}
			recorded = leader.PID
		}

		switch {
		case leader.PID == 0, leader.PID == reported:
			continue
		case reported == 0:
			c.Ready(all)
		default:
			c.Printf("%s is the leader now.\n", leader.Name)
		}
		reported = leader.PID
	}
	return c.recordLeader(0)
}

// survey describes the managers. leader is zero if none is known.
func (c *cluster) survey(ctx context.Context) (all []Manager, leader Manager) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	reply, _ := c.client.Cluster().Members(ctx, &holdfast.MembersRequest{}) // it fails while there is no leader

	for _, m := range c.members {
		leads := func(p *holdfast.Member) bool { return p.Leader && p.Hostname == m.name }
		one := Manager{Name: m.name, Addr: m.addr, PID: int(m.pid.Load()), IsLeader: slices.ContainsFunc(reply.GetMembers(), leads)}
		all = append(all, one)
		if one.IsLeader {
			leader = one
		}
	}
	return all, leader
}

// recordLeader writes LeaderFile, or removes it if pid is 0, so that nobody kills a later process with that PID.
func (c *cluster) recordLeader(pid int) error {
	path := filepath.Join(string(c.Dir), LeaderFile)
	if pid == 0 {
		return os.RemoveAll(path)
	}
	return durable.WriteFile(path, fmt.Appendln(nil, pid))
}
