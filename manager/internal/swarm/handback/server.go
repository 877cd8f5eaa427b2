// Package handback gives a cluster's state to its manager engines, which go on as a swarm of Docker's.
package handback

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/ca"
	"holdfast/errkind"
	"holdfast/internal/kinds"
	"holdfast/manager/internal/swarm/engines"
	"holdfast/manager/rules"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

const (
	// announceTime is how long sessions get to pass on the engines' addresses. No worker acknowledges them.
	announceTime = time.Second
	// returnTime is how long workers may take to find a manager that has just started. They wait up to 8 s between attempts.
	returnTime = 30 * time.Second
	returnPoll = 100 * time.Millisecond
)

// Server implements holdfast.MigrationServer.
type Server struct {
	holdfast.UnimplementedMigrationServer
	Store     *store.MemoryStore
	ClusterID string
	RaftID    uint64
	Keys      *ca.Keychain
	Logger    *slog.Logger
	// FeedsEnded is closed once this manager has stopped its feeds for good.
	FeedsEnded <-chan struct{}
	// HasSession is set if this is the only manager, and has just started. Otherwise a node that is ready has one with some manager.
	HasSession func(nodeID string) bool
}

// HandBack implements holdfast.MigrationServer.
func (s *Server) HandBack(ctx context.Context, r *holdfast.HandBackRequest) (reply *holdfast.HandBackResponse, err error) {
	tx := s.Store.Root()
	g, err := engines.GroupOf(tx, s.Keys)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, g.Close()) }()
	committed := store.HandedBack(store.Clusters.Get(tx, s.ClusterID))
	if !committed {
		if err := check(ctx, tx, g); err != nil {
			return nil, err
		}
	}
	reply = &holdfast.HandBackResponse{Managers: g.Names(), Warnings: warnings(tx)}
	if s.HasSession == nil {
		reply.Missed = s.away(true)
	}
	if r.DryRun {
		return reply, nil
	}
	if !committed {
		if reply.Missed, err = s.commit(ctx, g); err != nil {
			return nil, err
		}
	}
	select {
	case <-s.FeedsEnded:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	// A caller that gives up must not leave the swarm without a leader.
	if err := s.deliver(context.WithoutCancel(ctx), g); err != nil {
		return nil, errkind.New(errkind.Refused, "%v", err).WithHint("run the same command again")
	}
	return reply, nil
}

// deliver gives the committed state to the engines, and returns once one of them leads.
func (s *Server) deliver(ctx context.Context, g engines.Group) error {
	tx := s.Store.Root()
	term, err := g.HandBack(ctx, s.RaftID, store.Clusters.Get(tx, s.ClusterID).HandBack, export(tx))
	if err != nil {
		return err
	}
	s.Logger.Info("hand-back: the engines have the state, and elect a leader")
	return g.Elect(ctx, s.RaftID, term)
}

// commit tells the workers where to go, and then ends all writes.
func (s *Server) commit(ctx context.Context, g engines.Group) (missed []string, err error) {
	if err := s.write(ctx, g, func(store.ReadTx) *api.HandBack { return &api.HandBack{} }); err != nil {
		return nil, err
	}
	s.Logger.Info("hand-back: workers are told the addresses of the manager engines")
	for end := time.Now().Add(returnTime); len(s.away(false)) > 0 && time.Now().Before(end) && ctx.Err() == nil; {
		time.Sleep(returnPoll)
	}
	time.Sleep(announceTime)
	missed = s.away(true)
	return missed, s.write(ctx, g, func(tx store.ReadTx) *api.HandBack { return g.Position(tx.Revision()) })
}

func (s *Server) write(ctx context.Context, g engines.Group, next func(store.ReadTx) *api.HandBack) error {
	asked := state.RequestFrom(ctx) // its ID would make the second write a repetition of the first
	ctx = store.WithQueued(state.WithRequest(ctx, state.Request{Caller: asked.Caller, Message: asked.Message}), nil)
	_, err := s.Store.Update(ctx, func(tx *store.Tx) error {
		now, err := engines.GroupOf(tx, s.Keys)
		if err = errors.Join(err, now.Close(), rules.NeedsManagerEngines(tx)); err != nil {
			return err
		}
		if !slices.Equal(now.Names(), g.Names()) {
			return errkind.New(errkind.Refused, "the manager engines have just changed").WithHint("try again")
		}
		c := store.Clusters.Get(tx, s.ClusterID).Copy()
		c.HandBack = next(tx)
		_, err = store.Clusters.Update(tx, c)
		return err
	})
	return err
}

// away returns the workers that have no session. Those that are down are included if the caller asks for that.
func (s *Server) away(withDown bool) (names []string) {
	for o := range store.Nodes.After(s.Store.Root(), "") {
		n, _ := o.(*api.Node)
		away := withDown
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
