package member

import (
	"maps"
	"path/filepath"
	"slices"
	"testing"

	"holdfast/internal/compat"
)

// Package manager tests the rest of a follower's directory, but cannot see the roster.
func TestReleasedRoster(t *testing.T) {
	for _, f := range compat.Fixtures(t, "follower") {
		r, err := openRoster(folder(filepath.Join(f.Unpack(t), "state", "swarm")).rosterFile())
		if err != nil {
			t.Fatal(err)
		}
		want := []string{"127.0.0.1:2377", "127.0.0.1:2378"}
		if got := slices.Sorted(maps.Values(r.members())); !slices.Equal(got, want) {
			t.Errorf("release %s: members at %v, want %v", f.Release, got, want)
		}
	}
}
