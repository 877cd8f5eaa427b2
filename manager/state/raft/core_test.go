package raft

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	etcdraft "go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"holdfast/errkind"
	"holdfast/manager/state"
	"holdfast/manager/state/raft/storage"
)

// A snapshot brings its own membership. Older changes that are still being applied must not be added to it.
func TestSnapshotWaitsForWhatIsBeingApplied(t *testing.T) {
	l := newLab(t)
	l.voters(3)
	lead := l.lead(1)
	slow := l.members[2]
	done, _ := lead.steps.Change([]byte("add"), state.AddLearner, labPeer(9))
	for range 20 { // everything but slow's applies
		l.take(pb.MsgSnap)
		for _, m := range l.members {
			m.turn()
			appends, applies, _ := m.steps.Waiting()
			m.must(m.steps.Append(appends))
			if m != slow && applies > 0 {
				m.must(m.steps.Apply())
			}
			m.turn()
		}
		l.net = slices.DeleteFunc(l.net, func(m *pb.Message) bool { return m.GetTo() == 9 })
		l.deliverAll()
	}
	wantDone(t, done)
	if _, applies, _ := slow.steps.Waiting(); applies == 0 {
		t.Fatal("slow has nothing to apply")
	}
	slow.turn()

	// The others continue without slow. The learner is removed again, and the log is compacted.
	l.settings = Settings{SnapshotInterval: 2, KeepEntries: 1}
	waiting := slow.node.applier.queue.take()
	l.isolate(3, true)
	done, _ = lead.steps.Change([]byte("rm"), state.RemovePeer, labPeer(9))
	l.net = nil
	for range 3 {
		lead.node.core.heard[2] = lead.node.core.clock
		l.work12()
	}
	wantDone(t, done)
	for i := range 10 {
		lead.ledger.propose(fmt.Sprint("x", i))
		l.work12()
	}
	slow.node.applier.queue.work = waiting
	l.isolate(3, false)
	for range 30 { // until slow has the snapshot, but has not applied the entries before it
		if slow.node.core.pendingSnapshot != nil {
			break
		}
		lead.steps.Tick()
		l.work12()
		l.net = slices.DeleteFunc(l.net, func(m *pb.Message) bool { return m.GetTo() == 9 })
		l.deliverAll()
		slow.turn()
		slow.must(slow.steps.Append(9))
		slow.turn()
	}
	if slow.node.core.pendingSnapshot == nil {
		t.Fatal("slow was sent no snapshot, or stepped it while it was applying")
	}
	l.settings = Settings{SnapshotInterval: 1 << 40}
	l.settle()
	if got := members(slow.node.core); got != "1v 2v 3v" {
		t.Errorf("raft's members are %s, the membership is %v", got, slow.ledger.at.Peers)
	}
}

// raft searches the entries that it does not know as applied for membership changes, and panics if they are
// missing.
func TestLogIsCutBelowWhatRaftKnowsAsApplied(t *testing.T) {
	l := newLab(t)
	l.voters(2)
	lead := l.lead(1)
	l.settings = Settings{SnapshotInterval: 5, KeepEntries: 1}
	m := l.members[1]
	for i := range 10 {
		lead.ledger.propose(fmt.Sprint("x", i))
	}
	for range 20 { // everything happens except the turns in which member 2 would learn that it has applied entries
		lead.work()
		l.deliverAll()
		if _, applies, _ := m.steps.Waiting(); applies == 0 {
			m.turn()
		}
		appends, _, _ := m.steps.Waiting()
		m.must(m.steps.Append(appends))
		m.turn()
		l.deliverAll()
	}
	for {
		if _, applies, _ := m.steps.Waiting(); applies == 0 {
			break
		}
		m.must(m.steps.Apply())
		m.steps.Save()
		m.must(m.steps.Append(9))
	}
	if snap, err := m.node.memory.Snapshot(); err != nil || snap.GetMetadata().GetIndex() == 0 {
		t.Fatalf("no snapshot: %v", err)
	}
	for range 3 * DefaultElectionTicks {
		m.steps.Tick()
	}
}

// A member whose disk lost acknowledged entries learns of it from the leader's heartbeat. raft itself would
// panic.
func TestLostLogIsTold(t *testing.T) {
	l := newLab(t)
	l.voters(3)
	lead := l.lead(1)
	lead.write("a", "b")
	m := l.members[1]
	m.kill()
	other := newLab(t)
	other.voters(3)
	m.disk = other.members[1].disk // an older disk
	m.disk.Restart()
	m.start()
	lead.steps.Tick()
	lead.turn()
	l.deliverAll()
	if err := m.steps.Turn(); !errors.Is(err, ErrLogLost) {
		t.Errorf("got %v", err)
	}
}

// A member that has entries which the cluster lost stops. It does so whether the leader first sends an entry or
// a snapshot, and whether or not its own log goes back that far.
func TestAheadOfTheClusterIsTold(t *testing.T) {
	none, often := Settings{SnapshotInterval: 1 << 40}, Settings{SnapshotInterval: 2, KeepEntries: 1}
	for _, c := range []struct {
		name        string
		own, others Settings
		writes      int // of the others, since then
	}{
		{"entries", none, none, 2},
		{"entries below its snapshot", often, none, 2},
		{"snapshot", none, often, 2},
		{"snapshot below its own", often, often, 2},
		{"snapshot of a later entry than it has", none, often, 20},
	} {
		t.Run(c.name, func(t *testing.T) {
			l := newLab(t)
			l.voters(3)
			l.lead(1).write("a")
			l.isolate(3, true)
			old := l.members[1].disk.Clone(1)
			l.settings = c.own
			l.lead(1).write("b", "c", "d", "e", "f", "g", "h")

			// Member 2 forgets what it and member 1 have committed, and elects member 3, which never had it.
			l.isolate(3, false)
			l.isolate(1, true)
			l.members[1].kill()
			l.members[1].disk = old
			l.members[1].start()
			l.settings, l.truth = c.others, map[uint64]ledgerEntry{}
			lead := l.lead(3)
			for i := range c.writes {
				lead.write(fmt.Sprint("x", i))
			}

			l.isolate(1, false)
			var err error
			for range 3 * DefaultElectionTicks {
				lead.steps.Tick()
				lead.turn()
				l.deliverAll()
				if err = errors.Join(l.members[0].steps.Turn(), l.members[0].steps.Append(9)); err != nil {
					break
				}
			}
			if !errors.Is(err, ErrAhead) || errkind.Hint(err) == "" {
				t.Errorf("got %v", err)
			}
		})
	}
}

func TestOnlyWellFormedMessagesAreStepped(t *testing.T) {
	e := func(index, term uint64) *pb.Entry { return &pb.Entry{Index: &index, Term: &term} }
	app := func(entries ...*pb.Entry) *pb.Message {
		return &pb.Message{Type: pb.MsgApp.Enum(), Term: new(uint64(3)), Index: new(uint64(5)), LogTerm: new(uint64(2)), Entries: entries}
	}
	snap := func(index, term uint64) *pb.Message {
		return &pb.Message{Type: pb.MsgSnap.Enum(), Term: new(uint64(3)), Snapshot: &pb.Snapshot{
			Metadata: &pb.SnapshotMetadata{Index: &index, Term: &term},
		}}
	}
	for _, c := range []struct {
		name string
		m    *pb.Message
		ok   bool
	}{
		{"heartbeat", &pb.Message{Type: pb.MsgHeartbeat.Enum(), Term: new(uint64(1))}, true},
		{"without a term", &pb.Message{Type: pb.MsgHeartbeat.Enum()}, false},
		{"proposal", &pb.Message{Type: pb.MsgProp.Enum(), Term: new(uint64(1))}, false},
		{"transfer", &pb.Message{Type: pb.MsgTransferLeader.Enum(), Term: new(uint64(1))}, false},
		{"forget leader", &pb.Message{Type: pb.MsgForgetLeader.Enum(), Term: new(uint64(1))}, false},
		{"election of one's own", &pb.Message{Type: pb.MsgHup.Enum(), Term: new(uint64(1))}, false},
		{"storage response", &pb.Message{Type: pb.MsgStorageAppendResp.Enum(), Term: new(uint64(1))}, false},
		{"quorum check", &pb.Message{Type: pb.MsgCheckQuorum.Enum(), Term: new(uint64(1)), From: new(etcdraft.LocalAppendThread)}, false},
		{"read index", &pb.Message{Type: pb.MsgReadIndex.Enum(), Entries: []*pb.Entry{{}}}, true},
		{"read index without context", &pb.Message{Type: pb.MsgReadIndex.Enum()}, false},
		{"append", app(e(6, 2), e(7, 3)), true},
		{"append nothing", app(), true},
		{"append with a gap", app(e(7, 2)), false},
		{"append with a hole", app(e(6, 2), e(8, 2)), false},
		{"append of an older term", app(e(6, 1)), false},
		{"append of a later term", app(e(6, 4)), false},
		{"append of falling terms", app(e(6, 3), e(7, 2)), false},
		{"snapshot", snap(7, 3), true},
		{"snapshot of nothing", snap(0, 0), false},
		{"snapshot of a later term", snap(7, 4), false},
	} {
		if c.m.From == nil {
			c.m.From = new(uint64(2))
		}
		if got := wellFormed(c.m); got != c.ok {
			t.Errorf("%s: %v", c.name, got)
		}
	}
}

// An incomplete snapshot that a crash left behind does not prevent the next one.
func TestHalfSnapshotsAreRemoved(t *testing.T) {
	l := newLab(t)
	l.voters(1)
	m := l.members[0]
	l.tick(2)
	w, err := storage.ReceiveSnapshot(on(m.disk), 9, 1)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := w.Write([]byte("half")); err != nil {
		t.Fatal(err)
	}
	m.kill()
	m.start()
	if w, err = storage.ReceiveSnapshot(on(m.disk), 9, 1); err != nil {
		t.Fatalf("the snapshot cannot be received again: %v", err)
	}
	if err := w.Abort(); err != nil {
		t.Fatal(err)
	}
}

func TestInboxIsBounded(t *testing.T) {
	q := newInbox()
	one := &pb.Message{Entries: []*pb.Entry{{Data: make([]byte, 1<<20)}}}
	dropped := 0
	for range 2 * maxInboxBytes >> 20 {
		dropped += q.put([]*pb.Message{one})
	}
	if n := len(q.take()); n == 0 || n > maxInboxBytes>>20 || dropped == 0 {
		t.Errorf("%d are taken, %d dropped", n, dropped)
	}
	if q.put(make([]*pb.Message, maxInbox+1)) != 1 {
		t.Error("the number has no bound")
	}
}

// A few large entries fill the log like many small ones, so the snapshot interval also depends on bytes. But a
// large snapshot is not written again after little new data.
func TestAnInstalledSnapshotIsNotWrittenAgain(t *testing.T) {
	l := newLab(t)
	l.voters(1)
	l.settings = Settings{SnapshotInterval: 1 << 40, SnapshotBytes: 1 << 40, KeepEntries: 1}
	m := l.lead(1)
	m.write("a")
	l.settings.SnapshotInterval = 1 // as after an installation, the state is far ahead of the last snapshot
	m.node.takeSnapshot(applyTask{install: &installTask{}})
	if m.node.snapshots.writing {
		t.Error("an installation has started a snapshot")
	}
	m.node.takeSnapshot(applyTask{})
	if !m.node.snapshots.writing {
		t.Error("no snapshot was due")
	}
}

func TestSnapshotIsTakenByBytes(t *testing.T) {
	l := newLab(t)
	l.voters(1)
	l.settings = Settings{SnapshotInterval: 1 << 40, SnapshotBytes: 10_000, KeepEntries: 1}
	m := l.lead(1)
	last := func() uint64 {
		snap, err := m.node.memory.Snapshot()
		if err != nil {
			t.Fatal(err)
		}
		return snap.GetMetadata().GetIndex()
	}
	m.write(strings.Repeat("a", 9_000))
	if at := last(); at != 0 {
		t.Errorf("a snapshot at entry %d, after 9,000 bytes", at)
	}
	m.write(strings.Repeat("b", 90_000))
	first := last()
	if entries, err := m.node.memory.FirstIndex(); err != nil || first != m.ledger.at.Index || entries != first {
		t.Errorf("the snapshot is at entry %d of %d, the log begins at %d: %v", first, m.ledger.at.Index, entries, err)
	}
	// The ledger's snapshot has 99,000 bytes now.
	for range 4 {
		m.write(strings.Repeat("c", 11_000))
	}
	if last() != first {
		t.Error("a large snapshot was written again after less than half of its size")
	}
	m.write(strings.Repeat("d", 11_000))
	if last() == first {
		t.Error("no snapshot after more than half of the last one's size")
	}
}
