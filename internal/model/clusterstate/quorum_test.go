package clusterstate

import (
	"testing"

	"holdfast/api/holdfast"
)

func TestVerdict(t *testing.T) {
	// Each letter is a member: the Leader, a Follower, one that is Down, one that is Joining, or one that is Behind.
	for letters, want := range map[string]string{
		"L":     "Healthy: the only manager is up. One failure stops all changes.",
		"LJ":    "Healthy: the only manager is up. One failure stops all changes.",
		"LF":    "Healthy: 2 of 2 managers are up. One failure stops all changes.",
		"LFF":   "Healthy: 3 of 3 managers are up. The cluster tolerates 1 failure.",
		"LFD":   "Degraded: 2 of 3 managers are up. One more failure stops all changes.",
		"LFFFD": "Degraded: 4 of 5 managers are up. The cluster tolerates 1 failure.",
		"LFB":   "Degraded: 3 of 3 managers are up, but not all have the leader's state.",
		"FDD":   "No quorum: 1 of 3 managers is up, and 2 are needed.",
		"FFD":   "No leader: 2 of 3 managers are up, but they have not elected a leader.",
	} {
		var members []*holdfast.Member
		for _, letter := range letters {
			m := &holdfast.Member{Role: "voter", Leader: letter == 'L', Reachable: letter != 'D', Upkeep: &holdfast.Upkeep{Behind: letter == 'B'}}
			if letter == 'J' {
				m.Role = "learner"
			}
			members = append(members, m)
		}
		if got := QuorumOf(members).Verdict(); got != want {
			t.Errorf("%s: got %q, want %q", letters, got, want)
		}
	}
}
