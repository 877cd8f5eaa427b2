package sim

import (
	"context"
	"fmt"
	"runtime/debug"
	"time"

	"github.com/anishathalye/porcupine"
	pb "go.etcd.io/raft/v3/raftpb"

	"holdfast/manager/state/raft"
)

// Stats counts the events of one or more runs.
type Stats struct {
	Seeds, Failures                                                      int
	Ops, Unknown, Revisions                                              int
	Crashes, Torn, Elections, Snapshots, ConfChanges, Compactions        int
	DiskFaults, ApplyFaults, Refusals, Leftovers, Cuts, Pauses, Stranded int
	LogReads, DamagedReads, PackedReads                                  int
	Simulated                                                            time.Duration
}

type count struct {
	what  string
	count int
}

// counts returns the counts that must not be zero after a number of seeds.
func (s Stats) counts() []count {
	return []count{
		{"seeds", s.Seeds},
		{"ops", s.Ops},
		{"crashes", s.Crashes},
		{"elections", s.Elections},
		{"snapshots", s.Snapshots},
		{"confchanges", s.ConfChanges},
		{"torn", s.Torn},
		{"compactions", s.Compactions},
		{"unknown", s.Unknown},
		{"revisions", s.Revisions},
		{"diskfaults", s.DiskFaults},
		{"applyfaults", s.ApplyFaults},
		{"refusals", s.Refusals},
		{"leftovers", s.Leftovers},
		{"cuts", s.Cuts},
		{"pauses", s.Pauses},
		{"stranded", s.Stranded},
		{"logreads", s.LogReads},
		{"damagedreads", s.DamagedReads},
		{"packedreads", s.PackedReads},
	}
}

// String returns the summary line of a run of many seeds. scripts/sim parses it.
func (s Stats) String() string {
	line := "sim:"
	for i, c := range s.counts() {
		line += fmt.Sprintf(" %s=%d", c.what, c.count)
		if i == 0 {
			line += fmt.Sprintf(" hours=%.1f", s.Simulated.Hours())
		}
	}
	return line + fmt.Sprintf(" failures=%d", s.Failures)
}

// Add adds the counts of another run.
func (s *Stats) Add(o Stats) {
	for _, c := range []struct {
		to *int
		n  int
	}{
		{&s.Seeds, o.Seeds},
		{&s.Failures, o.Failures},
		{&s.Ops, o.Ops},
		{&s.Unknown, o.Unknown},
		{&s.Revisions, o.Revisions},
		{&s.Crashes, o.Crashes},
		{&s.Torn, o.Torn},
		{&s.Elections, o.Elections},
		{&s.Snapshots, o.Snapshots},
		{&s.Compactions, o.Compactions},
		{&s.ConfChanges, o.ConfChanges},
		{&s.DiskFaults, o.DiskFaults},
		{&s.ApplyFaults, o.ApplyFaults},
		{&s.Refusals, o.Refusals},
		{&s.Leftovers, o.Leftovers},
		{&s.Cuts, o.Cuts},
		{&s.Pauses, o.Pauses},
		{&s.Stranded, o.Stranded},
		{&s.LogReads, o.LogReads},
		{&s.DamagedReads, o.DamagedReads},
		{&s.PackedReads, o.PackedReads},
	} {
		*c.to += c.n
	}
	s.Simulated += o.Simulated
}

// cluster is the state of one run.
type cluster struct {
	*world
	profile      profile
	truth        *truth
	machines     []*machine
	usedIDs      map[uint64]bool // raft IDs that a machine has or had; a new member gets another one
	cuts         map[link]bool
	clients      group
	history      history
	stats        Stats
	calm         bool          // no faults are injected
	ending       bool          // clients start no new operations
	quietUntil   time.Duration // clients start no new operations before this time
	counted      struct{ least, most int }
	diskReplaced bool // a script replaced a disk by an older copy

	// drops reports whether a raft message is dropped. Only scripts set it.
	drops func(from uint64, m *pb.Message) bool
}

// Options are the options of a run.
type Options struct {
	Seed uint64
	Keep int // number of trace lines in a failure
}

// Result is the result of a run.
type Result struct {
	Stats   Stats
	Trace   uint64 // hash of the whole trace
	Failure *Failure
}

// Run runs a seed. The caller must seed the process's random source first, for example with
// cryptotest.SetGlobalRandom, because raft draws its election timeouts from it.
func Run(o Options) (res Result) {
	w := newWorld(o.Seed, o.Keep)
	c := newCluster(&w, newProfile(&w))
	defer func() {
		if p := recover(); p != nil {
			res.Failure = c.failure(p)
		}
		c.stop()
		c.stats.Seeds, c.stats.Simulated = 1, c.now
		c.stats.Revisions = len(c.truth.revisions)
		res.Stats, res.Trace = c.stats, c.hash
	}()
	c.begin()
	for c.step(c.profile.length) {
	}
	c.end()
	return res
}

func newCluster(w *world, p profile) *cluster {
	return &cluster{
		world: w, profile: p, truth: newTruth(w), usedIDs: map[uint64]bool{}, cuts: map[link]bool{},
		clients: group{w: w, delay: time.Millisecond, ran: func() {}},
		history: history{calls: map[string][]porcupine.Operation{}},
	}
}

// stop ends all tasks.
func (c *cluster) stop() {
	c.clients.kill()
	for _, m := range c.machines {
		if m.proc != nil {
			m.proc.calls.kill()
		}
	}
}

// failure converts the value of a panic: a failed check, or a panic of the code under test.
func (c *cluster) failure(p any) *Failure {
	if f, ok := p.(*Failure); ok {
		return f
	}
	return &Failure{
		Check: "nothing panics", Text: fmt.Sprintf("%v\n%s", p, debug.Stack()),
		Trace: c.trace(),
	}
}

// formCluster creates the first members without faults, and returns the operator that added them.
func (c *cluster) formCluster() *operator {
	c.calm = true
	for id := uint64(1); id <= uint64(c.profile.members); id++ {
		c.usedIDs[id] = true
		c.join(id)
	}
	op := &operator{client: client{cluster: c, number: -1, lastSeen: map[int]Seen{}}}
	c.clients.start(context.Background(), "found", op.addFirstMembers)
	for deadline := time.Minute; len(c.clients.tasks) > 0; {
		if !c.step(deadline) {
			c.fail("it goes on when nothing breaks", "no cluster of %d members after %v", c.profile.members, c.now)
		}
	}
	return op
}

// begin creates the first members, and then starts the clients and the faults.
func (c *cluster) begin() {
	op := c.formCluster()
	c.calm = false
	for i := range c.profile.clients {
		cl := &client{cluster: c, number: i, lastSeen: map[int]Seen{}}
		work := cl.run
		switch i {
		case 0:
			work = cl.openBank
		case 1:
			work = cl.watch
		}
		c.clients.start(context.Background(), fmt.Sprint("client ", i), work)
	}
	c.clients.start(context.Background(), "operator", op.run)
	c.startFaults()
}

// join creates the machine of a member and starts it.
func (c *cluster) join(id uint64) {
	m := c.newMachine(id)
	calm := c.calm
	c.calm = true // no disk faults while the state folder is created
	defer func() { c.calm = calm }()
	var err error
	if id == 1 {
		err = raft.Bootstrap(m.folder(), identity(id), peer(id).Addr, peer(id).Hostname, nil)
	} else {
		err = raft.Join(m.folder(), identity(id))
	}
	if err != nil {
		c.fail("a member starts", "n%d: %v", id, err)
	}
	m.start()
}

// settleTime limits everything that a cluster does without faults.
const settleTime = 2 * time.Minute

// end stops all faults and heals the cluster. Everything must recover, and everything that clients were told
// must have been true.
func (c *cluster) end() {
	c.tracef("no more faults")
	c.calm, c.ending = true, true
	clear(c.cuts)
	for _, m := range c.machines {
		m.disk.CrashAt(0)
		if m.proc != nil {
			m.proc.pausedUntil = 0
		}
	}
	last := &client{cluster: c, number: -2, lastSeen: map[int]Seen{}}
	c.clients.start(context.Background(), "last", last.finish)
	until := c.now + settleTime
	for len(c.clients.tasks) > 0 || !c.settled() {
		if !c.step(until) {
			c.fail("it goes on when nothing breaks", "after %v, these calls are still waiting: %s; members: %s",
				settleTime, c.clients.describe(), c.describe())
		}
	}
	for until = c.now + 3*time.Second; c.step(until); {
	}
	c.checkFinal()
}

// settled reports whether all members are running and have applied what the leader has.
func (c *cluster) settled() bool {
	var lead *process
	for _, m := range c.machines {
		if m.proc != nil && m.proc.node.Leading() {
			lead = m.proc
		}
	}
	if lead == nil {
		return false
	}
	at := lead.store.Applied()
	for _, peer := range at.Peers {
		m := c.machineOf(peer.RaftID)
		if m == nil {
			continue // it was added, but the answer was lost, so it has no machine
		}
		if m.proc == nil || peer.Learner || m.proc.store.Applied().Index != at.Index {
			return false
		}
	}
	return true
}

// describe returns the state of all members.
func (c *cluster) describe() string {
	s := ""
	for _, m := range c.machines {
		switch {
		case m.gone:
		case m.proc == nil:
			s += fmt.Sprintf("n%d down; ", m.id)
		default:
			st := m.proc.steps.Status()
			s += fmt.Sprintf("n%d term %d leader %d commit %d applied %d pending %d; ",
				m.id, st.Term, st.Leader, st.Commit, st.Applied, m.proc.store.Status().Pending)
		}
	}
	return s
}

// checkFinal does the checks that are possible only at the end.
func (c *cluster) checkFinal() {
	if about := c.history.check(c.truth.revisionOf); about != "" {
		c.fail("calls are linearizable", "the history of %s is not linearizable: %s", about, c.history.describe(about))
	}
	counter := c.truth.at(counterID, c.truth.newestRevision())
	if n := counter.number(); n < c.counted.least || n > c.counted.most {
		c.fail("batches are done once", "the counter is %d, want at least %d (acknowledged) and at most %d (with unknown outcomes)",
			n, c.counted.least, c.counted.most)
	}
	for _, m := range c.machines {
		if m.proc == nil {
			continue
		}
		if st := m.proc.store.Status(); st.Pending > 0 {
			c.fail("nothing waits for ever", "%d transactions are still pending at n%d", st.Pending, m.id)
		}
		if n := len(m.proc.calls.tasks); n > 0 {
			c.fail("nothing waits for ever", "%d calls are still waiting at n%d: %s", n, m.id, m.proc.calls.describe())
		}
	}
}
