package managerengine

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/grpc"

	"holdfast/api"
	"holdfast/internal/ca"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// Engine is a manager engine, or a manager of a Docker swarm that is to become one.
type Engine struct {
	Name string
	member
	link grpcLink

	// What Look has found.
	Unreachable error
	mark        *mark
	Newest      uint64 // highest version in its store, after LookClosely
	// Leads is true if it is the leader of its own Raft group, after LookClosely. An engine that Holdfast feeds never is.
	Leads   bool
	objects []state.Object
}

// Conn returns the connection to the engine.
func (e *Engine) Conn() grpc.ClientConnInterface { return e.link }

// IsFed reports whether the engine has a lean state from Holdfast.
func (e *Engine) IsFed() bool { return e.mark != nil }

// IsDockers reports whether the engine may be a manager of a real swarm.
func (e *Engine) IsDockers() bool { return e.mark == nil }

// Group is engines that all change their leader at once.
type Group []*Engine

// GroupOf returns the manager engines of a state, which the caller closes.
func GroupOf(tx store.ReadTx, keys *ca.Keychain) (g Group, err error) {
	nodes, err := store.Nodes.FindAll(tx, store.ByRole(api.NodeRole_MANAGER))
	for _, n := range nodes {
		if t, ok := targetOf(n); ok && kinds.IsManagerEngine(n) && err == nil {
			e := &Engine{Name: store.Nodes.Name(n), member: t.member}
			if e.link, err = dial(keys, n.ID, t.Addr); err == nil {
				g = append(g, e)
			}
		}
	}
	if err != nil {
		return nil, errors.Join(err, g.Close())
	}
	return g, nil
}

// Close closes the connections.
func (g Group) Close() (err error) {
	for _, e := range g {
		err = errors.Join(err, e.link.Close())
	}
	return err
}

// Only returns some of the engines.
func (g Group) Only(keep func(*Engine) bool) Group {
	return slices.DeleteFunc(slices.Clone(g), func(e *Engine) bool { return !keep(e) })
}

// Names returns the hostnames.
func (g Group) Names() (names []string) {
	for _, e := range g {
		names = append(names, e.Name)
	}
	slices.Sort(names)
	return names
}

// Addrs returns the addresses at which the engines listen for other nodes, sorted.
func (g Group) Addrs() (addrs []string) {
	for _, e := range g {
		addrs = append(addrs, e.Addr)
	}
	slices.Sort(addrs)
	return addrs
}

// each calls a function for all engines at the same time.
func (g Group) each(f func(i int, e *Engine) error) error {
	errs := make([]error, len(g))
	var group sync.WaitGroup
	for i, e := range g {
		group.Go(func() {
			if err := f(i, e); err != nil {
				errs[i] = fmt.Errorf("%s at %s: %w", e.Name, e.Addr, err)
			}
		})
	}
	group.Wait()
	return errors.Join(errs...)
}

// Look asks whose each engine is. It fails if some cannot be reached.
func (g Group) Look(ctx context.Context) error {
	return g.each(func(_ int, e *Engine) error {
		var c *api.Cluster
		c, e.Unreachable = e.link.cluster(ctx)
		if e.Unreachable == nil && c == nil {
			e.Unreachable = errors.New("the engine has no swarm state yet")
		}
		if e.Unreachable == nil {
			e.mark, e.Newest = markOf(c), c.Meta.Version.Index
		}
		return e.Unreachable
	})
}

// LookClosely is Look, and also finds out how new each engine's objects are.
func (g Group) LookClosely(ctx context.Context) error {
	if err := g.Look(ctx); err != nil {
		return err
	}
	return g.each(func(_ int, e *Engine) error {
		objects, err := e.link.objects(ctx)
		e.objects, e.Newest = objects, max(e.Newest, newestVersion(objects))
		e.Leads = slices.ContainsFunc(membersIn(objects), func(n *api.Node) bool { return n.ID == e.NodeID && n.ManagerStatus.Leader })
		return err
	})
}

// await looks at the engines until all have changed, or answerTimeout has passed twice.
func (g Group) await(ctx context.Context, changed func(*Engine) bool) {
	for end := time.Now().Add(2 * answerTimeout); ctx.Err() == nil && time.Now().Before(end); time.Sleep(applyPoll) {
		if g.Look(ctx) == nil && len(g.Only(changed)) == len(g) {
			return
		}
	}
}

// tell sends each engine a Raft message that has only a type, a sender and a term, such as a heartbeat.
func (g Group) tell(ctx context.Context, kind pb.MessageType, from, term uint64) error {
	return g.each(func(_ int, e *Engine) error {
		return e.link.send(ctx, &pb.Message{Type: &kind, From: &from, To: &e.RaftID, Term: &term})
	})
}

// replaceTogether gives each engine a snapshot. They are all on their way before any is closed, so a crash hardly ever reaches only some.
func (g Group) replaceTogether(ctx context.Context, from, term uint64, snapshot func(*Engine) (*pb.Snapshot, error)) error {
	const longest = 2 * time.Minute
	ctx, cancel := context.WithTimeout(ctx, longest)
	defer cancel()
	streams := make([]api.Raft_StreamRaftMessageClient, len(g))
	if err := g.each(func(i int, e *Engine) error {
		s, err := snapshot(e)
		if err == nil {
			streams[i], err = e.link.stage(ctx, &pb.Message{Type: pb.MsgSnap.Enum(), From: &from, To: &e.RaftID, Term: &term, Snapshot: s})
		}
		return err
	}); err != nil {
		return err
	}
	return g.each(func(i int, _ *Engine) error {
		_, err := streams[i].CloseAndRecv()
		return err
	})
}
