package takeover

import (
	"context"
	"errors"
	"strings"
	"sync"
	"time"

	"holdfast/errkind"
	"holdfast/internal/ca"
	"holdfast/internal/manager/auth/clusterkeys"
	"holdfast/internal/manager/docker/managerengine"
	"holdfast/internal/manager/member/statedir"
	"holdfast/internal/manager/recovery"
	"holdfast/internal/manager/rules"
	"holdfast/internal/manager/swarm/follow/member"
	"holdfast/internal/model/clusterstate"
	"holdfast/manager/state/store"
)

// Run takes the swarm over, or finishes that. Afterwards the state directory is an ordinary manager's. It returns the key that unlocks
// that, if it has needed one.
func Run(ctx context.Context, o Options) (unlockKey []byte, err error) {
	dir, err := statedir.Open(o.StateDir)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, dir.Close()) }()
	o.UnlockKey = sync.OnceValues(o.UnlockKey)
	accepted := false
	if statedir.IsComplete(statedir.Prepared(o.StateDir)) {
		if err := o.withPrepared(func(p prepared) (err error) {
			unlockKey = p.unlockKey
			accepted, err = p.resume(ctx)
			return err
		}); err != nil {
			return nil, err
		}
	}
	if !accepted {
		followed, err := history(dir, o.UnlockKey)
		if err != nil {
			return nil, err
		}
		err = o.withCopy(ctx, followed, func(ctx context.Context, a *attempt) error {
			err := a.run(ctx)
			accepted = err == nil
			unlockKey = clusterkeys.KeyInForce(&store.Swarms.Get(a.mirror.Store.Root(), a.mirror.Swarm).Cluster)
			return err
		})
		// A takeover from another machine reads the swarm as one of its nodes. The converted engines no longer know that node.
		if expected := accepted && errors.Is(err, member.ErrRemoved); err != nil && !expected {
			return nil, err
		}
	}
	o.Step("Starting as the manager")
	return unlockKey, dir.Adopt()
}

// history returns the state of the follower that has used a directory, or nil if there was none.
func history(dir *statedir.Dir, unlockKey func() ([]byte, error)) (s *store.MemoryStore, err error) {
	if hasLog, err := dir.HasLog(true); err != nil || !hasLog {
		return s, err
	}
	if err := dir.Unlock(unlockKey); err != nil {
		return nil, err
	}
	s, _, err = recovery.Replay(dir.Raft())
	if err != nil || rules.Follows(s.Root()) != "" {
		return s, err
	}
	what := "is not a follower's state directory"
	if dir.IsHandedBack() || clusterstate.IsHandedBack(store.Clusters.Get(s.Root(), dir.ClusterID())) {
		what = "belongs to a cluster that was handed back to Docker"
	}
	return nil, errkind.Field("--state-dir", "%s %s", dir.Path(), what).WithHint("use an empty state directory")
}

// prepared is the state with which the manager goes on once the engines accept it.
type prepared struct {
	*store.MemoryStore
	clusterID   string
	incarnation uint64
	keys        *ca.Keychain
	unlockKey   []byte
	step        func(string)
}

// withPrepared reads the prepared state back from the disk, so that no engine gets one that the manager could not start with.
func (o Options) withPrepared(use func(prepared) error) (err error) {
	dir, err := statedir.OpenStopped(statedir.Prepared(o.StateDir), o.UnlockKey)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, dir.Close()) }()
	p := prepared{clusterID: dir.ClusterID(), keys: ca.NewKeychain(time.Now), step: o.Step}
	if p.MemoryStore, _, err = recovery.Replay(dir.Raft()); err != nil {
		return err
	}
	p.incarnation, _ = p.Position()
	p.unlockKey = clusterkeys.KeyInForce(store.Clusters.Get(p.Root(), p.clusterID))
	b, err := dir.Certificate()
	if err == nil {
		err = p.keys.Replace(b)
	}
	if err != nil {
		return err
	}
	return use(p)
}

// resume finishes an attempt after which Docker can elect no leader. If it can, it may have gone on, and resume returns false.
func (p prepared) resume(ctx context.Context) (accepted bool, err error) {
	g, err := managerengine.GroupOf(p.Root(), p.keys)
	if err != nil {
		return false, err
	}
	defer func() { err = errors.Join(err, g.Close()) }()
	unreachable := g.Look(ctx)
	ours := g.Only(func(e *managerengine.Engine) bool { return e.Accepted(p.incarnation) })
	switch {
	case len(g.Only(func(e *managerengine.Engine) bool { return e.MovedOn(p.incarnation) })) > 0:
		return false, errMovedOn()
	case !hasQuorum(g) && len(ours) == 0:
		return false, errMovedOn()
	case !hasQuorum(g):
		p.nameRest(g)
		return true, nil
	case unreachable != nil: // the next attempt would need them, too
		return false, errkind.New(errkind.Refused, "cannot determine how far the previous takeover attempt progressed: %v", unreachable).
			WithHint("try again")
	}
	return false, nil
}

// convert sends the first snapshots, with the term of the freeze: an engine that has voted since then refuses it.
func (p prepared) convert(ctx context.Context, g managerengine.Group, term uint64) error {
	p.step("Converting the swarm's managers to manager engines")
	err := g.Convert(ctx, p.MemoryStore, p.clusterID, term)
	if hasQuorum(g) {
		return errors.Join(errkind.New(errkind.Refused, "too few of the swarm's managers have accepted the takeover").
			WithHint("run the same command again"), err)
	}
	p.nameRest(g)
	return nil
}

// nameRest names the engines that have not accepted. They are too few to write anything, and the manager's feeds convert them.
func (p prepared) nameRest(g managerengine.Group) {
	if left := g.Only(func(e *managerengine.Engine) bool { return !e.Accepted(p.incarnation) }); len(left) > 0 {
		p.step("These managers will be converted when they are reachable: " + strings.Join(left.Names(), ", "))
	}
}
