package recovery

import (
	"cmp"
	"errors"
	"slices"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/manager/internal/listen"
	"holdfast/manager/internal/statedir"
	"holdfast/manager/state"
	"holdfast/manager/state/raft"
	"holdfast/manager/state/raft/storage"
	"holdfast/manager/state/store"
)

// ForceNewCluster makes a stopped manager the only one of its cluster.
func ForceNewCluster(stateDir, addr string, unlockKey func() ([]byte, error), agree Agree) (kept Kept, err error) {
	if addr != "" {
		if err := listen.CheckAddress("--advertise-remote-api", addr); err != nil {
			return kept, err
		}
	}
	dir, err := statedir.OpenStopped(stateDir, unlockKey)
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
			WithHint("use the state folder of another manager, or a backup: managerd restore FILE")
	}
	kept = keeps(s, cluster)
	kept.NodeID = self.NodeID
	kept.Others = slices.DeleteFunc(slices.Clone(kept.Others), func(p holdfast.Peer) bool { return p.RaftID == self.RaftID })
	if err := agree(kept); err != nil {
		return kept, err
	}
	return kept, dir.ReplaceLog(func(next storage.Dir) error { return refound(next, s, kept, cmp.Or(addr, self.Addr), self.Hostname) })
}

// Replay returns the state at the end of a log.
func Replay(dir storage.Dir) (s *store.MemoryStore, st *storage.State, err error) {
	st, err = raft.Replay(dir, func(ident storage.Identity) (_ state.Machine, err error) {
		s, err = store.New(store.Options{ClusterID: ident.ClusterID})
		return s, err
	})
	return s, st, err
}
