// Package gossip lets a manager take part in the gossip of the Docker Engines. By gossip, the engines tell each other which container
// is on which machine; without it, containers on different machines do not reach each other. An engine finds the others only through
// the addresses of the managers, so there must be a member of the gossip at each of them.
//
//	g := gossip.New(gossip.Config{…})
//	err := g.Run(ctx)
//
// A manager is in no network, and passes on what it hears. Engines know one port only, 7946. So an engine on the same machine takes the
// manager's place: it is as good for the others, but useless without the port. The manager holds the port unless the store has a ready
// engine on its machine, or the cluster is handed back. LeavePort frees it at once, before an engine starts.
package gossip

import (
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"net"
	"strconv"
	"sync"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/auth/clusterkeys"
	"holdfast/internal/manager/rules/nodecache"
	"holdfast/internal/model/clusterstate"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state/store"
)

const (
	checkPause = 5 * time.Second  // before the port is tried again
	meetPause  = 30 * time.Second // before this member looks for others again
	startTime  = time.Minute      // in which an engine must have taken the port
	maxEngines = 3                // that this member looks for at a time; they know the others
)

// Store is the part of the store that the package reads.
type Store interface {
	Root() store.ReadTx
	NewWaker() *store.Waker
}

// Config configures a Gossip. All fields are required.
type Config struct {
	Store             Store
	ClusterID, NodeID string
	// Listen is the HOST:PORT to listen on. Without HOST it is the address in Advertise, if this machine has it.
	Listen string
	// Advertise is the HOST:PORT at which this manager serves the others. They use HOST for gossip, too.
	Advertise string
	Logger    *slog.Logger
}

// Gossip is this manager's part in the gossip.
type Gossip struct {
	cfg              Config
	host, advertised string // of the addresses in Config
	nodes            nodecache.Cache

	mu      sync.Mutex
	at      address
	member  *member   // nil while another program has the port
	left    time.Time // until then the port is left to an engine that starts
	met     time.Time // when the member last looked for others
	problem string    // why there is no member, as it was logged
}

// New returns a Gossip, which needs Run. It fails if an address is not HOST:PORT.
func New(c Config) (*Gossip, error) {
	g := &Gossip{cfg: c}
	var port string
	var err error
	if g.host, port, err = net.SplitHostPort(c.Listen); err == nil {
		g.at.port, err = strconv.Atoi(port)
	}
	if err != nil {
		return nil, errkind.Field("--listen-gossip", "%q is not HOST:PORT: %v", c.Listen, err)
	}
	if g.advertised, _, err = net.SplitHostPort(c.Advertise); err != nil {
		return nil, errkind.Field("--advertise-remote-api", "%q is not HOST:PORT: %v", c.Advertise, err)
	}
	return g, nil
}

// locate finds out the addresses to listen on, and at which the others reach this member.
func (g *Gossip) locate() error {
	reach, err := net.ResolveIPAddr("ip", g.advertised)
	if err != nil {
		return err
	}
	g.at.reach, g.at.listen = reach.IP, reach.IP
	switch {
	case g.host != "":
		listen, err := net.ResolveIPAddr("ip", g.host)
		if err != nil {
			return err
		}
		g.at.listen = listen.IP
	case isOwn(reach.IP):
	case reach.IP.To4() != nil: // the address is that of a router, for example
		g.at.listen = net.IPv4zero
	default:
		g.at.listen = net.IPv6zero
	}
	return nil
}

// isOwn reports whether an address is one of this machine's.
func isOwn(ip net.IP) bool {
	if ip.IsLoopback() {
		return true
	}
	all, err := net.InterfaceAddrs()
	for _, a := range all {
		if n, ok := a.(*net.IPNet); ok && err == nil && n.IP.Equal(ip) {
			return true
		}
	}
	return false
}

// Run takes part in the gossip until ctx ends.
func (g *Gossip) Run(ctx context.Context) error {
	waker := g.cfg.Store.NewWaker()
	ticker := time.NewTicker(checkPause)
	defer ticker.Stop()
	for ctx.Err() == nil {
		tx := g.cfg.Store.Root()
		g.step(tx)
		if !waker.Sleep(store.Interest{Kinds: store.Kinds(holdfast.Kind_KIND_CLUSTER)}, tx.Revision()) {
			continue
		}
		select {
		case <-waker.C:
		case <-ticker.C:
		case <-ctx.Done():
		}
		waker.Wake()
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.leave()
}

// step does what is needed now. A problem is logged once, and tried again with the next step.
func (g *Gossip) step(tx store.ReadTx) {
	c := store.Clusters.Get(tx, g.cfg.ClusterID)
	if c == nil {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	keys := clusterkeys.GossipKeys(c)
	if len(keys) == 0 || time.Now().Before(g.left) {
		return
	}
	problem := ""
	if clusterstate.IsHandedBack(c) || g.isBesideEngine(tx) {
		problem = errors.Join(errors.New("the gossip port is reserved for the Docker Engine"), g.leave()).Error()
	} else if err := g.takePart(tx, keys); err != nil {
		problem = err.Error()
	}
	if problem != "" && problem != g.problem {
		g.cfg.Logger.Info("not taking part in overlay network gossip; if a Docker Engine on this machine uses the gossip port, "+
			"it takes part instead", "err", problem)
	}
	g.problem = problem
}

// isBesideEngine reports whether an engine on this machine is ready. It may not have taken the port yet, and tries only once.
func (g *Gossip) isBesideEngine(tx store.ReadTx) bool {
	own := map[string]bool{g.advertised: true}
	addrs, _ := net.InterfaceAddrs() // without them, the advertised address has to do
	for _, a := range addrs {
		// An engine at a loopback address is on the machine of the manager that serves it, which may be another one.
		if n, ok := a.(*net.IPNet); ok && !n.IP.IsLoopback() {
			own[n.IP.String()] = true
		}
	}
	for _, n := range g.nodes.All(tx) {
		if kinds.IsWorker(n) && n.Status.State == api.NodeStatus_READY && own[n.Status.Addr] {
			return true
		}
	}
	return false
}

// takePart takes the port, uses the present keys, and looks for other members.
func (g *Gossip) takePart(tx store.ReadTx, keys [][]byte) error {
	if g.member != nil {
		if err := g.member.use(keys); err != nil {
			return errors.Join(err, g.leave())
		}
	} else {
		err := g.locate()
		if err == nil {
			g.member, err = join(g.at, g.cfg.NodeID, keys, g.cfg.Logger)
		}
		if err != nil {
			return err
		}
		g.met = time.Time{}
		g.cfg.Logger.Info("taking part in overlay network gossip", "addr", g.member.address())
	}
	now := time.Now()
	if now.Sub(g.met) < meetPause {
		return nil
	}
	g.met = now
	seeds, err := g.missing(tx)
	g.member.meet(seeds)
	return err
}

// missing returns the addresses of managers, and of a few engines, that are not among the members.
func (g *Gossip) missing(tx store.ReadTx) ([]string, error) {
	nodes, err := store.Nodes.FindAll(tx, store.All())
	if err != nil {
		return nil, err
	}
	var seeds []string
	engines := 0
	for _, i := range rand.Perm(len(nodes)) {
		n := nodes[i]
		host := n.Status.Addr
		if n.ManagerStatus != nil {
			host, _, _ = net.SplitHostPort(n.ManagerStatus.Addr)
		}
		if host == "" || n.Status.State != api.NodeStatus_READY || g.member.knows(net.ParseIP(host)) {
			continue
		}
		if n.ManagerStatus == nil {
			engines++
			if engines > maxEngines {
				continue
			}
		}
		seeds = append(seeds, net.JoinHostPort(host, strconv.Itoa(g.at.port)))
	}
	return seeds, nil
}

// LeavePort frees the port if an engine that is about to start needs it: one whose connection comes from an address of this machine.
func (g *Gossip) LeavePort(addr string) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if ip := net.ParseIP(addr); ip == nil || !isOwn(ip) && !ip.Equal(g.at.reach) {
		return nil
	}
	g.left = time.Now().Add(startTime)
	if g.member != nil {
		g.cfg.Logger.Info("releasing the gossip port for a Docker Engine that is starting on this machine", "engine", addr)
	}
	return g.leave()
}

func (g *Gossip) leave() error {
	m := g.member
	if m == nil {
		return nil
	}
	g.member = nil
	return m.close()
}
