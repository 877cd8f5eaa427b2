package raft

import (
	"fmt"
	"strings"
	"testing"
)

// A lone member repairs each of its files from memory, and starts again with everything.
func TestScrubberRepairs(t *testing.T) {
	for _, files := range []string{"log/0000000000000002.log", "log/end", "log/", "snap/", ""} {
		for _, harm := range []string{"removed", "damaged"} {
			t.Run(files+" "+harm, func(t *testing.T) {
				l := newLab(t)
				l.voters(1)
				m := l.lead(1)
				m.write("a", "b")
				m.node.TakeSnapshot()
				m.write("c", "d")
				scrub := func() {
					m.node.checkFiles()
					m.node.checkContents(t.Context(), func() error { return nil })
					l.settle()
				}
				if scrub(); m.node.damages.Load() != 0 {
					t.Fatal("intact files count as damaged")
				}
				m.spoil(files, harm == "removed")
				m.write("e")
				scrub()
				found, want := m.node.damages.Load(), m.ledger.at.Index
				if scrub(); found == 0 || m.node.damages.Load() != found || m.node.log.Damaged() || m.node.core.log.unreadable {
					t.Fatalf("found %d times, and then %d times", found, m.node.damages.Load())
				}
				m.crash()
				m.start()
				if l.tick(20); m.ledger.at.Index < want || m.node.damages.Load() != 0 {
					t.Errorf("after a restart it is at entry %d of %d", m.ledger.at.Index, want)
				}
			})
		}
	}
}

// spoil removes or damages the files whose paths begin with a prefix.
func (m *labMember) spoil(prefix string, remove bool) {
	for _, folder := range []string{"log", "snap"} {
		names, err := m.disk.ReadDir(labDir + "/" + folder)
		m.must(err)
		for _, name := range names {
			if !strings.HasPrefix(folder+"/"+name, prefix) {
				continue
			}
			path := fmt.Sprintf("%s/%s/%s", labDir, folder, name)
			if remove {
				m.must(m.disk.Remove(path))
				continue
			}
			data, err := m.disk.ReadFile(path)
			m.must(err)
			data[len(data)/2] ^= 1
			m.disk.WriteFile(path, data)
		}
	}
}
