package takeover

import (
	"context"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/host/hostaddr"
	"holdfast/internal/manager/docker/managerengine"
)

const (
	// portTimeout is longer than the 5 seconds for which a swarm's leader tries to reach a joining manager.
	portTimeout = 10 * time.Second
	// notReached is a part of the leader's error after such an attempt.
	notReached = "could not connect to prospective new cluster member"
)

// checkPort fails if the swarm's leader cannot reach the port of the new manager. Only the leader can be made to connect to an address: it
// calls a joining manager back. The connection is closed at once, so the join always fails, and the swarm does not change.
//
// The check is left out unless this process itself answers at the address. Another manager there would make the join succeed.
func (a *attempt) checkPort(ctx context.Context, g managerengine.Group) error {
	dockers := g.Only((*managerengine.Engine).IsDockers)
	isHere := a.Listen != "" && hostaddr.Port(a.Listen) == hostaddr.Port(a.Addr) && hostaddr.IsOwn(hostaddr.Host(a.Addr))
	if !isHere {
		return nil
	}
	l, err := new(net.ListenConfig).Listen(ctx, "tcp", a.Addr)
	if err != nil {
		return nil //nolint:nilerr // in a dry run, a follower may have the port
	}
	var accepting sync.WaitGroup
	defer accepting.Wait()
	defer l.Close() //nolint:errcheck // it has served nothing
	var reached atomic.Bool
	accepting.Go(func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			reached.Store(true)
			conn.Close() //nolint:errcheck,gosec // nothing was written
		}
	})
	ctx, cancel := context.WithTimeout(ctx, portTimeout)
	defer cancel()
	_, err = api.NewRaftMembershipClient(dockers[0].Conn()).Join(ctx, &api.JoinRequest{Addr: a.Addr})
	if hasTried := err != nil && strings.Contains(err.Error(), notReached); !hasTried || reached.Load() {
		return nil
	}
	return errkind.New(errkind.Refused, "the swarm's leader cannot connect to %s, so nothing was changed", a.Addr).
		WithHint("open TCP port %s of this machine for all nodes, or choose another address with --listen-remote-api and "+
			"--advertise-remote-api", hostaddr.Port(a.Addr))
}
