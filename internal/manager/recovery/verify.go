package recovery

import (
	"errors"

	"holdfast/internal/manager/member/statedir"
)

// Verified describes the sound state of a stopped manager.
type Verified struct {
	ClusterID, NodeID string
	Revision          uint64
	SnapshotIndex     uint64 // 0: there is none
	First, Last       uint64 // entries of the log
	Committed         uint64
	Torn              int64 // bytes of a write that was interrupted
	Lost              int64 // bytes of synced writes that are missing at the end of the log
	Skipped           error // damage in entries that the snapshot has replaced, or nil
}

// Verify checks the identity, the log and the snapshot of a stopped manager.
func Verify(stateDir string, unlockKey func() ([]byte, error)) (found Verified, err error) {
	dir, err := statedir.OpenStopped(stateDir, unlockKey)
	if err != nil {
		return found, err
	}
	defer func() { err = errors.Join(err, dir.Close()) }()
	if err := dir.CheckIdentity(); err != nil {
		return found, err
	}
	s, st, err := Replay(dir.Raft())
	if err != nil {
		return found, err
	}
	return Verified{
		ClusterID: st.Identity.ClusterID, NodeID: st.Identity.NodeID, Revision: s.Status().Revision, SnapshotIndex: st.Snapshot.Index,
		First: st.FirstIndex, Last: st.LastIndex(), Committed: st.HardState.GetCommit(), Torn: st.Dropped, Skipped: st.Skipped,
		Lost: st.Lost,
	}, nil
}
