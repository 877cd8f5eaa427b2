package watchapi_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/manager/handlers/watchapi"
	"holdfast/manager/state/store"
)

// changeManyLabeled changes several objects, so that some revisions are indexed and others are scanned.
func changeManyLabeled(r *rand.Rand, tx *store.Tx) error {
	for _, n := range r.Perm(30)[:1+r.IntN(29)] {
		if err := changeLabeledObject(r, tx, fmt.Sprint([]string{"widget-", "gadget-", "service-"}[n%3], n)); err != nil {
			return err
		}
	}
	return nil
}

// A watcher gets the same events from large revisions as a scan finds, whether it follows them or catches up with them.
func TestLargeRevisionsHideNothing(t *testing.T) {
	events := 0
	for seed := range uint64(20) {
		r := rand.New(rand.NewPCG(seed, 0))
		bubble(t, func(t *testing.T) {
			f := newFixture(t, watchapi.Config{})
			start := f.store.Root().Revision()
			streams := map[*watching]*holdfastCreate{}
			for range 16 {
				kinds := []holdfast.Kind{holdfast.Kind_KIND_SERVICE, holdfast.Kind_KIND_RESOURCE}
				kinds = pick(r, kinds, kinds[:1], kinds[1:])
				create := &holdfastCreate{
					WatcherID: 1, Kinds: kinds, Selector: randomSelector(r, kinds[0]), Start: &holdfast.CreateWatcher_After{After: start},
				}
				w := f.watch()
				w.create(create)
				streams[w] = create

				synctest.Wait()
				f.update(func(tx *store.Tx) error { return changeManyLabeled(r, tx) })
			}
			synctest.Wait()

			events += f.compareWithScan(seed, streams, start)
		})
	}
	if events < 1000 {
		t.Errorf("the watchers got only %d events", events)
	}
}

// BenchmarkBurst measures how long an event takes when each stream waits for one prefix, and large transactions change them all. The time
// for each event should not grow with the number of streams.
func BenchmarkBurst(b *testing.B) {
	const transactionSize = 250
	for _, count := range []int{250, 1000} {
		b.Run(fmt.Sprint("streams=", count), func(b *testing.B) {
			f := newFixture(b, watchapi.Config{Interval: time.Hour})
			streams := openMany(b, f, count, 1, func(n int) *holdfast.CreateWatcher {
				return &holdfast.CreateWatcher{
					Kinds: []holdfast.Kind{holdfast.Kind_KIND_RESOURCE}, Selector: holdfast.Selector{NamePrefixes: []string{fmt.Sprint(n, "/")}},
				}
			})

			for round := 0; b.Loop(); round++ {
				for first := 0; first < count; first += transactionSize {
					f.update(func(tx *store.Tx) (err error) {
						for n := first; n < first+transactionSize && err == nil; n++ {
							_, err = store.Resources.Create(tx, &api.Resource{Kind: "widget", Annotations: api.Annotations{Name: fmt.Sprint(n, "/", round)}})
						}
						return err
					})
				}
				for _, w := range streams {
					w.next()
				}
			}
			b.ReportMetric(float64(b.Elapsed())/float64(b.N*count), "ns/event")
		})
	}
}
