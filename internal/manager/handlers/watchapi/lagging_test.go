package watchapi_test

import (
	"fmt"
	"testing"

	"holdfast/api/holdfast"
	"holdfast/internal/manager/handlers/watchapi"
	"holdfast/manager/state/store/storetest"
)

// A watcher resumes at every possible revision on a manager that lags, and that then catches up by a snapshot. Only those below the floor
// are canceled, and each of the others gets exactly the changes after its start.
func TestResumeAtALaggingManager(t *testing.T) {
	const floor, newest = 4, 8
	for start := uint64(2); start < newest; start++ {
		bubble(t, func(t *testing.T) {
			leader, lagging := newFixture(t, watchapi.Config{}), newFixture(t, watchapi.Config{})
			catchUp := func() {
				if err := lagging.store.Restore(storetest.Save(t, leader.store.Image()).Reader()); err != nil {
					t.Fatal(err)
				}
			}
			for revision := 1; revision <= newest; revision++ {
				switch leader.put(fmt.Sprint("service s", revision)) {
				case 1:
					catchUp()
				case floor:
					leader.compact()
				}
			}
			w := lagging.watch()
			w.create(&holdfast.CreateWatcher{Start: after(start)})
			w.want(fmt.Sprintf("1@%d created", start))
			catchUp()
			if start < floor {
				w.want(fmt.Sprintf("1@%d canceled OUT_OF_RANGE: compacted: revision %[1]d is older than the oldest available revision, 4", start))
				return
			}
			for next := start + 1; next <= newest; {
				if m := w.next(); m.GetSynced() == nil {
					if got, want := format(m), fmt.Sprintf("1@%d events +s%[1]d", next); got != want {
						t.Fatalf("after %d: got %s, want %s", start, got, want)
					}
					next++
				}
			}
		})
	}
}
