package watch

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/errkind"
	"holdfast/internal/testsupport/prereq"
	"holdfast/test/testcluster"
)

const (
	raceWriters  = 8
	raceWatchers = 200
	raceClients  = 12 // shared by the watchers
	raceKills    = 3
)

// TestRace runs watchers with random selectors and start revisions against concurrent writers, while history
// is compacted and leaders are killed. In the end, the events of each watcher must match the lists of every
// revision.
func TestRace(t *testing.T) {
	prereq.Long(t)
	long := testcluster.Soak(t)
	began := time.Now()
	for round := uint64(0); round == 0 || time.Since(began) < long && !t.Failed(); round++ {
		seed := uint64(7)
		if long > 0 {
			seed = uint64(time.Now().UnixNano())
		}
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) { race(t, rand.New(rand.NewPCG(seed, round))) })
	}
}

type raceTest struct {
	t      *testing.T
	c      *testcluster.Cluster
	any    *client.Client
	random *rand.Rand // used by the test's own goroutine only
	nodes  []string
	record *record
	done   chan struct{} // closed when all writes are done
	end    uint64        // the last revision that watchers must see; set before done is closed
	paused atomic.Int64  // how often a slow watcher paused
	resume chan struct{} // closed when slow watchers may continue
}

func race(t *testing.T, random *rand.Rand) {
	ctx := testcluster.Context(t, 5*time.Minute)
	r := &raceTest{t: t, c: testcluster.New(t, 3), random: random, done: make(chan struct{}), resume: make(chan struct{})}
	r.any = r.c.Client()
	for _, m := range r.c.Members {
		r.nodes = append(r.nodes, m.NodeID)
	}
	first, err := r.c.Leader().Revision(ctx)
	if err != nil {
		t.Fatal(err)
	}
	r.record = &record{c: r.any, first: first}
	state, err := r.record.state(ctx, first)
	if err != nil {
		t.Fatal(err)
	}
	r.record.states = append(r.record.states, state)

	var writers, readers errgroup.Group
	stop, stopWriting := context.WithCancel(ctx)
	defer stopWriting()
	for range raceWriters {
		w := &writer{c: r.c.Client(), random: rand.New(rand.NewPCG(random.Uint64(), 0)), nodes: r.nodes}
		writers.Go(func() error {
			for stop.Err() == nil {
				if err := w.write(ctx); err != nil {
					return fmt.Errorf("write: %w", err)
				}
			}
			return nil
		})
	}
	last := make(chan uint64, 1)
	readers.Go(func() error { return r.record.follow(ctx, last) })
	watchers := r.watch(ctx, &readers)
	stopWriting()
	if err := writers.Wait(); err != nil {
		t.Error(err)
	}
	if r.end, err = r.c.Leader().Revision(ctx); err != nil {
		t.Fatal(err)
	}
	last <- r.end
	close(r.done)
	// One more change wakes the watchers that had already seen everything when done was closed.
	if _, err := r.any.Control().CreateNetwork(ctx, &api.CreateNetworkRequest{
		Spec: &api.NetworkSpec{Annotations: api.Annotations{Name: "end"}},
	}); err != nil {
		t.Fatal(err)
	}
	if err := readers.Wait(); err != nil {
		t.Fatal(err)
	}
	r.check(watchers)
}

// watch starts the watchers in several batches, with kills and compactions in between.
func (r *raceTest) watch(ctx context.Context, readers *errgroup.Group) []*watcher {
	var clients []*client.Client
	for n := range raceClients {
		order := append(r.c.Members[n%3:], r.c.Members[:n%3]...)
		clients = append(clients, r.c.Client(order...))
	}
	const parts = raceKills + 1
	var all []*watcher
	for part := range parts {
		for range raceWatchers / parts {
			w := newWatcher(r.random, r.nodes, r.record.newest())
			if r.random.IntN(10) == 0 {
				w.pause = r.pause
			}
			c := clients[r.random.IntN(len(clients))]
			all = append(all, w)
			readers.Go(func() error {
				if err := w.run(ctx, c, r.done, &r.end); err != nil {
					return fmt.Errorf("watch %+v: %w", w.opts, err)
				}
				return nil
			})
		}
		r.waitRevisions(ctx, 150)
		if part == raceKills {
			continue
		}
		lead := r.c.Leader()
		lead.Kill()
		r.c.Leader()
		r.waitRevisions(ctx, 50)
		lead.Start()
		if part == 1 {
			close(r.resume)
		}
		r.compact(ctx)
	}
	return all
}

// pause blocks a slow watcher after each event, until resume is closed.
func (r *raceTest) pause(ctx context.Context) {
	select {
	case <-r.resume:
	case <-ctx.Done():
	default:
		r.paused.Add(1)
		select {
		case <-r.resume:
		case <-ctx.Done():
		}
	}
}

// waitRevisions waits until a number of new revisions are recorded.
func (r *raceTest) waitRevisions(ctx context.Context, revisions uint64) {
	r.t.Helper()
	until := r.record.newest() + revisions
	if err := testcluster.Poll(ctx, "revisions", func(context.Context) error {
		if at := r.record.newest(); at < until {
			return fmt.Errorf("at %d of %d", at, until)
		}
		return nil
	}); err != nil {
		r.t.Fatal(err)
	}
}

// compact removes history except for roughly the last hundred revisions.
func (r *raceTest) compact(ctx context.Context) {
	r.t.Helper()
	revision := r.record.newest() - uint64(50+r.random.IntN(100))
	if _, err := r.any.Cluster().Compact(ctx, &holdfast.CompactRequest{Revision: revision}); err != nil &&
		!errkind.Is(err, errkind.UnknownOutcome) {
		r.t.Fatal(err)
	}
}

func (r *raceTest) check(watchers []*watcher) {
	events, breaks, compacted := 0, 0, 0
	for _, w := range watchers {
		if err := w.check(r.record, r.end); err != nil {
			r.t.Errorf("watch %+v, from %d: %v", w.opts, w.began, err)
		}
		for _, e := range w.events {
			events += len(e)
		}
		breaks += w.breaks
		if w.floor > 0 {
			compacted++
		}
	}
	r.t.Logf("%d revisions; %d watchers: %d events, %d reconnects, %d ended by a compaction, %d pauses",
		r.end-r.record.first, len(watchers), events, breaks, compacted, r.paused.Load())
	if breaks < raceWatchers/8 || compacted > raceWatchers/2 {
		r.t.Error("too few watchers had to reconnect, or too many were ended by a compaction")
	}
}
