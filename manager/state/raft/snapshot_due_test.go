package raft

import "testing"

func TestSnapshotsAreSpacedByTheirSize(t *testing.T) {
	const mib = 1 << 20
	for _, c := range []struct {
		interval, entries, bytes, size uint64
		want                           bool
	}{
		{entries: 9_999},
		{entries: 10_000, want: true},
		{entries: 19_999, size: 256 * mib},
		{entries: 20_000, size: 256 * mib, want: true},
		{bytes: 63 * mib},
		{bytes: 64 * mib, size: 100 * mib, want: true},
		{bytes: 499 * mib, size: 1000 * mib},
		{bytes: 500 * mib, size: 1000 * mib, want: true},
		{interval: 1, entries: 1, size: 255 * mib, want: true},
	} {
		if got := (Settings{SnapshotInterval: c.interval}).withDefaults().isSnapshotDue(c.entries, c.bytes, c.size); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}
