package sim

import (
	"context"
	"fmt"
	"slices"
	"time"

	"google.golang.org/grpc/metadata"

	"holdfast/internal/wire"
)

// startFaults schedules the faults of machines and the network until the run ends.
func (c *cluster) startFaults() {
	c.every(c.profile.crashEvery, c.crashOne)
	c.every(c.profile.cutEvery, c.cutSome)
	c.every(c.profile.pauseEvery, c.pauseOne)
	c.every(c.profile.strandEvery, c.strandLeader)
}

// every runs do repeatedly, with random pauses of d on average, while faults are injected.
func (c *cluster) every(d time.Duration, do func()) {
	if d == 0 {
		return
	}
	c.after(c.upTo(2*d), func() {
		if c.calm {
			return
		}
		do()
		c.every(d, do)
	})
}

// running returns the machines whose process is running.
func (c *cluster) running() []*machine {
	return slices.DeleteFunc(slices.Clone(c.machines), func(m *machine) bool { return m.proc == nil })
}

// pickRunning returns a random running machine, or nil. The leader is picked more often than others.
func (c *cluster) pickRunning() *machine {
	live := c.running()
	if len(live) == 0 {
		return nil
	}
	if c.chance(3) {
		for _, m := range live {
			if m.proc.node.Leading() {
				return m
			}
		}
	}
	return live[c.rng.IntN(len(live))]
}

// anyMember returns a random member to call. Its process may be down.
func (c *cluster) anyMember() uint64 {
	there := slices.DeleteFunc(slices.Clone(c.machines), func(m *machine) bool { return m.gone })
	if len(there) == 0 {
		return 0
	}
	return there[c.rng.IntN(len(there))].id
}

// crashOne cuts a machine's power, kills its process, or cuts the power during one of its next disk
// operations. Occasionally all machines lose power at once.
func (c *cluster) crashOne() {
	if c.chance(12) {
		c.tracef("all lose power")
		for _, m := range c.running() {
			m.powerLoss()
		}
		return
	}
	m := c.pickRunning()
	if m == nil {
		return
	}
	switch c.rng.IntN(4) {
	case 0:
		c.tracef("n%d is killed", m.id)
		m.kill()
	case 1:
		c.tracef("n%d loses power", m.id)
		m.powerLoss()
	default:
		m.disk.CrashAt(c.between(1, 12))
	}
}

// cutSome cuts the connections of one member with some others, in one direction or both, or heals the
// network.
func (c *cluster) cutSome() {
	if len(c.cuts) > 0 && c.chance(2) {
		c.tracef("the network is whole")
		clear(c.cuts)
		return
	}
	c.stats.Cuts++
	m := c.pickRunning()
	if m == nil {
		return
	}
	there, back := c.chance(4), c.chance(4)
	for _, o := range c.machines {
		if o == m || o.gone || c.chance(4) {
			continue
		}
		c.cuts[link{m.id, o.id}] = !there || back
		c.cuts[link{o.id, m.id}] = !back || there
	}
	c.cuts[link{0, m.id}] = c.chance(2) // calls of clients
	c.tracef("the network of n%d is cut: %v %v", m.id, !there || back, !back || there)
}

// pauseOne pauses a process for a few seconds.
func (c *cluster) pauseOne() {
	m := c.pickRunning()
	if m == nil {
		return
	}
	c.stats.Pauses++
	d := c.upTo(4 * time.Second)
	c.tracef("n%d pauses for %v", m.id, d)
	m.proc.pausedUntil = c.now + d
}

// strandLeader disconnects the leader from the other members, but not from clients, until the next leader
// must send it a snapshot. That snapshot replaces entries of the old leader's log, including some after the
// snapshot's index. Or, if the others still received its messages at first, it contains entries that the old
// leader does not know to be committed.
func (c *cluster) strandLeader() {
	for _, m := range c.running() {
		if !m.proc.node.Leading() {
			continue
		}
		c.tracef("n%d is stranded", m.id)
		c.stats.Stranded++
		heard := c.chance(2)
		for _, o := range c.machines {
			c.cuts[link{m.id, o.id}], c.cuts[link{o.id, m.id}] = !heard, true
		}
		delete(c.cuts, link{0, m.id})
		if heard {
			c.after(c.upTo(time.Second), func() {
				for _, o := range c.machines {
					c.cuts[link{m.id, o.id}] = c.cuts[link{o.id, m.id}]
				}
			})
		}
		c.reconnectLater(m, c.now+6*time.Second)
		return
	}
}

func (c *cluster) reconnectLater(m *machine, until time.Duration) {
	c.after(20*time.Millisecond, func() {
		if c.calm {
			return
		}
		if c.now < until && m.proc != nil && !c.needsSnapshot(m.proc) {
			c.reconnectLater(m, until)
			return
		}
		c.tracef("n%d is back", m.id)
		c.quietUntil = c.now + time.Second // otherwise the snapshot would include entries after the end of that log
		for _, o := range c.machines {
			delete(c.cuts, link{m.id, o.id})
			delete(c.cuts, link{o.id, m.id})
		}
	})
}

// needsSnapshot reports whether another leader has compacted its log beyond the end of p's log, or has a
// snapshot that conflicts with p's log and ends before it.
func (c *cluster) needsSnapshot(p *process) bool {
	own := p.steps.Log()
	last, err := own.LastIndex()
	if err != nil {
		return false
	}
	for _, m := range c.running() {
		if m.proc == p || !m.proc.node.Leading() {
			continue
		}
		log := m.proc.steps.Log()
		if first, err := log.FirstIndex(); err == nil && first > last+1 {
			return true
		}
		snap, err := log.Snapshot()
		if err != nil {
			continue
		}
		meta := snap.GetMetadata()
		if term, err := own.Term(meta.GetIndex()); err == nil && term != meta.GetTerm() && meta.GetIndex() < last {
			return true
		}
	}
	return false
}

// operator changes the membership, transfers leadership and compacts history.
type operator struct {
	client
	joins int
}

// addFirstMembers adds the first members, one after another, and waits until all are voters.
func (o *operator) addFirstMembers(ctx context.Context) {
	for id := uint64(2); id <= uint64(o.profile.members); id++ {
		for {
			a := o.ask(ctx, methodWrite, Op{Verb: Join, Member: id}, metadata.MD{})
			if a.err == nil {
				break
			}
			o.clients.sleep(ctx, 300*time.Millisecond)
		}
	}
	for !o.settled() || o.learners() > 0 {
		o.clients.sleep(ctx, 100*time.Millisecond)
	}
}

func (c *cluster) learners() int {
	n := 0
	for _, m := range c.running() {
		for _, p := range m.proc.store.Applied().Peers {
			if p.Learner {
				n++
			}
		}
	}
	return n
}

func (o *operator) run(ctx context.Context) {
	for o.profile.operateEvery > 0 && !o.ending {
		o.clients.sleep(ctx, o.upTo(2*o.profile.operateEvery))
		if !o.ending {
			o.changeCluster(ctx)
		}
	}
}

func (o *operator) changeCluster(ctx context.Context) {
	live := o.running()
	if len(live) == 0 {
		return
	}
	at := live[o.rng.IntN(len(live))].proc.store.Applied()
	o.ops++
	op := Op{ID: fmt.Sprintf("op-%d", o.ops), Verb: Hand}
	switch n := o.rng.IntN(10); {
	case n < 3 && o.joins < 8 && len(at.Peers) < o.profile.members+2:
		op.Verb = Join
		o.joins++
	case n < 4 && len(at.Removed) > 0: // a removed ID, which must be refused
		op.Verb, op.Member = Join, at.Removed[o.rng.IntN(len(at.Removed))]
	case n < 7 && len(at.Peers) > 3:
		op.Verb, op.Member = Drop, at.Peers[o.rng.IntN(len(at.Peers))].RaftID
	case n == 8:
		op.Verb, op.After = Compact, o.seen-min(o.seen, uint64(o.rng.IntN(40)))
	case n < 8 && len(at.Peers) > 0:
		op.Verb, op.Member, op.Amount = Readdr, at.Peers[o.rng.IntN(len(at.Peers))].RaftID, o.rng.IntN(2)
	}
	for range 3 {
		a := o.ask(ctx, methodWrite, op, metadata.MD{})
		if op.Verb == Join && a.err == nil && op.Member == 0 {
			o.join(a.reply.Member)
		}
		if op.Verb == Compact && a.err == nil && a.reply.Revision < op.After {
			o.fail("history goes where it was asked to", "history was compacted to revision %d, but the floor is %d",
				op.After, a.reply.Revision)
		}
		if op.Verb == Compact && a.err == nil {
			o.stats.Compactions++
			o.truth.compacted = max(o.truth.compacted, a.reply.Revision)
			o.readRevision(ctx, Op{ID: op.ID}, max(2, a.reply.Revision)-1)
		}
		if a.err == nil || !notDone(a.err) {
			return
		}
		o.clients.sleep(ctx, o.upTo(time.Second))
	}
}

// finish writes once more, and then reads through every member.
func (c *client) finish(ctx context.Context) {
	for i := 0; !c.write(ctx, Op{ID: fmt.Sprintf("last-%d", i), Verb: Set, Key: i % keys}); i++ {
		c.clients.sleep(ctx, time.Second)
	}
	for len(c.clients.tasks) > 1 || !c.settled() {
		c.clients.sleep(ctx, 100*time.Millisecond)
	}
	for _, m := range c.machines {
		if m.proc == nil || c.truth.removed[m.id] { // a learner that was disconnected does not learn of its removal
			continue
		}
		floor := c.truth.newestSeen
		op := Op{ID: "last", Verb: Get, Key: 0}
		a := c.askAt(ctx, m.id, methodRead, op, metadata.Pairs(wire.Read, wire.Freshness{}.String()))
		if a.err != nil && !m.gone {
			c.fail("it goes on when nothing breaks", "the last read, at n%d: %v", m.id, a.err)
		}
		if a.err == nil {
			c.checkFresh(floor, a.reply.Revision)
			c.truth.checkRead("the last read", keyID(0), a.reply.Revision, a.reply.Seen[0])
		}
	}
}
