package peers

import (
	"github.com/gogo/protobuf/types"

	"holdfast/api/holdfast"
	"holdfast/manager/state/store"
)

// UpkeepOf returns how old the certificate and the backups of a member are, or nil if the member has not reported that.
func (m *Member) UpkeepOf(raftID uint64) *holdfast.Upkeep {
	if raftID == m.RaftID {
		return m.upkeep()
	}
	h, _ := m.Transport.Heard(raftID)
	return h.Upkeep
}

// IssuerOf returns the key ID of the CA whose certificate the manager with a node uses, or "" if it has not reported that.
func (m *Member) IssuerOf(nodeID string) string {
	for _, p := range m.Store.Applied().Peers {
		if p.NodeID == nodeID {
			return m.UpkeepOf(p.RaftID).GetCertificateIssuer()
		}
	}
	return ""
}

func (m *Member) upkeep() *holdfast.Upkeep {
	u := m.Self.upkeep()
	u.Clock, u.CertificateIssuer, u.Disk = m.ClockState(), m.Keys.IssuerKeyID(), m.diskState()
	u.Behind = m.Node.Behind()
	u.UnlockedVersion = m.unlockedVersion.Load()
	return u
}

func (s *Self) upkeep() *holdfast.Upkeep {
	valid := s.Keys.Valid()
	u := &holdfast.Upkeep{CertificateFrom: store.Timestamp(valid.From), CertificateUntil: store.Timestamp(valid.Until)}
	if s.Backups == nil {
		return u
	}
	u.BackupEvery = types.DurationProto(s.Backups.Every)
	u.BackupError = s.Backups.Failure()
	if last := s.Backups.Last(); !last.IsZero() {
		u.LastBackup = store.Timestamp(last)
	}
	return u
}
