package handback

import (
	"cmp"
	"context"
	"errors"
	"os"
	"strings"
	"time"

	"filippo.io/age"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/manager/internal/identity"
	"holdfast/manager/internal/recovery"
	"holdfast/manager/internal/statedir"
	"holdfast/manager/internal/swarm/engines"
	"holdfast/manager/rules"
	"holdfast/manager/state/store"
)

// Offline says which state is handed back while no manager runs.
type Offline struct {
	StateDir   string // of a stopped manager; it is not changed
	Backup     string // a file that is used in its place
	Identities []age.Identity
	UnlockKey  func() ([]byte, error)
	// Addr is where workers look for a manager. The default is the address of the stopped one, or of the first in the backup.
	Addr string
	// Force accepts a state that is older than the engines'.
	Force bool
}

// Copy describes the directory from which a manager hands a state back.
type Copy struct {
	Dir, Addr string
	UnlockKey []byte
}

// Prepare writes a copy of the state, unless an earlier attempt has left one that has begun to hand it back.
func (o Offline) Prepare(ctx context.Context) (c Copy, err error) {
	c.Dir = o.StateDir + ".hand-back"
	var s *store.MemoryStore
	if statedir.IsComplete(c.Dir) {
		if s, c.Addr, err = read(c.Dir, o.UnlockKey); err != nil {
			return c, err
		}
		if cluster := clusterOf(s); store.HandedBack(cluster) {
			c.UnlockKey = rules.KeyInForce(cluster)
			return c, nil
		}
	}
	if o.Backup == "" {
		s, c.Addr, err = read(o.StateDir, o.UnlockKey)
	} else if s, _, err = recovery.ReadBackup(o.Backup, o.Identities); err == nil && len(s.Applied().Peers) > 0 {
		c.Addr = s.Applied().Peers[0].Addr
	}
	if err != nil {
		return c, err
	}
	cluster := clusterOf(s)
	if cluster == nil {
		return c, errkind.New(errkind.Refused, "the state has no cluster object").WithHint("use that of another manager")
	}
	c.Addr, c.UnlockKey = cmp.Or(o.Addr, c.Addr), rules.KeyInForce(cluster)
	if err := cmp.Or(recovery.CheckStopped(s, cluster), o.checkAge(ctx, s.Root(), cluster), os.RemoveAll(c.Dir)); err != nil {
		return c, err
	}
	return c, recovery.Found(c.Dir, c.Addr, "hand-back", s, cluster, store.NextIncarnation(time.Now(), s.Root().Revision()))
}

func clusterOf(s *store.MemoryStore) *api.Cluster {
	for o := range store.Clusters.After(s.Root(), "") {
		c, _ := o.(*api.Cluster)
		return c
	}
	return nil
}

// read returns the state of a stopped manager, and its address.
func read(path string, unlockKey func() ([]byte, error)) (_ *store.MemoryStore, addr string, err error) {
	dir, err := statedir.OpenStopped(path, unlockKey)
	if err != nil {
		return nil, "", err
	}
	s, st, err := recovery.Replay(dir.Raft())
	if err = errors.Join(err, dir.Close()); err != nil {
		return nil, "", err
	}
	self, _ := s.Applied().Peer(st.Identity.RaftID)
	return s, self.Addr, nil
}

// checkAge fails if an engine was fed something that the state does not have.
func (o Offline) checkAge(ctx context.Context, tx store.ReadTx, c *api.Cluster) (err error) {
	if store.HandedBack(c) {
		return nil
	}
	keys, err := identity.Visitor(c)
	if err != nil {
		return err
	}
	g, err := engines.GroupOf(tx, keys)
	if err != nil {
		return err
	}
	if err := errors.Join(check(ctx, tx, g), g.Close()); err != nil {
		return err
	}
	if ahead := g.Only(func(e *engines.Engine) bool { return e.Newest > tx.Revision() }); len(ahead) > 0 && !o.Force {
		return errkind.New(errkind.Refused, "this state is older than what %s has seen, so later changes would be undone",
			strings.Join(ahead.Names(), ", ")).WithHint("use the directory of another manager or a newer backup, or add --force")
	}
	return nil
}
