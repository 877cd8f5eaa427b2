package raft

import (
	"slices"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"holdfast/errkind"
)

// A crash may lose the commit index, which is not synced. So a sole voter must not answer reads with the one
// that it found.
func TestLoneVoterReadsWhatWasAcknowledged(t *testing.T) {
	l := newLab(t)
	l.voters(1, entry("a"), entry("b")) // according to the disk, only entry 1 is committed
	m := l.members[0]
	m.must(m.steps.Apply()) // raft does not campaign before the membership change is applied
	read := m.steps.ReadIndex()
	for range 10 {
		m.steps.Tick()
		m.turn()
		if err, ok := read.Known(); ok {
			t.Fatalf("answered with %v when entry %d is applied", err, m.ledger.at.Index)
		}
		m.must(m.steps.Append(1))
		m.turn()
	}
	l.settle()
	wantDone(t, read)
	if m.ledger.at.Index < 3 {
		t.Errorf("applied %d", m.ledger.at.Index)
	}
}

// The answer to a read index request of the previous process may be outdated. The new process must ignore it.
func TestReadIndexOfTheProcessBefore(t *testing.T) {
	l := newLab(t)
	l.voters(3)
	lead := l.lead(1)
	l.members[1].steps.ReadIndex()
	l.members[1].turn()
	for range 3 {
		l.deliverAll()
		for _, m := range l.members {
			m.turn()
		}
		if late := l.take(pb.MsgReadIndexResp); len(late) > 0 {
			l.members[1].kill()
			lead.write("after")
			l.members[1].start()
			l.settle()
			l.tick(1)
			l.isolate(2, true)
			lead.write("newer")
			l.isolate(2, false)
			l.net = nil
			read := l.members[1].steps.ReadIndex()
			l.members[1].turn()
			l.net = slices.Clone(late)
			l.deliverAll()
			l.members[1].turn()
			wantNone(t, read)
			return
		}
	}
	t.Fatal("the leader never answered")
}

// A read does not join a request that was sent before it. An answer to an abandoned request is ignored. A read
// that is never answered fails when there is no leader.
func TestReads(t *testing.T) {
	l := newLab(t)
	l.voters(3)
	l.lead(1)
	m := l.members[1]
	first := m.steps.ReadIndex()
	m.turn()
	second := m.steps.ReadIndex()
	m.turn()
	asks := l.take(pb.MsgReadIndex)
	if len(asks) != 2 {
		t.Fatalf("%d read indexes for two calls", len(asks))
	}
	l.net = slices.Clone(asks[:1])
	l.settle()
	wantDone(t, first)
	wantNone(t, second)

	for range DefaultElectionTicks/2 + 1 {
		m.steps.Tick()
	}
	m.turn()
	again := l.take(pb.MsgReadIndex)
	if len(again) != 1 || string(again[0].GetEntries()[0].GetData()) == string(asks[1].GetEntries()[0].GetData()) {
		t.Fatalf("asked again with %v", again)
	}
	l.net = slices.Clone(asks[1:])
	l.settle() // the answer to the first request
	wantNone(t, second)
	l.net = slices.Clone(again)
	l.settle()
	wantDone(t, second)

	l.isolate(2, true)
	third := m.steps.ReadIndex()
	for range 100 {
		m.steps.Tick()
	}
	m.turn()
	wantErr(t, third, errkind.NoLeader)
	if n := len(m.node.core.reads.asked); n > maxPendingReads {
		t.Errorf("%d are asked", n)
	}
}

// A read that the previous leader did not answer is sent to the new one at once.
func TestReadSpansAnElection(t *testing.T) {
	l := newLab(t)
	l.voters(3)
	l.lead(1)
	l.isolate(1, true)
	read := l.members[1].steps.ReadIndex()
	l.settle()
	wantNone(t, read)
	l.lead(3) // no tick passes
	wantDone(t, read)
}

// A member that no longer leads must not forward a peer's request. It would keep the peer's ID as the sender, and the transport of
// release 0.3.0 ends a stream that has such a message.
func TestFollowerDoesNotForwardReadIndex(t *testing.T) {
	l := newLab(t)
	l.voters(3)
	l.lead(1)
	l.members[2].steps.ReadIndex()
	l.members[2].turn()
	asks := l.take(pb.MsgReadIndex)
	if len(asks) != 1 {
		t.Fatalf("member 3 sent %d requests", len(asks))
	}
	asks[0].To = new(uint64(2)) // as if member 3 still took member 2 for the leader
	l.net = asks
	l.deliverAll()
	l.members[1].turn()
	if forwarded := l.take(pb.MsgReadIndex); len(forwarded) > 0 {
		t.Errorf("member 2 forwarded %v", forwarded)
	}
}

// A member that hears the leader, but gets none of its entries, must not hold reads for ever.
func TestReadsEndOnAMemberThatIsBehind(t *testing.T) {
	l := newLab(t)
	l.voters(3)
	leader, m := l.lead(1), l.members[1]
	tickWithoutEntries := func() {
		for _, member := range l.members {
			member.steps.Tick()
		}
		for range 10 {
			for _, member := range l.members {
				member.work()
			}
			l.net = slices.DeleteFunc(l.net, func(msg *pb.Message) bool { return msg.GetType() == pb.MsgApp && msg.GetTo() == 2 })
			l.deliverAll()
		}
	}
	leader.ledger.propose("a")
	tickWithoutEntries()
	read := m.steps.ReadIndex()
	for range DefaultElectionTicks {
		tickWithoutEntries()
	}
	wantNone(t, read)
	for range 3 * DefaultElectionTicks {
		tickWithoutEntries()
	}
	wantErr(t, read, errkind.NoLeader)
	if !m.node.Behind() || m.node.Leader() != 1 {
		t.Errorf("behind: %t; leader: %d", m.node.Behind(), m.node.Leader())
	}

	l.tick(DefaultElectionTicks)
	read = m.steps.ReadIndex()
	l.settle()
	wantDone(t, read)
	if m.node.Behind() {
		t.Error("it is still behind")
	}
}

func TestReadsEndOnAFollowerWhoseDiskHangs(t *testing.T) {
	l := newLab(t)
	l.voters(3)
	leader, hung := l.lead(1), l.members[2]
	tickWithoutDisk := func() {
		for _, m := range l.members {
			m.steps.Tick()
		}
		for range 10 {
			l.members[0].work()
			l.members[1].work()
			hung.turn()
			l.deliverAll()
		}
	}

	leader.ledger.propose("a")
	tickWithoutDisk()
	read := hung.steps.ReadIndex()
	for range 4 * DefaultElectionTicks {
		tickWithoutDisk()
	}
	wantErr(t, read, errkind.NoLeader)
	if !hung.node.Behind() {
		t.Error("it is not behind")
	}

	l.tick(DefaultElectionTicks)
	if hung.node.Behind() {
		t.Error("it is still behind")
	}
}
