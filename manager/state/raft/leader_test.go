package raft

import (
	"fmt"
	"strings"
	"testing"

	etcdraft "go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"holdfast/errkind"
	"holdfast/manager/state"
)

// A sole voter is elected at once, even if its disk needs longer than a tick.
func TestLoneVoterOnASlowDisk(t *testing.T) {
	l := newLab(t)
	l.voters(1)
	m := l.members[0]
	for i := range 30 {
		m.steps.Tick()
		m.turn()
		if i%3 == 2 {
			m.must(m.steps.Append(9))
			m.turn()
		}
		m.must(m.steps.Apply())
	}
	if !m.node.core.leading {
		t.Errorf("not elected, in term %d", m.node.core.term)
	}
}

// A leader whose disk hangs hands over leadership. If the message for that is lost, it stops answering any
// request and is voted out.
func TestLeaderWhoseDiskHangs(t *testing.T) {
	for _, handedOver := range []bool{true, false} {
		t.Run(fmt.Sprint("handed over ", handedOver), func(t *testing.T) {
			l := newLab(t)
			l.voters(3)
			lead := l.lead(1)
			lead.ledger.propose("hangs")
			own := lead.steps.ReadIndex()
			for tick := range 6 * DefaultElectionTicks {
				for _, m := range l.members {
					m.steps.Tick()
					if tick > 3*DefaultElectionTicks/2 {
						m.steps.ReadIndex()
					}
				}
				for range 4 {
					for _, m := range l.members[1:] {
						m.work()
					}
					lead.turn()
					if !handedOver {
						l.take(pb.MsgTimeoutNow)
					}
					l.deliverAll()
				}
				if other := l.leader(); other != nil && other != lead {
					break
				}
			}
			if other := l.leader(); other == nil || other == lead {
				t.Fatal("nobody else leads")
			}
			if handedOver {
				return
			}
			lead.ledger.propose("never")
			for range 3 * DefaultElectionTicks {
				lead.steps.Tick()
			}
			lead.turn()
			if err, ok := own.Known(); ok && err != nil && !errkind.Is(err, errkind.NoLeader) {
				t.Errorf("a read at it: %v", err)
			}
			l.settle()
			l.tick(2)
			if lead.node.core.leading {
				t.Error("it leads again without an election")
			}
		})
	}
}

// raft clears its flags of active peers at each quorum check. Transfers and Status.Reachable must not fail
// because of that.
func TestReachableAfterQuorumCheck(t *testing.T) {
	l := newLab(t)
	l.voters(3)
	lead := l.lead(1)
	for range DefaultElectionTicks + 1 {
		lead.steps.Tick()
		if !lead.steps.Status().Reachable(2) {
			t.Fatal("member 2 cannot be reached")
		}
		done := state.NewOutcome()
		inactive := true
		lead.node.core.raw.WithProgress(func(id uint64, _ etcdraft.ProgressType, pr tracker.Progress) {
			inactive = inactive && (id == 1 || !pr.RecentActive)
		})
		if inactive {
			lead.node.core.startTransfer(0, done)
			if err, ok := done.Known(); ok {
				t.Fatalf("transfer: %v", err)
			}
			l.settle()
			wantDone(t, done)
			return
		}
		l.settle()
	}
	t.Fatal("raft never took its marks off")
}

// A transfer that fails is reported, and writes continue.
func TestTransferThatFails(t *testing.T) {
	l := newLab(t)
	l.voters(3)
	lead := l.lead(1)
	done := lead.steps.Transfer()
	lead.ledger.propose("held")
	lead.turn()
	if lead.ledger.handed != 0 {
		t.Error("an entry was proposed during the transfer")
	}
	second := lead.steps.Transfer()
	asked := 0
	for range maxTransferTries * (DefaultElectionTicks + 1) {
		lead.turn()
		asked += len(l.take(pb.MsgTimeoutNow))
		l.settle()
		if asked < maxTransferTries {
			wantNone(t, done)
		}
		lead.steps.Tick()
	}
	l.settle()
	if asked != maxTransferTries {
		t.Errorf("a voter was asked %d times to lead", asked)
	}
	wantErr(t, done, errkind.Refused)
	wantErr(t, second, errkind.Refused)
	if !lead.node.core.leading || lead.ledger.entries[len(lead.ledger.entries)-1].Data != "held" {
		t.Errorf("leads: %v, last entry %+v", lead.node.core.leading, lead.ledger.entries[len(lead.ledger.entries)-1])
	}
	l.isolate(1, true)
	l.tick(DefaultElectionTicks * 3)
	if lead.node.core.leading {
		t.Fatal("it leads without a quorum")
	}
	wantDone(t, lead.steps.Transfer())
}

// A voter that must first apply a membership change does not take over, and is asked again.
func TestTransferAsksAgain(t *testing.T) {
	l := newLab(t)
	l.voters(3)
	lead := l.lead(1)
	done := lead.steps.Transfer()
	lead.turn()
	if n := len(l.take(pb.MsgTimeoutNow)); n != 1 {
		t.Fatalf("%d voters were asked to lead", n)
	}
	l.settle()
	wantNone(t, done)
	l.tick(DefaultElectionTicks + 1)
	wantDone(t, done)
	if lead.node.core.leading || l.leader() == nil {
		t.Error("no other leads")
	}
}

// If raft refuses a proposal, the store is told, and the proposal is not counted.
func TestRefusedProposal(t *testing.T) {
	l := newLab(t)
	l.voters(3)
	lead := l.lead(1)
	lead.node.core.raw.TransferLeader(2) // without core's knowledge
	lead.ledger.propose("x")
	lead.node.core.propose()
	if lead.ledger.refused != 1 || len(lead.node.core.window.inFlight) != 0 {
		t.Errorf("refused %d, in raft %d", lead.ledger.refused, len(lead.node.core.window.inFlight))
	}
}

// Entries that were lost with the leadership are not counted in the next term.
func TestEntriesOfALostTermAreNotCounted(t *testing.T) {
	l := newLab(t)
	l.voters(3)
	lead := l.lead(1)
	l.isolate(1, true)
	for i := range 8 {
		lead.ledger.propose(fmt.Sprint("lost", i))
	}
	lead.work()
	if len(lead.node.core.window.inFlight) != maxProposed {
		t.Fatalf("%d in raft", len(lead.node.core.window.inFlight))
	}
	l.tick(3 * DefaultElectionTicks)
	// The timeouts are random, so the others may still be splitting their votes. Without a leader among them, the entries would not be lost.
	l.lead(2)
	l.isolate(1, false)
	l.tick(3 * DefaultElectionTicks)
	l.lead(1).write("a", "b", "c", "d", "e", "f")
	for _, e := range lead.ledger.entries {
		if strings.HasPrefix(e.Data, "lost") {
			t.Errorf("%+v was applied", e)
		}
	}
	l.check()
}

// A candidate asks for votes once its own vote is on disk. The others could elect it before, and after a crash it would lead in
// the same term again.
func TestCandidateRemembersItsVote(t *testing.T) {
	l := newLab(t)
	l.voters(3)
	l.settle()
	m := l.members[0]
	m.node.Receive([]*pb.Message{{Type: pb.MsgTimeoutNow.Enum(), From: new(uint64(2)), To: new(uint64(1)), Term: new(uint64(1))}})
	m.must(m.steps.Turn())
	if asked := l.take(pb.MsgVote); len(asked) > 0 {
		t.Errorf("it asks too early: %v", asked)
	}
	m.must(m.steps.Append(1))
	if asked := l.take(pb.MsgVote); len(asked) != 2 {
		t.Errorf("it asks: %v", asked)
	}
}

// If the process of the leader has ended, another member leads without waiting for the election timeout, even if the first one that tries lacks
// entries. One member alone cannot replace a leader that lives.
func TestLeaderIsGone(t *testing.T) {
	for _, c := range []struct {
		name            string
		dies, behind    bool
		leader, another uint64
	}{
		{"it died", true, false, 1, 2},
		{"another one died", true, false, 3, 1},
		{"the first to try is behind", true, true, 1, 3},
		{"it lives", false, false, 1, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			l := newLab(t)
			l.voters(3)
			lead := l.lead(c.leader)
			l.tick(1)
			if c.behind {
				l.cut[[2]uint64{1, 2}] = true
				lead.ledger.propose("missed")
				l.settle()
			}
			told := l.members
			if c.dies {
				lead.kill()
			} else {
				told = l.members[1:2]
			}
			for _, m := range told {
				if m.node != nil {
					m.node.ReportGone(c.leader)
				}
			}
			l.tick(DefaultElectionTicks / 2)
			switch now := l.leader(); {
			case now == nil:
				t.Error("nobody leads")
			case c.another == 0 && now != lead, c.another != 0 && now.id != c.another:
				t.Errorf("member %d leads, want %d", now.id, c.another)
			}
			l.check()
		})
	}
}

// The leadership goes to the member that was asked for, and to none if that one is lost.
func TestTransferTo(t *testing.T) {
	l := newLab(t)
	l.voters(3)
	lead := l.lead(1)
	done := state.NewOutcome()
	lead.node.core.startTransfer(3, done)
	l.settle()
	wantDone(t, done)
	if now := l.leader(); now == nil || now.id != 3 {
		t.Fatalf("member 3 does not lead")
	}
	l.tick(1)
	l.members[1].kill()
	l.tick(2 * DefaultElectionTicks)
	done = state.NewOutcome()
	l.members[2].node.core.startTransfer(2, done)
	l.settle()
	if err, known := done.Known(); !known || !errkind.Is(err, errkind.Refused) || !l.members[2].node.core.leading {
		t.Fatalf("a transfer to a lost member: %v", err)
	}
	if err, _ := done.Known(); err.Error() != "member h2: cannot be reached, so it cannot become the leader" {
		t.Errorf("the error does not name the lost member: %v", err)
	}
}
