package orchestrator_test

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/api/holdfast"
	"holdfast/internal/manager/leader"
	"holdfast/internal/manager/orchestrator"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// A large service is written in shares, up and down, and a small one gets its task in between.
func TestLargeServiceStarvesNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newStore(t)
		services := &orchestrator.Services{Store: w.store, ClusterID: "c", Clock: time.Now}
		run := func(changed ...string) time.Duration {
			var c leader.Changes
			for _, id := range changed {
				c.Objects = append(c.Objects, state.Change{Kind: holdfast.Kind_KIND_SERVICE, New: store.Services.Get(w.store.Root(), id)})
			}
			again, err := services.Run(t.Context(), c)
			if err != nil {
				t.Fatal(err)
			}
			return again
		}
		large := func() uint64 { return uint64(len(w.tasks("large"))) }
		for _, step := range []struct {
			small string
			large uint64
		}{{"up", 5000}, {"down", 0}} {
			w.service("large", replicas(step.large))
			run("large")
			w.service(step.small, replicas(1))
			again := run(step.small)
			if n := len(w.tasks(step.small)); n != 1 || large() == step.large {
				t.Errorf("%s: the small service has %d tasks when the large one has %d", step.small, n, large())
			}
			for runs := 0; again > 0 && runs < 10; runs++ {
				again = run()
			}
			if large() != step.large || again > 0 {
				t.Errorf("%s: in the end there are %d tasks, and it runs again after %v", step.small, large(), again)
			}
		}
	})
}

// Only a few large services are written at a time. The others follow in their order, and small changes do not wait for them.
func TestLargeServicesTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const each = 1500
		w := newStore(t)
		services := &orchestrator.Services{Store: w.store, ClusterID: "c", Clock: time.Now}
		large := []string{"a", "b", "c", "d", "e", "f", "g", "h", "i", "j"}
		scale := func(id string, n uint64) state.Change {
			w.service(id, replicas(n))
			return state.Change{Kind: holdfast.Kind_KIND_SERVICE, New: store.Services.Get(w.store.Root(), id)}
		}
		run := func(changes ...state.Change) time.Duration {
			again, err := services.Run(t.Context(), leader.Changes{Objects: changes})
			if err != nil {
				t.Fatal(err)
			}
			begun := slices.DeleteFunc(slices.Clone(large), func(id string) bool { return len(w.tasks(id))%each == 0 })
			if len(begun) > 4 {
				t.Fatalf("the services %v are written at the same time", begun)
			}
			return again
		}
		run()
		var changes []state.Change
		for _, id := range large {
			changes = append(changes, scale(id, each))
		}
		run(changes...)
		run()
		run()
		large = slices.DeleteFunc(large, func(id string) bool { return id == "h" })
		again := run(scale("small", 1), scale("h", 2))
		if small, shrunk, last := len(w.tasks("small")), len(w.tasks("h")), len(w.tasks("j")); small != 1 || shrunk != 2 || last != 0 {
			t.Errorf("the small service has %d tasks, the one that became small %d, and the last large one %d", small, shrunk, last)
		}
		for runs := 0; again > 0 && runs < 20; runs++ {
			again = run()
		}
		for _, id := range large {
			if n := len(w.tasks(id)); n != each || again > 0 {
				t.Errorf("in the end, service %s has %d tasks, and it runs again after %v", id, n, again)
			}
		}
	})
}
