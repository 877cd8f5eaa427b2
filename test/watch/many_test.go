package watch

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/test/testcluster"
)

// TestManyWatchers opens 10,000 watchers on ten streams, and then 1,000 streams with one watcher each. Every
// watcher must receive the changes of its own object and nothing else.
func TestManyWatchers(t *testing.T) {
	c := testcluster.New(t, 1)
	for _, many := range []struct{ streams, each int }{{10, 1000}, {1000, 1}} {
		t.Run(fmt.Sprintf("streams=%d,watchers=%d", many.streams, many.streams*many.each), func(t *testing.T) {
			ctx, cancel := context.WithCancel(testcluster.Context(t, 3*time.Minute))
			defer cancel()
			streams := make([]*manyStream, many.streams)
			var opening, reading errgroup.Group
			opening.SetLimit(32)
			conn := c.Client()
			for n := range streams {
				opening.Go(func() (err error) {
					streams[n], err = openMany(ctx, conn, n*many.each, many.each)
					return err
				})
			}
			if err := opening.Wait(); err != nil {
				t.Fatal(err)
			}
			for _, s := range streams {
				reading.Go(s.read)
			}
			for n := 0; n < many.streams*many.each; n += 256 {
				changeMany(ctx, t, conn, n, min(256, many.streams*many.each-n))
			}
			if err := reading.Wait(); err != nil {
				t.Fatal(err)
			}
		})
	}
}

func manyName(n int) string { return fmt.Sprint("many-", n) }

// changeMany creates configs in one transaction and removes them in another.
func changeMany(ctx context.Context, t *testing.T, c *client.Client, first, count int) {
	t.Helper()
	request := &holdfast.TxnRequest{}
	for n := range count {
		request.Operations = append(request.Operations,
			create(holdfast.Kind_KIND_CONFIG, api.Annotations{Name: manyName(first + n)}))
	}
	got, err := c.Objects().Txn(ctx, request)
	if err != nil {
		t.Fatal(err)
	}
	request = &holdfast.TxnRequest{}
	for _, o := range got.Objects {
		request.Operations = append(request.Operations, remove(holdfast.Kind_KIND_CONFIG, idOf(o)))
	}
	if _, err := c.Objects().Txn(ctx, request); err != nil {
		t.Fatal(err)
	}
}

// manyStream is a stream with one watcher for each of several names.
type manyStream struct {
	stream holdfast.Watch_WatchClient
	first  int
	each   int
}

// openMany opens a stream and returns when all its watchers are synced.
func openMany(ctx context.Context, c *client.Client, first, each int) (*manyStream, error) {
	stream, err := holdfast.NewWatchClient(c.Conn()).Watch(ctx)
	if err != nil {
		return nil, err
	}
	go func() {
		for n := range each {
			err := stream.Send(&holdfast.WatchRequest{Request: &holdfast.WatchRequest_Create{Create: &holdfast.CreateWatcher{
				WatcherID: uint64(n + 1), Kinds: []holdfast.Kind{holdfast.Kind_KIND_CONFIG},
				Selector: holdfast.Selector{Names: []string{manyName(first + n)}},
			}}})
			if err != nil {
				return // Recv returns the reason
			}
		}
	}()
	for synced := 0; synced < each; {
		m, err := stream.Recv()
		switch {
		case err != nil:
			return nil, err
		case m.GetSynced() != nil:
			synced++
		case m.GetCreated() == nil:
			return nil, fmt.Errorf("got %v", m)
		}
	}
	return &manyStream{stream, first, each}, nil
}

// read reads events until each watcher has seen its config created and removed.
func (s *manyStream) read() error {
	seen := map[uint64]int{}
	for gone := 0; gone < s.each; {
		m, err := s.stream.Recv()
		if err != nil {
			return err
		}
		events := m.GetEvents().GetEvents()
		if len(events) != 1 {
			return fmt.Errorf("got %v", m)
		}
		want := holdfast.Action_ACTION_CREATE
		if seen[m.WatcherID]++; seen[m.WatcherID] == 2 {
			want = holdfast.Action_ACTION_REMOVE
			gone++
		}
		name := events[0].Object.GetConfig().GetSpec().Annotations.Name
		if events[0].Action != want || name != manyName(s.first+int(m.WatcherID)-1) {
			return fmt.Errorf("watcher %d got %v of %s", m.WatcherID, events[0].Action, name)
		}
	}
	return nil
}

// One client carries 5,000 watches, although a manager accepts only 1,000 calls on a connection. A loop that is stuck delays no other.
func TestManyWatchesOfOneClient(t *testing.T) {
	const watches = 5000
	conn := testcluster.New(t, 1).Client()
	ctx, cancel := context.WithCancel(testcluster.Context(t, 3*time.Minute))
	var watching sync.WaitGroup
	defer watching.Wait()
	defer cancel()

	var synced, changed atomic.Int64
	watch := func(selector holdfast.Selector, onChange func()) {
		options := client.WatchOptions{
			Kinds: []holdfast.Kind{holdfast.Kind_KIND_CONFIG}, Selector: selector, OnBreak: func(err error) { t.Error(err) },
		}
		for e, err := range conn.Watch(ctx, options) {
			switch {
			case e.Type == client.Synced:
				synced.Add(1)
			case e.Type == client.Changed:
				onChange()
			case ctx.Err() == nil:
				t.Error(err)
			}
		}
	}
	await := func(what string, count *atomic.Int64, goal int64) {
		testcluster.Wait(t, what, func(context.Context) error {
			if n := count.Load(); n != goal {
				return fmt.Errorf("%d of %d", n, goal)
			}
			return nil
		})
	}

	watching.Go(func() { watch(holdfast.Selector{}, func() { <-ctx.Done() }) })
	for n := range watches {
		watching.Go(func() { watch(holdfast.Selector{NamePrefixes: []string{manyName(n) + "."}}, func() { changed.Add(1) }) })
	}
	await("the start of the watches", &synced, watches+1)

	filler := map[string]string{"filler": strings.Repeat("x", 1000)} // together, they exceed the window of the stuck stream
	for first := 0; first < watches; first += 250 {
		request := &holdfast.TxnRequest{KeysOnly: true}
		for n := first; n < first+250; n++ {
			config := api.Annotations{Name: manyName(n) + ".a", Labels: filler}
			request.Operations = append(request.Operations, create(holdfast.Kind_KIND_CONFIG, config))
		}
		if _, err := conn.Objects().Txn(ctx, request); err != nil {
			t.Fatal(err)
		}
	}
	await("the events", &changed, watches)
}
