package faults

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/errkind"
	"holdfast/test/testcluster"
)

// TestLeaderStopped stops the leader with SIGTERM while services are created: it must transfer leadership,
// and every client must get an answer.
func TestLeaderStopped(t *testing.T) {
	c := testcluster.NewNetwork(t, 3)
	w := newWriter(c)
	stop := w.start(t, "s", 32)
	rounds := 2
	if testcluster.Soak(t) > 0 {
		rounds = 10
	}
	for i := range rounds {
		w.wait(t, 500*(i+1))
		lead := c.Leader()
		before := w.acknowledged()
		lead.Stop()
		w.wait(t, before+200)
		for _, bad := range []string{"could not transfer leadership", "level=ERROR", "panic"} {
			if strings.Contains(lead.Process.Stderr(), bad) {
				t.Errorf("%s logged %q while it stopped", lead.Name, bad)
			}
		}
		if next := c.Leader(); next == lead {
			t.Errorf("%s is still the leader, though it was stopped", lead.Name)
		}
		lead.Start()
	}
	stop()
	t.Logf("%d services; the longest time between two was %v", w.acknowledged(), w.longestGap().Round(time.Millisecond))
	if n := w.unknown(); n > 0 {
		t.Errorf("%d outcomes remained unknown", n)
	}
	if others := checkServices(t, c.CheckSame(), w.services()); others != 0 {
		t.Errorf("%d unacknowledged services", others)
	}
}

// TestLeaderPaused pauses the leader's process while the others elect a new leader and write. When the old
// leader resumes, it still believes that it leads: it must not answer reads with its stale state, and
// everything that it had acknowledged must still exist.
func TestLeaderPaused(t *testing.T) {
	const writes = 64
	c := testcluster.NewNetwork(t, 3)
	old := c.Leader()
	ctx := testcluster.Context(t, testcluster.Timeout)
	first, err := create(ctx, old.Client(), "before", "")
	if err != nil {
		t.Fatal(err)
	}
	acknowledged := map[string]created{"before": first}
	var during [writes]created
	var open [writes]bool
	var writing errgroup.Group
	old.Pause()
	for i := range writes { // the old leader reads these after it resumes
		writing.Go(func() (err error) {
			during[i], err = create(ctx, old.NoRetryClient(), fmt.Sprint("during-", i), "")
			if open[i] = err != nil; open[i] && !retriable(err) {
				return err
			}
			return nil
		})
	}
	w := c.Client(c.Running()...)
	newest := uint64(0)
	for i := range 20 {
		name := fmt.Sprint("after-", i)
		m, err := create(ctx, w, name, "")
		if err != nil {
			t.Fatal(err)
		}
		acknowledged[name], newest = m, max(newest, m.revision)
	}
	if err := readWhileResumed(ctx, old, newest); err != nil {
		t.Error(err)
	}
	if err := writing.Wait(); err != nil {
		t.Error(err)
	}
	unknown := 0
	for i := range writes {
		if open[i] {
			unknown++
			continue
		}
		acknowledged[fmt.Sprint("during-", i)] = during[i]
	}
	t.Logf("%d of %d writes to the paused leader were acknowledged", writes-unknown, writes)
	if others := checkServices(t, c.CheckSame(), acknowledged); others > unknown {
		t.Errorf("%d unacknowledged services, but only %d unknown outcomes", others, unknown)
	}
}

// readWhileResumed sends reads to a paused member, half of them before it resumes and half after.
func readWhileResumed(ctx context.Context, old *testcluster.Member, newest uint64) error {
	const reads = 64
	var reading errgroup.Group
	for range reads {
		reading.Go(func() error { return notStale(ctx, old.NoRetryClient(), newest) })
	}
	old.Resume()
	for range reads {
		reading.Go(func() error { return notStale(ctx, old.NoRetryClient(), newest) })
	}
	return reading.Wait()
}

// notStale does a linearizable read. Getting no answer is fine; a stale answer is not.
func notStale(ctx context.Context, c *client.Client, newest uint64) error {
	r, err := c.Objects().List(ctx, &holdfast.ListRequest{
		Kind: holdfast.Kind_KIND_SERVICE, Selector: holdfast.Selector{Names: []string{"after-19"}},
	})
	switch {
	case errkind.Is(err, errkind.NoLeader), errkind.Is(err, errkind.DeadlineReached):
		return nil
	case err != nil:
		return err
	case r.Revision < newest || len(r.Objects) != 1:
		return fmt.Errorf("stale read: revision %d, %d objects; revision %d was acknowledged",
			r.Revision, len(r.Objects), newest)
	}
	return nil
}
