package manager

import (
	"context"
	"time"
)

// repairInterval is the time between two checks of the small files in the state directory. The raft node checks its own files.
const repairInterval = time.Second

// repairFiles writes those small files again that the next start needs, if they are missing or damaged, until ctx ends.
func (m *Manager) repairFiles(ctx context.Context) error {
	ticker := time.NewTicker(repairInterval)
	defer ticker.Stop()
	for failed := false; ; {
		select {
		case <-ctx.Done():
			return nil
		case <-ticker.C:
		}
		repaired, err := m.dir.Repair(m.member.NodeID)
		if len(repaired) > 0 {
			m.cfg.Logger.Error("files of the state directory were missing or damaged, and have been written again; check the disk",
				"files", repaired)
		}
		if err != nil && !failed {
			m.cfg.Logger.Error("cannot repair the state directory; this manager may be unable to start again, so save a backup", "err", err)
		}
		failed = err != nil
	}
}
