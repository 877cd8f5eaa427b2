package member

import (
	"maps"
	"path/filepath"
	"slices"
	"testing"

	"holdfast/internal/testsupport/compat"
)

// Package manager tests the rest of a follower's directory, but cannot see the roster.
func TestReleasedRoster(t *testing.T) {
	for name, want := range map[string][]string{
		"follower":        {"127.0.0.1:2377", "127.0.0.1:2378"},
		"remote-follower": {"127.0.0.1:4"}, // it is not a member itself
	} {
		for _, f := range compat.Fixtures(t, name) {
			r, err := openRoster(folder(filepath.Join(f.Unpack(t), "state", "swarm")).rosterFile())
			if err != nil {
				t.Fatal(err)
			}
			if got := slices.Sorted(maps.Values(r.members())); !slices.Equal(got, want) {
				t.Errorf("%s of release %s: members at %v, want %v", name, f.Release, got, want)
			}
		}
	}
}
