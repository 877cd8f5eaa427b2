package mirror

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/manager/follow"
	"holdfast/manager/follow/member"
	"holdfast/manager/internal/member/peers"
)

// Follower copies the swarm's objects into a manager's store.
type Follower struct {
	// Store is what the services write to.
	Store *follow.Store

	manager     *peers.Member
	cfg         member.Config
	join, token string
	swarm       atomic.Pointer[Source] // nil while this manager does not follow
	hasState    chan struct{}
}

// NewFollower returns a follower. It gets a certificate through a manager of the swarm with a token, unless join is empty. It completes
// cfg.
func NewFollower(m *peers.Member, cfg member.Config, join, token string) *Follower {
	f := &Follower{manager: m, cfg: cfg, join: join, token: token, hasState: make(chan struct{})}
	f.Store = &follow.Store{MemoryStore: m.Store, ClusterID: m.ClusterID, Leader: f.leader}
	f.cfg.Store, f.cfg.Logger = f.Store.Importer(), m.Logger
	return f
}

// HasState returns a channel that is closed once the store has a state of the swarm, or will get none.
func (f *Follower) HasState() <-chan struct{} { return f.hasState }

// Run follows the swarm until ctx ends. After this manager has left the swarm, its history stays, and can still be read.
func (f *Follower) Run(ctx context.Context) error {
	m, cfg := f.manager, f.cfg
	ready := sync.OnceFunc(func() { close(f.hasState) })
	if m.Node.WaitFor(ctx, func() bool { return m.Cluster().GetFollows() != "" && m.Node.Leading() }) != nil {
		return nil
	}
	if f.Store.Followed() > 0 { // the history is of use also while the swarm does not answer
		ready()
	}
	cfg.Swarm = m.Cluster().GetFollows()
	if f.join != "" {
		// With a certificate from earlier, it does not matter whether that manager answers.
		if _, err := member.Observe(cfg); err != nil {
			if _, err := member.Enroll(ctx, cfg.Dir, f.join, f.token); err != nil {
				return err
			}
		}
	}
	if _, err := os.Stat(cfg.Dir); errors.Is(err, fs.ErrNotExist) {
		m.Logger.Warn("this follower has left the swarm, and serves only the recorded history")
		ready()
		return nil
	}
	if err := member.Resign(ctx, cfg); err != nil {
		return err
	}
	swarm, err := Open(cfg.Dir, m.Logger)
	if err != nil {
		return err
	}
	f.swarm.Store(swarm)
	defer f.swarm.Store(nil)
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return swarm.Run(ctx) })
	(&Copy{Importer: f.Store.Importer(), Swarm: cfg.Swarm}).Follow(ctx, swarm, m.Logger, ready)
	err = group.Wait()
	if errors.Is(err, member.ErrRemoved) {
		m.Logger.Warn("this follower no longer follows the swarm, but still serves the recorded history", "err", err)
		ready()
		return os.RemoveAll(cfg.Dir)
	}
	return err
}

// Status describes the swarm, or returns nil while the state is loaded.
func (f *Follower) Status() *holdfast.Following {
	id := f.manager.Cluster().GetFollows()
	if id == "" {
		return nil
	}
	status := &holdfast.Following{Swarm: id, Index: f.Store.Followed()}
	if swarm := f.swarm.Load(); swarm != nil {
		status.Member, status.Leader = true, swarm.Leader(context.Background())
	}
	return status
}

func (f *Follower) leader(context.Context) (grpc.ClientConnInterface, error) {
	if swarm := f.swarm.Load(); swarm != nil {
		return swarm.Conn, nil
	}
	return nil, errkind.New(errkind.Refused, "this follower is not currently following the swarm").WithHint("check the follower's log")
}
