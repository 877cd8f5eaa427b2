package recovery

import (
	"strings"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/manager/auth/clusterkeys"
	"holdfast/internal/manager/member/statedir"
	"holdfast/internal/model/id"
	"holdfast/manager/state/store"
)

// Found writes the directory of a manager that goes on alone from a state, in an incarnation from store.NextIncarnation. It asks no other
// manager. With autolock, the data keys are locked before they are used.
func Found(stateDir, addr, hostname string, s *store.MemoryStore, c *api.Cluster, incarnation uint64) error {
	r := &refounding{store: s, cluster: c, incarnation: incarnation}
	r.ClusterID, r.NodeID = c.ID, id.New()
	return statedir.Create(stateDir, statedir.Restore, func(dir *statedir.Dir) error {
		if _, err := furnish(dir, c, r.NodeID); err != nil {
			return err
		}
		if _, err := dir.Vault.Seal(statedir.Lock{Key: clusterkeys.KeyInForce(c)}, nil); err != nil {
			return err
		}
		return r.write(dir.Raft(), addr, hostname)
	})
}

// CheckStopped fails if managers that a state names have a quorum.
func CheckStopped(s *store.MemoryStore, c *api.Cluster) error {
	var addrs []string
	for _, p := range s.Applied().Peers {
		addrs = append(addrs, p.Addr)
	}
	if serving, _ := survey(c.ID, addrs); len(serving) > 0 {
		return errkind.New(errkind.Refused, "the cluster's managers are still running at %s", strings.Join(serving, ", ")).
			WithHint("while the managers are running, use: ctl cluster hand-back")
	}
	return nil
}
