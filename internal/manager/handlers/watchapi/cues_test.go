package watchapi_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/manager/handlers/watchapi"
	"holdfast/internal/manager/server/query"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

func pick[T any](r *rand.Rand, of ...T) T { return of[r.IntN(len(of))] }

// some returns up to two of some texts.
func some(r *rand.Rand, of ...string) (all []string) {
	for range r.IntN(3) {
		all = append(all, pick(r, of...))
	}
	return all
}

func randomLabels(r *rand.Rand, values ...string) map[string]string {
	labels := map[string]string{}
	for _, key := range some(r, "tier", "env") {
		labels[key] = pick(r, values...)
	}
	return labels
}

func randomSelector(r *rand.Rand, kind holdfast.Kind) holdfast.Selector {
	where := some(r, "tier=a", "tier in (a,b)", `tier=""`, "tier", "!tier", "tier!=a", "env=a", "env", ".name=ab", ".name!=ab")
	if kind == holdfast.Kind_KIND_RESOURCE {
		where = append(where, pick(r, ".kind=widget", ".kind=Widget", ".kind in (widget,gadget)", ".id"))
	}
	return holdfast.Selector{
		Where:        strings.Join(where, ","),
		NamePrefixes: pick(r, nil, some(r, "a", "A", "ab", "abc", "b", "")),
		Labels:       pick(r, nil, nil, randomLabels(r, "", "a")),
	}
}

// changeLabeled creates, renames, relabels or removes one of a few resources and services.
func changeLabeled(r *rand.Rand, tx *store.Tx) error {
	return changeLabeledObject(r, tx, pick(r, "widget-1", "Widget-2", "gadget-1", "service-1", "service-2"))
}

// changeLabeledObject does that to the object with an ID, which begins with its kind.
func changeLabeledObject(r *rand.Rand, tx *store.Tx, id string) error {
	a := api.Annotations{Name: pick(r, "a", "ab", "Abc", "b", "ba"), Labels: randomLabels(r, "", "a", "b")}
	kind, _, _ := strings.Cut(id, "-")
	table, o := store.Resources.AnyTable, state.Object(&api.Resource{ID: id, Kind: kind, Annotations: a})
	if kind == "service" {
		a.Name += id // their names are unique
		table, o = store.Services.AnyTable, &api.Service{ID: id, Spec: api.ServiceSpec{Annotations: a}}
	}

	var err error
	switch old := table.Get(tx, id); {
	case old == nil:
		_, err = table.Create(tx, o)
	case r.IntN(4) == 0:
		_, err = table.Delete(tx, id)
	default:
		o.SetMeta(old.GetMeta())
		_, err = table.Update(tx, o)
	}
	return err
}

// scanned returns the revision and the ID of each change after a revision that a scan of the log finds for a watcher.
func (f *fixture) scanned(create *holdfastCreate, after uint64) (all []string) {
	filters := map[holdfast.Kind]query.Filter{}
	for _, kind := range create.Kinds {
		filter, err := query.Select(store.TableOf(kind), "selector", &create.Selector)
		if err != nil {
			f.t.Fatal(err)
		}
		filters[kind] = filter
	}

	log := f.store.Log()
	for r := range log.Between(after, log.Revision()) {
		for _, c := range r.Changes {
			if filter, ok := filters[c.Kind]; ok && (filter.Matches(c.Old) || filter.Matches(c.New)) {
				all = append(all, fmt.Sprint(r.Revision, " ", c.Object().GetID()))
			}
		}
	}
	return all
}

// compareWithScan checks that each stream has got exactly the events that a scan finds, and returns their number.
func (f *fixture) compareWithScan(seed uint64, streams map[*watching]*holdfastCreate, after uint64) (events int) {
	for w, create := range streams {
		w.progress(1)
		var got []string
		for m := w.next(); m.GetProgress() == nil; m = w.next() {
			isStart := create.Start != nil && (m.GetCreated() != nil || m.GetSynced() != nil) // of a watcher that has caught up
			if !isStart && len(m.GetEvents().GetEvents()) == 0 {
				f.t.Fatalf("seed %d: %v gets %v", seed, create, m)
			}
			for _, e := range m.GetEvents().GetEvents() {
				got = append(got, fmt.Sprint(m.Revision, " ", e.Object.GetResource().GetID(), e.Object.GetService().GetID()))
			}
		}
		if want := f.scanned(create, after); !slices.Equal(got, want) {
			f.t.Fatalf("seed %d: %v gets %v, want %v", seed, create, got, want)
		}
		events += len(got)
	}
	return events
}

// Every stream is asleep before each change, so a missed wake-up would lose an event.
func TestSleepingWatchersMissNothing(t *testing.T) {
	events := 0
	for seed := range uint64(40) {
		r := rand.New(rand.NewPCG(seed, 0))
		bubble(t, func(t *testing.T) {
			f := newFixture(t, watchapi.Config{})
			start := f.store.Root().Revision()
			streams := map[*watching]*holdfastCreate{}
			for range 12 {
				kind := pick(r, holdfast.Kind_KIND_RESOURCE, holdfast.Kind_KIND_SERVICE)
				w, create := f.watch(), &holdfastCreate{WatcherID: 1, Kinds: []holdfast.Kind{kind}, Selector: randomSelector(r, kind)}
				w.create(create)
				w.want(fmt.Sprintf("1@%d created", start), fmt.Sprintf("1@%d synced", start))
				streams[w] = create
			}

			for range 40 {
				synctest.Wait()
				f.update(func(tx *store.Tx) error { return changeLabeled(r, tx) })
			}
			synctest.Wait()

			events += f.compareWithScan(seed, streams, start)
		})
	}
	if events < 1000 {
		t.Errorf("the watchers got only %d events", events)
	}
}

// countingStore counts how often streams read the log.
type countingStore struct {
	watchapi.Store
	reads atomic.Int64
}

func (s *countingStore) Entries(after uint64, buffer []store.Entry) ([]store.Entry, uint64, error) {
	s.reads.Add(1)
	return s.Store.Entries(after, buffer)
}

func TestWriteWakesFewStreams(t *testing.T) {
	const streams = 50
	for name, selector := range map[string]func(i int) holdfast.Selector{
		"prefixes": func(i int) holdfast.Selector {
			return holdfast.Selector{Where: ".kind=widget", NamePrefixes: []string{fmt.Sprint(i, "/")}}
		},
		"labels":         func(i int) holdfast.Selector { return holdfast.Selector{Where: fmt.Sprint(".kind=widget,shard=", i)} },
		"keys of labels": func(i int) holdfast.Selector { return holdfast.Selector{Where: fmt.Sprint("on-", i)} },
		"a shared label": func(i int) holdfast.Selector {
			return holdfast.Selector{Where: fmt.Sprint(".kind=widget,app=shop,shard=", i)}
		},
		"names in a kind": func(i int) holdfast.Selector {
			return holdfast.Selector{Where: fmt.Sprint(".kind=widget,.name=", i, "/a")}
		},
		"a shared prefix": func(i int) holdfast.Selector {
			return holdfast.Selector{Where: fmt.Sprint("shard=", i), NamePrefixes: []string{"7/"}}
		},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				counting := &countingStore{}
				f := newFixture(t, watchapi.Config{Store: counting})
				for i := range streams {
					f.watch().create(&holdfastCreate{Kinds: []holdfast.Kind{holdfast.Kind_KIND_RESOURCE}, Selector: selector(i)})
					synctest.Wait()
				}

				counting.reads.Store(0)
				f.update(func(tx *store.Tx) error {
					labels := map[string]string{"app": "shop", "shard": "7", "on-7": ""}
					_, err := store.Resources.Create(tx, &api.Resource{Kind: "widget", Annotations: api.Annotations{Name: "7/a", Labels: labels}})
					return err
				})
				synctest.Wait()

				// A woken stream reads twice: the change, and that there is no more. One stream may wait for what all selectors share.
				if reads := counting.reads.Load(); reads == 0 || reads > 4 {
					t.Errorf("%d streams have read the log %d times", streams, reads)
				}
			})
		})
	}
}
