package clusterstate

import (
	"fmt"

	"holdfast/api/holdfast"
	"holdfast/internal/cli/display"
)

// Health says in one word how the managers are doing. The values are part of ctl's JSON.
type Health string

// The values of Health.
const (
	Healthy  Health = "healthy"
	Degraded Health = "degraded"
	NoQuorum Health = "no quorum"
	NoLeader Health = "no leader" // enough managers are up, but none leads, as during an election
)

// Quorum counts the managers that vote.
type Quorum struct {
	Up, Voters int

	hasLeader bool
	hasFault  bool // a manager is up, but does not hold the leader's state
}

// QuorumOf counts some members.
func QuorumOf(members []*holdfast.Member) (q Quorum) {
	for _, m := range members {
		if m.Role != "voter" {
			continue
		}

		q.Voters++
		if m.Reachable {
			q.Up++
			q.hasLeader = q.hasLeader || m.Leader
			q.hasFault = q.hasFault || m.StateHash == "differs" || m.Upkeep.GetBehind()
		}
	}
	return q
}

// Needed returns how many managers must be up for any change.
func (q Quorum) Needed() int { return q.Voters/2 + 1 }

// Tolerates returns how many more managers may fail.
func (q Quorum) Tolerates() int { return max(0, q.Up-q.Needed()) }

// Health sums the managers up.
func (q Quorum) Health() Health {
	switch {
	case q.Up < q.Needed():
		return NoQuorum
	case !q.hasLeader:
		return NoLeader
	case q.Up < q.Voters, q.hasFault:
		return Degraded
	}
	return Healthy
}

// Verdict returns the health, and what it means for the cluster.
func (q Quorum) Verdict() string {
	up := fmt.Sprintf("%d of %d managers are up", q.Up, q.Voters)
	if q.Voters == 1 && q.Up == 1 {
		up = "the only manager is up"
	} else if q.Up == 1 {
		up = fmt.Sprintf("1 of %d managers is up", q.Voters)
	}

	margin := "The cluster tolerates " + display.Count(q.Tolerates(), "failure") + "."
	switch {
	case q.Tolerates() > 0:
	case q.Up < q.Voters:
		margin = "One more failure stops all changes."
	default:
		margin = "One failure stops all changes."
	}

	switch q.Health() {
	case NoQuorum:
		return fmt.Sprintf("No quorum: %s, and %d are needed.", up, q.Needed())
	case NoLeader:
		return fmt.Sprintf("No leader: %s, but they have not elected a leader.", up)
	case Degraded:
		if q.Up == q.Voters {
			return fmt.Sprintf("Degraded: %s, but not all have the leader's state.", up)
		}
		return fmt.Sprintf("Degraded: %s. %s", up, margin)
	default:
		return fmt.Sprintf("Healthy: %s. %s", up, margin)
	}
}
