package member

import (
	"fmt"
	"slices"

	etcdraft "go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"holdfast/errkind"
)

// What SwarmKit's managers use, in ticks of one second.
const (
	heartbeatTicks = 1
	electionTicks  = 10
)

// Limits of what is handed out at once.
const (
	maxMessageBytes  = 1 << 20
	maxApplyingBytes = 16 << 20
	maxInflight      = 256
	maxBehind        = 20_000 // entries that the store does not have yet
)

// core is the deterministic part of a member. Report events with its other methods, then call ready until it returns no more
// effects. It accepts only what a member that never leads needs, and it never campaigns.
type core struct {
	id  uint64
	raw *etcdraft.RawNode
	log *etcdraft.MemoryStorage

	conf     *pb.ConfState // membership after all entries that were handed out to be applied
	silent   int           // ticks since the leader was last heard
	probe    bool          // the next effects include a probe
	applies  int           // applies in progress
	stored   uint64        // index up to which everything is applied
	snapshot *pb.Message   // waits until nothing is being applied
}

// effects is what to do after an event. Appends are done in order, and so are applies, but the two do not wait for each other.
// While an append has a snapshot, there are no applies.
type effects struct {
	messages []*pb.Message // to send to other members
	probe    bool          // ask the other members whether this one is still one of them
	append   *pb.Message   // what to write to the log, and the responses to deliver once it is on disk
	apply    *applyTask
}

// applyTask has committed entries.
type applyTask struct {
	entries   []*pb.Entry
	conf      *pb.ConfState // the membership after them
	responses []*pb.Message // to deliver once they are applied
	followed  uint64        // what the store says that it has afterwards
}

// newCore returns the core of a member whose log is in memory, too. Entries up to the log's snapshot are applied.
func newCore(id uint64, log *etcdraft.MemoryStorage, logger etcdraft.Logger) (*core, error) {
	snapshot, err := log.Snapshot()
	if err != nil {
		return nil, fmt.Errorf("start raft: %w", err)
	}
	raw, err := etcdraft.NewRawNode(&etcdraft.Config{
		ID: id, ElectionTick: electionTicks, HeartbeatTick: heartbeatTicks, CheckQuorum: true,
		Storage: log, Applied: snapshot.GetMetadata().GetIndex(), AsyncStorageWrites: true,
		MaxSizePerMsg: maxMessageBytes, MaxCommittedSizePerReady: maxApplyingBytes, MaxInflightMsgs: maxInflight,
		DisableProposalForwarding: true, Logger: logger,
	})
	if err != nil {
		return nil, fmt.Errorf("start raft: %w", err)
	}
	return &core{id: id, raw: raw, log: log, stored: snapshot.GetMetadata().GetIndex(), conf: pb.EnsureConfState(snapshot.GetMetadata().GetConfState())}, nil
}

// tick advances the clock by a second. Unlike RawNode.Tick it starts no election, but the others' votes are possible in time:
// a member refuses them for as long as it has heard from a leader within an election timeout.
func (c *core) tick() {
	c.raw.TickQuiesced()
	c.silent++
	// Others learn that they were removed when they campaign. This member must ask.
	c.probe = c.silent%electionTicks == 0
}

// leader returns the raft ID of the leader, or 0 if none was heard within an election timeout.
func (c *core) leader() uint64 {
	if c.silent > electionTicks {
		return 0
	}
	return c.raw.BasicStatus().Lead
}

// receive handles a message from another member. It ignores those that this member has no use for. After an error the member
// must stop.
func (c *core) receive(m *pb.Message) error {
	if m.GetTo() != c.id || !acceptable(m) {
		return nil
	}
	term := c.raw.BasicStatus().GetTerm()
	if m.GetType() != pb.MsgVote && m.GetTerm() >= term {
		c.silent = 0
	}
	switch m.GetType() {
	case pb.MsgSnap:
		c.snapshot = m
		return nil
	case pb.MsgApp: // memory has all entries that are not applied; the leader sends them again
		if last := m.GetIndex() + uint64(len(m.GetEntries())); len(m.GetEntries()) > 0 && last > c.stored+maxBehind {
			return nil
		}
	case pb.MsgHeartbeat: // the leader sends only commit indexes that this member has acknowledged
		last, err := c.log.LastIndex()
		if err == nil && m.GetTerm() >= term && m.GetCommit() > last {
			err = errLogLost(m.GetCommit(), last)
		}
		if err != nil {
			return err
		}
	}
	return c.step(m)
}

// acceptable reports whether a message is one that a leader or a candidate sends, and has the parts that raft relies on.
func acceptable(m *pb.Message) bool {
	if m.GetFrom() == 0 || m.GetTerm() == 0 || m.GetFrom() == m.GetTo() || etcdraft.IsLocalMsgTarget(m.GetFrom()) {
		return false
	}
	switch m.GetType() {
	case pb.MsgVote, pb.MsgHeartbeat:
		return true
	case pb.MsgSnap:
		meta := m.GetSnapshot().GetMetadata()
		return meta.GetIndex() > 0 && meta.GetTerm() > 0 && meta.GetTerm() <= m.GetTerm()
	case pb.MsgApp:
		index, term := m.GetIndex(), m.GetLogTerm()
		for _, e := range m.GetEntries() {
			if e.GetIndex() != index+1 || e.GetTerm() < term || e.GetTerm() > m.GetTerm() {
				return false
			}
			index, term = e.GetIndex(), e.GetTerm()
		}
		return true
	}
	return false
}

// step passes a message to raft, whose errors only say that it does not fit the present state. raft panics if a message
// contradicts what is committed.
func (c *core) step(m *pb.Message) (err error) {
	defer refused(&err)
	_ = c.raw.Step(m)
	return nil
}

// refused turns a panic of raft into an error.
func refused(err *error) {
	if p := recover(); p != nil {
		*err = errkind.New(errkind.Refused, "the swarm's Raft log conflicts with the log that this manager has recorded: %v", p).
			WithHint(hintRejoin)
	}
}

const hintRejoin = "run managerd follow --leave, and then follow the swarm again; the recorded history is kept"

func errLogLost(commit, last uint64) error {
	return errkind.New(errkind.Refused, "this manager acknowledged the swarm's changes up to %d, but its log ends at %d", commit, last).
		WithHint(hintRejoin)
}

// deliver passes on the responses to finished work.
func (c *core) deliver(responses []*pb.Message) error {
	for _, m := range responses {
		if err := c.step(m); err != nil {
			return err
		}
	}
	return nil
}

// applied reports that a task is done.
func (c *core) applied(t *applyTask) error {
	c.applies--
	c.stored = t.entries[len(t.entries)-1].GetIndex()
	return c.deliver(t.responses)
}

// ready returns what to do next. ok is false if there is nothing.
func (c *core) ready() (fx effects, ok bool, err error) {
	defer refused(&err)
	if m := c.snapshot; m != nil && c.applies == 0 {
		// raft adopts the membership in a snapshot at once, so that of earlier entries must have been adopted before.
		c.snapshot = nil
		c.admit(m.GetSnapshot().GetMetadata())
		if err := c.step(m); err != nil {
			return fx, false, err
		}
	}
	fx.probe, c.probe = c.probe, false
	if !c.raw.HasReady() {
		return fx, fx.probe, nil
	}
	for _, m := range c.raw.Ready().Messages {
		switch m.GetTo() {
		case etcdraft.LocalAppendThread:
			fx.append = m
			if s := m.GetSnapshot(); !etcdraft.IsEmptySnap(s) {
				c.conf, c.stored = s.GetMetadata().GetConfState(), s.GetMetadata().GetIndex()
			}
		case etcdraft.LocalApplyThread:
			if err := c.configure(m.GetEntries()); err != nil {
				return fx, false, err
			}
			c.applies++
			fx.apply = &applyTask{entries: m.GetEntries(), conf: c.conf, responses: m.GetResponses()}
		default:
			fx.messages = append(fx.messages, m)
		}
	}
	return fx, true, nil
}

// admit adds this member to the membership in a snapshot. Leaders of Docker 20.10 send that of the time when they took the
// snapshot, and raft ignores a snapshot without its own member.
func (c *core) admit(meta *pb.SnapshotMetadata) {
	meta.ConfState = pb.EnsureConfState(meta.ConfState)
	if conf := meta.ConfState; !slices.Contains(conf.Voters, c.id) && !slices.Contains(conf.Learners, c.id) {
		conf.Voters = append(conf.Voters, c.id)
	}
}

// configure makes the changes of membership in committed entries known to raft.
func (c *core) configure(entries []*pb.Entry) error {
	for _, e := range entries {
		change, err := decodeChange(e)
		if err != nil {
			return err
		}
		if change != nil {
			c.conf = c.raw.ApplyConfChange(change)
		}
	}
	return nil
}
