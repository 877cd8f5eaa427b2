package typed_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"holdfast/client"
	"holdfast/client/typed"
	"holdfast/errkind"
)

func (f *fixture) mutex(c *client.Client, name string, ttl time.Duration) *typed.Mutex {
	f.t.Helper()
	m, err := typed.NewMutex(f.ctx, c, name, ttl)
	check(f.t, err)
	return m
}

func (f *fixture) lock(m *typed.Mutex) *typed.Session {
	f.t.Helper()
	held, err := m.Lock(f.ctx)
	check(f.t, err)
	return held
}

// awaitQueue waits until all locks together have n holders and waiters, and returns those.
func (f *fixture) awaitQueue(n int) []item {
	f.t.Helper()
	cache, err := f.open("lock-queue").Cache(f.ctx)
	check(f.t, err)
	for len(must(cache.Items())) != n {
		check(f.t, f.ctx.Err())
		time.Sleep(time.Millisecond)
	}
	return must(cache.Items())
}

func TestLockIsFair(t *testing.T) {
	f := newFixture(t)
	m := f.mutex(f.c, "door", time.Hour)
	first := f.lock(m)
	var order []int
	var revisions []uint64
	var waiting sync.WaitGroup
	impatient, giveUp := context.WithCancel(f.ctx)
	for i := range 8 {
		waiting.Go(func() {
			held, err := m.Lock([]context.Context{f.ctx, f.ctx, impatient}[i%3])
			if i%3 == 2 {
				wantError(t, err, errkind.Canceled, "gave up waiting for the lock")
				return
			}
			check(t, err)
			order, revisions = append(order, i), append(revisions, held.Revision()) // only the lock protects these
			check(t, held.Close())
		})
		f.awaitQueue(i + 2)
	}
	giveUp()
	f.awaitQueue(7)
	want(t, len(order), 0)
	check(t, first.Close())
	waiting.Wait()
	want(t, fmt.Sprint(order), "[0 1 3 4 6 7]")
	want(t, slices.IsSorted(revisions) && revisions[0] > first.Revision(), true)
	f.awaitQueue(0)
}

func TestLocksWithOtherNamesAreApart(t *testing.T) {
	f := newFixture(t)
	for _, name := range []string{"a/b", "ab", "a", "a/b/c"} {
		defer f.lock(f.mutex(f.c, name, time.Hour)).Close() //nolint:errcheck // the test is over
	}
	brief, cancel := context.WithTimeout(f.ctx, 300*time.Millisecond)
	defer cancel()
	if held, err := f.mutex(f.c, "A", time.Hour).Lock(brief); err == nil {
		t.Errorf("got the lock a second time: %v", held.ID())
	}
}

func TestLockOutlastsItsContextAndFences(t *testing.T) {
	f := newFixture(t)
	ctx, cancel := context.WithCancel(f.ctx)
	m := f.mutex(f.c, "door", time.Hour)
	held, err := m.Lock(ctx)
	check(t, err)
	cancel()
	check(t, f.Create(held.Context(), item{Name: "a"}))
	f.removeID(held.ID())
	next := f.lock(m)
	want(t, errors.Is(f.Create(held.Context(), item{Name: "b"}), typed.ErrLost), true)
	check(t, errors.Join(held.Close(), f.Create(next.Context(), item{Name: "b"}), next.Close()))
}

func TestDeadHoldersAndWaitersLeaveTheQueue(t *testing.T) {
	f := newFixture(t)
	l := f.link()
	dying := f.mutex(l.Client, "door", time.Second)
	held := f.lock(dying)
	ctx, cancel := context.WithCancel(f.ctx)
	failed := make(chan error)
	go func() {
		_, err := dying.Lock(ctx)
		failed <- err
	}()
	f.awaitQueue(2)
	l.cut(true)
	check(t, f.lock(f.mutex(f.c, "door", time.Hour)).Close())
	want(t, errors.Is(context.Cause(held.Context()), typed.ErrLost), true)
	cancel()
	want(t, <-failed != nil, true)
}

func TestWaiterThatLosesItsPlaceJoinsAgain(t *testing.T) {
	f := newFixture(t)
	m := f.mutex(f.c, "door", time.Hour)
	first := f.lock(m)
	got := make(chan *typed.Session, 1)
	go func() { got <- f.lock(m) }()
	queue := slices.DeleteFunc(f.awaitQueue(2), func(w item) bool { return w.ID == first.ID() })
	f.removeID(queue[0].ID)
	f.awaitQueue(2)
	want(t, len(got), 0)
	check(t, first.Close())
	check(t, (<-got).Close())
}

func TestLockNamesItsHolderAfterATimeout(t *testing.T) {
	f := newFixture(t)
	m := f.mutex(f.c, "door", time.Hour)
	other := f.lock(f.mutex(f.c, "door/back", time.Hour))
	held := f.lock(m)
	ctx, cancel := context.WithTimeout(f.ctx, time.Second)
	defer cancel()

	_, err := m.Lock(ctx)

	host, _ := os.Hostname()
	want := fmt.Sprintf("gave up waiting for the lock, which process %d on %s holds", os.Getpid(), host)
	if !errkind.Is(err, errkind.DeadlineReached) || !errors.Is(err, context.DeadlineExceeded) || err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}
	check(t, held.Close())
	check(t, other.Close())
}
