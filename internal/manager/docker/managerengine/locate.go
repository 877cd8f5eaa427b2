package managerengine

import (
	"context"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc/status"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/host/hostaddr"
	"holdfast/internal/manager/leader"
	"holdfast/internal/manager/rules"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// locatePause is the time between two searches for an engine.
const locatePause = 2 * time.Second

// locate looks for an engine at other addresses while it takes no feed, until ctx ends. An engine reports its address only when it joins,
// so it does not learn of a change. The engine's certificate proves where it is; a hostname would not.
func (f *Feeder) locate(ctx context.Context, r *running) {
	for {
		select {
		case <-time.After(locatePause):
		case <-ctx.Done():
			return
		}
		// Only the manager on the engine's own machine can use a loopback address.
		isUnusable := hostaddr.IsLoopback(hostaddr.Host(r.Addr)) && !f.isOnOneMachine()
		if r.takes.Load() && !isUnusable {
			continue
		}
		// The stored address is tried last, because an engine that has just started answers at all addresses of its machine.
		if found := f.search(ctx, r); found != "" && (isUnusable || !f.answersAt(ctx, r.NodeID, r.Addr)) {
			f.move(ctx, r, found)
		}
	}
}

// isOnOneMachine reports whether all managers have loopback addresses.
func (f *Feeder) isOnOneMachine() bool {
	return !slices.ContainsFunc(f.Store.Applied().Peers, func(p holdfast.Peer) bool { return !hostaddr.IsLoopback(hostaddr.Host(p.Addr)) })
}

// search returns another address at which an engine answers, or "".
func (f *Feeder) search(ctx context.Context, r *running) string {
	addrs := f.candidates(r)
	answers := make([]bool, len(addrs))
	var group sync.WaitGroup
	for i, addr := range addrs {
		group.Go(func() { answers[i] = f.answersAt(ctx, r.NodeID, addr) })
	}
	group.Wait()
	if i := slices.Index(answers, true); i >= 0 {
		return addrs[i]
	}
	return ""
}

// candidates returns the engine's port on the machines of the managers, and on the host that its last message came from.
func (f *Feeder) candidates(r *running) (addrs []string) {
	var hosts []string
	skipped := []string{r.Addr}
	for _, p := range f.Store.Applied().Peers {
		hosts, skipped = append(hosts, hostaddr.Host(p.Addr)), append(skipped, p.Addr)
	}
	if from := r.heardFrom.Load(); from != nil {
		hosts = append(hosts, *from)
	}
	for _, host := range hosts {
		addr := net.JoinHostPort(host, hostaddr.Port(r.Addr))
		isUsable := host != "" && (!hostaddr.IsLoopback(host) || f.isOnOneMachine())
		if isUsable && !slices.Contains(skipped, addr) && !slices.Contains(addrs, addr) {
			addrs = append(addrs, addr)
		}
	}
	return addrs
}

// answersAt reports whether the engine of a node, and no other, answers at an address.
func (f *Feeder) answersAt(ctx context.Context, nodeID, addr string) bool {
	return f.probe(ctx, nodeID, addr) == nil
}

// probe returns why the engine of a node does not answer at an address, or nil if it does.
func (f *Feeder) probe(ctx context.Context, nodeID, addr string) error {
	l, err := f.connect(nodeID, addr)
	if err != nil {
		return err
	}
	defer l.Close() //nolint:errcheck // nothing was sent
	_, err = l.cluster(ctx)
	return err
}

// checkAddress returns a warning if a manager engine does not answer at its stored address. That is no error, since it may be down.
func (f *Feeder) checkAddress(ctx context.Context, n *api.Node) (warnings []string) {
	addr := n.GetManagerEngine().GetAddr()
	err := f.probe(ctx, n.GetID(), addr)
	if err == nil {
		return nil
	}
	return []string{fmt.Sprintf("the address was stored, but the engine of %s does not answer at %s: %s; "+
		"check the address and the firewall, and that Docker is running and unlocked", store.Nodes.Name(n), addr, status.Convert(err).Message())}
}

// move stores the new address of an engine. Run then starts a feed to that address.
func (f *Feeder) move(ctx context.Context, r *running, addr string) {
	log := f.Logger.With("node", r.NodeID, "addr", addr, "before", r.Addr)
	log.Info("found a manager engine at a new address")
	ctx = state.WithRequest(ctx, state.Request{Caller: leader.Caller, Message: "the manager engine answers at a new address"})
	_, err := f.Store.Update(ctx, func(tx *store.Tx) error {
		if now, _ := targetOf(store.Nodes.Get(tx, r.NodeID)); now != r.target { // somebody has changed the node meanwhile
			return nil
		}
		_, err := rules.MoveEngine(tx, r.NodeID, addr)
		return err
	})
	if err != nil && ctx.Err() == nil {
		log.Warn("cannot store the new address of a manager engine", "err", err)
	}
}
