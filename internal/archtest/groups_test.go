package archtest

import (
	"maps"
	"slices"
	"strings"
	"testing"
)

// A group is an entry of an internal directory, with the packages below it. A newcomer must be able to take in their names at a glance.
func TestGroups(t *testing.T) {
	const maxGroups = 15
	all := packages(t)
	for _, dir := range []string{"internal", "internal/manager", "cmd/ctl/internal"} {
		arrows := arrowsIn(dir, all)
		if len(arrows) == 0 || len(arrows) > maxGroups {
			t.Errorf("%s has %d entries, want 1 to %d; put a new package into a group", dir, len(arrows), maxGroups)
		}
		if left := tangled(arrows); len(left) > 0 {
			t.Errorf("in %s, some of the groups %q import each other", dir, left)
		}
	}
}

func TestTangled(t *testing.T) {
	for name, c := range map[string]struct {
		arrows map[string][]string
		want   []string
	}{
		"a chain": {map[string][]string{"a": {"b", "c"}, "b": {"c"}, "c": nil}, nil},
		"a cycle": {map[string][]string{"a": {"b"}, "b": {"c"}, "c": {"a", "d"}, "d": nil}, []string{"a", "b", "c"}},
	} {
		if got := tangled(c.arrows); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

// arrowsIn returns the groups of a directory, each with the others that it imports.
func arrowsIn(dir string, all []pkg) map[string][]string {
	arrows := map[string][]string{}
	for _, p := range all {
		from, ok := groupOf(dir, p.path)
		if !ok {
			continue
		}
		targets := arrows[from]
		for _, imported := range p.imports {
			if to, ok := groupOf(dir, imported); ok && to != from {
				targets = append(targets, to)
			}
		}
		arrows[from] = targets
	}
	return arrows
}

func groupOf(dir, path string) (group string, ok bool) {
	rest, ok := strings.CutPrefix(path, dir+"/")
	group, _, _ = strings.Cut(rest, "/")
	return group, ok
}

// tangled returns the groups from which the arrows lead into a cycle.
func tangled(arrows map[string][]string) []string {
	left := slices.Sorted(maps.Keys(arrows))
	for {
		i := slices.IndexFunc(left, func(from string) bool {
			return !slices.ContainsFunc(arrows[from], func(to string) bool { return slices.Contains(left, to) })
		})
		if i < 0 {
			return left
		}
		left = slices.Delete(left, i, i+1)
	}
}
