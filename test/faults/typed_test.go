package faults

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/client/typed"
	"holdfast/errkind"
	"holdfast/internal/testsupport/prereq"
	"holdfast/test/testcluster"
)

func openTable[T any](t *testing.T, c *client.Client, kind string) *typed.Table[T] {
	t.Helper()
	table, err := typed.Open[T](testcluster.Context(t, time.Minute), c, kind)
	if err != nil {
		t.Fatal(err)
	}
	return table
}

// shop has accounts whose money, with the seats that they have bought, always adds up to the same sum. A seat has two doors and may be
// claimed through only one, so a claim depends on a name that it does not write. Of some seats, at most maxLimited are sold.
type shop struct {
	c               *client.Client
	accounts, seats *typed.Table[int]
}

const (
	shopAccounts = 5
	shopMoney    = 100
	seatNumbers  = 8
	maxLimited   = 2
)

func (s shop) add(ctx context.Context, account, amount int) error {
	return s.accounts.Update(ctx, fmt.Sprint(account), func(a *typed.Item[int]) error { a.Value += amount; return nil })
}

func (s shop) transfer(ctx context.Context) error {
	amount := rand.N(10)
	return errors.Join(s.add(ctx, rand.N(shopAccounts), -amount), s.add(ctx, rand.N(shopAccounts), amount))
}

// trade returns a seat if it is claimed through the chosen door, and buys it if it is free. A seat costs 1.
func (s shop) trade(ctx context.Context) error {
	number, door, buyer := rand.N(seatNumbers), rand.N(2), rand.N(shopAccounts)
	name := fmt.Sprintf("%d/%d", number, door)
	if readsAhead := rand.N(2) == 0; readsAhead { // then the gets below make no calls
		if _, err := s.seats.GetMany(ctx, fmt.Sprint(number, "/0"), fmt.Sprint(number, "/1")); err != nil {
			return err
		}
		if _, err := s.accounts.GetMany(ctx, fmt.Sprint(buyer), fmt.Sprint(rand.N(shopAccounts))); err != nil {
			return err
		}
	}
	if seat, err := s.seats.Get(ctx, name); err == nil {
		return errors.Join(s.seats.Delete(ctx, name), s.add(ctx, seat.Value, 1))
	} else if !errkind.Is(err, errkind.NotFound) {
		return err
	}
	if _, err := s.seats.Get(ctx, fmt.Sprintf("%d/%d", number, 1-door)); !errkind.Is(err, errkind.NotFound) {
		return err
	}
	// Only seats with even numbers are limited, so that no list hides a fault in the protection of absent names.
	labels := map[string]string{}
	if number%2 == 0 {
		labels["limited"] = ""
		if sold, err := client.Collect(s.seats.List(ctx, "limited")); err != nil || len(sold) >= maxLimited {
			return err
		}
	}
	return errors.Join(s.seats.Create(ctx, typed.Item[int]{Name: name, Labels: labels, Value: buyer}), s.add(ctx, buyer, -1))
}

// audit returns what is wrong with the shop at one revision, or "".
func (s shop) audit(ctx context.Context, revision uint64) (string, error) {
	ctx = client.ReadAt(ctx, revision)
	accounts, errAccounts := client.Collect(s.accounts.List(ctx, ""))
	seats, errSeats := client.Collect(s.seats.List(ctx, ""))
	sum, limited, numbers := len(seats), 0, map[byte]bool{}
	for _, a := range accounts {
		sum += a.Value
	}
	for _, seat := range seats {
		numbers[seat.Name[0]] = true
		limited += len(seat.Labels)
	}
	isSound := sum == shopAccounts*shopMoney && len(numbers) == len(seats) && limited <= maxLimited
	if err := errors.Join(errAccounts, errSeats); err != nil || isSound {
		return "", err
	}
	return fmt.Sprintf("the sum is %d, with the seats %v", sum, seats), nil
}

// Concurrent transactions keep their invariants at every revision, while leaders are killed.
func TestTypedTransactionsThroughKilledLeaders(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t, 3)
	ctx := testcluster.Context(t, 5*time.Minute)
	newShop := func(members ...*testcluster.Member) shop {
		conn := c.Client(members...)
		return shop{conn, openTable[int](t, conn, "account"), openTable[int](t, conn, "seat")}
	}
	s := newShop()
	for i := range shopAccounts {
		if err := s.accounts.Create(ctx, typed.Item[int]{Name: fmt.Sprint(i), Value: shopMoney}); err != nil {
			t.Fatal(err)
		}
	}
	first := s.c.Revision()

	var done atomic.Int64
	var stop atomic.Bool
	var clients sync.WaitGroup
	defer clients.Wait()
	defer stop.Store(true)
	for i := range 6 {
		own := newShop(c.Members[i%3], c.Members[(i+1)%3], c.Members[(i+2)%3])
		clients.Go(func() {
			for !stop.Load() {
				err := typed.Atomically(ctx, own.c, []func(context.Context) error{own.transfer, own.trade, own.trade}[rand.N(3)])
				if err == nil {
					done.Add(1)
				} else if !errkind.Is(err, errkind.UnknownOutcome) && !errkind.Is(err, errkind.NoLeader) {
					t.Error(err)
					return
				}
			}
		})
	}
	for kills := 3; kills >= 0; kills-- {
		goal := done.Load() + 150
		testcluster.Wait(t, "transactions", func(context.Context) error {
			if n := done.Load(); n < goal {
				return fmt.Errorf("%d of %d", n, goal)
			}
			return nil
		})
		if kills > 0 {
			leader := c.Leader()
			leader.Kill()
			leader.Start()
		}
	}
	stop.Store(true)
	clients.Wait()

	last := c.CheckSame().Revision
	if last < first+100 {
		t.Errorf("only the revisions from %d to %d were written", first, last)
	}
	for revision := first; revision <= last; revision++ {
		if wrong, err := s.audit(ctx, revision); wrong != "" || err != nil {
			t.Fatalf("revision %d: %s %v", revision, wrong, err)
		}
	}
}

// A follower reads at the revision that it has just acknowledged, and sees a compaction that it has acknowledged.
func TestFollowerReadsAtItsOwnRevision(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t, 3)
	ctx, follower := testcluster.Context(t, time.Minute), c.Followers()[0]
	conn := follower.Client()
	table := openTable[int](t, conn, "counter")
	for i := range 50 {
		name := fmt.Sprint(i)
		if err := table.Create(ctx, typed.Item[int]{Name: name}); err != nil {
			t.Fatal(err)
		}
		revision := conn.Revision()
		if _, err := table.Get(client.ReadAt(ctx, revision), name); err != nil {
			t.Fatal(err)
		}
		if _, err := conn.Cluster().Compact(ctx, &holdfast.CompactRequest{Revision: revision}); err != nil {
			t.Fatal(err)
		}
		for _, outside := range []uint64{revision - 1, revision + 1000} {
			if _, err := table.Get(client.ReadAt(ctx, outside), name); !errkind.Is(err, errkind.OutOfRange) {
				t.Fatalf("read at %d, with the floor at %d: %v", outside, revision, err)
			}
		}
	}
	// Without a quorum, the history can still be read.
	for _, m := range c.Members {
		if m != follower {
			m.Kill()
		}
	}
	if _, err := table.Get(client.ReadAt(ctx, conn.Revision()), "49"); err != nil {
		t.Error(err)
	}
}

// lead takes part in an election until the test ends, and sends the context of each term.
func lead(t *testing.T, c *client.Client, ttl time.Duration) <-chan context.Context {
	terms := make(chan context.Context, 100)
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	t.Cleanup(func() { cancel(); running.Wait() })
	running.Go(func() {
		err := typed.Lead(ctx, c, "painter", ttl, func(ctx context.Context) error {
			terms <- ctx
			<-ctx.Done()
			return ctx.Err()
		})
		if !errors.Is(err, context.Canceled) {
			t.Errorf("the election ended with %v", err)
		}
	})
	return terms
}

func nextTerm(t *testing.T, terms <-chan context.Context) context.Context {
	t.Helper()
	select {
	case ctx := <-terms:
		return ctx
	case <-time.After(time.Minute):
		t.Fatal("the candidate was not elected")
		return nil
	}
}

// A leader that loses the cluster is replaced after its time to live, and what it writes afterwards is refused.
func TestDeposedLeaderCannotWrite(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t, 3)
	cutOff, others := c.Followers()[0], c.Client(c.Leader(), c.Followers()[1])
	old := nextTerm(t, lead(t, c.Client(cutOff), 3*time.Second))
	successor := lead(t, others, time.Minute)
	table := openTable[string](t, others, "wall")
	cutOff.Pause()
	defer cutOff.Resume()

	if err := table.Create(nextTerm(t, successor), typed.Item[string]{Name: "north", Value: "new"}); err != nil {
		t.Fatal(err)
	}
	<-old.Done()
	// A suspended process would not have noticed that its context has ended.
	err := table.Update(context.WithoutCancel(old), "north", func(w *typed.Item[string]) error { w.Value = "old"; return nil })
	if wall, errGet := table.Get(t.Context(), "north"); !errkind.Is(err, errkind.Refused) || wall.Value != "new" {
		t.Errorf("the old leader's write ended with %v, and the value is %q: %v", err, wall.Value, errGet)
	}
}

// Leadership outlasts a manager that is killed and one that hangs, and an idle election makes no revision.
func TestLeadershipOutlastsManagers(t *testing.T) {
	prereq.Long(t)
	t.Parallel()
	c := testcluster.New(t, 3)
	const ttl = 12 * time.Second
	first := c.Leader()
	term := nextTerm(t, lead(t, c.Client(append([]*testcluster.Member{first}, c.Followers()...)...), ttl))
	lasts := func(what string) {
		t.Helper()
		select {
		case <-term.Done():
			t.Fatalf("leadership ended after %s: %v", what, context.Cause(term))
		case <-time.After(ttl + ttl/4):
		}
	}
	first.Pause()
	lasts("a manager hung")
	first.Resume()
	leader := c.Leader()
	leader.Kill()
	lasts("a manager was killed")
	history, err := client.Collect(openTable[any](t, c.Client(c.Running()...), "leader").History(t.Context(), "painter"))
	if len(history) != 1 || err != nil {
		t.Errorf("the election has the history %v: %v", history, err)
	}
}
