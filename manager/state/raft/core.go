package raft

import (
	"fmt"
	"strings"
	"time"

	etcdraft "go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"holdfast/errkind"
	"holdfast/internal/cli/manual"
	"holdfast/manager/state"
)

// Limits and intervals of the core.
const (
	heartbeatTicks      = 1
	maxProposed         = 4        // entries proposed but not committed, at most
	maxPendingReads     = 4        // read indexes requested but not answered
	maxEarlyReads       = 64       // read index requests from peers that a new leader holds until it is ready
	maxMessageBytes     = 1 << 20  // of entries in one append message
	maxApplyingBytes    = 16 << 20 // of committed entries that are being applied
	maxUncommittedBytes = 64 << 20 // raft's own limit, which maxProposed entries never reach
	maxInflight         = 256      // append messages in flight to one follower
	maxInflightBytes    = 16 << 20 // of entries in flight to one follower
	learnerCheckTicks   = 5
)

// core is the deterministic part of a member: the raw raft node, and state that only the loop uses. Call its
// methods to report events, then call ready until it returns no more effects.
//
// Besides events, it depends only on the machine, on peerProcess and on now.
type core struct {
	id            uint64
	electionTicks int
	raw           *etcdraft.RawNode
	log           *logView
	machine       state.Machine
	peerProcess   func(raftID uint64) uint64
	now           func() time.Duration

	clock   int             // ticks so far
	refused map[uint64]bool // peers whose port has refused a connection since they were last heard from; never iterated
	heard   map[uint64]int  // tick at which each peer was last heard from; never iterated, since the order is random

	term          uint64 // current term
	leader        uint64 // raft ID of the leader, or 0
	leading       bool
	ledTerm       uint64           // term in which this member leads, while leading is set
	window        window           // has the entries of this leader that are not committed yet
	applied       uint64           // last applied index
	stableCommit  uint64           // all entries up to this index are committed and on disk
	appliedTerm   uint64           // term of the entry at applied
	leaderless    int              // ticks without a leader
	campaignAt    int              // tick at which this member campaigns, since the process of the leader has ended
	transferring  bool             // a leadership transfer is in progress
	transfers     []*state.Outcome // calls that wait for the transfer
	transferTries int              // how often a voter was asked to take over
	transferTo    uint64           // who shall take over; 0: the best

	reads         reads
	earlyReads    []*pb.Message  // read index requests from peers, held until this leader may answer
	change        *changeCall    // the membership change in progress, or nil
	learnerChecks []learnerCheck // the last check of each learner

	failedSends     []failedSend
	pendingSnapshot *pb.Message // from the leader; waits until nothing is being applied
	pendingApplies  int         // apply messages in progress
	pendingAppends  int         // log writes in progress
	stalled         int         // ticks since a log write finished, while others are in progress
}

// coreConfig configures a core.
type coreConfig struct {
	id            uint64
	electionTicks int
	storage       *entryLog
	applied       uint64 // index of the machine's state
	appliedTerm   uint64
	machine       state.Machine
	// process identifies this process. It differs from the earlier processes of the same member.
	process uint64
	// peerProcess identifies the current process of a peer, or returns 0 if it is not known.
	peerProcess func(raftID uint64) uint64
	// now returns the time since some moment. It decides only how many entries are in flight.
	now    func() time.Duration
	logger etcdraft.Logger
}

// effects is what the loop must do after an event, in the order of the fields. The appends of successive
// effects are done in order, and so are the applies, but appends and applies do not wait for each other.
type effects struct {
	messages []*pb.Message // to send to peers
	append   *pb.Message   // a log write, and responses to deliver after it
	apply    *pb.Message   // entries to apply, and responses to deliver after that
	snapshot bool          // take a snapshot: a peer needs another one than the last
	reads    bool          // read indexes were answered
}

func (fx effects) empty() bool {
	return fx.append == nil && fx.apply == nil && len(fx.messages) == 0 && !fx.snapshot && !fx.reads
}

// logView is the log as raft sees it. It has at least what is on disk. It withholds a snapshot whose file
// cannot be read, and one that is older than the newest member: raft would refuse it there, again and again. It
// also withholds one that ends before entries that cannot be read, since the follower could not continue after it.
type logView struct {
	*entryLog
	lastAdded    uint64 // index of the last change that added a member
	unreadable   bool   // the file of the current snapshot cannot be read
	wantSnapshot bool   // raft asked for a snapshot and needs a new one
}

// Snapshot implements etcdraft.Storage.
func (v *logView) Snapshot() (*pb.Snapshot, error) {
	snap, err := v.entryLog.Snapshot()
	if err == nil && (v.unreadable || snap.GetMetadata().GetIndex() < max(v.lastAdded, v.lastLost())) {
		v.wantSnapshot = true
		return nil, etcdraft.ErrSnapshotTemporarilyUnavailable // raft will ask again
	}
	return snap, err
}

func newCore(cfg coreConfig) (*core, error) {
	view := &logView{entryLog: cfg.storage}
	raw, err := etcdraft.NewRawNode(&etcdraft.Config{
		ID: cfg.id, ElectionTick: cfg.electionTicks, HeartbeatTick: heartbeatTicks,
		Storage: view, Applied: cfg.applied, AsyncStorageWrites: true,
		MaxSizePerMsg: maxMessageBytes, MaxCommittedSizePerReady: maxApplyingBytes,
		MaxUncommittedEntriesSize: maxUncommittedBytes,
		MaxInflightMsgs:           maxInflight, MaxInflightBytes: maxInflightBytes,
		CheckQuorum: true, PreVote: true, ReadOnlyOption: etcdraft.ReadOnlySafe,
		DisableProposalForwarding: true, StepDownOnRemoval: true, Logger: cfg.logger,
	})
	if err != nil {
		return nil, fmt.Errorf("start raft: %w", err)
	}
	c := &core{
		id: cfg.id, electionTicks: cfg.electionTicks, raw: raw, log: view, machine: cfg.machine,
		peerProcess: cfg.peerProcess, now: cfg.now, heard: map[uint64]int{}, refused: map[uint64]bool{},
		applied: cfg.applied, appliedTerm: cfg.appliedTerm, reads: reads{process: cfg.process},
	}
	st := raw.BasicStatus()
	c.term, c.stableCommit = st.GetTerm(), st.GetCommit()
	return c, nil
}

// appended handles the responses of a finished log write.
func (c *core) appended(responses []*pb.Message) {
	c.pendingAppends--
	c.stalled = 0
	c.deliver(responses)
}

// deliver steps the responses to finished work. All are for this member.
func (c *core) deliver(responses []*pb.Message) {
	for _, m := range responses {
		c.step(m)
	}
}

// appliedEntries handles entries that were applied. Membership changes take effect before raft learns that
// their entry is applied.
func (c *core) appliedEntries(entries []*pb.Entry, responses []*pb.Message) error {
	c.pendingApplies--
	for _, e := range entries {
		c.applied, c.appliedTerm = e.GetIndex(), e.GetTerm()
		cc, err := decodeChange(e)
		if err != nil {
			return err
		}
		if cc == nil {
			continue
		}
		c.raw.ApplyConfChange(cc)
		if t := cc.GetType(); t == pb.ConfChangeAddNode || t == pb.ConfChangeAddLearnerNode {
			c.log.lastAdded = e.GetIndex()
		}
		c.changeApplied(cc)
	}
	c.deliver(responses)
	c.reads.finish(c.applied)
	return nil
}

// restored handles a snapshot that has replaced the state. It must be called before the first ready that follows the
// responses of the log write with the snapshot.
func (c *core) restored(index, term uint64) {
	c.applied, c.appliedTerm = index, term
	c.reads.finish(c.applied)
}

// ready returns the next effects to carry out.
func (c *core) ready() effects {
	c.stepSnapshot()
	c.updateLeadership()
	c.propose()
	if c.canReadIndex() {
		for _, m := range c.earlyReads {
			c.step(m)
		}
		c.earlyReads = nil
		c.reads.ask(c.raw)
	}
	fx := effects{snapshot: c.log.wantSnapshot}
	c.log.wantSnapshot = false
	if !c.raw.HasReady() {
		if c.pendingAppends == 0 { // everything that raft has is on disk
			c.stableCommit = c.raw.BasicStatus().GetCommit()
		}
		return fx
	}
	rd := c.raw.Ready()
	for _, rs := range rd.ReadStates {
		c.reads.confirm(rs, c.applied)
		fx.reads = true
	}
	var votes []*pb.Message
	for _, m := range rd.Messages {
		if m.GetType() == pb.MsgVote {
			votes = append(votes, m)
			continue
		}
		switch m.GetTo() {
		case etcdraft.LocalAppendThread:
			c.pendingAppends++
			fx.append = m
		case etcdraft.LocalApplyThread:
			c.pendingApplies++
			c.countCommitted(m.GetEntries())
			fx.apply = m
		default:
			fx.messages = append(fx.messages, m)
		}
	}
	if len(votes) > 0 {
		// A candidate has a new term to write, and asks for votes after that. Otherwise the others could elect it, it could crash
		// without knowing its term, and lead in the same term again, with other entries.
		fx.append.Responses = append(fx.append.Responses, votes...)
	}
	c.checkProposed(rd.Entries)
	c.updateLeadership()
	return fx
}

// updateLeadership tells the store when this member starts and stops leading. It compares the term too, since
// leadership can be lost and won again between two calls.
func (c *core) updateLeadership() {
	st := c.raw.BasicStatus()
	if c.leader != st.Lead || c.term != st.GetTerm() {
		c.reads.askAgain() // the previous leader will hardly answer
	}
	c.term, c.leader, c.transferring = st.GetTerm(), st.Lead, st.LeadTransferee != 0
	leads := st.RaftState == etcdraft.StateLeader
	if c.leading && (!leads || c.ledTerm != c.term) {
		c.machine.Lost(c.ledTerm)
		c.leading, c.learnerChecks, c.window, c.earlyReads, c.failedSends = false, nil, window{}, nil, nil
		c.endChange(errChangeLost())
		c.endTransfers(nil)
	}
	if leads && !c.leading {
		c.leading, c.ledTerm = true, c.term
		c.machine.Elected(c.term)
	}
	if !c.transferring && len(c.transfers) > 0 {
		c.retryTransfer()
	}
}

// noLeader returns the error for calls that need a leader. If too few voters can be reached to elect one, it
// names those that cannot be reached.
func (c *core) noLeader() error {
	e := &errkind.Error{
		Kind: errkind.NoLeader, Msg: "there is no leader: an election is under way", Hint: "nothing was done: try again",
	}
	var away []string
	voters := 0
	for _, p := range c.machine.Applied().Peers {
		if p.Learner {
			continue
		}
		voters++
		if !c.reachable(p.RaftID) {
			away = append(away, fmt.Sprintf("%s (%s)", p.Hostname, p.Addr))
		}
	}
	if c.leaderless > c.electionTicks && voters-len(away) < voters/2+1 {
		e.Msg = fmt.Sprintf("there is no leader: %d of %d managers are needed, and %s cannot be reached",
			voters/2+1, voters, strings.Join(away, ", "))
		e.Hint = "restart the unreachable managers; until then, only local reads work. " +
			"If they are lost for good, see " + manual.Section("Recover from the loss of quorum", "operate/runbooks.md")
	}
	return e
}

// ownTermApplied reports whether this member leads and has applied an entry of the current term. From then on
// it knows everything that was committed before, including the membership.
func (c *core) ownTermApplied() bool { return c.leading && c.appliedTerm == c.term }
