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
	"holdfast/internal/manager/member/peers"
	"holdfast/internal/manager/swarm/follow"
	"holdfast/internal/manager/swarm/follow/member"
	"holdfast/internal/manager/upgrade"
)

// Follower copies the swarm's objects into a manager's store.
type Follower struct {
	// Store is what the services write to.
	Store *follow.Store

	manager  *peers.Member
	dir      string                 // says how to reach the swarm
	swarm    atomic.Pointer[Source] // nil while this manager does not follow
	hasState chan struct{}
}

// NewFollower returns a follower of the swarm that a directory describes.
func NewFollower(m *peers.Member, dir string) *Follower {
	f := &Follower{manager: m, dir: dir, hasState: make(chan struct{})}
	f.Store = &follow.Store{MemoryStore: m.Store, ClusterID: m.ClusterID, Leader: f.leader}
	return f
}

// HasState returns a channel that is closed once the store has a state of the swarm, or will get none.
func (f *Follower) HasState() <-chan struct{} { return f.hasState }

// Run follows the swarm until ctx ends. After this manager has left the swarm, its history stays, and can still be read.
func (f *Follower) Run(ctx context.Context) error {
	m := f.manager
	ready := sync.OnceFunc(func() { close(f.hasState) })
	if m.Node.WaitFor(ctx, func() bool { return m.Cluster().GetFollows() != "" && m.Node.Leading() }) != nil {
		return nil
	}
	if f.Store.Followed() > 0 { // the history is of use also while the swarm does not answer
		ready()
	}
	if m.Node.WaitForCluster(ctx, func() bool { return !upgrade.IsAwaited(m.Cluster()) }) != nil { // the store would refuse the imports
		return nil
	}
	if _, err := os.Stat(f.dir); errors.Is(err, fs.ErrNotExist) {
		m.Logger.Warn("this follower has left the swarm, and serves only the recorded history")
		ready()
		return nil
	}
	swarm, err := Open(f.dir, m.Logger)
	if err != nil {
		return err
	}
	f.swarm.Store(swarm)
	defer f.swarm.Store(nil)
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return swarm.Run(ctx) })
	(&Copy{Importer: f.Store.Importer(), Swarm: m.Cluster().GetFollows()}).Follow(ctx, swarm, m.Logger, ready)
	err = group.Wait()
	if errors.Is(err, member.ErrRemoved) {
		m.Logger.Warn("this follower no longer follows the swarm, but still serves the recorded history", "err", err)
		ready()
		return os.RemoveAll(f.dir)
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
