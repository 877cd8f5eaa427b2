package peers

import (
	"context"
	"encoding/hex"
	"slices"
	"sync"
	"time"

	"holdfast/errkind"
	"holdfast/manager/state"
	"holdfast/manager/state/raft/transport"
)

// hashInterval is how often the members' state hashes are compared.
const hashInterval = time.Second

// hashComparison holds the result of the last comparison.
type hashComparison struct {
	mu      sync.Mutex
	finding hashFinding
}

func (h *hashComparison) set(f hashFinding) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.finding = f
}

func (h *hashComparison) statusOf(raftID uint64) string {
	h.mu.Lock()
	defer h.mu.Unlock()
	switch {
	case slices.Contains(h.finding.Differ, raftID):
		return "differs"
	case slices.Contains(h.finding.Equal, raftID):
		return "equal"
	}
	return ""
}

// position returns what this manager reports of its state to the others.
func (m *Member) position() transport.Position {
	at := m.Store.Applied()
	p := transport.Position{Revision: at.Revision, Hash: at.Hash, Format: m.Store.ClusterFormat()}
	if incarnation, revision := m.Store.Position(); revision > 0 {
		p.Incarnation = incarnation
	}
	p.Checkpoint, p.CheckpointHash = m.Store.Checkpoint()
	return p
}

// CompareHashes compares this manager's state hash with those that the others report, until ctx ends. It returns an
// error if most of them have a different state.
func (m *Member) CompareHashes(ctx context.Context) error {
	record := newHashRecord()
	ticker := time.NewTicker(hashInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return nil
		}
		self := m.Node.Identity().RaftID
		f := compare(record, self, m.position(), m.Store.Applied(), m.Transport.Heard)
		m.hashes.set(f)
		switch {
		case f.Minority:
			return errStateDiffers(self, m.Hostname, f)
		case f.Split:
			m.Logger.Error("the managers' states differ, and no majority agrees: "+
				"save a backup on each manager, run managerd force-new-cluster on one of them, "+
				"and join the others again with empty state directories",
				"revision", f.Revision, "differ", f.Differ)
		case len(f.Differ) > 0:
			m.Logger.Warn("another manager's state differs from this manager's state", "revision", f.Revision, "differ", f.Differ)
		}
	}
}

// compare records what this manager and its peers report now, and returns the verdict.
func compare(record *hashRecord, self uint64, own transport.Position, at state.Applied,
	heard func(raftID uint64) (transport.Heard, bool),
) hashFinding {
	var members, voters, others []uint64
	for _, p := range at.Peers {
		members = append(members, p.RaftID)
		if !p.Learner {
			voters = append(voters, p.RaftID)
		}
		if p.RaftID != self {
			others = append(others, p.RaftID)
		}
	}
	record.Keep(append(members, self))
	note := func(member uint64, p transport.Position) {
		record.Note(member, hashPoint{Revision: p.Checkpoint, Hash: hex.EncodeToString(p.CheckpointHash)})
		record.Note(member, hashPoint{Revision: p.Revision, Hash: hex.EncodeToString(p.Hash)})
	}
	note(self, own)
	for _, id := range others {
		if h, ok := heard(id); ok {
			note(id, h.Position)
		}
	}
	return record.Judge(self, voters, others)
}

func errStateDiffers(self uint64, hostname string, f hashFinding) error {
	return errkind.New(errkind.Internal,
		"its state differs from that of most managers at revision %d, because of a fault in its memory, disk or program", f.Revision).
		On("member", hostname).
		WithHint("remove it with: ctl member rm %d, move its state directory aside, and let it join again", self)
}

// StateHash returns how a peer's state hash compares with this manager's: "equal", "differs", or "" if unknown.
func (m *Member) StateHash(raftID uint64) string { return m.hashes.statusOf(raftID) }
