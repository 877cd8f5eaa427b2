package dispatcher

import (
	"cmp"
	"context"
	"strings"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/cli/display"
	"holdfast/internal/manager/server/call"
	"holdfast/internal/model/clusterstate"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state/store"
)

// managerWeight is the weight of all managers: workers spread evenly.
const managerWeight = 10

// maxDescription is the largest size of what an engine says of its machine. Most have about 2 KiB.
const maxDescription = 64 << 10

// leaderPatience is how long a new session waits for a leader to be elected. After an error, an engine waits by itself, and longer each time.
// It gives up after 5 seconds.
const leaderPatience = 4 * time.Second

// Session implements api.DispatcherServer.
func (s *Server) Session(r *api.SessionRequest, stream api.Dispatcher_SessionServer) error {
	ctx := stream.Context()
	caller := call.CallerFrom(ctx)
	var tx store.ReadTx
	deadline := time.Now().Add(leaderPatience)
	if err := untilLeader(ctx, deadline, func() (err error) {
		tx, err = s.cfg.Read(ctx)
		return err
	}); err != nil {
		return err
	}
	switch n := store.Nodes.Get(tx, caller.Name); {
	case clusterstate.IsHandedBack(s.cluster(tx)):
		return s.redirect(tx, r.SessionID, stream)
	case n == nil:
		return s.farewell(tx, caller.Name, stream)
	case n.Status.Awaited && caller.IsBehindEngine() && s.cluster(tx).HandBack == nil:
		return s.askToConnect(tx, r.SessionID, stream)
	}
	restarted, err := findRestart(tx, caller.Name, r.SessionID)
	if err != nil {
		return err
	}
	restarted.keys = keysMark(s.cluster(tx))
	own := s.begin(ctx, caller.Name, restarted)
	defer s.close(own)
	description := r.Description
	if description == nil {
		description = &api.NodeDescription{}
	}
	if n := description.Size(); n > maxDescription {
		return errkind.Field("description", "has %d bytes, at most %d are allowed", n, maxDescription).On(store.Nodes.Noun(), own.node)
	}
	if err := untilLeader(own.ctx, deadline, func() error {
		return s.reports.begins(own.ctx, &holdfast.NodeReport{
			NodeID: own.node, Description: description, Addr: caller.Addr, Period: types.DurationProto(s.period()),
		})
	}); err != nil {
		return err
	}
	if r.SessionID == "" { // the engine has just started
		s.cfg.Starts(own.ctx, caller.Addr)
		if own.ctx.Err() != nil { // its port may not be free, so it must not get the keys
			return context.Cause(own.ctx)
		}
	}
	interest := store.Interest{Kinds: store.Kinds(holdfast.Kind_KIND_CLUSTER), Values: []store.Value{
		{Kind: holdfast.Kind_KIND_NODE, Index: kinds.FieldID, Value: own.node},
		{Kind: holdfast.Kind_KIND_NODE, Index: "role", Value: display.Word(api.NodeRole_MANAGER)},
	}}
	var last *api.SessionMessage
	return s.watch(ctx, own, s.cfg.Store.Root(), interest, func(tx store.ReadTx) error {
		next, err := s.sessionMessage(tx, own)
		if hasOtherKeys := r.SessionID != "" && !strings.Contains(r.SessionID, restarted.keys); err == nil && last == nil && hasOtherKeys {
			err = leadBack(stream, next, s.cluster(tx))
		}
		if err == nil && !next.Equal(last) {
			last, err = next, stream.Send(next)
		}
		if err == nil {
			own.announced.set(tx.Revision(), next.Node)
		}
		return err
	})
}

// untilLeader calls fn, and again as long as it fails because there is no leader. It gives up at a deadline.
func untilLeader(ctx context.Context, deadline time.Time, fn func() error) error {
	const pause = 50 * time.Millisecond
	for {
		err := fn()
		if !errkind.Is(err, errkind.NoLeader) && !errkind.Is(err, errkind.UnknownOutcome) || ctx.Err() != nil || time.Now().After(deadline) {
			return err
		}
		time.Sleep(pause)
	}
}

// farewell gives a worker whose node was removed one last session, in which it has no tasks. So it removes its containers, which nobody
// could do otherwise. It gets nothing but the addresses that it has already.
func (s *Server) farewell(tx store.ReadTx, node string, stream api.Dispatcher_SessionServer) error {
	removed := errkind.New(errkind.NotFound, "node not registered").On(store.Nodes.Noun(), node)
	s.mu.Lock()
	_, again := s.gone[node]
	s.mu.Unlock()
	if again {
		return removed
	}
	own := s.begin(stream.Context(), node, &restart{})
	defer s.close(own)
	managers, err := s.managers(tx)
	if err != nil {
		return err
	}
	if err := stream.Send(&api.SessionMessage{SessionID: own.id, Managers: managers, RootCA: s.cluster(tx).RootCA.CACert}); err != nil {
		return err
	}
	select {
	case <-own.told:
	case <-own.ctx.Done():
		return removed
	}
	s.mu.Lock()
	s.gone[node] = struct{}{}
	s.mu.Unlock()
	select {
	case <-time.After(missedBeats * s.period()): // it stops its containers
	case <-own.ctx.Done():
	}
	return removed
}

// redirect sends a worker the addresses of Docker's managers after a hand-back. A worker that missed the announcement would otherwise
// try this cluster's managers for ever. No session begins, because the tasks in this store are out of date. The message repeats the
// worker's last session ID, because an engine without one is taken for an engine that has just started.
func (s *Server) redirect(tx store.ReadTx, lastID string, stream api.Dispatcher_SessionServer) error {
	managers, err := s.managers(tx)
	if err == nil {
		err = stream.Send(&api.SessionMessage{SessionID: lastID, Managers: managers})
	}
	return cmp.Or(err, clusterstate.ErrHandedBack())
}

// sessionMessage returns what a worker must know of the cluster.
func (s *Server) sessionMessage(tx store.ReadTx, own *session) (*api.SessionMessage, error) {
	n := store.Nodes.Get(tx, own.node)
	if n == nil {
		return nil, errkind.New(errkind.NotFound, "node not registered").On(store.Nodes.Noun(), own.node)
	}
	c := s.cluster(tx)
	if clusterstate.IsHandedBack(c) { // the worker goes to one of the engines
		return nil, clusterstate.ErrHandedBack()
	}
	m := &api.SessionMessage{
		SessionID: own.id, Node: outgoingNode(n, c), NetworkBootstrapKeys: c.NetworkBootstrapKeys, RootCA: c.RootCA.CACert,
	}
	managers, err := s.managers(tx)
	m.Managers = managers
	return m, err
}

// managers returns the addresses of the managers. There is always one: a worker forgets all managers that are not in the list.
func (s *Server) managers(tx store.ReadTx) (all []*api.WeightedPeer, err error) {
	nodes, err := store.Nodes.FindAll(tx, store.ByField("role", display.Word(api.NodeRole_MANAGER)))
	if err != nil {
		return nil, err
	}
	// Manager engines are listed only for a hand-back: one that was forced to lead a swarm of its own would take the workers with it.
	handsBack := s.cluster(tx).GetHandBack() != nil
	for _, n := range nodes {
		addr := n.ManagerStatus.GetAddr()
		if handsBack {
			addr = n.ManagerEngine.GetAddr()
		}
		if addr != "" {
			all = append(all, &api.WeightedPeer{Peer: &api.Peer{NodeID: n.ID, Addr: addr}, Weight: managerWeight})
		}
	}
	if len(all) == 0 {
		return nil, errkind.New(errkind.NoLeader, "this manager does not know the addresses of the managers yet")
	}
	return all, nil
}
