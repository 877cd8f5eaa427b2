// Package takeover makes a manager the leader of a running Docker swarm, whose managers become manager engines.
//
// It never joins the swarm's Raft group. It freezes the managers with a heartbeat of a later term, reads what they have committed, writes
// the converted state to a directory beside the follower's, and sends each of them a snapshot of that term. A crash before that leaves
// Docker to elect a leader again. After it, the next run finds the engines' marks and finishes.
package takeover

import (
	"cmp"
	"context"
	"errors"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"filippo.io/age"
	"google.golang.org/grpc"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/manager/auth/clusterkeys"
	"holdfast/internal/manager/docker/managerengine"
	"holdfast/internal/manager/engines/plugins"
	"holdfast/internal/manager/member/identity"
	"holdfast/internal/manager/member/listen"
	"holdfast/internal/manager/member/statedir"
	"holdfast/internal/manager/recovery"
	"holdfast/internal/manager/rules"
	"holdfast/internal/manager/swarm/follow"
	"holdfast/internal/manager/swarm/mirror"
	"holdfast/internal/model/id"
	"holdfast/internal/model/orchestration/localdata"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

const (
	// syncTimeout is how long the swarm may take to elect a leader and to hand out its state.
	syncTimeout = 2 * time.Minute
	// syncNotice is how long the command waits for that state before it says so.
	syncNotice = 10 * time.Second
)

// Plan describes a swarm, and what would change in it.
type Plan struct {
	Swarm                    string
	Managers                 []string
	Nodes, Services, Running int
	Findings                 []Finding
	// Bound has the names of the services that will wait for the nodes with their data, instead of failing over.
	Bound []string
	// Addr is the HOST:PORT at which all nodes must reach the new manager. ManagerAddrs are those of the swarm's managers.
	Addr         string
	ManagerAddrs []string
}

// Options say where the new manager is, and who agrees.
type Options struct {
	// If Addr has only a port, its host is the address from which this machine reaches the swarm's managers.
	StateDir, Addr, Hostname string
	// Listen is the address on which the new manager will listen. If it is empty, the port is not checked.
	Listen string
	// PluginEngine is the unix://PATH of the Docker Engine whose plugins the new manager calls. It may be empty.
	PluginEngine string
	// Open returns the way to the swarm. It is not called if the engines have accepted the manager in an earlier run.
	Open func() (*mirror.Source, error)
	// UnlockKey is called if the state directory is locked.
	UnlockKey func() ([]byte, error)
	// Accept has the subjects of the findings that do not count.
	Accept []string
	// Show is called with the plan, Agree after that if nothing stands in the way, and Step before each further step.
	Show  func(Plan)
	Agree func() (backupFile string, to []age.Recipient, err error)
	Step  func(text string)
}

// attempt is one run against a swarm that Docker leads.
type attempt struct {
	Options
	source    *mirror.Source
	mirror    *mirror.Copy
	members   []*api.Node
	choseHost bool // Addr had none
}

// DryRun shows the plan, and fails if the real run would refuse it. It uses no state directory.
func DryRun(ctx context.Context, o Options) error {
	return o.withCopy(ctx, nil, func(ctx context.Context, a *attempt) error {
		_, g, err := a.plan(ctx)
		return errors.Join(err, g.Close())
	})
}

// withCopy calls use with a copy of a follower's state that is up to date. followed may be nil.
func (o Options) withCopy(ctx context.Context, followed *store.MemoryStore, use func(context.Context, *attempt) error) (err error) {
	source, err := o.Open()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	ended := make(chan error)
	go func() { ended <- source.Run(ctx) }()
	defer func() {
		cancel()
		err = errors.Join(err, <-ended)
	}()
	if followed == nil {
		if followed, err = emptyFollower(source.Swarm); err != nil {
			return err
		}
	}
	return withScratchCopy(ctx, followed, func(ctx context.Context, s *store.MemoryStore) error {
		a := &attempt{Options: o, source: source, mirror: &mirror.Copy{Importer: follow.Importer{Store: s}, Swarm: rules.Follows(s.Root())}}
		if err := a.sync(ctx); err != nil {
			return err
		}
		if err := a.chooseHost(); err != nil {
			return err
		}
		return use(ctx, a)
	})
}

// chooseHost completes Addr. The default route often leads to a public network, on which the swarm's nodes do not reach each other.
func (a *attempt) chooseHost() error {
	host, port, err := net.SplitHostPort(a.Addr)
	if err != nil || host != "" {
		return err
	}
	var managers []string
	for _, n := range a.members {
		managers = append(managers, n.ManagerStatus.Addr)
	}
	if host, err = listen.HostTowards(managers...); err != nil {
		return errkind.Field("--advertise-remote-api", "is required, since this machine has no route to the swarm's managers: %v", err)
	}
	a.Addr, a.choseHost = net.JoinHostPort(host, port), true
	return nil
}

func emptyFollower(swarmID string) (*store.MemoryStore, error) {
	c := &api.Cluster{ID: id.New(), Meta: api.Meta{Version: api.Version{Index: 1}}, Format: store.Format, Follows: swarmID}
	c.Spec = rules.DefaultClusterSpec()
	return store.Seed(c.ID, 1, time.Now(), []state.Object{c}, nil)
}

func (a *attempt) sync(ctx context.Context) (err error) {
	ctx, cancel := context.WithTimeout(ctx, syncTimeout)
	defer cancel()
	if a.Step != nil { // a dry run does not need it
		slow := time.AfterFunc(syncNotice, func() {
			a.Step("Waiting up to two minutes for the swarm's state, " +
				"which can be read only while the swarm has a leader")
		})
		defer slow.Stop()
	}
	if err = a.mirror.Sync(ctx, a.source); err == nil {
		a.members, err = mirror.Members(ctx, a.source.Conn)
	}
	if errors.Is(ctx.Err(), context.Canceled) {
		return ctx.Err()
	} else if err != nil {
		return errkind.New(errkind.Refused, "cannot read the swarm's state, so nothing was changed: %v", errkind.FromStatus(err)).
			WithHint("check that the swarm has a leader: docker node ls")
	}
	return nil
}

// examine converts the copy as it is now.
func (a *attempt) examine(ctx context.Context) (converted, []Finding, error) {
	c, err := convert(a.mirror.Store, a.mirror.Swarm, a.members, a.source.NodeID, time.Now(), true)
	if err != nil {
		return c, nil, err
	}
	findings, err := examine(ctx, c, (&plugins.Dialer{Engine: strings.TrimPrefix(a.PluginEngine, "unix://")}).Dial)
	return c, findings, err
}

// plan shows what would change, and fails if something stands in the way. It returns the swarm's managers, which the caller closes.
func (a *attempt) plan(ctx context.Context) (c converted, g managerengine.Group, err error) {
	c, findings, err := a.examine(ctx)
	if err != nil {
		return c, nil, err
	}
	tx := c.Root()
	p := Plan{Swarm: c.cluster.ID, Addr: a.Addr, Findings: findings, Nodes: store.Nodes.Count(tx, ""), Services: store.Services.Count(tx, "")}
	for _, n := range a.members {
		p.Managers, p.ManagerAddrs = append(p.Managers, store.Nodes.Name(n)), append(p.ManagerAddrs, n.ManagerStatus.Addr)
	}
	slices.Sort(p.ManagerAddrs)
	slices.Sort(p.Managers)
	for o := range store.Tasks.After(tx, "") {
		if t, _ := o.(*api.Task); task.Running(t) && task.Live(t) {
			p.Running++
		}
	}
	for o := range store.Services.After(tx, "") {
		if s, _ := o.(*api.Service); localdata.HasHomes(&s.Spec) {
			p.Bound = append(p.Bound, s.Spec.Annotations.Name)
		}
	}
	slices.Sort(p.Bound)
	a.Show(p)
	if err := a.checkAccepted(findings); err != nil {
		return c, nil, err
	}
	keys, err := identity.Visitor(c.cluster)
	if err == nil {
		g, err = managerengine.GroupOf(tx, keys)
	}
	if err != nil {
		return c, nil, err
	}
	if err := g.Look(ctx); err != nil {
		return c, g, errkind.New(errkind.Refused, "all managers of the swarm must be reachable: %v", err).
			WithHint("start or demote the unreachable nodes")
	}
	if !hasQuorum(g) {
		return c, g, errMovedOn()
	}
	return c, g, a.checkPort(ctx, g)
}

// hasQuorum reports whether the engines that are Docker's may be enough to elect a leader.
func hasQuorum(g managerengine.Group) bool {
	return 2*len(g.Only((*managerengine.Engine).IsDockers)) > len(g)
}

func errMovedOn() error {
	return errkind.New(errkind.Refused, "the swarm was already taken over from another state directory, "+
		"or this state directory is out of date").
		WithHint("join the existing managers, with an empty state directory")
}

func (o Options) checkAccepted(findings []Finding) error {
	var open []string
	for _, f := range findings {
		if f.Subject == "" {
			return errkind.New(errkind.Refused, "the swarm cannot be taken over: %s", f.Text)
		}
		if !slices.Contains(o.Accept, f.Subject) && !slices.Contains(open, f.Subject) {
			open = append(open, f.Subject)
		}
	}
	if len(open) == 0 {
		return nil
	}
	return errkind.New(errkind.Refused, "the takeover would affect the objects listed above, so nothing was changed").
		WithHint("resolve the listed problems, try again when the swarm has converged, or add: --accept %s", strings.Join(open, ","))
}

// run goes as far as the engines' acceptance.
func (a *attempt) run(ctx context.Context) (err error) {
	_, g, err := a.plan(ctx)
	defer func() { err = errors.Join(err, g.Close()) }()
	if err != nil {
		return err
	}
	if err := a.saveBackup(ctx); err != nil {
		return err
	}
	if err := a.sync(ctx); err != nil { // so that little is left for the pause
		return err
	}
	a.Step("Pausing the swarm's writes")
	dockers := g.Only((*managerengine.Engine).IsDockers)
	frozen, err := dockers.Freeze(ctx, g)
	if err != nil {
		return err
	}
	defer frozen.Stop()
	if err = a.prepare(ctx, dockers, frozen.Term); err == nil {
		err = a.withPrepared(func(p prepared) error { return p.convert(ctx, g, frozen.Term) })
	}
	if err != nil {
		frozen.Thaw(ctx)
	}
	return err
}

// prepare writes the state of a frozen swarm.
func (a *attempt) prepare(ctx context.Context, dockers managerengine.Group, term uint64) error {
	ctx, cancel := context.WithTimeout(ctx, syncTimeout)
	defer cancel()
	var conns []grpc.ClientConnInterface
	for _, e := range dockers {
		conns = append(conns, e.Conn())
	}
	err := a.mirror.CatchUp(ctx, conns...)
	if err == nil {
		err = a.mirror.Verify(ctx, conns...)
	}
	if err != nil {
		return errkind.New(errkind.Refused, "cannot read the state of the paused swarm, so Docker continues to manage it: %v", err).
			WithHint("run the same command again; if that fails too, use an empty --state-dir")
	}
	a.Step("Converting the state")
	c, findings, err := a.examine(ctx)
	if err = cmp.Or(err, a.checkAccepted(findings)); err != nil {
		return err
	}
	if err := os.RemoveAll(statedir.Prepared(a.StateDir)); err != nil {
		return err
	}
	c.cluster.TakeOver.Term = term
	if a.choseHost {
		if err := listen.RememberHost(a.StateDir, a.Addr); err != nil {
			return err
		}
	}
	if key := clusterkeys.KeyInForce(c.cluster); key != nil {
		a.UnlockKey = func() ([]byte, error) { return key, nil }
	}
	return recovery.Found(statedir.Prepared(a.StateDir), a.Addr, a.Hostname, c.MemoryStore, c.cluster, c.incarnation)
}
