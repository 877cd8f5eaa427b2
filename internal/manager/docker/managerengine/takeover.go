package managerengine

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"holdfast/api"
	"holdfast/internal/manager/auth/clusterkeys"
	"holdfast/internal/model/id"
	"holdfast/manager/state/store"
)

// NewTerm returns a term that is above a swarm's. Its managers send no answer to who is no member, so it comes from the clock, and Freeze
// checks that it was high enough. Each further attempt is some weeks ahead.
func NewTerm(attempt uint64) uint64 {
	const leap = 1 << 42
	return uint64(max(time.Now().UnixMicro(), 0)) + attempt*leap //nolint:gosec // not negative
}

// Frozen is a swarm whose managers follow a leader that commits nothing. Without heartbeats, they elect their own again after 10 to 20 s.
type Frozen struct {
	Term  uint64
	group Group
	from  uint64
	stop  func()
}

// Freeze takes the leadership from a swarm's managers, without becoming a member. It fails unless these are all of them.
func (g Group) Freeze(ctx context.Context, all Group) (f *Frozen, err error) {
	const attempts = 3
	f = &Frozen{group: g, from: id.NewNumber()>>1 | 1, stop: func() {}}
	for attempt := range uint64(attempts) {
		f.Term = NewTerm(attempt)
		if err = g.tell(ctx, pb.MsgHeartbeat, f.from, f.Term); err != nil {
			break
		}
		err = g.each(func(_ int, e *Engine) error { return e.awaitNoLeader(ctx, all) })
		if !errors.Is(err, errLeads) {
			break
		}
	}
	if err != nil {
		f.Thaw(ctx)
		return nil, err
	}
	beating, cancel := context.WithCancel(ctx)
	ended := make(chan struct{})
	f.stop = func() {
		cancel()
		<-ended
	}
	go func() {
		defer close(ended)
		for tick := time.Tick(heartbeat); ; {
			select {
			case <-tick:
				g.tell(beating, pb.MsgHeartbeat, f.from, f.Term) //nolint:errcheck,gosec // one that elects a leader refuses our snapshot
			case <-beating.Done():
				return
			}
		}
	}()
	return f, nil
}

var errLeads = errors.New("a Docker manager is still the swarm's leader")

func (e *Engine) awaitNoLeader(ctx context.Context, all Group) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	filters := &api.ListNodesRequest_Filters{Roles: []api.NodeRole{api.NodeRole_MANAGER}}
	for end := time.Now().Add(2 * heartbeat); time.Now().Before(end); time.Sleep(applyPoll) {
		r, err := api.NewControlClient(e.link).ListNodes(ctx, &api.ListNodesRequest{Filters: filters})
		if err != nil {
			return err
		}
		members := slices.DeleteFunc(r.Nodes, func(n *api.Node) bool { return n.ManagerStatus == nil })
		if len(members) != len(all) || slices.ContainsFunc(members, func(n *api.Node) bool {
			return !slices.ContainsFunc(all, func(known *Engine) bool { return known.RaftID == n.ManagerStatus.RaftID })
		}) {
			return errors.New("the swarm's managers have just changed")
		}
		if !slices.ContainsFunc(members, func(n *api.Node) bool { return n.ManagerStatus.Leader }) {
			return nil
		}
	}
	return errLeads
}

// Stop ends the heartbeats.
func (f *Frozen) Stop() { f.stop() }

// Thaw lets one of the managers begin an election at once.
func (f *Frozen) Thaw(ctx context.Context) {
	f.stop()
	for _, e := range f.group.Only((*Engine).IsDockers) {
		if (Group{e}).tell(context.WithoutCancel(ctx), pb.MsgTimeoutNow, f.from, f.Term) == nil {
			return
		}
	}
}

// Accepted reports whether the engine has the first snapshot of an incarnation, and nothing later.
func (e *Engine) Accepted(incarnation uint64) bool {
	return e.mark != nil && e.mark.Incarnation == incarnation && e.mark.Index == incarnation
}

// MovedOn reports whether the engine was fed after that.
func (e *Engine) MovedOn(incarnation uint64) bool {
	return e.mark != nil && e.mark.Incarnation >= incarnation && !e.Accepted(incarnation)
}

// Convert makes engines manager engines of a new incarnation, whose one manager does not run yet. It returns soon after half of them have
// accepted, since the swarm can elect no leader then, and the manager's feeds convert the rest. Ask Accepted afterwards.
func (g Group) Convert(ctx context.Context, s *store.MemoryStore, clusterID string, term uint64) error {
	incarnation, _ := s.Position()
	tx, p := s.Root(), s.Applied().Peers[0]
	self := member{p.RaftID, p.NodeID, p.Addr}
	stored := store.Clusters.Get(tx, clusterID)
	c, err := leanCluster(stored, clusterkeys.KeyInForce(stored), mark{incarnation, term, incarnation, []member{self}}, incarnation)
	if err != nil {
		return err
	}
	objects := snapshotOf(tx, c)
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	var sending sync.WaitGroup
	sending.Go(func() {
		err = g.replaceTogether(ctx, self.RaftID, term, func(e *Engine) (*pb.Snapshot, error) {
			members := api.ClusterSnapshot{Members: []*api.RaftMember{self.forEngine(), e.forEngine()}}
			return encode(&api.Snapshot{Store: objects, Membership: members}, term, incarnation)
		})
		time.AfterFunc(2*answerTimeout, stop)
	})
	g.awaitAcceptance(ctx, incarnation, stop)
	stop()
	sending.Wait()
	return err
}

// awaitAcceptance looks at each engine until it has accepted, or ctx ends. It calls enough a moment after half of them have.
func (g Group) awaitAcceptance(ctx context.Context, incarnation uint64, enough func()) {
	const grace = time.Second
	var accepted atomic.Int64
	var looking sync.WaitGroup
	for _, e := range g {
		looking.Go(func() {
			for (Group{e}).Look(ctx) != nil || !e.Accepted(incarnation) {
				if ctx.Err() != nil {
					return
				}
				time.Sleep(applyPoll)
			}
			if 2*accepted.Add(1) >= int64(len(g)) {
				time.AfterFunc(grace, enough)
			}
		})
	}
	looking.Wait()
}
