package raft

import (
	"errors"
	"fmt"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"holdfast/manager/state/raft/storage"
)

// lagging returns the leader of three members, which keep no applied entries in memory. The third one is disconnected and has missed
// some entries.
func lagging(t *testing.T) *labMember {
	t.Helper()
	l := newLab(t)
	l.settings.MemoryBytes = 1
	l.voters(3)
	lead := l.lead(1)
	l.isolate(3, true)
	for i := range 20 {
		lead.write(fmt.Sprint("x", i))
	}
	return lead
}

func TestFollowerCatchesUpFromTheFiles(t *testing.T) {
	lead := lagging(t)
	l := lead.lab
	for i, s := range lead.node.memory.slots {
		if s.entry != nil {
			t.Errorf("entry %d is still in memory", i)
		}
	}
	reads := lead.node.Log().Reads
	l.isolate(3, false)
	l.tick(5)
	if got := l.members[2].ledger.at.Index; got != lead.ledger.at.Index || l.sent != 0 || lead.node.Log().Reads == reads {
		t.Errorf("the member is at entry %d of %d, after %d snapshots", got, lead.ledger.at.Index, l.sent)
	}
}

// The leader goes on leading and committing while the read for a follower does not return.
func TestLoopDoesNotRead(t *testing.T) {
	lead := lagging(t)
	l := lead.lab
	ordered := lead.node.memory.unread
	lead.node.memory.unread = newWorkQueue[*piece]()
	l.isolate(3, false)
	reads := lead.node.Log().Reads
	for i := range 30 {
		lead.steps.Tick()
		lead.ledger.propose(fmt.Sprint("y", i))
		for range 10 {
			lead.turn()
			for _, p := range lead.node.memory.unread.take() { // before Save can read them
				ordered.put(p)
			}
			lead.must(errors.Join(lead.steps.Append(10), lead.steps.Apply()))
			l.deliverAll()
			l.members[1].work()
			l.members[2].work()
		}
	}
	if got := lead.node.Log().Reads - reads; got != 0 || ordered.len() != 1 || !lead.node.Leading() || lead.ledger.at.Index < 50 {
		t.Fatalf("%d reads, %d orders, at entry %d", got, ordered.len(), lead.ledger.at.Index)
	}
	lead.node.memory.unread = ordered
	l.tick(5)
	if got := l.members[2].ledger.at.Index; got != lead.ledger.at.Index || lead.node.Log().Reads-reads > 2 {
		t.Errorf("the member is at entry %d of %d, after %d reads", got, lead.ledger.at.Index, lead.node.Log().Reads-reads)
	}
	if l.tick(pieceTicks + 1); len(lead.node.memory.pieces) != 0 {
		t.Errorf("%d pieces are still in memory", len(lead.node.memory.pieces))
	}
}

func TestReadAheadIsBounded(t *testing.T) {
	st, data := &storage.State{FirstIndex: 1, Snapshot: storage.Marker{Index: 100}}, make([]byte, 1<<20)
	for i := range uint64(100) {
		st.Entries = append(st.Entries, &pb.Entry{Index: new(i + 1), Term: new(uint64(1)), Data: data})
	}
	log, err := newEntryLog(st, func(lo, hi uint64) ([]*pb.Entry, error) { return st.Entries[lo-1 : hi-1], nil }, nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, readsWork := range []bool{false, true} {
		for lo := uint64(1); lo <= 100; lo++ {
			if _, err := log.Entries(lo, 101, maxMessageBytes); err != nil {
				t.Fatal(err)
			}
			if readsWork {
				log.readPieces()
			}
			bytes := 0
			for _, p := range log.pieces {
				bytes += int(p.hi-p.lo) * len(data)
			}
			if bytes > maxPieces*pieceBytes || log.unread.len() > maxPieces {
				t.Fatalf("%d bytes in memory, and %d orders", bytes, log.unread.len())
			}
		}
	}
}

func TestRecentEntriesAreNotReadFromTheFiles(t *testing.T) {
	lead := behind(t)
	lead.lab.isolate(3, false)
	lead.write("last")
	lead.lab.tick(5)
	if reads := lead.node.Log().Reads; reads != 0 {
		t.Errorf("%d reads", reads)
	}
}

// A leader that cannot read its own log sends a snapshot instead. It also removes the damaged segment, so that it can start again.
func TestDamagedLogIsReplacedByASnapshot(t *testing.T) {
	const path = labDir + "/log/0000000000000001.log"
	for name, snapshotFirst := range map[string]bool{"without a snapshot": false, "with a snapshot at the last entry": true} {
		t.Run(name, func(t *testing.T) {
			lead := lagging(t)
			l := lead.lab
			size := lead.node.Log().LastSize
			if snapshotFirst {
				lead.node.TakeSnapshot()
				l.settle()
			}
			data, err := lead.disk.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			clear(data[size/2 : size*3/4])
			lead.disk.WriteFile(path, data)
			l.isolate(3, false)
			l.tick(5)
			if got := l.members[2].ledger.at.Index; got != lead.ledger.at.Index || l.sent != 1 {
				t.Errorf("the member is at entry %d of %d, after %d snapshots", got, lead.ledger.at.Index, l.sent)
			}
			if lead.node.log.Damaged() || !lead.node.Leading() {
				t.Errorf("damaged: %t, leading: %t", lead.node.log.Damaged(), lead.node.Leading())
			}
			lead.write("after")
			want := lead.ledger.at.Index
			lead.crash()
			lead.start()
			l.tick(50)
			if got := lead.ledger.at.Index; got < want {
				t.Errorf("after a restart it is at entry %d of %d", got, want)
			}
		})
	}
}
