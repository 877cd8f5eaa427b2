package logs_test

import (
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gogo/protobuf/types"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"holdfast/api"
	"holdfast/manager/state/store"
)

// The logs of all workers come together, whichever managers they are connected to.
func TestLogs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, "m1", "m2", "m3")
		f.task("t1", "n1")
		f.task("t2", "n2")
		n1, n2 := f.engine("n1"), f.engine("n2")
		n1.connect("m1")
		n2.connect("m2")
		n1.prints("t1", "one", "two")
		n2.prints("t2", "three")
		for _, c := range []struct {
			options *api.LogSubscriptionOptions
			want    []string
		}{
			{nil, []string{"t1@n1 one", "t1@n1 two", "t2@n2 three"}},
			{&api.LogSubscriptionOptions{Tail: -2}, []string{"t1@n1 two", "t2@n2 three"}},
			{&api.LogSubscriptionOptions{Tail: -1}, nil},
		} {
			for name := range f.managers {
				if got, err := f.read(name, c.options).all(); !errors.Is(err, io.EOF) || !slices.Equal(got, c.want) {
					t.Errorf("through %s, with %v: got %q, %v", name, c.options, got, err)
				}
			}
		}
		synctest.Wait()
		if open := n1.now().open + n2.now().open; open > 0 {
			t.Errorf("the engines still have %d subscriptions", open)
		}
		if failed := n1.now().failed; len(failed) > 0 {
			t.Errorf("the engine gets the errors %v", failed)
		}
	})
}

// An engine can hang if it sends the logs of several tasks on one stream.
func TestOneTaskAtATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, "m1", "m2")
		n1 := f.engine("n1")
		for _, id := range []string{"t1", "t2", "t3"} {
			f.task(id, "n1")
		}
		n1.connect("m2")
		n1.prints("t3", "one")
		n1.prints("t1", "two")

		began := time.Now()
		got, err := f.read("m1", nil).all()
		if !errors.Is(err, io.EOF) || !slices.Equal(got, []string{"t1@n1 two", "t3@n1 one"}) || time.Since(began) > 0 {
			t.Errorf("got %q and %v after %v", got, err, time.Since(began))
		}
		for _, m := range n1.now().asked {
			if len(m.Selector.TaskIDs) != 1 || len(m.Selector.ServiceIDs) > 0 {
				t.Errorf("the engine was asked for %v", m.Selector)
			}
		}
	})
}

func TestBrokenRelayIsNamed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, "m1", "m2")
		f.relaysBreak = true
		f.task("t1", "n1")
		f.engine("n1").connect("m2")
		synctest.Wait()
		if _, err := f.read("m1", nil).all(); err == nil || !strings.Contains(err.Error(), "manager m2") || strings.Contains(err.Error(), "EOF") {
			t.Errorf("the error is %v", err)
		}
	})
}

// A node whose logs are missing is named after the logs of the others.
func TestMissing(t *testing.T) {
	for _, c := range []struct {
		name   string
		happen func(f *fixture, disconnect func())
		want   string
		within time.Duration
	}{
		{"down", func(f *fixture, disconnect func()) {
			disconnect()
			f.node("n2", func(n *api.Node) { n.Status.State = api.NodeStatus_DOWN })
		}, "node n2: it is down", 2 * time.Second},
		{"nowhere", func(_ *fixture, disconnect func()) { disconnect() }, "node n2: it is not connected to any manager", 11 * time.Second},
		{"manager lost", func(f *fixture, _ func()) { f.managers["m2"].server.Stop() }, "unreachable: manager m2", 11 * time.Second},
		{"on its way", func(f *fixture, disconnect func()) {
			disconnect()
			time.AfterFunc(8*time.Second, func() {
				n2 := f.engine("n2")
				n2.prints("t2", "late")
				n2.connect("m3")
			})
		}, "", 9 * time.Second},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFixture(t, "m1", "m2", "m3")
				f.task("t1", "n1")
				f.task("t2", "n2")
				n1 := f.engine("n1")
				n1.prints("t1", "one")
				n1.connect("m1")
				disconnect := f.engine("n2").connect("m2")
				synctest.Wait()
				c.happen(f, disconnect)
				synctest.Wait()
				began := time.Now()
				lines, err := f.read("m1", nil).all()
				if c.within > 2*time.Second {
					if last := len(lines) - 1; last < 0 || lines[last] != "waiting for the logs of node n2" {
						t.Fatalf("the silent node was not named: %q", lines)
					}
					lines = lines[:len(lines)-1]
				}
				if want := []string{"t1@n1 one", "t2@n2 late"}; c.want == "" && (!errors.Is(err, io.EOF) || !slices.Equal(lines, want)) {
					t.Errorf("got %q, %v", lines, err)
				}
				if c.want != "" && (status.Code(err) != codes.FailedPrecondition || !strings.Contains(err.Error(), c.want) || !slices.Equal(lines, []string{"t1@n1 one"})) {
					t.Errorf("got %q, %v", lines, err)
				}
				if took := time.Since(began); took > c.within {
					t.Errorf("it took %v", took)
				}
			})
		})
	}
}

// A frozen engine keeps its connection, and stays ready until it has missed its heartbeats.
func TestFrozenWorkersAreNamed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, "m1")
		for _, n := range []string{"1", "2", "3"} {
			f.task("t"+n, "n"+n)
		}
		n1 := f.engine("n1")
		n1.prints("t1", "one")
		n1.connect("m1")
		for _, node := range []string{"n2", "n3"} {
			f.engine(node)
			ctx := metadata.AppendToOutgoingContext(t.Context(), "node", node)
			if _, err := api.NewLogBrokerClient(f.managers["m1"].conn).ListenSubscriptions(ctx, &api.ListenSubscriptionsRequest{}); err != nil {
				t.Fatal(err)
			}
		}
		synctest.Wait()

		began := time.Now()
		c := f.read("m1", nil)
		c.want("at first", "t1@n1 one", "waiting for the logs of node n2, node n3")
		if took := time.Since(began); took != 2*time.Second {
			t.Errorf("the notice took %v", took)
		}

		time.Sleep(10 * time.Second)
		f.node("n2", func(n *api.Node) { n.Status.State = api.NodeStatus_DOWN })
		c.want("when one is down", "waiting for the logs of node n3")
	})
}

// A worker that is lost in the middle of its log is named, and its log does not begin again.
func TestLostWorker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, "m1", "m2")
		f.task("t1", "n1")
		n1 := f.engine("n1")
		n1.prints("t1", slices.Repeat([]string{strings.Repeat("x", 1<<10)}, 1000)...)
		disconnect := n1.connect("m2")
		c := f.read("m1", nil)
		if _, err := c.stream.Recv(); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		disconnect()
		n1.connect("m2")
		lines, err := c.all()
		if len(lines) == 0 || len(lines) > 900 || !strings.Contains(err.Error(), "node n1: its log is incomplete: the connection was lost") {
			t.Errorf("got %d lines, %v", len(lines), err)
		}
	})
}

// A client that does not read makes the engine wait with this log, and with nothing else.
func TestSlowClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, "m1", "m2")
		f.task("t1", "n1")
		n1 := f.engine("n1")
		const lines, length = 500, 10 << 10
		n1.prints("t1", slices.Repeat([]string{strings.Repeat("x", length)}, lines)...)
		n1.connect("m2")
		slow := f.read("m1", nil)
		if _, err := slow.stream.Recv(); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		if sent := n1.now().sent; sent > 1<<20 {
			t.Errorf("the engine has sent %d bytes that nobody reads", sent)
		}
		fast, err := f.read("m1", nil).all()
		if len(fast) != lines || !errors.Is(err, io.EOF) {
			t.Errorf("another client gets %d lines, %v", len(fast), err)
		}
		rest, err := slow.all()
		if len(rest) != lines-1 || !errors.Is(err, io.EOF) {
			t.Errorf("the slow client gets %d more lines, %v", len(rest), err)
		}
	})
}

// While following, tasks and nodes that come later are included, and a worker that goes to another manager continues where it was.
func TestFollow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, "m1", "m2", "m3")
		f.task("t1", "n1")
		n1 := f.engine("n1")
		n1.prints("t1", "old", "last")
		disconnect := n1.connect("m1")
		c := f.read("m3", &api.LogSubscriptionOptions{Follow: true, Tail: -2})
		c.want("at first", "t1@n1 last")
		n1.prints("t1", "new")
		c.want("then", "t1@n1 new")

		f.task("t2", "n1")
		n1.prints("t2", "hello")
		c.want("from a new task", "t2@n1 hello")
		n2 := f.engine("n2")
		n2.prints("t3", "first", "second")
		n2.connect("m2")
		f.task("t3", "n2")
		c.want("from a new node", "t3@n2 first", "t3@n2 second")

		time.Sleep(time.Minute)
		disconnect()
		n1.prints("t1", "meanwhile")
		n1.connect("m2")
		c.want("after a change of managers", "t1@n1 meanwhile")
		if now := n1.now(); now.open != 1 || now.asked[len(now.asked)-1].Options.Since == nil {
			t.Errorf("the engine has %d subscriptions, out of %v", now.open, now.asked)
		}

		f.node("n2", func(n *api.Node) { n.Status.State = api.NodeStatus_DOWN })
		c.want("when a node is down", "node n2: its logs are missing: it is down")
		n2.prints("t3", "third")
		f.node("n2", func(n *api.Node) { n.Status.State = api.NodeStatus_READY })
		c.want("when it is back", "node n2: its logs have resumed", "t3@n2 third")

		f.update(func(tx *store.Tx) error {
			for _, id := range []string{"t1", "t2", "t3"} {
				if _, err := store.Tasks.Delete(tx, id); err != nil {
					return err
				}
			}
			_, err := store.Services.Delete(tx, "web")
			return err
		})
		if lines, err := c.all(); len(lines) > 0 || !errors.Is(err, io.EOF) {
			t.Errorf("after the service was removed: %q, %v", lines, err)
		}
		synctest.Wait()
		if open := n1.now().open + n2.now().open; open > 0 {
			t.Errorf("the engines still have %d subscriptions", open)
		}
	})
}

// An engine would not send the first lines of later tasks if it were asked for no lines of the past.
func TestFollowWithoutPast(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, "m1")
		f.task("t1", "n1")
		n1 := f.engine("n1")
		n1.prints("t1", "old")
		n1.connect("m1")
		time.Sleep(time.Second)
		c := f.read("m1", &api.LogSubscriptionOptions{Follow: true, Tail: -1})
		synctest.Wait()
		if o := n1.now().asked[0].Options; o.Tail != 0 || o.Since.GetSeconds() != time.Now().Unix() {
			t.Errorf("the engine is asked for %v", o)
		}
		n1.prints("t1", "new")
		c.want("then", "t1@n1 new")
	})
}

// A worker can only answer what it was asked, and only for tasks of its own.
func TestWorkerCannotLie(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, "m1")
		f.task("t1", "n1")
		f.task("t2", "n2")
		n1 := f.engine("n1")
		f.engine("n2").connect("m1")
		n1.prints("t2", "a lie")
		n1.lies = true
		n1.connect("m1")
		lines, err := f.read("m1", nil).all()
		if len(lines) > 0 || !strings.Contains(err.Error(), "node n1: task t2: worker n1 may not send logs of this task") {
			t.Errorf("got %q, %v", lines, err)
		}
		c := f.read("m1", &api.LogSubscriptionOptions{Follow: true})
		synctest.Wait()
		ctx := metadata.AppendToOutgoingContext(t.Context(), "node", "n3")
		s, err := api.NewLogBrokerClient(f.managers["m1"].conn).PublishLogs(ctx)
		if asked := n1.now().asked; err == nil {
			err = s.Send(&api.PublishLogsMessage{SubscriptionID: asked[len(asked)-1].ID})
		}
		if err != nil && !errors.Is(err, io.EOF) { // the stream has ended, and CloseAndRecv says why
			t.Fatal(err)
		}
		if _, err := s.CloseAndRecv(); status.Code(err) != codes.NotFound {
			t.Errorf("an answer to the subscription of another worker: %v", err)
		}
		c.leave()
	})
}

// Nothing is accepted from a worker that was removed, also on streams that are open.
func TestRemovedWorker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, "m1")
		f.task("t1", "n1")
		n1 := f.engine("n1")
		n1.prints("t1", "one")
		n1.connect("m1")
		c := f.read("m1", &api.LogSubscriptionOptions{Follow: true})
		c.want("at first", "t1@n1 one")
		f.update(func(tx *store.Tx) error { _, err := store.Nodes.Delete(tx, "n1"); return err })
		n1.prints("t1", "two")
		time.Sleep(time.Minute)
		if failed := n1.now().failed; len(failed) != 1 {
			t.Errorf("the worker gets %v", failed)
		}
		c.leave()
		if lines, _ := c.all(); len(lines) > 0 {
			t.Errorf("the client gets %q", lines)
		}
	})
}

func TestRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, "m1")
		f.task("t1", "n1")
		web := &api.LogSelector{ServiceIDs: []string{"web"}}
		for _, c := range []struct {
			selector *api.LogSelector
			options  *api.LogSubscriptionOptions
			want     codes.Code
		}{
			{nil, nil, codes.InvalidArgument},
			{&api.LogSelector{}, nil, codes.InvalidArgument},
			{&api.LogSelector{ServiceIDs: []string{"web", "db"}}, nil, codes.NotFound},
			{&api.LogSelector{TaskIDs: []string{"t9"}}, nil, codes.NotFound},
			{&api.LogSelector{NodeIDs: []string{"n9"}}, nil, codes.NotFound},
			{web, &api.LogSubscriptionOptions{Tail: 1}, codes.InvalidArgument},
			{web, &api.LogSubscriptionOptions{Streams: []api.LogStream{api.LogStreamUnknown}}, codes.InvalidArgument},
			{web, &api.LogSubscriptionOptions{Since: &types.Timestamp{Nanos: -1}}, codes.InvalidArgument},
			{&api.LogSelector{NodeIDs: []string{"m1"}}, nil, codes.OK}, // it has no tasks
		} {
			s, err := api.NewLogsClient(f.managers["m1"].conn).SubscribeLogs(t.Context(), &api.SubscribeLogsRequest{Selector: c.selector, Options: c.options})
			if err != nil {
				t.Fatal(err)
			}
			if _, err := s.Recv(); status.Code(err) != c.want && !(c.want == codes.OK && errors.Is(err, io.EOF)) {
				t.Errorf("%v, %v: got %v", c.selector, c.options, err)
			}
		}
	})
}

// Neither a worker nor a manager runs out of streams for its other calls.
func TestManyClients(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, "m1", "m2")
		f.task("t1", "n1")
		f.engine("n1").connect("m1")
		many := func(manager string, n int) {
			for range n {
				f.read(manager, &api.LogSubscriptionOptions{Follow: true})
			}
			synctest.Wait()
		}
		many("m1", 499)
		many("m2", 1)
		if _, err := f.read("m1", nil).all(); err == nil || !strings.Contains(err.Error(),
			"node n1: too many clients are reading logs from this worker") {
			t.Errorf("the worker has 500 subscriptions, and the next client gets %v", err)
		}
		many("m1", 1)
		if _, err := f.read("m1", nil).all(); status.Code(err) != codes.ResourceExhausted {
			t.Errorf("the manager has 500 clients, and the next one gets %v", err)
		}
	})
}
