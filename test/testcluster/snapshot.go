package testcluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
)

// SnapshotIndex returns the raft index of the newest snapshot in the member's state folder, or 0.
func (m *Member) SnapshotIndex() uint64 {
	m.cluster.t.Helper()
	files, err := filepath.Glob(filepath.Join(m.StateDir, "raft", "snap", "snap-*.snap"))
	if err != nil {
		m.cluster.t.Fatal(err)
	}
	newest := uint64(0)
	for _, f := range files {
		var index, term uint64
		if _, err := fmt.Sscanf(filepath.Base(f), "snap-%16x-%16x.snap", &index, &term); err == nil {
			newest = max(newest, index)
		}
	}
	return newest
}

// LogSegments returns the paths of the member's raft log segments, oldest first.
func (m *Member) LogSegments() []string {
	m.cluster.t.Helper()
	entries, err := os.ReadDir(filepath.Join(m.StateDir, "raft", "log"))
	if err != nil {
		m.cluster.t.Fatal(err)
	}
	var names []string
	for _, e := range entries {
		if strings.HasSuffix(e.Name(), ".log") {
			names = append(names, filepath.Join(m.StateDir, "raft", "log", e.Name()))
		}
	}
	return names
}

// LogIndex returns the index of the newest entry in the leader's log on disk.
func (c *Cluster) LogIndex() uint64 {
	c.t.Helper()
	index := uint64(0)
	cl := c.Client(c.Running()...)
	Wait(c.t, "the cluster's status", func(ctx context.Context) error {
		st, err := cl.Cluster().Status(ctx, &holdfast.StatusRequest{})
		for _, m := range st.GetMembers() {
			if m.Leader {
				index = m.MatchIndex
			}
		}
		return err
	})
	return index
}

// LogIndex returns the index of the newest entry in the member's log on disk. The member must be the leader.
// It answers even if the other members do not.
func (m *Member) LogIndex(ctx context.Context) (uint64, error) {
	r, err := m.NoRetryClient().Cluster().Members(ctx, &holdfast.MembersRequest{})
	for _, p := range r.GetMembers() {
		if p.Leader && p.NodeID == m.NodeID {
			return p.MatchIndex, nil
		}
	}
	return 0, errors.Join(err, fmt.Errorf("%s is not the leader", m.Name))
}

// Snapshot makes every running member take a snapshot that includes everything written so far. Afterwards,
// the next snapshot is taken after interval more entries.
func (c *Cluster) Snapshot(interval uint64) {
	c.t.Helper()
	from := c.LogIndex()
	c.Configure(func(s *api.ClusterSpec) { s.Raft.SnapshotInterval = 1 })
	for tries := 0; c.waitSnapshots(from) != nil; tries++ {
		// Each entry triggers a snapshot, unless one is being written already.
		c.Configure(func(s *api.ClusterSpec) {
			s.Annotations.Labels = map[string]string{"snapshot": fmt.Sprint(tries)}
		})
	}
	c.Configure(func(s *api.ClusterSpec) { s.Raft.SnapshotInterval = interval })
	if noMore := interval >= 1<<20; noMore {
		c.waitLastSnapshots()
	}
}

// waitLastSnapshots waits until the snapshot files of the running members no longer change. A write of the controllers may have
// started another snapshot while the interval was 1, and a manager does not say whether one is under way.
func (c *Cluster) waitLastSnapshots() {
	c.t.Helper()
	const quiet = 500 * time.Millisecond
	var last []string
	since := time.Now()
	Wait(c.t, "the last snapshots", func(context.Context) error {
		var files []string
		for _, m := range c.Running() {
			own, err := filepath.Glob(filepath.Join(m.StateDir, "raft", "snap", "*"))
			if err != nil {
				return err
			}
			files = append(files, own...)
		}
		if !slices.Equal(files, last) {
			last, since = files, time.Now()
		}
		if time.Since(since) < quiet {
			return fmt.Errorf("the files are %q", files)
		}
		return nil
	})
}

// waitSnapshots waits a few seconds until all running members have a snapshot at the index or later.
func (c *Cluster) waitSnapshots(index uint64) error {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), Timeout/20)
	defer cancel()
	return Poll(ctx, "snapshots", func(context.Context) error {
		for _, m := range c.Running() {
			if at := m.SnapshotIndex(); at < index {
				return fmt.Errorf("%s has a snapshot at entry %d, want %d", m.Name, at, index)
			}
		}
		return nil
	})
}
