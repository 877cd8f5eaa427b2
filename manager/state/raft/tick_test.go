package raft

import (
	"strings"
	"testing"
)

// A member that was still heard after the leader was lost counts as unreachable once it has been silent for some elections.
func TestNoLeaderNamesThoseThatLeftLater(t *testing.T) {
	l := newLab(t)
	l.voters(5)
	l.lead(1)
	last := l.members[4].node.core
	for _, id := range []uint64{1, 2, 3} {
		l.isolate(id, true)
	}
	l.tick(6 * last.electionTicks)
	fourth := labPeer(4).Addr
	if text := last.noLeader().Error(); !strings.Contains(text, "3 of 5") || strings.Contains(text, fourth) {
		t.Errorf("while the fourth member answers: %s", text)
	}
	l.isolate(4, true)
	l.tick(6 * last.electionTicks)
	if text := last.noLeader().Error(); !strings.Contains(text, fourth) {
		t.Errorf("after the fourth member has left: %s", text)
	}
}
