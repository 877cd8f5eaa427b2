package volumes

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/api"
	"holdfast/internal/clustervolume"
	"holdfast/manager/state/store"
)

func restored(s *scene) {
	s.volume = clustervolume.AfterRestore(s.volume, slices.SortedFunc(maps.Values(s.nodes), func(a, b *api.Node) int {
		return cmp.Compare(a.ID, b.ID)
	}))
}

func TestAfterARestore(t *testing.T) {
	const long = time.Hour
	for name, c := range map[string]struct {
		scene     []change
		connected map[string]time.Duration
		want      string
		says      string // the task that waits
	}{
		"nobody has reconnected": {
			[]change{on("a", attached), user(1, "a", waits)},
			nil,
			"a attached, b attaching", "data: a, b (if they are switched off: ctl node rm --force a b)",
		},
		"one node is missing": {
			[]change{on("a", attached), user(1, "a", waits)}, map[string]time.Duration{"a": long}, "a attached, b attaching", "data: b (if",
		},
		"a container may be stopping": {
			[]change{user(1, "a", waits)}, map[string]time.Duration{"a": long, "b": time.Second}, "a unmounting, b attaching", "have stopped",
		},
		"a running task stays": {
			[]change{on("a", attached), user(1, "a")}, map[string]time.Duration{"a": long, "b": long}, "a attached, b unmounting", "",
		},
		"a shared volume waits for no other node": {
			[]change{multiNode, on("a", attached), user(1, "a", waits)},
			map[string]time.Duration{"a": long},
			"a attached, b attaching",
			"waiting for the driver",
		},
	} {
		t.Run(name, func(t *testing.T) {
			tx := newStore(t, append(c.scene, restored)...).Root()
			r := step(tx, "v", now, sightings{connectedFor: func(node string) time.Duration { return c.connected[node] }})
			if got := statuses(cmp.Or(r.volume, store.Volumes.Get(tx, "v"))); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
			if len(r.tasks) == 0 != (c.says == "") {
				t.Fatalf("the step changes %d tasks", len(r.tasks))
			}
			for _, one := range r.tasks {
				if says := one.Status.Message + one.Status.Err; !strings.Contains(says, c.says) || one.VolumeWait == 0 {
					t.Errorf("the task says %q, and waits for %v", says, one.VolumeWait)
				}
			}
		})
	}
}
