package managerengine

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/ca"
	"holdfast/internal/manager/leader"
	"holdfast/internal/manager/member/metrics"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state/store"
	"holdfast/manager/state/watch"
)

const (
	retryPause   = 200 * time.Millisecond
	dismissPause = 2 * time.Second
	// warnAfter is how long an engine may take no feed before the log says so. One that starts needs a moment.
	warnAfter = 10 * time.Second
)

// Feeder feeds the manager engines while this manager leads. It is a leader.Task, and implements api.RaftServer for their answers.
type Feeder struct {
	api.UnimplementedRaftServer
	Store     *store.MemoryStore
	ClusterID string
	RaftID    uint64
	Keys      *ca.Keychain
	// Confirm fails unless this manager leads with a quorum.
	Confirm func(context.Context) error
	// DockerLeads is called when an engine turns out to be in a swarm that this cluster was handed back to.
	DockerLeads func(ctx context.Context, nodeID string) error
	Metrics     *metrics.Metrics
	Logger      *slog.Logger
	// StandsIn is set in the manager that runs only for a hand-back. It sends no feed, and only makes the engines forward calls to it.
	StandsIn bool

	dial    func(nodeID, addr string) (link, error) // nil: through gRPC
	mu      sync.Mutex
	running map[string]*running // by the ID of the node
	group   sync.WaitGroup

	beingShown atomic.Pointer[[]byte] // the last new unlock key that a person has asked for through an engine
}

// running is the goroutine for one engine.
type running struct {
	target
	box   *mailbox
	stop  context.CancelFunc
	ended chan struct{}
	takes atomic.Bool // whether the engine is up to date, and answers
	// renewals asks the feed to send the cluster object. The feed closes the channel that it receives once the engine has applied that.
	renewals chan chan struct{}
	// heardFrom is the IP address that the engine's last message came from.
	heardFrom atomic.Pointer[string]
}

// target is an engine that needs messages.
type target struct {
	member
	demoted bool
}

// targetOf returns what a node needs. An engine that was demoted needs to hear of it until it has a worker's certificate.
func targetOf(n *api.Node) (t target, ok bool) {
	e := n.GetManagerEngine()
	if e.GetRaftID() == 0 {
		return t, false
	}
	t = target{member{e.RaftID, n.ID, e.Addr}, !kinds.IsManagerEngine(n)}
	return t, !t.demoted || n.Certificate.Role == api.NodeRole_MANAGER
}

// Name implements leader.Task.
func (*Feeder) Name() string { return "feed the manager engines" }

// Kinds implements leader.Task.
func (*Feeder) Kinds() []holdfast.Kind { return []holdfast.Kind{holdfast.Kind_KIND_NODE} }

// Signal implements leader.Task.
func (*Feeder) Signal() <-chan struct{} { return nil }

// Run implements leader.Task. What it starts ends with ctx.
func (f *Feeder) Run(ctx context.Context, changes leader.Changes) (time.Duration, error) {
	tx := f.Store.Root()
	for _, c := range changes.Objects {
		if n, _ := c.Object().(*api.Node); n.GetManagerEngine() != nil {
			f.follow(ctx, n.ID, store.Nodes.Get(tx, n.ID))
		}
	}
	if !changes.All {
		return 0, nil
	}
	nodes, err := store.Nodes.FindAll(tx, store.All())
	if err != nil {
		return 0, err
	}
	for _, id := range f.fed() { // of an earlier term, or of a node that was removed unseen
		f.follow(ctx, id, nil)
	}
	for _, n := range nodes {
		f.follow(ctx, n.ID, n)
	}
	return 0, nil
}

func (f *Feeder) fed() []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Collect(maps.Keys(f.running))
}

// follow starts or stops the goroutine for a node, which is nil if it is gone.
func (f *Feeder) follow(ctx context.Context, id string, n *api.Node) {
	t, needed := targetOf(n)
	f.mu.Lock()
	old := f.running[id]
	f.mu.Unlock()
	if old != nil && needed && old.target == t {
		return
	}
	if old != nil {
		old.stop()
		<-old.ended
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.running, id)
	if !needed {
		return
	}
	ctx, stop := context.WithCancel(ctx)
	r := &running{target: t, box: newMailbox(), stop: stop, ended: make(chan struct{}), renewals: make(chan chan struct{})}
	if f.running == nil {
		f.running = map[string]*running{}
	}
	f.running[id] = r
	f.group.Go(func() {
		defer close(r.ended)
		if err := f.serve(ctx, r); err != nil {
			f.Logger.Error("cannot send the feed to a manager engine", "node", id, "err", err)
		}
	})
}

// Feeds reports whether this manager feeds the engine of a node now.
func (f *Feeder) Feeds(nodeID string) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	r := f.running[nodeID]
	return r != nil && r.takes.Load()
}

// Unfed returns the hostnames of the manager engines that this manager does not feed now.
func (f *Feeder) Unfed() (names []string) {
	nodes, _ := store.Nodes.FindAll(f.Store.Root(), store.ByRole(api.NodeRole_MANAGER)) // the table has this index
	for _, n := range nodes {
		if t, ok := targetOf(n); ok && !t.demoted && !f.Feeds(n.ID) {
			names = append(names, store.Nodes.Name(n))
		}
	}
	slices.Sort(names)
	return names
}

// Wait returns when the feeds of all terms have ended.
func (f *Feeder) Wait() { f.group.Wait() }

func (f *Feeder) connect(nodeID, addr string) (link, error) {
	if f.dial != nil {
		return f.dial(nodeID, addr)
	}
	return dial(f.Keys, nodeID, addr)
}

func (f *Feeder) serve(ctx context.Context, r *running) (err error) {
	l, err := f.connect(r.NodeID, r.Addr)
	if err != nil {
		return err
	}
	log := raftLog{link: l, box: r.box, from: f.RaftID, to: r.RaftID, sent: f.Metrics.Fed}
	switch {
	case f.StandsIn:
		f.standIn(ctx, &log)
	case r.demoted:
		dismiss(ctx, &log)
	default:
		f.group.Go(func() { f.locate(ctx, r) })
		f.keepFeeding(ctx, &r.takes, &feed{Feeder: f, engine: r.member, log: log, renewals: r.renewals})
	}
	return l.Close()
}

// keepFeeding runs a feed again whenever it fails, until ctx ends.
func (f *Feeder) keepFeeding(ctx context.Context, isFed *atomic.Bool, one *feed) {
	takes := f.Metrics.Feeding()
	defer takes(true)
	log, overflowed := f.Logger.With("node", one.engine.NodeID, "addr", one.engine.Addr), f.Metrics.Counter(metrics.EngineFeed)
	var failingSince time.Time
	warned := false
	one.takes = func() {
		isFed.Store(true)
		takes(true)
		if warned {
			log.Info("a manager engine is accepting its feed again")
		}
		failingSince, warned = time.Time{}, false
	}
	for {
		err := one.run(ctx)
		isFed.Store(false)
		takes(false)
		if errors.Is(err, watch.ErrSlow) {
			overflowed()
		}
		if failingSince.IsZero() {
			failingSince = time.Now()
		}
		if !warned && ctx.Err() == nil && time.Since(failingSince) >= warnAfter {
			warned = true
			log.Warn("a manager engine is not accepting its feed, so swarm commands do not work at its socket", "err", err)
		}
		select {
		case <-time.After(retryPause):
		case <-ctx.Done():
			return
		}
	}
}

// dismiss sends heartbeats to a demoted engine. Its replies get the error "member was removed", on which it empties its Raft folder.
func dismiss(ctx context.Context, l *raftLog) {
	for {
		l.send(ctx, &pb.Message{Type: pb.MsgHeartbeat.Enum(), From: &l.from, To: &l.to, Term: new(uint64(1))}) //nolint:errcheck,gosec // repeated
		select {
		case <-time.After(dismissPause):
		case <-ctx.Done():
			return
		}
	}
}
