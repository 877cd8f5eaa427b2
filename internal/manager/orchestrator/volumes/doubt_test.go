package volumes

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	grpcstatus "google.golang.org/grpc/status"

	"holdfast/api"
	"holdfast/internal/manager/leader"
	"holdfast/internal/manager/rules"
	"holdfast/internal/model/clustervolume"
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
			[]change{on("a", attached), user(1, "a", waits)}, map[string]time.Duration{"a": long}, "a unmounting, b attaching", "data: b (if",
		},
		"a container may be stopping": {
			[]change{user(1, "a", waits)}, map[string]time.Duration{"a": long, "b": time.Second}, "a unmounting, b attaching", "have stopped",
		},
		"a running task stays": {
			[]change{on("a", attached), user(1, "a")}, map[string]time.Duration{"a": long, "b": long}, "a attached, b unmounting", "",
		},
		"a stale mount was being cleared": {
			[]change{on("a", unmounting), user(1, "a", waits)},
			map[string]time.Duration{"a": long, "b": long},
			"a unmounting, b unmounting",
			"waiting for the driver",
		},
		"a shared volume waits for no other node": {
			[]change{multiNode, on("a", attached), user(1, "a", waits)},
			map[string]time.Duration{"a": long},
			"a unmounting, b attaching",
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

// forgetful is a driver that knows no node.
type forgetful struct{ Driver }

func (forgetful) Detach(context.Context, *api.Volume, string, map[string]string) error {
	return grpcstatus.Error(codes.NotFound, "no such node")
}

// NOT_FOUND ends only the statuses of nodes that were not known to have the volume. The others wait for a user.
func TestNotFoundIsNoDetachment(t *testing.T) {
	restoredAgain := func(s *scene) { beginRemoval(s.volume.PublishStatus[0], detaching); restored(s) }
	for name, c := range map[string]struct {
		scene []change
		want  string
	}{
		"without a restore":      {[]change{on("a", attached), aIsRemoved}, "a detaching"},
		"the node is removed":    {[]change{on("a", attached), restored, aIsRemoved}, "a detaching"},
		"the node has unmounted": {[]change{on("a", attached), restored}, "a detaching"},
		"it was being unmounted": {[]change{on("a", unmounting), restored, aIsRemoved}, "a detaching"},
		"it was being detached":  {[]change{on("a", detaching), restored}, "a detaching"},
		"restored twice":         {[]change{on("a", attached), restored, restoredAgain}, "a detaching"},
		"no node had it":         {[]change{restored, aIsRemoved}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			s := newStore(t, c.scene...)
			v := detachWith(t, s, forgetful{})
			if got := statuses(v); got != c.want {
				t.Fatalf("got %q, want %q", got, c.want)
			}
			const override = "ctl volume update --assume-detached a data"
			if why := clustervolume.Failure(v); strings.Contains(why, override) != (c.want != "") {
				t.Errorf("the volume says %q", why)
			}
			_, err := s.Update(t.Context(), func(tx *store.Tx) error { _, err := rules.AssumeDetached(tx, "v", "a"); return err })
			if left := statuses(store.Volumes.Get(s.Root(), "v")); (err == nil) != (c.want != "") || left != "" {
				t.Errorf("after the override: %q, %v", left, err)
			}
		})
	}
}

// detachWith takes a volume that no task needs as far as a driver lets it. All engines are connected, and unmount at once.
func detachWith(t *testing.T, s *store.MemoryStore, d Driver) *api.Volume {
	t.Helper()
	_, err := s.Update(t.Context(), func(tx *store.Tx) error {
		v := step(tx, "v", now, sightings{connectedFor: func(string) time.Duration { return time.Hour }}).volume
		for _, status := range v.PublishStatus {
			if status.State == unmounting {
				status.State = detaching
			}
		}
		_, err := store.Volumes.Update(tx, v)
		for _, c := range callsFor(v) {
			err = errors.Join(err, c.record(tx, c.make(t.Context(), d, tx, store.Volumes.Get(tx, "v"))))
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return store.Volumes.Get(s.Root(), "v")
}

// obliging is a driver that attaches to any node, and notes to which.
type obliging struct {
	Driver
	nodes []string
}

func (d *obliging) Attach(_ context.Context, _ *api.Volume, node string, _ map[string]string) (map[string]string, error) {
	d.nodes = append(d.nodes, node)
	return map[string]string{}, nil
}

// Tasks that come and go on other nodes must not keep a lost attachment from being repaired.
func TestEachNodeHasItsOwnPauses(t *testing.T) {
	prepares := func(t *api.Task) { t.Status.State, t.AssignedAt = api.TaskState_PREPARING, store.Timestamp(now) }
	s := newStore(t, multiNode, on("a", attached), user(1, "a", prepares), user(2, "b", waits))

	var calls []func()
	at, driver := now, &obliging{}
	c := &Controller{
		Store: s, Driver: driver, Clock: func() time.Time { return at }, Logger: slog.New(slog.DiscardHandler),
		Confirm: func(context.Context) error { return nil }, Go: func(call func()) { calls = append(calls, call) },
	}
	if _, err := s.Update(t.Context(), func(tx *store.Tx) error {
		_, err := store.Clusters.Create(tx, &api.Cluster{ID: "c", Format: store.Format, Spec: api.ClusterSpec{Controllers: true}})
		return err
	}); err != nil {
		t.Fatal(err)
	}

	for _, moment := range []struct {
		second int
		want   string
	}{{15, "csi-b"}, {19, ""}, {20, "csi-a"}, {39, ""}, {40, "csi-a"}, {79, ""}, {80, "csi-a"}} {
		at, driver.nodes = now.Add(time.Duration(moment.second)*time.Second), nil
		if _, err := c.Run(t.Context(), leader.Changes{All: true}); err != nil {
			t.Fatal(err)
		}
		for _, call := range calls {
			call()
		}
		calls = nil

		if got := strings.Join(driver.nodes, " "); got != moment.want {
			t.Errorf("after %d seconds, the volume is attached to %q, want %q", moment.second, got, moment.want)
		}
	}
}

// A task can wait for its volume for hours, for example while the volume's last node is down. That must not delay the first repair.
func TestPausesCountFromPreparing(t *testing.T) {
	const day = 24 * time.Hour
	for name, c := range map[string]struct {
		assigned, attached, clock, want time.Duration // from when the task began to prepare
	}{
		"the task has not waited":      {assigned: -time.Second, attached: -time.Second, want: minRepeatPause},
		"the task has waited for long": {assigned: -time.Hour, attached: -time.Second, want: minRepeatPause},
		"it was repeated once":         {assigned: -time.Hour, attached: time.Minute, clock: time.Minute, want: 2 * time.Minute},
		"it has prepared for long":     {assigned: -time.Hour, attached: time.Hour, clock: time.Hour, want: time.Hour + maxRepeatPause},
		"the clock was set back":       {assigned: -day, attached: -time.Second, clock: -day, want: -day + minRepeatPause},
	} {
		t.Run(name, func(t *testing.T) {
			prepares := func(t *api.Task) {
				t.Status.State, t.AssignedAt = api.TaskState_PREPARING, store.Timestamp(now.Add(c.assigned))
			}
			tx := newStore(t, on("a", attached), user(1, "a", prepares)).Root()

			r := step(tx, "v", now.Add(c.clock), sightings{attachedAt: map[string]time.Time{"a": now.Add(c.attached)}})
			if got := r.next.Sub(now); got != c.want {
				t.Errorf("the volume is attached again after %v, want %v", got, c.want)
			}
		})
	}
}
