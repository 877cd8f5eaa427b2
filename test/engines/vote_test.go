//go:build !smoke

package engines

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"holdfast/internal/testsupport/prereq"
	"holdfast/test/testcluster"
)

// These tests upgrade a follower of release 0.2.0, which has a vote in its swarm.

// The other managers have a quorum, so their leader can remove the vote.
func TestFollowerGivesUpItsVote(t *testing.T) {
	s, f := newSwarmWithVoter(t, 2)
	f.kill()
	f.upgrade()
	f.logs("has given up its vote")
	s.checkFollowedWithoutVote(f)
}

// A single manager has no quorum without the voter, so the voter leaves while it still runs, and then follows again.
func TestVoterLeavesBeforeUpgrade(t *testing.T) {
	s, f := newSwarmWithVoter(t, 1)
	f.machine.Program = filepath.Join(testcluster.Binaries(t), "managerd")
	leave := f.machine.Start("follow", "--leave", "--state-dir", f.flags[slices.Index(f.flags, "--state-dir")+1])
	if code, err := leave.WaitExit(within); code != 0 || err != nil {
		t.Fatalf("exit code %d, %v: %s", code, err, leave.Stderr())
	}

	f.process.Signal(syscall.SIGKILL) //nolint:errcheck,gosec // it may have ended, because its directory is gone
	if _, err := f.process.WaitExit(within); err != nil {
		t.Fatal(err)
	}
	f.start()
	s.checkFollowedWithoutVote(f)
}

// If the voter has not left in time, the follower's log says how the single manager regains its quorum.
func TestSwarmRecoversFromLostVote(t *testing.T) {
	s, f := newSwarmWithVoter(t, 1)
	f.kill()
	f.upgrade()
	f.logs("docker swarm init --force-new-cluster")
	f.says("created", "config", "history", "before")

	s.engines[0].must("swarm", "init", "--force-new-cluster", "--advertise-addr", s.machines[0].IP)
	f.logs("has given up its vote")
	s.checkFollowedWithoutVote(f)
}

// newSwarmWithVoter returns a swarm with the config before, and its running voter.
func newSwarmWithVoter(t *testing.T, managers int) (*swarm, *follower) {
	t.Helper()
	prereq.Long(t)
	testcluster.OnlyIfWide(t)
	t.Parallel()
	release := testcluster.Release{Number: "0.2.0"}.Program(t)

	s := newSwarm(t, managers, 0)
	s.machines[managers].Program = release
	f := s.follow()
	s.must("config", "create", "before", s.dir+"/key")
	f.same(s.engines[0])
	if votes := s.votes(); votes != managers+1 {
		t.Fatalf("the swarm has %d votes, want %d", votes, managers+1)
	}
	return s, f
}

func (s *swarm) votes() int {
	s.t.Helper()
	return len(strings.Fields(s.must("node", "ls", "--format", "{{.ManagerStatus}}")))
}

// checkFollowedWithoutVote checks that the follower has kept its history and adds to it, and that the swarm does not depend on it.
func (s *swarm) checkFollowedWithoutVote(f *follower) {
	s.t.Helper()
	if votes := s.votes(); votes != s.managers {
		s.t.Errorf("the swarm has %d votes, want %d", votes, s.managers)
	}

	s.must("config", "rm", "before")
	f.same(s.engines[0])
	f.says("created", "config", "history", "before")
	f.says("removed", "config", "history", "before")

	f.kill()
	s.must("config", "create", "without", s.dir+"/key")
}

// upgrade starts the stopped follower with the current managerd.
func (f *follower) upgrade() {
	f.t.Helper()
	f.machine.Program = filepath.Join(testcluster.Binaries(f.t), "managerd")
	f.start()
}

// logs waits until the follower's log contains a text.
func (f *follower) logs(text string) {
	f.t.Helper()
	testcluster.Wait(f.t, "the follower to log "+text, func(context.Context) error {
		if !strings.Contains(f.process.Stderr(), text) {
			return errors.New(f.process.Stderr())
		}
		return nil
	})
}
