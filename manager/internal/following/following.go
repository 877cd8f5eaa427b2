// Package following runs a manager whose cluster follows a Docker swarm.
package following

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"sync/atomic"

	"google.golang.org/grpc"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/manager/follow"
	"holdfast/manager/follow/member"
	"holdfast/manager/internal/peers"
)

// Follower is a manager's membership in the swarm.
type Follower struct {
	// Store is what the services write to.
	Store *follow.Store

	manager     *peers.Member
	cfg         member.Config
	join, token string
	swarm       atomic.Pointer[member.Member] // nil while this manager is not in the swarm
}

// New returns a follower. It joins through a manager of the swarm with a token, unless join is empty. New completes cfg.
func New(m *peers.Member, cfg member.Config, join, token string) *Follower {
	f := &Follower{manager: m, cfg: cfg, join: join, token: token}
	f.Store = &follow.Store{MemoryStore: m.Store, ClusterID: m.ClusterID, Leader: f.leader}
	f.cfg.Store, f.cfg.Logger = f.Store.Importer(), m.Logger
	return f
}

// Run takes part in the swarm until ctx ends. After this manager has left the swarm, its history stays, and can still be read.
func (f *Follower) Run(ctx context.Context) error {
	m, cfg := f.manager, f.cfg
	if m.Node.WaitFor(ctx, func() bool { return m.Cluster().GetFollows() != "" && m.Node.Leading() }) != nil {
		return nil
	}
	if cfg.Swarm = m.Cluster().GetFollows(); f.join != "" {
		if err := member.Join(ctx, cfg, f.join, f.token); err != nil {
			return err
		}
	}
	if _, err := os.Stat(cfg.Dir); errors.Is(err, fs.ErrNotExist) {
		m.Logger.Warn("has left the swarm, and only serves its history")
		return nil
	}
	swarm, err := member.Open(cfg)
	if err != nil {
		return err
	}
	f.swarm.Store(swarm)
	defer f.swarm.Store(nil)
	if err = swarm.Run(ctx); errors.Is(err, member.ErrRemoved) {
		m.Logger.Warn("no longer follows the swarm, but still serves its history", "err", err)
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
		status.Member = true
		status.Leader, _ = swarm.Leader()
	}
	return status
}

func (f *Follower) leader(context.Context) (grpc.ClientConnInterface, error) {
	if swarm := f.swarm.Load(); swarm != nil {
		return swarm.Control(), nil
	}
	return nil, errkind.New(errkind.Refused, "this manager is not a member of the swarm now").WithHint("look at its log")
}
