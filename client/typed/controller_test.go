package typed

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/api"
	"holdfast/errkind"
)

// bench is a model with a record of calls, in a bubble.
type bench struct {
	*model
	t     *testing.T
	log   *logBuffer
	began time.Time

	callsMu sync.Mutex
	calls   []string
}

func onBench(t *testing.T, test func(*testing.T, *bench)) {
	t.Helper()
	log := captureLog(t)
	synctest.Test(t, func(t *testing.T) { test(t, &bench{model: newModel(), t: t, log: log, began: time.Now()}) })
}

func (b *bench) note(call string) {
	b.callsMu.Lock()
	defer b.callsMu.Unlock()
	b.calls = append(b.calls, fmt.Sprint(call, "@", time.Since(b.began)))
}

// act notes a call, and does what the item's value says.
func (b *bench) act(ctx context.Context, item Item[string]) error {
	b.note(item.Name)
	switch item.Value {
	case "panic":
		panic("on purpose")
	case "fail":
		b.writeStatus(item.Name)
		return errors.New("failure")
	case "slow":
		time.Sleep(time.Second)
	case "block":
		<-ctx.Done()
		return ctx.Err()
	case "hang":
		time.Sleep(time.Hour)
	}
	return nil
}

// run runs a controller until the test ends.
func (b *bench) run(c *Cache[string], h Handler[string]) *Controller {
	controller, result := c.controller(h, b.model), make(chan error)
	go func() { result <- Run(b.t.Context(), controller) }()
	b.t.Cleanup(func() {
		err := <-result
		same(b.t, errors.Is(err, context.Canceled), true)
	})
	synctest.Wait()
	return controller
}

// after lets time pass, and returns the calls since the last use.
func (b *bench) after(d time.Duration) string {
	time.Sleep(d)
	synctest.Wait()

	b.callsMu.Lock()
	defer b.callsMu.Unlock()
	calls := strings.Join(b.calls, " ")
	b.calls = nil
	return calls
}

func same[V comparable](t *testing.T, got, want V) {
	t.Helper()
	if got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestFinalizerComesFirstAndCleanupAfterTheChildren(t *testing.T) {
	onBench(t, func(t *testing.T, b *bench) {
		b.write("parent")
		results := []error{errors.New("failure"), Again(time.Second), nil, nil}
		b.run(b.cache(t.Context(), 0), Handler[string]{
			Finalizer: "cloud",
			Reconcile: func(_ context.Context, item Item[string]) error {
				b.note(fmt.Sprint(item.Name, b.get(item.Name).Finalizers))
				return nil
			},
			Cleanup: func(_ context.Context, item Item[string]) (err error) {
				b.note("-" + item.Name)
				err, results = results[0], results[1:]
				return err
			},
		})
		same(t, b.after(time.Minute), "parent[cloud]@0s")

		b.write("child", withOwner("widget/parent"))
		same(t, b.after(0), "child[cloud]@1m0s")
		b.write("expiring", withOwner("widget/parent"), withTTL)
		same(t, b.after(0), "expiring[]@1m0s")
		b.write("member", withOwner("widget/parent"), func(r *api.Resource) { r.SessionID = "s" })
		same(t, b.after(0), "member[]@1m0s")

		b.delete("parent")
		same(t, b.after(time.Hour), "-child@1m0s -child@1m0.05s -child@1m1.05s -parent@1m1.05s")
		same(t, b.get("parent"), nil)
	})
}

func TestFormerFinalizerIsLeftAlone(t *testing.T) {
	onBench(t, func(t *testing.T, b *bench) {
		b.write("a", func(r *api.Resource) { r.Finalizers = []string{"old"} })
		b.run(b.cache(t.Context(), 0), Handler[string]{Reconcile: b.act, Finalizer: "new", Cleanup: b.act})
		b.delete("a")
		same(t, b.after(time.Hour), "a@0s a@0s")
		same(t, fmt.Sprint(b.get("a").Finalizers), "[old]")
	})
}

func TestCleanupThatOutlastsItsTimeoutIsNotRepeated(t *testing.T) {
	onBench(t, func(t *testing.T, b *bench) {
		b.write("a", withValue("hang"))
		nothing := func(context.Context, Item[string]) error { return nil }
		b.run(b.cache(t.Context(), 0), Handler[string]{Reconcile: nothing, Finalizer: "cloud", Cleanup: b.act})
		b.delete("a")
		same(t, b.after(3*time.Hour), "a@0s")
		same(t, b.get("a"), nil)
	})
}

func TestBadItemsFailAlone(t *testing.T) {
	onBench(t, func(t *testing.T, b *bench) {
		b.write("a", withValue("panic"))
		b.write("b", withJSON("[]"))
		b.write("c", withValue("index"))
		b.write("d")
		c := b.cache(t.Context(), 0, func(v string) []string {
			if v == "index" {
				panic("on purpose")
			}
			return []string{v}
		})
		controller := b.run(c, Handler[string]{Reconcile: b.act})
		same(t, b.after(200*time.Millisecond), "a@0s d@0s a@50ms a@150ms")
		same(t, controller.Stats(), Stats{Failing: 3, Calls: 10, Failures: 9, Panics: 3})
		same(t, b.log.count("(*bench).act"), 3)
		same(t, b.log.count("panic in an index"), 1)

		item, err := c.Get("c")
		same(t, fmt.Sprint(item.Name, errkind.Is(err, errkind.Invalid)), "ctrue")
		found, err := c.Find("panic")
		same(t, len(found), 1)
		same(t, strings.Contains(fmt.Sprint(err), "cannot be indexed: panic: on purpose"), true)

		b.delete("a")
		b.delete("b")
		b.write("c", withValue("repaired"))
		same(t, b.after(time.Hour), "c@200ms")
		same(t, controller.Stats().Failing, 0)
	})
}

func TestSourceOutlastsItsPanic(t *testing.T) {
	onBench(t, func(t *testing.T, b *bench) {
		b.write("a")
		others := newModel()
		source := others.cache(t.Context(), 0).Triggers(func(item Item[string]) []string { return []string{item.Value[:1]} })
		controller := b.run(b.cache(t.Context(), 0), Handler[string]{Reconcile: b.act, Sources: []Source{source}})
		same(t, b.after(time.Second), "a@0s")

		others.write("empty")
		others.write("sound", withValue("a"))
		same(t, b.after(time.Second), "a@1s")
		same(t, controller.Stats().Panics, 1)
		same(t, b.log.count("name=widget/empty"), 1)
	})
}

func TestReconcileOutlastsAPanic(t *testing.T) {
	onBench(t, func(t *testing.T, b *bench) {
		b.write("a")
		b.write("b")
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		err := b.cache(t.Context(), 0).Reconcile(ctx, func(ctx context.Context, name string) error {
			return b.act(ctx, Item[string]{Name: name, Value: map[string]string{"a": "panic"}[name]})
		})
		same(t, b.after(0), "a@0s b@0s a@50ms")
		same(t, errkind.Of(err), errkind.DeadlineReached)
	})
}

func TestTimeouts(t *testing.T) {
	for name, c := range map[string]struct {
		value   string
		timeout time.Duration
		want    string
		stats   Stats
	}{
		"a call that obeys its context": {
			"block", 50 * time.Second, "a@0s b@50s a@50s",
			Stats{Running: 1, Failing: 1, OldestCall: 40 * time.Second, Calls: 3, Failures: 1},
		},
		"a call that ignores its context": {"hang", 0, "a@0s b@1m0s", Stats{Running: 1, OldestCall: 90 * time.Second, Calls: 2}},
		"no timeout":                      {"block", -1, "a@0s", Stats{Queued: 1, Running: 1, OldestCall: 90 * time.Second, Calls: 1}},
	} {
		t.Run(name, func(t *testing.T) {
			onBench(t, func(t *testing.T, b *bench) {
				b.write("a", withValue(c.value))
				controller := b.run(b.cache(t.Context(), 0), Handler[string]{Reconcile: b.act, Timeout: c.timeout})
				b.write("b")
				b.write("a", withOwner("tenant/x"))
				same(t, b.after(90*time.Second), c.want)
				same(t, controller.Stats(), c.stats)
			})
		})
	}
}

func TestChangesCutABackoff(t *testing.T) {
	onBench(t, func(t *testing.T, b *bench) {
		b.write("a", withValue("fail"))
		b.write("b")
		outside := make(chan string)
		b.run(b.cache(t.Context(), 0), Handler[string]{Reconcile: b.act, Sources: []Source{Names(outside)}})
		same(t, b.after(200*time.Millisecond), "a@0s b@0s a@50ms a@150ms")

		outside <- "a"
		b.writeStatus("b")
		same(t, b.after(200*time.Millisecond), "a@200ms")

		b.write("a", withValue("sound"))
		same(t, b.after(time.Hour), "a@400ms")
	})
}

func TestPermanentFailureWaitsForAChangeOrAResync(t *testing.T) {
	onBench(t, func(t *testing.T, b *bench) {
		b.write("a", withValue("fail"))
		b.write("b")
		forGood := func(ctx context.Context, i Item[string]) error { return Permanent(b.act(ctx, i)) }
		controller := b.run(b.cache(t.Context(), 0), Handler[string]{Resync: time.Hour, Reconcile: forGood})
		same(t, b.after(time.Minute), "a@0s b@0s")
		same(t, controller.Stats(), Stats{Failing: 1, Calls: 2, Failures: 1})

		calls := strings.Fields(b.after(time.Hour))
		same(t, fmt.Sprint(slices.Sorted(slices.Values(calls))), "[a@1h0m0s b@1h0m0s]")

		b.write("a", withValue("sound"))
		same(t, b.after(time.Minute), "a@1h1m0s")
		same(t, controller.Stats().Failing, 0)
	})
}

func TestAFailureWinsOverAgain(t *testing.T) {
	for want, result := range map[string]error{
		"a@0s a@50ms a@150ms": errors.Join(Again(time.Hour), errors.New("failure")),
		"a@0s a@120ms":        errors.Join(Again(time.Hour), fmt.Errorf("later: %w", Again(120*time.Millisecond))),
	} {
		t.Run(want, func(t *testing.T) {
			onBench(t, func(t *testing.T, b *bench) {
				b.write("a")
				b.run(b.cache(t.Context(), 0), Handler[string]{Reconcile: func(_ context.Context, item Item[string]) error {
					b.note(item.Name)
					return result
				}})
				same(t, b.after(200*time.Millisecond), want)
			})
		})
	}
}

func TestNewItemsAlternateWithTheInitialPass(t *testing.T) {
	onBench(t, func(t *testing.T, b *bench) {
		for i := range 2000 {
			b.write(fmt.Sprintf("old%04d", i), withValue("slow"))
		}
		controller := b.run(b.cache(t.Context(), 0), Handler[string]{Reconcile: b.act})
		same(t, controller.Stats().Queued, 1999)

		b.write("x", withValue("slow"))
		b.write("y", withValue("slow"))
		same(t, b.after(4*time.Second), "old0000@0s x@1s old0001@2s y@3s old0002@4s")
	})
}

func TestCallsSeeEarlierWritesThroughASlowCache(t *testing.T) {
	onBench(t, func(t *testing.T, b *bench) {
		b.write("a")
		b.write("b")
		c := b.cache(t.Context(), time.Second)
		b.run(c, Handler[string]{Reconcile: func(_ context.Context, item Item[string]) error {
			owned, err := c.OwnedBy("tenant/x")
			b.note(fmt.Sprint(item.Name, len(owned)))
			b.write("a", withOwner("tenant/x"))
			return err
		}})
		same(t, b.after(time.Minute), "a0@0s b1@1s a1@1s")
	})
}

func TestOwnersAndOwnedBy(t *testing.T) {
	onBench(t, func(t *testing.T, b *bench) {
		b.write("a")
		b.write("b/c")
		children := newModel()
		c := children.cache(t.Context(), 0)
		b.run(b.cache(t.Context(), 0), Handler[string]{Reconcile: b.act, Sources: []Source{c.Owners("Widget")}})
		same(t, b.after(0), "a@0s b/c@0s")

		ownedBy := func(owner string) string {
			items, err := c.OwnedBy(owner)
			return fmt.Sprint(len(items), errkind.Is(err, errkind.Invalid))
		}
		children.write("stranger", withOwner("tenant/a"), withJSON("[]"))
		children.write("x", withOwner("widget/A"))
		same(t, b.after(0), "a@0s")
		same(t, ownedBy("WIDGET/a")+", "+ownedBy("tenant/a")+", "+ownedBy("a"), "1 false, 0 true, 0 true")

		children.writeStatus("x")
		same(t, b.after(0), "a@0s")
		children.write("x", withOwner("widget/b/c"))
		same(t, b.after(0), "a@0s b/c@0s")
		same(t, ownedBy("widget/a")+", "+ownedBy("widget/b/c"), "0 false, 1 false")
	})
}

func TestRunEndsWhenACacheStops(t *testing.T) {
	onBench(t, func(t *testing.T, b *bench) {
		b.write("a", withValue("hang"))
		others := newModel()
		others.write("b", withValue("block"))
		short, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		long, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()

		hanging := b.cache(short, 0).Controller(Handler[string]{Reconcile: b.act})
		blocked := others.cache(t.Context(), 0).Controller(Handler[string]{Reconcile: func(ctx context.Context, _ Item[string]) error {
			<-ctx.Done()
			b.note("canceled")
			return ctx.Err()
		}})
		err := Run(long, hanging, blocked)
		b.note("returned")

		same(t, b.after(0), "a@0s canceled@1s returned@1h0m0s")
		same(t, strings.Contains(err.Error(), "the cache of the table widget has stopped"), true)
		same(t, blocked.Stats(), Stats{Calls: 1})
		same(t, b.log.count("some calls have not returned"), 1)
	})
}

func TestRunEndsAfterGoexit(t *testing.T) {
	onBench(t, func(t *testing.T, b *bench) {
		b.write("a")
		exit := func(context.Context, Item[string]) error { runtime.Goexit(); return nil }
		err := Run(t.Context(), b.cache(t.Context(), 0).Controller(Handler[string]{Reconcile: exit}))
		same(t, strings.Contains(err.Error(), "runtime.Goexit"), true)
	})
}

func TestRunRefusesMistakes(t *testing.T) {
	onBench(t, func(t *testing.T, b *bench) {
		b.write("a")
		c := b.cache(t.Context(), 0)
		sound := c.Controller(Handler[string]{Reconcile: b.act})
		for want, second := range map[string]*Controller{
			"controllers[1]: is empty":           nil,
			"controllers[1]: is already running": sound,
			"controllers[1].reconcile":           c.Controller(Handler[string]{}),
			"controllers[1].workers":             c.Controller(Handler[string]{Reconcile: b.act, Workers: -1}),
			"controllers[1].sources[0]":          c.Controller(Handler[string]{Reconcile: b.act, Sources: []Source{{}}}),
			"controllers[1].cleanup":             c.Controller(Handler[string]{Reconcile: b.act, Finalizer: "cloud"}),
			"Cleanup would never run":            c.Controller(Handler[string]{Reconcile: b.act, Cleanup: b.act}),
			"only the managers may use":          c.Controller(Handler[string]{Reconcile: b.act, Cleanup: b.act, Finalizer: "children"}),
		} {
			err := Run(t.Context(), sound, second)
			if !errkind.Is(err, errkind.Invalid) || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want %q", err, want)
			}
		}
		same(t, errkind.Of(Run(t.Context())), errkind.Invalid)
		same(t, b.after(0), "")

		for _, term := range []uint64{1, 2} {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			same(t, errkind.Of(Run(ctx, sound)), errkind.DeadlineReached)
			cancel()
			same(t, sound.Stats(), Stats{Calls: term})
		}
	})
}
