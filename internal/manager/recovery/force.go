package recovery

import (
	"bytes"
	"cmp"
	"errors"
	"os"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/member/listen"
	"holdfast/internal/manager/member/statedir"
	"holdfast/manager/state"
	"holdfast/manager/state/raft"
	"holdfast/manager/state/raft/storage"
	"holdfast/manager/state/store"
)

// ForceNewCluster makes a stopped manager the only one of its cluster.
func ForceNewCluster(stateDir, addr string, unlockKey func() ([]byte, error), o Options, agree Agree) (kept Kept, err error) {
	if o.Trial {
		return kept, errkind.New(errkind.Invalid, "only a restore can be a trial")
	}
	if addr != "" {
		if err := listen.CheckAddress("--advertise-remote-api", addr); err != nil {
			return kept, err
		}
	}
	var given []byte
	dir, err := statedir.OpenStopped(stateDir, func() (_ []byte, err error) {
		given, err = unlockKey()
		return given, err
	})
	if err != nil {
		return kept, err
	}
	defer func() { err = errors.Join(err, dir.Close()) }()
	s, st, err := Replay(dir.Raft())
	if err != nil {
		return kept, err
	}
	cluster := store.Clusters.Get(s.Root(), st.Identity.ClusterID)
	self, member := s.Applied().Peer(st.Identity.RaftID)
	if cluster == nil || !member {
		return kept, errkind.New(errkind.Refused, "the manager in %s has not joined its cluster completely, or was removed", stateDir).
			WithHint("use another manager's state directory, or restore a backup: managerd restore FILE")
	}
	r, err := planForced(dir, s, cluster, o, self)
	if err != nil {
		return kept, err
	}
	r.Addr = cmp.Or(addr, self.Addr)
	if bytes.Equal(r.UnlockKey, given) {
		r.UnlockKey = nil
	}
	if err := agree.ask(r.Kept); err != nil {
		return r.Kept, err
	}
	if err := r.begin(); err != nil {
		return r.Kept, err
	}
	if err := dir.ReplaceLog(func(next storage.Dir) error { return r.write(next, r.Addr, self.Hostname) }); err != nil {
		return r.Kept, err
	}
	return r.Kept, dir.Reinstate()
}

// planForced is plan for a member, which also asks the manager that has displaced it.
func planForced(dir *statedir.Dir, s *store.MemoryStore, c *api.Cluster, o Options, self holdfast.Peer) (*refounding, error) {
	why, err := dir.Displaced()
	if err != nil {
		return nil, err
	}
	var more []string
	if why != nil {
		more = append(more, why.Addr)
	}
	r, err := plan(s, c, o, self.RaftID, more...)
	if err == nil {
		r.NodeID = self.NodeID
	}
	return r, err
}

// Reinstate lets a manager start again that has yielded to another incarnation. It returns why it had.
func Reinstate(stateDir string) (reason string, err error) {
	if _, err := os.Stat(stateDir); err != nil { // Open would create it
		return "", errkind.Field("--state-dir", "cannot open the state directory: %v", err)
	}
	dir, err := statedir.Open(stateDir)
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, dir.Close()) }()
	switch why, err := dir.Displaced(); {
	case err != nil: // the record is damaged, and keeps the manager from starting all the same
		reason = err.Error()
	case why == nil:
		return "", errkind.New(errkind.Refused, "the manager in %s was not displaced", stateDir).WithHint("start the manager as usual")
	default:
		reason = why.Reason
	}
	return reason, dir.Reinstate()
}

// Replay returns the state at the end of a log.
func Replay(dir storage.Dir) (s *store.MemoryStore, st *storage.State, err error) {
	st, err = raft.Replay(dir, func(ident storage.Identity) (_ state.Machine, err error) {
		s, err = store.New(store.Options{ClusterID: ident.ClusterID})
		return s, err
	})
	return s, st, err
}
