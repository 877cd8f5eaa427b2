package expiry_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/leader"
	"holdfast/internal/manager/leader/expiry"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

const ttl = 10 * time.Second

// fixture is a leader whose task runs, with the resource "a".
type fixture struct {
	*storetest.Script
	t      *testing.T
	server *expiry.Server
	start  time.Time
}

func run(t *testing.T, test func(*fixture)) {
	synctest.Test(t, func(t *testing.T) {
		// The store's clock does not follow the test's time, since no wall clock may matter.
		f := &fixture{Script: storetest.NewLeader(t, "m", store.Options{}).Auto(true), t: t, start: time.Now()}
		f.server = expiry.New(f.Store)
		f.create("a")
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() { leader.Run(ctx, f.Store, slog.New(slog.DiscardHandler), f.server) })
		defer running.Wait()
		defer cancel()
		synctest.Wait() // the first pass uses the script, which some tests change
		test(f)
	})
}

func (f *fixture) write(fn func(*store.Tx) error) {
	f.t.Helper()
	if _, err := f.Store.Update(f.t.Context(), fn); err != nil {
		f.t.Fatal(err)
	}
}

func (f *fixture) create(id string) {
	f.write(func(tx *store.Tx) error {
		_, err := store.Resources.Create(tx, &api.Resource{ID: id, TTL: types.DurationProto(ttl)})
		return err
	})
}

func (f *fixture) change(fn func(*api.Resource)) {
	f.write(func(tx *store.Tx) error {
		r := store.Resources.Get(tx, "a").Copy()
		fn(r)
		_, err := store.Resources.Update(tx, r)
		return err
	})
}

func (f *fixture) remove() {
	f.write(func(tx *store.Tx) error { _, err := store.Resources.Delete(tx, "a"); return err })
}

func (f *fixture) renew() error {
	_, err := f.server.Renew(f.t.Context(), &holdfast.RenewRequest{ID: "a"})
	return err
}

// holdRemoval waits until the removal of "a" is proposed, and does not commit it.
func (f *fixture) holdRemoval() {
	<-time.After(ttl - time.Millisecond)
	f.Auto(false)
	<-time.After(time.Millisecond)
	synctest.Wait()
}

// lifetime returns when "a" expires, or a time of more than an hour if it does not.
func (f *fixture) lifetime() time.Duration {
	for synctest.Wait(); store.Resources.Get(f.Store.Root(), "a") != nil && time.Since(f.start) < time.Hour; synctest.Wait() {
		time.Sleep(time.Second)
	}
	return time.Since(f.start)
}

func TestLifetime(t *testing.T) {
	const at = 6 * time.Second
	for name, c := range map[string]struct {
		event func(*fixture)
		want  time.Duration
	}{
		"nothing":       {func(*fixture) {}, ttl},
		"status":        {func(f *fixture) { f.change(func(r *api.Resource) { r.Status = &types.Any{} }) }, ttl},
		"spec":          {func(f *fixture) { f.change(func(r *api.Resource) { r.Payload = &types.Any{} }) }, at + ttl},
		"shorter":       {func(f *fixture) { f.change(func(r *api.Resource) { r.TTL.Seconds = 1 }) }, at + time.Second},
		"no longer":     {func(f *fixture) { f.change(func(r *api.Resource) { r.TTL = nil }) }, time.Hour},
		"created again": {func(f *fixture) { f.remove(); f.create("a") }, at + ttl},
		// Another leader may have confirmed renewals. The task notices the new term after 8 seconds, and finds 6 recorded as left.
		"elected again": {func(f *fixture) { f.Store.Lost(1); f.Elect(3) }, 14 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(f *fixture) {
				time.Sleep(at)
				c.event(f)
				if got := f.lifetime(); got != c.want {
					f.t.Errorf("it lived for %v, want %v", got, c.want)
				}
			})
		})
	}
}

func TestRenewalMakesNoRevision(t *testing.T) {
	run(t, func(f *fixture) {
		before := f.Store.Root().Revision()
		for range 100 {
			time.Sleep(ttl - time.Second)
			if err := f.renew(); err != nil {
				f.t.Fatal(err)
			}
		}
		if got, want := f.lifetime(), 100*(ttl-time.Second)+ttl; got != want {
			f.t.Errorf("it lived for %v, want %v", got, want)
		}
		removal, _ := f.Store.Log().Get(before + 1)
		if now := f.Store.Root().Revision(); now != before+1 || removal.Request.Message != expiry.Message {
			f.t.Errorf("the revision went from %d to %d, with %+v", before, now, removal.Request)
		}
		if err := f.renew(); !errkind.Is(err, errkind.NotFound) {
			f.t.Errorf("renewal after the expiry: %v", err)
		}
	})
}

func TestRenewalNeedsAQuorum(t *testing.T) {
	run(t, func(f *fixture) {
		f.Read = func(context.Context) error { return errkind.New(errkind.NoLeader, "no quorum") }
		if err := f.renew(); !errkind.Is(err, errkind.NoLeader) {
			f.t.Errorf("got %v", err)
		}
	})
}

// A renewal must not succeed while the removal waits for its commit.
func TestRenewalBehindARemoval(t *testing.T) {
	run(t, func(f *fixture) {
		f.holdRemoval()
		result := make(chan error)
		go func() { result <- f.renew() }()
		synctest.Wait()
		f.Commit()
		if err := <-result; !errkind.Is(err, errkind.NotFound) {
			f.t.Errorf("got %v", err)
		}
	})
}

func TestRemovalThatWasLostIsRepeated(t *testing.T) {
	run(t, func(f *fixture) {
		f.holdRemoval()
		f.Store.Lost(1)
		f.Elect(2)
		f.Auto(true)
		if got := f.lifetime(); got <= ttl || got > 2*ttl {
			f.t.Errorf("it lived for %v, want more than %v, and at most twice that", got, ttl)
		}
	})
}

func TestManyExpireAtOnce(t *testing.T) {
	run(t, func(f *fixture) {
		f.createMany(2)
		before := f.Store.Root().Revision()
		if got, left := f.lifetime(), store.Resources.Count(f.Store.Root(), ""); got != ttl || left != 0 {
			f.t.Errorf("%d are left after %v", left, got)
		}
		if transactions := f.Store.Root().Revision() - before; transactions < 2*store.MaxOperations/32 {
			f.t.Errorf("they were removed in %d transactions, for which other writes wait long", transactions)
		}
	})
}

// With slow commits, small transactions would fall further and further behind.
func TestLateRemovalsUseFullTransactions(t *testing.T) {
	run(t, func(f *fixture) {
		f.createMany(2)
		time.Sleep(ttl - time.Millisecond)
		synctest.Wait()
		f.Auto(false)
		for range 5 {
			time.Sleep(time.Second)
			synctest.Wait()
			f.Commit()
		}
		if left := store.Resources.Count(f.Store.Root(), ""); left != 0 {
			f.t.Errorf("%d are left after five commits", left)
		}
	})
}

// createMany creates full transactions of resources.
func (f *fixture) createMany(transactions int) {
	for range transactions {
		f.write(func(tx *store.Tx) error {
			for range store.MaxOperations {
				if _, err := store.Resources.Create(tx, &api.Resource{TTL: types.DurationProto(ttl)}); err != nil {
					return err
				}
			}
			return nil
		})
	}
}

func TestRemovalsAreBoundedInBytes(t *testing.T) {
	run(t, func(f *fixture) {
		for i := range 20 {
			f.write(func(tx *store.Tx) error {
				_, err := store.Resources.Create(tx, &api.Resource{
					ID: fmt.Sprint(i), TTL: types.DurationProto(ttl), Payload: &types.Any{Value: make([]byte, 900_000)},
				})
				return err
			})
		}
		before := f.Store.Root().Revision()
		f.lifetime()
		removed := 0
		for r := range f.Store.Log().Between(before, math.MaxUint64) {
			bytes := 0
			for _, c := range r.Changes {
				bytes, removed = bytes+c.Old.Size(), removed+1
			}
			if bytes > store.MaxTransactionBytes {
				f.t.Errorf("revision %d removes %d bytes", r.Revision, bytes)
			}
		}
		if removed != 21 {
			f.t.Errorf("%d were removed", removed)
		}
	})
}

// cluster is a store in the present format, whose leaders each begin with nothing in memory.
type cluster struct {
	*fixture
	term uint64
	stop func()
}

func newCluster(t *testing.T, ttl time.Duration) *cluster {
	c := &cluster{fixture: &fixture{Script: storetest.NewLeader(t, "m", store.Options{}).Auto(true), t: t}, term: 1, stop: func() {}}
	c.write(func(tx *store.Tx) error {
		_, err := store.Clusters.Create(tx, &api.Cluster{ID: "test", Format: store.Format})
		_, other := store.Resources.Create(tx, &api.Resource{ID: "a", TTL: types.DurationProto(ttl)})
		return errors.Join(err, other)
	})
	c.changeLeader()
	t.Cleanup(func() { c.stop() })
	return c
}

func (c *cluster) changeLeader() {
	c.stop()
	c.Store.Lost(c.term)
	c.term++
	c.Store.Elected(c.term)
	server := expiry.New(c.Store)
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { leader.Run(ctx, c.Store, slog.New(slog.DiscardHandler), server) })
	c.server, c.stop = server, func() { cancel(); running.Wait() }
	synctest.Wait()
	c.Apply(c.term, nil) // the leader's tasks begin before that
	time.Sleep(100 * time.Millisecond)
	synctest.Wait()
}

func (c *cluster) existsAfter(d time.Duration) bool {
	time.Sleep(d)
	synctest.Wait()
	return store.Resources.Get(c.Store.Root(), "a") != nil
}

func TestExpiresUnderElections(t *testing.T) {
	const day = 24 * time.Hour
	for ttl, tenure := range map[time.Duration]time.Duration{15 * time.Second: 7 * time.Second, time.Hour: 10 * time.Minute, 30 * day: day} {
		synctest.Test(t, func(t *testing.T) {
			c, began := newCluster(t, ttl), time.Now()
			for c.existsAfter(tenure) && time.Since(began) < 3*ttl {
				c.changeLeader()
			}
			if lived := time.Since(began); lived < ttl || lived > 2*ttl || c.Store.Root().Revision() != 2 {
				t.Errorf("with %v to live, it lived for %v, and the revision is %d", ttl, lived, c.Store.Root().Revision())
			}
		})
	}
}

func TestNeverExpiresEarly(t *testing.T) {
	for seed := range uint64(200) {
		synctest.Test(t, func(t *testing.T) {
			c, renewed, random := newCluster(t, ttl), time.Now(), rand.New(rand.NewPCG(seed, 0))
			for step := 0; c.existsAfter(time.Duration(random.Int64N(int64(ttl / 2)))); step++ {
				if step == 10_000 {
					t.Fatalf("seed %d: it does not expire", seed)
				}
				if random.IntN(3) > 0 {
					c.changeLeader()
				} else if err := c.renew(); err == nil {
					renewed = time.Now()
				}
			}
			if lived := time.Since(renewed); lived < ttl {
				t.Errorf("seed %d: it expired within %v after its renewal", seed, lived)
			}
		})
	}
}

func TestRenewedLeaseWritesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, ttl)
		entries := len(c.Log())
		for range 30 {
			if !c.existsAfter(ttl/3) || c.renew() != nil || len(c.Log()) != entries {
				t.Fatalf("%d entries were written", len(c.Log())-entries)
			}
		}
	})
}
