package incarnation

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/ca"
	"holdfast/internal/cli/display"
	"holdfast/internal/manager/member/peers"
	"holdfast/internal/manager/member/statedir"
	"holdfast/internal/wire/connection"
	"holdfast/manager/state/raft"
	"holdfast/manager/state/store"
)

const (
	meetInterval = time.Second
	meetTimeout  = time.Second
	// The addresses of earlier managers may belong to others by now, so these are asked less often after some time.
	recentRefounding = 24 * time.Hour
	formerInterval   = time.Minute
	maxShown         = 16 // standings that wait for their verdict; their senders repeat them
)

// Guard stops a manager that must yield to another incarnation. It implements holdfast.IncarnationsServer.
type Guard struct {
	holdfast.UnimplementedIncarnationsServer
	member  *peers.Member
	dir     *statedir.Dir
	started time.Time
	service *service
	loaded  atomic.Bool
	shown   chan *holdfast.SignedStanding
	settled chan struct{} // closed after the first round
	clear   atomic.Bool   // see Clear
}

// NewGuard returns the guard of a member whose raft node does not run yet.
func NewGuard(m *peers.Member, dir *statedir.Dir) *Guard {
	return &Guard{
		member: m, dir: dir, started: m.Clock(), service: &service{member: m, dir: dir},
		shown: make(chan *holdfast.SignedStanding, maxShown), settled: make(chan struct{}),
	}
}

// Clear reports whether this manager may acknowledge writes: it has looked for other incarnations, and is not about to yield to one.
func (g *Guard) Clear() bool { return g.clear.Load() }

// Settled is closed once this manager has looked for other incarnations, and goes on.
func (g *Guard) Settled() <-chan struct{} { return g.settled }

// Meet implements holdfast.IncarnationsServer.
func (g *Guard) Meet(ctx context.Context, signed *holdfast.SignedStanding) (*holdfast.SignedStanding, error) {
	if !g.loaded.Load() {
		return nil, errkind.New(errkind.NoLeader, "this manager is starting")
	}
	own := g.standing(ctx)
	if other, err := open(g.member.Cluster(), signed, g.member.Clock()); err == nil && yields(own, other) != "" {
		select {
		case g.shown <- signed:
		default:
		}
	}
	return sign(g.member.Cluster(), own)
}

// Run looks for other incarnations until ctx ends. It returns an error if this manager yields to one.
func (g *Guard) Run(ctx context.Context) error {
	if g.member.Node.WaitFor(ctx, g.member.Loaded) != nil {
		return nil //nolint:nilerr // this manager stops
	}
	g.service.load(g.started)
	g.loaded.Store(true)
	ctx, cancel := context.WithCancel(ctx)
	var recording sync.WaitGroup
	defer recording.Wait()
	defer cancel()
	recording.Go(func() { g.service.run(ctx) })
	if err := g.round(ctx, true); err != nil {
		return err
	}
	g.clear.Store(true)
	close(g.settled)
	ticker, askedFormer := time.NewTicker(meetInterval), time.Now()
	defer ticker.Stop()
	for {
		var err error
		select {
		case signed := <-g.shown:
			err = g.judge(ctx, signed)
		case now := <-ticker.C:
			recent := g.member.Clock().Sub(store.Time(g.member.Cluster().Refounding.GetAt())) < recentRefounding
			former := recent || now.Sub(askedFormer) >= formerInterval
			if former {
				askedFormer = now
			}
			err = g.round(ctx, former)
		case <-ctx.Done():
			return nil
		}
		if err != nil {
			return err
		}
	}
}

// round meets whoever is at the addresses of silent members, and perhaps at those of earlier managers.
func (g *Guard) round(ctx context.Context, former bool) error {
	addrs, members := g.member.SilentPeers(), append(g.member.Peers(), g.member.Addr())
	for _, addr := range g.member.Cluster().Refounding.GetFormerAddrs() {
		if former && !slices.Contains(members, addr) {
			addrs = append(addrs, addr)
		}
	}
	if len(addrs) == 0 {
		return nil
	}
	own, err := sign(g.member.Cluster(), g.standing(ctx))
	if err != nil {
		return err
	}
	for signed := range show(ctx, own, addrs) {
		if err := g.judge(ctx, signed); err != nil {
			return err
		}
	}
	return nil
}

// show shows a standing at addresses, and returns the answers as they come.
func show(ctx context.Context, signed *holdfast.SignedStanding, addrs []string) <-chan *holdfast.SignedStanding {
	answers := make(chan *holdfast.SignedStanding, len(addrs))
	ctx, cancel := context.WithTimeout(ctx, meetTimeout)
	var group sync.WaitGroup
	for _, addr := range addrs {
		group.Go(func() {
			answer, err := connection.Call[holdfast.SignedStanding](ctx, addr, ca.FirstContact(), holdfast.Incarnations_Meet_FullMethodName, signed)
			if err == nil {
				answers <- answer
			}
		})
	}
	go func() {
		group.Wait()
		cancel()
		close(answers)
	}()
	return answers
}

// judge returns an error if this manager yields to the one with a standing.
func (g *Guard) judge(ctx context.Context, signed *holdfast.SignedStanding) error {
	incarnation, _ := g.member.Store.Position()
	other, err := open(g.member.Cluster(), signed, g.member.Clock())
	if err != nil || other.Incarnation == incarnation || yields(g.standing(ctx), other) == "" {
		return nil //nolint:nilerr // anybody may be at that address
	}
	was := g.clear.Swap(false)
	// The other members must know of it, too. And this one may just have been off while they had a quorum.
	for answer := range show(ctx, signed, g.member.Peers()) {
		if peer, err := open(g.member.Cluster(), answer, g.member.Clock()); err == nil && peer.Incarnation == incarnation {
			if servedAt(peer.Standing, store.Time(other.RefoundedAt)) {
				g.service.adopt(statedir.Period{From: store.Time(other.RefoundedAt), Until: store.Time(other.RefoundedAt)})
			}
		}
	}
	why := statedir.Displacement{Addr: other.Addr, Reason: yields(g.standing(ctx), other)}
	if why.Reason == "" || ctx.Err() != nil {
		g.clear.Store(was && why.Reason == "")
		return nil
	}
	return errors.Join(errDisplaced(g.dir, why), g.dir.Displace(why))
}

func (g *Guard) standing(ctx context.Context) *holdfast.Standing {
	how := g.member.Cluster().Refounding
	s := &holdfast.Standing{
		ClusterID: g.member.ClusterID, RefoundedAt: how.GetAt(), Forced: how.GetForced(), Serving: g.service.check(ctx),
		Addr: g.member.Addr(), At: store.Timestamp(g.member.Clock()),
	}
	s.Incarnation, _ = g.member.Store.Position()
	for _, p := range g.service.list() {
		s.Served = append(s.Served, &holdfast.Period{From: p.From.UnixMicro(), Until: p.Until.UnixMicro()})
	}
	return s
}

// CheckDisplaced fails if the manager of a state directory has yielded to another incarnation.
func CheckDisplaced(dir *statedir.Dir) error {
	why, err := dir.Displaced()
	if err != nil || why == nil {
		return err
	}
	return errDisplaced(dir, *why)
}

func errDisplaced(dir *statedir.Dir, why statedir.Displacement) error {
	return &errkind.Error{
		Kind: errkind.Refused, Msg: fmt.Sprintf("%v: %s", raft.ErrRemoved, why.Reason), Err: raft.ErrRemoved,
		Hint: fmt.Sprintf("keep %[1]s: it may have changes that no other manager has. To join the other managers, "+
			"use a new state directory. "+
			"To continue with this state instead, stop the other managers permanently, and run: managerd reinstate --state-dir %[1]s",
			display.ShellWord(dir.Path())),
	}
}
