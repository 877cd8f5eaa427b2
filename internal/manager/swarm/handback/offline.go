package handback

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"time"

	"filippo.io/age"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/cli/display"
	"holdfast/internal/manager/auth/clusterkeys"
	"holdfast/internal/manager/docker/managerengine"
	"holdfast/internal/manager/member/identity"
	"holdfast/internal/manager/member/statedir"
	"holdfast/internal/manager/recovery"
	"holdfast/internal/manager/rules"
	"holdfast/internal/manager/swarm/takeover"
	"holdfast/internal/model/clusterstate"
	"holdfast/manager/state/store"
)

// Offline says which state is handed back while no manager runs.
type Offline struct {
	StateDir   string // of a stopped manager; it is only marked as handed back
	Backup     string // a file that is used in its place
	Identities []age.Identity
	UnlockKey  func() ([]byte, error)
	// Addr is where workers look for a manager. The default is the address of the stopped one, or of the first in the backup.
	Addr string
	// Force accepts a state that is older than the engines'.
	Force bool
	// Accept has the names of the services that may be handed back although their updates are held at the canary stage.
	Accept []string
}

// Copy describes the directory from which a manager hands a state back.
type Copy struct {
	Dir, Addr string
	UnlockKey []byte
}

// Planned is a hand-back that has changed nothing yet.
type Planned struct {
	Copy
	Plan *holdfast.HandBackResponse

	offline Offline
	state   *store.MemoryStore
	begun   bool // an earlier attempt has committed the hand-back in the copy
	// ofTakeOver is true for the backup that a takeover has saved. It is converted only now, so its versions say nothing about its age.
	ofTakeOver bool
}

func (o Offline) copyDir() string { return filepath.Clean(o.StateDir) + ".hand-back" }

// load reads the state. It prefers the copy of an earlier attempt that has committed, since the engines may have that one.
func (o Offline) load() (p Planned, err error) {
	p.offline, p.Dir = o, o.copyDir()
	if statedir.IsComplete(p.Dir) {
		if p.state, p.Addr, err = read(p.Dir, o.UnlockKey); err != nil {
			return p, err
		}
		p.begun = clusterstate.IsHandedBack(clusterOf(p.state))
		if p.begun {
			p.UnlockKey = clusterkeys.KeyInForce(clusterOf(p.state))
			return p, nil
		}
	}
	if o.Backup == "" {
		p.state, p.Addr, err = read(o.StateDir, o.UnlockKey)
	} else {
		p.state, _, err = recovery.ReadBackup(o.Backup, o.Identities)
		if err == nil && len(p.state.Applied().Peers) > 0 {
			p.Addr = p.state.Applied().Peers[0].Addr
		}
	}
	if err != nil {
		return p, err
	}
	p.ofTakeOver = o.Backup != "" && rules.Follows(p.state.Root()) != ""
	if p.ofTakeOver {
		p.Addr = "" // a follower's, at which no worker looks
		if p.state, err = takeover.FromBackup(p.state); err != nil {
			return p, err
		}
	}
	cluster := clusterOf(p.state)
	if cluster == nil {
		return p, errkind.New(errkind.Refused, "the state contains no cluster object").WithHint("use another manager's state directory")
	}
	p.Addr, p.UnlockKey = cmp.Or(o.Addr, p.Addr), clusterkeys.KeyInForce(cluster)
	return p, nil
}

// Plan checks the state against the engines, and says what would happen. It writes nothing, and serves no session.
func (o Offline) Plan(ctx context.Context) (p Planned, err error) {
	if p, err = o.load(); err != nil {
		return p, err
	}
	tx, cluster := p.state.Root(), clusterOf(p.state)
	if StateOf(cluster) == Found {
		return p, errFound()
	}
	if !p.begun {
		if err := recovery.CheckStopped(p.state, cluster); err != nil {
			return p, err
		}
	}
	g, err := visit(p.state)
	if err != nil {
		return p, err
	}
	defer func() { err = errors.Join(err, g.Close()) }()
	p.Plan = &holdfast.HandBackResponse{Managers: g.Names(), Addrs: g.Addrs(), Warnings: warnings(tx)}
	if clusterstate.IsHandedBack(cluster) {
		return p, nil
	}
	if err := check(ctx, tx, g); err != nil {
		return p, err
	}
	ahead := g.Only(func(e *managerengine.Engine) bool { return e.HasSeenMore(tx) || p.ofTakeOver && e.HasOtherObjects(tx) })
	if len(ahead) > 0 && !o.Force {
		return p, errkind.New(errkind.Refused, "this state is older than what %s has seen, so later changes would be undone",
			strings.Join(ahead.Names(), ", ")).WithHint("use another manager's state directory or a newer backup, or add --force")
	}
	p.Addr = cmp.Or(p.Addr, g[0].ManagerAddr())
	addHarmedServices(tx, p.Plan)
	p.Plan.Warnings = append(p.Plan.Warnings, undone(tx, ahead)...)
	return p, nil
}

// Begin writes the copy from which a manager hands the state back, and keeps the stopped manager from starting.
func (p Planned) Begin() error {
	if p.begun {
		return statedir.MarkStandIn(p.Dir) // a copy that 0.8.0 has left has no mark
	}
	if err := clusterstate.CheckAccepted(p.Plan, p.offline.Accept); err != nil {
		return err
	}
	if err := os.RemoveAll(p.Dir); err != nil {
		return err
	}

	// The manager on the copy must write, so it must be free to upgrade the copy. The stopped manager's directory keeps its hold.
	cluster := clusterOf(p.state).Copy()
	cluster.Spec.HoldFormat = false
	incarnation := store.NextIncarnation(time.Now(), p.state.Root().Revision())
	if err := recovery.Found(p.Dir, p.Addr, "hand-back", p.state, cluster, incarnation); err != nil {
		return err
	}
	if err := statedir.MarkStandIn(p.Dir); err != nil {
		return err
	}
	return p.offline.mark(true)
}

// Abort undoes a hand-back that was not finished, so that the stopped manager starts again. Each engine must show that it has not taken
// the state, unless Force is set.
func (o Offline) Abort(ctx context.Context) error {
	p, err := o.load()
	if err != nil {
		return err
	}
	if !p.begun && clusterstate.IsHandedBack(clusterOf(p.state)) {
		return errkind.New(errkind.Refused, "this hand-back was started while the managers were running").
			WithHint("start the managers, and run: ctl cluster hand-back --abort")
	}
	g, err := visit(p.state)
	if err != nil {
		return err
	}
	_, err = checkAbort(ctx, g, o.Force)
	if err = errors.Join(err, g.Close()); err != nil {
		return err
	}
	if err := os.RemoveAll(p.Dir); err != nil {
		return err
	}
	return o.mark(false)
}

// mark notes in the stopped manager's directory whether it is handed back. A backup says nothing about that directory.
func (o Offline) mark(handedBack bool) error {
	if o.Backup != "" {
		return nil
	}
	dir, err := statedir.Open(o.StateDir)
	if err != nil {
		return err
	}
	return errors.Join(dir.SetHandedBack(handedBack), dir.Close())
}

// CheckDirectory fails if the state in a directory was handed back while its manager was stopped.
func CheckDirectory(dir *statedir.Dir) error {
	if !dir.IsHandedBack() {
		return nil
	}
	return errkind.Field("--state-dir", "%s belongs to a cluster that was handed back to Docker", dir.Path()).
		WithHint("to take over the swarm again, use an empty state directory. If the hand-back has failed, repeat it, "+
			"or abort it to keep using Holdfast: managerd hand-back --abort --state-dir %s", display.ShellWord(dir.Path()))
}

// visit returns the manager engines of a state, which the caller closes.
func visit(s *store.MemoryStore) (managerengine.Group, error) {
	keys, err := identity.Visitor(clusterOf(s))
	if err != nil {
		return nil, err
	}
	return managerengine.GroupOf(s.Root(), keys)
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
