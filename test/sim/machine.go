package sim

import (
	"errors"
	"fmt"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"holdfast/api/holdfast"
	"holdfast/manager/state/raft"
	"holdfast/manager/state/raft/storage"
	"holdfast/manager/state/raft/storage/memfs"
)

const dir = "/raft"

const clusterID = "sim"

// folder returns the member's folder on its disk.
func (m *machine) folder() storage.Dir {
	return storage.Dir{FS: flakyDisk{m.disk, m}, Path: dir, Keys: storage.NewKeys(storage.Key{1})}
}

// machine is a member's computer: a disk, and a process that dies and is restarted.
type machine struct {
	*cluster
	id         uint64 // raft ID
	disk       *memfs.FS
	proc       *process // nil while it is down
	processes  uint64
	gone       bool          // the member was removed, or cannot start any more
	skew       time.Duration // clock skew
	copy       diskCopy      // saved by a script
	logDamaged bool          // a script removed a part of its log

	// Promises to other members, which must be on disk.
	votes map[uint64]uint64 // raft ID that it voted for, by term
	acked promise
}

// diskCopy is a copy of a disk, with the newest index and revision that were committed at that time.
type diskCopy struct {
	disk            *memfs.FS
	index, revision uint64
}

// promise is an acknowledgement to the leader of a term: the log is stored up to index, whose entry has term.
type promise struct{ leaderTerm, index, term uint64 }

func identity(id uint64) storage.Identity {
	return storage.Identity{ClusterID: clusterID, NodeID: fmt.Sprint("n", id), RaftID: id}
}

func peer(id uint64) holdfast.Peer {
	return holdfast.Peer{RaftID: id, NodeID: fmt.Sprint("n", id), Addr: fmt.Sprint("a", id), Hostname: fmt.Sprint("h", id)}
}

// newMachine adds a machine with an empty disk.
func (c *cluster) newMachine(id uint64) *machine {
	m := &machine{cluster: c, id: id}
	m.setDisk(memfs.New(c.rng.Uint64()))
	m.skew = c.upTo(c.profile.skew)
	c.machines = append(c.machines, m)
	return m
}

// setDisk replaces the machine's disk. Earlier promises no longer count.
func (m *machine) setDisk(disk *memfs.FS) {
	m.disk, m.votes, m.acked = disk, map[uint64]uint64{}, promise{}
	m.disk.SetFault(m.diskFault)
}

// errDisk is the error of a failing disk.
var errDisk = errors.New("sim: the disk failed")

func (m *machine) diskFault(op memfs.Op, _ string) error {
	if m.calm || op != memfs.OpSync && op != memfs.OpWrite && op != memfs.OpSyncDir || !m.chance(m.profile.diskFails) {
		return nil
	}
	m.stats.DiskFaults++
	return errDisk
}

// startLater restarts the machine after a while, unless a script starts machines.
func (m *machine) startLater() {
	if m.profile.byHand {
		return
	}
	d := m.upTo(m.profile.down)
	if m.calm {
		d = time.Second
	}
	m.after(d, m.start)
}

// start starts a process, unless one is running.
func (m *machine) start() {
	if m.gone || m.proc != nil {
		return
	}
	if !m.calm && m.chance(m.profile.crashInStart) {
		m.disk.CrashAt(m.between(1, 12))
	}
	m.processes++
	p := newProcess(m)
	err := p.open()
	switch {
	case m.disk.Crashed():
		m.tracef("n%d crashes during its start", m.id)
		m.powerLoss()
	case errors.Is(err, errDisk):
		m.tracef("n%d does not start: its disk fails", m.id)
		m.disk.Restart()
		m.startLater()
	case err != nil && m.logDamaged:
		m.tracef("n%d does not start: %v", m.id, err)
		m.retire()
	case err != nil:
		m.fail("a member starts", "n%d: %v", m.id, err)
	case m.logDamaged:
		m.fail("what is gone from a log is missed", "n%d starts with a damaged log", m.id)
	default:
		p.checkLog()
		m.proc = p
		m.checkStart(p)
	}
}

// checkStart checks that a process has found on disk what the member had promised to others, and starts its
// work.
func (m *machine) checkStart(p *process) {
	log := p.steps.Log()
	hard, _, err := log.InitialState()
	if err != nil {
		m.fail("a member starts", "n%d: %v", m.id, err)
	}
	if torn := p.node.Torn(); torn > 0 {
		m.stats.Torn++
		m.tracef("n%d cuts off a torn write", m.id)
	}
	m.tracef("n%d starts: term %d commit %d applied %d", m.id, hard.GetTerm(), hard.GetCommit(), p.store.Applied().Index)
	for _, term := range sortedKeys(m.votes) {
		if hard.GetTerm() < term || hard.GetTerm() == term && hard.GetVote() != m.votes[term] {
			m.fail("a vote is on disk", "n%d voted for n%d in term %d, but its disk has term %d and a vote for n%d",
				m.id, m.votes[term], term, hard.GetTerm(), hard.GetVote())
		}
	}
	if a := m.acked; a.index > 0 && hard.GetTerm() <= a.leaderTerm {
		first, err := log.FirstIndex()
		if err == nil && a.index >= first {
			var term uint64
			term, err = log.Term(a.index)
			if err != nil || term != a.term {
				m.fail("what was acknowledged is on disk", "n%d acknowledged entry %d of term %d, but has one of term %d there: %v",
					m.id, a.index, a.term, term, err)
			}
		}
		if hard.GetTerm() < a.leaderTerm {
			m.fail("what was acknowledged is on disk", "n%d sent messages in term %d, but has term %d on disk",
				m.id, a.leaderTerm, hard.GetTerm())
		}
	}
	p.poke()
	p.tick()
}

// recordPromises records what a message promises to another member.
func (m *machine) recordPromises(p *process, msg *pb.Message) {
	if msg.GetReject() {
		return
	}
	switch msg.GetType() {
	case pb.MsgVoteResp:
		if old, ok := m.votes[msg.GetTerm()]; ok && old != msg.GetTo() {
			m.fail("one vote a term", "n%d votes for n%d and n%d in term %d", m.id, old, msg.GetTo(), msg.GetTerm())
		}
		m.votes[msg.GetTerm()] = msg.GetTo()
	case pb.MsgAppResp:
		if msg.GetTerm() < m.acked.leaderTerm || msg.GetTerm() == m.acked.leaderTerm && msg.GetIndex() <= m.acked.index {
			return
		}
		if term, err := p.steps.Log().Term(msg.GetIndex()); err == nil {
			m.acked = promise{msg.GetTerm(), msg.GetIndex(), term}
		}
	default:
	}
}

// powerLoss ends the process. The disk keeps everything that was synced, and a random part of the rest.
func (m *machine) powerLoss() {
	m.end()
	m.disk.Crash()
	m.stats.Crashes++
	m.startLater()
}

// kill ends the process. The disk keeps everything that was written.
func (m *machine) kill() {
	m.end()
	m.disk.Restart()
	m.stats.Crashes++
	m.startLater()
}

func (m *machine) end() {
	p := m.proc
	m.proc = nil
	if p != nil {
		p.die()
	}
}

// retire removes the machine of a member that was removed or cannot start any more.
func (m *machine) retire() {
	if m.gone {
		return
	}
	m.tracef("n%d is taken away", m.id)
	m.gone = true
	m.end()
}

// handleError handles an error of one of the node's steps: an expected one ends the process, and any other is
// a failure.
func (m *machine) handleError(err error) {
	switch {
	case m.disk.Crashed():
		m.tracef("n%d loses power: %d", m.id, m.disk.Effects())
		m.powerLoss()
	case errors.Is(err, raft.ErrRemoved):
		m.tracef("n%d knows that it was removed", m.id)
		m.retire()
	case m.diskReplaced && (errors.Is(err, raft.ErrAhead) || errors.Is(err, raft.ErrLogLost)):
		m.tracef("n%d stops: %v", m.id, err)
		m.retire()
	case errors.Is(err, errDisk), errors.Is(err, errApply):
		m.tracef("n%d ends: %v", m.id, err)
		if m.chance(2) {
			m.powerLoss()
			return
		}
		m.kill()
	default:
		m.fail("a member goes on", "n%d: %v", m.id, err)
	}
}
