package sim

import (
	"cmp"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"
)

// This file checks invariants of raft's TLA+ specification (Ongaro, "Consensus: Bridging Theory and
// Practice", appendix B) whenever a log changes.

func sortedKeys[K cmp.Ordered, V any](m map[K]V) []K { return slices.Sorted(maps.Keys(m)) }

// checkLog compares a member's log with all others (log matching): entries with the same index and term must
// be equal, and so must everything before them. It looks at the entries that are new since the last call.
func (p *process) checkLog() {
	m, log := p.machine, p.steps.Log()
	first, err := log.FirstIndex()
	if err != nil {
		m.fail("log matching", "n%d: %v", m.id, err)
	}
	last, err := log.LastIndex()
	if err != nil {
		m.fail("log matching", "n%d: %v", m.id, err)
	}
	first = p.firstUnchecked(first, last)
	if last < first {
		return
	}
	entries, err := log.Entries(first, last+1, 1<<40)
	if err != nil {
		m.fail("log matching", "n%d: %v", m.id, err)
	}
	before, err := log.Term(first - 1)
	if err != nil {
		before = 0
	}
	for i := len(entries) - 1; i >= 0; i-- {
		e := entries[i]
		at := logPlace{e.GetIndex(), e.GetTerm()}
		was, known := m.truth.logs[at]
		now := logEntry{before: before}
		if i > 0 {
			now.before = entries[i-1].GetTerm()
		}
		if known && was.before != 0 && now.before != 0 && was.before != now.before {
			m.fail("log matching", "n%d: the entry before entry %d of term %d has term %d, but another member has term %d there",
				m.id, at.index, at.term, now.before, was.before)
		}
		data, err := proto.MarshalOptions{Deterministic: true}.Marshal(e)
		if err != nil {
			m.fail("log matching", "n%d: %v", m.id, err)
		}
		now.sum = sumOf(data)
		if known && was.sum != now.sum {
			m.fail("log matching", "n%d: entry %d of term %d differs from another member's", m.id, at.index, at.term)
		}
		if known && was.before != 0 {
			now.before = was.before
		}
		m.truth.logs[at], p.checked[at.index] = now, at.term
	}
}

// firstUnchecked returns the index after the last entry that checkLog has seen in this process.
func (p *process) firstUnchecked(first, last uint64) uint64 {
	for index := last; index >= first; index-- {
		if term, err := p.steps.Log().Term(index); err == nil && term == p.checked[index] {
			return index + 1
		}
	}
	return first
}

// checkComplete checks that a leader's log has everything that was committed in earlier terms (leader
// completeness). At the election, the log may not be on disk yet, so the check waits for the first entry of
// the leader's own term.
func (p *process) checkComplete() {
	log, term := p.steps.Log(), p.elected
	first, err := log.FirstIndex()
	if err != nil {
		p.fail("leader completeness", "n%d: %v", p.id, err)
	}
	last, err := log.LastIndex()
	if err != nil {
		p.fail("leader completeness", "n%d: %v", p.id, err)
	}
	if of, err := log.Term(last); err != nil || of < term {
		return
	}
	p.elected = 0
	for i := max(first, 1); i <= p.truth.newest; i++ {
		want, applied := p.truth.entries[i]
		if !applied || want.term >= term { // not of an earlier term; this leader may be deposed already
			continue
		}
		if got, err := log.Term(i); err != nil || got != want.term {
			p.fail("leader completeness",
				"n%d is the leader of term %d and its entry %d has term %d, but one of term %d was committed: %v",
				p.id, term, i, got, want.term, err)
		}
	}
}
