package orchestrator_test

import (
	"testing"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/manager/rules/copies"
)

// These tests are about slots that have to look for their data among the copies of a volume.

func TestSlotWithoutAHome(t *testing.T) {
	for name, c := range map[string]struct {
		spec       specChange
		want, says string
	}{
		"it shares the volume":    {writing("data"), "1@a", ""},
		"it reads the volume":     {reading("data"), "1@a", ""},
		"another volume":          {writing("other"), "1@b", ""},
		"it scales up":            {all(writing("data"), replicas(2)), "1@a 2@b", ""},
		"a writer is pinned away": {all(writing("data"), pinnedTo("b")), "1@b", ""},
		"a reader is pinned away": {all(reading("data"), pinnedTo("b")), "", "node a, which is excluded by the constraint"},
	} {
		t.Run(name, func(t *testing.T) {
			withVolume(t, 1, plain, func(w *world) {
				w.service("next", c.spec)
				w.wantNodes("next", c.want)
				w.wantReason("next", c.says)
			})
		})
	}
}

func TestOnlySlotDoesNotGuess(t *testing.T) {
	withVolume(t, 1, plain, func(w *world) {
		w.service("second", all(writing("data"), pinnedTo("b")))
		w.wantNodes("second", "1@b")
		w.service("backup", reading("data"))
		w.wantNodes("backup", "")
		w.wantReason("backup", "the nodes a, b each have a copy of the volume data")
		w.mustChoose(holdfast.ChooseHomeRequest{ServiceID: "backup", Node: "b"})
		w.wantNodes("backup", "1@b")

		w.removeService("web")
		w.removeService("second")
		w.node("c", func(*api.Node) {})
		w.service("web", all(writing("data"), pinnedTo("c")))
		w.wantNodes("web", "")
		w.wantReason("web", "its data is on node a")
	})
}

// neighbor has shared a copy with web, and is created again when b has a copy too.
func TestOnlySlotReturnsToItsOwnCopy(t *testing.T) {
	for name, c := range map[string]struct {
		writesOnB string
		spec      specChange
		want      string
	}{
		"a replica of web has the other copy": {"web", replicas(2), "1@a"},
		"another service has it":              {"restored", pinnedTo("b"), ""}, // that may be this database, under another name
		"its own second slot has had it":      {"neighbor", replicas(2), ""},
	} {
		t.Run(name, func(t *testing.T) {
			withVolume(t, 1, plain, func(w *world) {
				w.service("neighbor", writing("data"))
				w.wantNodes("neighbor", "1@a")
				w.service(c.writesOnB, all(writing("data"), c.spec))
				w.pass(time.Minute)
				w.removeService("neighbor")

				w.service("neighbor", writing("data"))
				w.wantNodes("neighbor", c.want)
			})
		})
	}
}

func TestAddedVolumeIsOnAnotherNode(t *testing.T) {
	withVolume(t, 1, plain, func(w *world) {
		w.service("old", all(writing("rows"), pinnedTo("b")))
		w.wantNodes("old", "1@b")
		w.removeService("old")

		w.service("web", all(writing("data"), func(s *api.ServiceSpec) {
			c := s.Task.GetContainer()
			c.Mounts = append(c.Mounts, &api.Mount{Type: api.Mount_VOLUME, Source: "rows", Target: "/rows"})
		}))
		w.pass(time.Minute)
		w.wantReason("web", "to choose one: ctl service home --accept")
		if copies.Get(w.store.Root(), "a", "rows") != nil {
			t.Error("the slot has got an empty volume")
		}

		w.mustChoose(holdfast.ChooseHomeRequest{ServiceID: "web", Node: "a"})
		w.wantNodes("web", "1@a")
		if copies.Get(w.store.Root(), "a", "rows") == nil {
			t.Error("the slot still waits")
		}
	})
}
