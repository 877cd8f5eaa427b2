// Package handback gives a cluster's state to its manager engines, which continue as a swarm of Docker's.
package handback

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/ca"
	"holdfast/internal/manager/docker/managerengine"
	"holdfast/internal/model/clusterstate"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

const (
	// announceTime is how long sessions get to pass on the engines' addresses. No worker acknowledges them.
	announceTime = time.Second
	// returnTime is how long workers may take to find a manager that has just started. They wait up to 8 s between attempts, and each
	// attempt goes to a random one of the managers that they know, of which only this one runs.
	returnTime = 2 * time.Minute
	returnPoll = 100 * time.Millisecond
	// feedTime is how long a manager that has just become the leader may take to begin its feeds.
	feedTime = 5 * time.Second
)

// Server implements holdfast.MigrationServer and holdfast.HandBacksServer. It is a leader.Task, too.
type Server struct {
	holdfast.UnimplementedMigrationServer
	holdfast.UnimplementedHandBacksServer
	Store     *store.MemoryStore
	ClusterID string
	RaftID    uint64
	Keys      *ca.Keychain
	Logger    *slog.Logger
	// Leading is held while this manager may run the leader's tasks. It releases it once the cluster is handed back.
	Leading *semaphore.Weighted
	// Unfed returns the manager engines that take no feed. It is nil if this manager sends none.
	Unfed func() []string
	// HasSession is set if this is the only manager, and has just started. Otherwise a node that is ready has one with some manager.
	HasSession func(nodeID string) bool

	busy sync.Mutex // held by the call that changes the state of the hand-back
}

// HandBack implements holdfast.MigrationServer.
func (s *Server) HandBack(ctx context.Context, r *holdfast.HandBackRequest) (reply *holdfast.HandBackResponse, err error) {
	if !r.DryRun {
		s.busy.Lock()
		defer s.busy.Unlock()
	}
	tx := s.Store.Root()
	g, err := managerengine.GroupOf(tx, s.Keys)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, g.Close()) }()
	c := store.Clusters.Get(tx, s.ClusterID)
	switch {
	case StateOf(c) == Found:
		err = errFound()
	case !clusterstate.IsHandedBack(c):
		if err = check(ctx, tx, g); err == nil {
			err = s.checkFeeds(ctx)
		}
	}
	if err != nil {
		return nil, err
	}
	reply = &holdfast.HandBackResponse{Managers: g.Names(), Addrs: g.Addrs(), Warnings: warnings(tx)}
	if !clusterstate.IsHandedBack(c) {
		addHarmedServices(tx, reply)
	}
	if s.HasSession == nil {
		reply.Missed = s.away(true)
	}
	if r.DryRun {
		return reply, nil
	}
	if !clusterstate.IsHandedBack(c) {
		if reply.Missed, err = s.commit(ctx, g, r.Accept); err != nil {
			return nil, err
		}
	}
	if err := s.Leading.Acquire(ctx, 1); err != nil { // a feed would replace the state again
		return nil, err
	}
	defer s.Leading.Release(1)
	// A caller that gives up must not leave the swarm without a leader.
	if err := s.deliver(context.WithoutCancel(ctx), g); err != nil {
		return nil, errkind.New(errkind.Refused, "%v", err).WithHint("run the same command again, or add --abort to keep using Holdfast")
	}
	return reply, nil
}

// checkFeeds fails unless each engine takes its feed. One that does not would not take the state either.
func (s *Server) checkFeeds(ctx context.Context) error {
	if s.Unfed == nil {
		return nil
	}
	for end := time.Now().Add(feedTime); ; time.Sleep(returnPoll) {
		unfed := slices.DeleteFunc(s.Unfed(), s.isAwaited)
		if len(unfed) == 0 {
			return nil
		}
		if time.Now().After(end) || ctx.Err() != nil {
			return errkind.New(errkind.Refused, "these engines are not accepting their feed, so they would not accept the hand-back: %s",
				strings.Join(unfed, ", ")).
				WithHint("see the leader's log for the cause; make each engine leave and join again, or demote it")
		}
	}
}

// isAwaited reports whether an engine has not connected since the takeover. A firewall may block its answers to the feed, but the hand-back
// needs no connection from the engine.
func (s *Server) isAwaited(hostname string) bool {
	return slices.ContainsFunc(managerEngines(s.Store.Root()), func(n *api.Node) bool {
		return n.Status.Awaited && store.Nodes.Name(n) == hostname
	})
}

// deliver gives the committed state to the engines, and returns once one of them leads.
func (s *Server) deliver(ctx context.Context, g managerengine.Group) error {
	tx := s.Store.Root()
	c := store.Clusters.Get(tx, s.ClusterID)
	if StateOf(c) != Committed {
		return errors.New("the hand-back was aborted")
	}
	term, err := g.HandBack(ctx, s.RaftID, c.HandBack, export(tx))
	if err != nil {
		return err
	}
	s.Logger.Info("hand-back: the manager engines have accepted the state, and are electing a leader")
	return g.Elect(ctx, s.RaftID, term)
}

// commit tells the workers where to go, and then ends all writes.
func (s *Server) commit(ctx context.Context, g managerengine.Group, accepted []string) (missed []string, err error) {
	if err := s.write(ctx, g, accepted, Announcing); err != nil {
		return nil, err
	}
	s.Logger.Info("hand-back: sending the addresses of the manager engines to the workers")
	for end := time.Now().Add(returnTime); len(s.away(false)) > 0 && time.Now().Before(end) && ctx.Err() == nil; {
		time.Sleep(returnPoll)
	}
	time.Sleep(announceTime)
	if err := ctx.Err(); err != nil { // Run ends the announcement
		return nil, err
	}
	missed = s.away(true)
	return missed, s.write(ctx, g, accepted, Committed)
}

// write stores the next state of the hand-back.
func (s *Server) write(ctx context.Context, g managerengine.Group, accepted []string, next State) error {
	asked := state.RequestFrom(ctx) // its ID would make the second write a repetition of the first
	ctx = store.WithQueued(state.WithRequest(ctx, state.Request{Caller: asked.Caller, Message: asked.Message}), nil)
	_, err := s.Store.Update(ctx, func(tx *store.Tx) error {
		now, err := managerengine.GroupOf(tx, s.Keys)
		if err = errors.Join(err, now.Close()); err != nil {
			return err
		}
		if !slices.Equal(now.Names(), g.Names()) {
			return errkind.New(errkind.Refused, "the manager engines have just changed").WithHint("try again")
		}
		plan := &holdfast.HandBackResponse{}
		addHarmedServices(tx, plan)
		if err := clusterstate.CheckAccepted(plan, accepted); err != nil {
			return err
		}
		c := store.Clusters.Get(tx, s.ClusterID).Copy()
		switch {
		case next == Announcing:
			c.HandBack = &api.HandBack{}
		case StateOf(c) == Announcing:
			c.HandBack = g.Position(tx.Revision())
		default: // another leader has ended the announcement, so the workers no longer know the engines
			return errkind.New(errkind.Refused, "the hand-back was interrupted").WithHint("try again")
		}
		_, err = store.Clusters.Update(tx, c)
		return err
	})
	return err
}

// away returns the workers that have no session. Those that are down are included if the caller asks for that.
func (s *Server) away(withDown bool) (names []string) {
	for o := range store.Nodes.After(s.Store.Root(), "") {
		n, _ := o.(*api.Node)
		away := withDown && !kinds.IsHeld(n) // such a worker still knows the addresses of the manager engines
		if n.Status.State == api.NodeStatus_READY {
			away = s.HasSession != nil && !s.HasSession(n.ID)
		}
		if away && kinds.IsWorker(n) && !kinds.IsManagerEngine(n) {
			names = append(names, store.Nodes.Name(n))
		}
	}
	slices.Sort(names)
	return names
}
