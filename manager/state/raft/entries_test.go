package raft

import (
	"fmt"
	"testing"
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
