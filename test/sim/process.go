package sim

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"holdfast/api/holdfast"
	"holdfast/internal/ca"
	"holdfast/internal/manager/server/call"
	"holdfast/internal/manager/server/proxy"
	"holdfast/internal/wire"
	"holdfast/manager/state"
	"holdfast/manager/state/raft"
	"holdfast/manager/state/raft/storage"
	"holdfast/manager/state/store"
)

const tickTime = 100 * time.Millisecond

// process is one run of a member's process, with everything that is in its memory.
type process struct {
	*machine
	number      uint64
	node        *raft.Node
	steps       *raft.Steps
	store       *store.MemoryStore
	observer    *observer
	interceptor *call.Interceptor
	reads       call.Reader
	proxy       *proxy.Proxy
	calls       group
	waiting     []*rpc // received calls that it has not answered

	elected     uint64            // term in which it was elected, until its log is checked
	checked     map[uint64]uint64 // terms of the entries that checkLog has seen, by index
	refuseNext  bool              // raft refuses the next proposal
	dead        bool
	pausedUntil time.Duration
	busy        [4]bool // whether a turn, append, apply or save is running; only one of each may
}

// Kinds of work of a process, the indexes of busy.
const (
	turning = iota
	appending
	applying
	saving
)

func newProcess(m *machine) *process {
	p := &process{machine: m, number: m.processes, checked: map[uint64]uint64{}}
	p.calls = group{w: m.world, delay: m.profile.taskDelay, ran: p.poke}
	return p
}

func (p *process) open() error {
	var err error
	p.node, err = raft.Open(raft.Config{
		Dir: p.folder(), Logger: slog.New(slog.DiscardHandler), Build: p.build, Wait: wait,
		Settings:    func() raft.Settings { return p.profile.raft },
		SegmentSize: p.profile.segment,
	})
	if err != nil {
		return err
	}
	p.steps = p.node.Steps()
	p.reads = call.Reader{Node: p.node, Store: p.store}
	p.proxy = proxy.New(proxy.Config{
		Leader: p.leaderAddr, NoLeader: p.node.NoLeader, WithLeader: p.node.WithLeader, Dial: p.dial, Self: fmt.Sprint(p.id),
		NewRequestID: func(seen uint64) string {
			return wire.FormatRequestID(max(seen, p.store.Root().Revision()), p.random(20))
		},
	})
	p.interceptor = &call.Interceptor{
		Methods: methods(), Cluster: clusterID, Blocked: func(ca.Identity) error { return nil }, Leads: p.node.Leading, Forward: p.proxy, Calls: &call.Drain{},
		Logger:   slog.New(slog.DiscardHandler),
		Position: p.store.Position,
	}
	return nil
}

// build creates the member's store, and returns the process as its transport.
func (p *process) build(n *raft.Node, ident storage.Identity) (state.Machine, raft.Transport, error) {
	o := p.profile.store
	o.ClusterID, o.Proposer, o.Wait = ident.ClusterID, n, wait
	o.Clock = func() time.Time { return time.Unix(1_800_000_000, 0).Add(p.now + p.skew) }
	o.NewID = func() string { return p.random(25) }
	o.NewTxnID = func() []byte { return []byte(p.random(16)) }
	s, err := store.New(o)
	if err != nil {
		return nil, nil, err
	}
	p.store = s
	p.observer = &observer{MemoryStore: s, p: p}
	return p.observer, p, nil
}

func (p *process) leaderAddr() string {
	at, ok := p.store.Applied().Peer(p.node.Leader())
	if !ok {
		return ""
	}
	return at.Addr
}

func (p *process) name() string { return fmt.Sprint("n", p.id) }

// do schedules what for the process. It does not run if the process is dead by then, and waits while the
// process is paused.
func (p *process) do(d time.Duration, what func()) {
	p.after(d, func() {
		switch {
		case p.dead:
		case p.now < p.pausedUntil:
			p.do(p.pausedUntil-p.now, what)
		default:
			what()
		}
	})
}

// tick ticks the raft node, with jitter, as long as the process lives.
func (p *process) tick() {
	p.do(tickTime-5*time.Millisecond+p.upTo(10*time.Millisecond), func() {
		p.steps.Tick()
		p.poke()
		p.tick()
	})
}

// work schedules a kind of work, unless it is already scheduled.
func (p *process) work(what int, d time.Duration, do func() error) {
	if p.busy[what] {
		return
	}
	p.busy[what] = true
	p.do(d, func() {
		p.busy[what] = false
		if err := do(); err != nil || p.disk.Crashed() {
			p.handleError(err)
			return
		}
		if what != turning {
			p.poke()
		}
		p.calls.poll()
	})
}

// poke schedules a turn of the raft node's loop.
func (p *process) poke() {
	if !p.dead {
		p.work(turning, p.upTo(p.profile.loop), p.turn)
	}
}

func (p *process) turn() error {
	if err := p.steps.Turn(); err != nil {
		return err
	}
	appends, applies, saves := p.steps.Waiting()
	if appends > 0 {
		p.work(appending, p.diskTime(), p.append)
	}
	if applies > 0 {
		p.work(applying, p.upTo(p.profile.apply), p.steps.Apply)
	}
	if saves > 0 {
		p.work(saving, p.upTo(p.profile.save), func() error {
			p.steps.Save()
			return nil
		})
	}
	return nil
}

func (p *process) append() error {
	most := p.between(1, 4)
	if err := p.steps.Append(most); err != nil {
		return err
	}
	p.checkLog()
	if p.elected != 0 {
		p.checkComplete()
	}
	return nil
}

// diskTime returns the duration of a log write. Occasionally the disk hangs.
func (p *process) diskTime() time.Duration {
	if !p.calm && p.chance(p.profile.diskHangs) {
		p.tracef("n%d: the disk hangs", p.id)
		return p.upTo(3 * time.Second)
	}
	return p.upTo(p.profile.disk)
}

// die ends the process at once. Callers see a broken connection.
func (p *process) die() {
	p.dead = true
	p.calls.kill()
	for _, r := range p.waiting {
		r.breakOff(p.upTo(50 * time.Millisecond))
	}
	p.waiting = nil
	for _, m := range p.machines {
		if o := m.proc; o != nil && o != p && !p.cuts[link{o.id, p.id}] && !p.chance(4) { // otherwise the machine has lost power
			o.do(p.upTo(20*time.Millisecond), func() {
				o.node.ReportGone(p.id)
				o.poke()
			})
		}
	}
}

// Send implements raft.Transport.
func (p *process) Send(messages []*pb.Message) {
	for _, m := range messages {
		p.recordPromises(p, m)
		p.send(p, m)
	}
}

// SetPeers implements raft.Transport. It does nothing: the simulated network finds machines by raft ID.
func (p *process) SetPeers([]holdfast.Peer) {}

// Process implements raft.Transport.
func (p *process) Process(raftID uint64) uint64 {
	if m := p.machineOf(raftID); m != nil {
		return m.processes
	}
	return 0
}

// handle runs a received call through the interceptor.
func (p *process) handle(ctx context.Context, method string, r *request) (any, error) {
	return p.interceptor.Unary(ctx, r, unaryInfo(method), func(ctx context.Context, _ any) (any, error) {
		return p.answer(ctx, method, r)
	})
}
