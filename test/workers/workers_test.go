package workers_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"holdfast/api"
	"holdfast/test/testcluster"
	"holdfast/test/workers"
)

// fleet is a cluster with controllers, and many engines.
type fleet struct {
	*testcluster.Cluster
	t       testing.TB
	workers []*workers.Worker
	stops   []context.CancelFunc // of each worker
	socket  string               // see workers.Worker.Socket
}

func newFleet(t *testing.T, managers, n int) *fleet {
	t.Helper()
	f := &fleet{Cluster: testcluster.New(t, managers), t: t}
	f.join(n)
	f.wait("sessions", n, func(w *workers.Worker) int { return min(1, w.Sessions()) })
	return f
}

// join lets new engines join, and runs them until the test ends.
func (f *fleet) join(n int) {
	t := f.t
	t.Helper()
	f.workers, f.stops = make([]*workers.Worker, n), make([]context.CancelFunc, n)
	token := strings.TrimSpace(f.Ctl("cluster", "token", "worker", "-q").Out)
	ctx, cancel := context.WithCancel(context.Background())
	running, ctx := errgroup.WithContext(ctx)
	t.Cleanup(func() {
		cancel()
		if err := running.Wait(); err != nil {
			t.Error(err)
		}
	})
	const most, tries = 20, 3
	joining := errgroup.Group{}
	joining.SetLimit(most)
	for i := range n {
		joining.Go(func() (err error) {
			m := f.Members[i%len(f.Members)]
			for range tries { // engines try again, too
				if f.workers[i], err = workers.Join(ctx, m.Remote, token, fmt.Sprintf("127.1.%d.%d", i/250, 1+i%250)); err == nil {
					break
				}
			}
			if err != nil {
				return err
			}
			own, stop := context.WithCancel(ctx)
			f.stops[i], f.workers[i].Socket = stop, f.socket
			running.Go(func() error { return f.workers[i].Run(own) })
			return nil
		})
	}
	if err := joining.Wait(); err != nil {
		t.Fatal(err)
	}
}

// wait waits until a count over all engines is as wanted.
func (f *fleet) wait(what string, want int, count func(w *workers.Worker) int) {
	f.t.Helper()
	testcluster.Wait(f.t, fmt.Sprint(want, " ", what), func(context.Context) error {
		if n := f.sum(count); n != want {
			return fmt.Errorf("there are %d", n)
		}
		return nil
	})
}

func (f *fleet) sum(count func(w *workers.Worker) int) (n int) {
	for _, w := range f.workers {
		n += count(w)
	}
	return n
}

func running(w *workers.Worker) int { return w.Containers(api.TaskState_RUNNING) }

// serve creates a service.
func (f *fleet) serve(replicas int, flags ...string) {
	f.t.Helper()
	f.change(append(append([]string{"service", "create", "--detach", "--name", "web", "--replicas", fmt.Sprint(replicas)}, flags...), "app:1")...)
}

// change runs a command of ctl that must succeed.
func (f *fleet) change(args ...string) {
	f.t.Helper()
	if r := f.Ctl(args...); r.Code != 0 {
		f.t.Fatalf("ctl %s: %+v", strings.Join(args, " "), r)
	}
}

func (f *fleet) revision() uint64 {
	f.t.Helper()
	r, err := f.Leader().Revision(f.t.Context())
	if err != nil {
		f.t.Fatal(err)
	}
	return r
}

// settled waits until the managers know that all tasks run, and returns the revision.
func (f *fleet) settled(tasks int) uint64 {
	f.t.Helper()
	testcluster.Wait(f.t, fmt.Sprint(tasks, " running tasks in the store"), func(context.Context) error {
		if out := f.Ctl("service", "ls"); !strings.Contains(out.Out, fmt.Sprintf("%d/%d", tasks, tasks)) {
			return fmt.Errorf("%+v", out)
		}
		return nil
	})
	return f.revision()
}

// size returns the number of engines and tasks of a test.
func size(t *testing.T, engines, tasks int) (int, int) {
	const short = 10
	if testcluster.Soak(t) == 0 {
		return engines / short, tasks / short
	}
	return engines, tasks
}

// Starting many tasks takes few revisions, though each task reports five states.
func TestManyTasks(t *testing.T) {
	engines, tasks := size(t, 300, 3000)
	f := newFleet(t, 3, engines)
	before := f.revision()
	f.serve(tasks)
	f.wait("containers", tasks, running)
	n := f.settled(tasks) - before
	t.Logf("%d tasks on %d engines took %d revisions", tasks, engines, n)
	if n >= uint64(tasks/3) { //nolint:gosec // positive
		t.Errorf("starting %d tasks took %d revisions", tasks, n)
	}
}

// When all engines reconnect at once, they keep their containers, and the managers write little.
func TestReconnect(t *testing.T) {
	engines, tasks := size(t, 1000, 1000)
	f := newFleet(t, 3, engines)
	f.serve(tasks)
	f.wait("containers", tasks, running)
	before := f.settled(tasks)
	sessions := map[*workers.Worker]int{}
	for _, w := range f.workers {
		sessions[w] = w.Sessions()
	}
	began := time.Now()
	for _, w := range f.workers {
		w.Reconnect()
	}
	f.wait("engines with a new session", engines, func(w *workers.Worker) int { return min(1, w.Sessions()-sessions[w]) })
	// Each manager reports what it has gathered in 100 ms, so a busy machine, on which the engines take longer, has more reports.
	reports := len(f.Members) * int(1+time.Since(began)/(100*time.Millisecond))
	if n := f.settled(tasks) - before; n > uint64(max(engines/10, reports)) { //nolint:gosec // positive
		t.Errorf("%d engines that reconnected took %d revisions", engines, n)
	} else {
		t.Logf("%d engines that reconnected took %d revisions", engines, n)
	}
	if n := f.sum((*workers.Worker).Lost); n > 0 {
		t.Errorf("%d containers were lost", n)
	}
}

// The leader is killed while tasks start, end and are replaced. In the end, each task runs once.
func TestLeaderKilled(t *testing.T) {
	engines, most := size(t, 100, 2000)
	tasks := most / 2
	f := newFleet(t, 3, engines)
	f.serve(tasks, "--update-parallelism", "0")
	began := time.Now()
	for round := 0; round < 2 || time.Since(began) < testcluster.Soak(t); round++ {
		killed := f.Leader()
		time.Sleep(rand.N(time.Second))
		killed.Kill()
		f.wait("containers", tasks, running)
		f.settled(tasks)
		if lost := f.sum((*workers.Worker).Lost); lost > 0 {
			t.Fatalf("%d containers were lost in round %d", lost, round)
		}
		killed.Start()
		if round%2 == 0 {
			tasks = 1 + rand.IntN(most)
			f.change("service", "scale", "--detach", fmt.Sprint("web=", tasks))
		} else {
			f.change("service", "update", "--detach", "--image", fmt.Sprint("app:", round), "web")
		}
	}
	f.wait("containers", tasks, running)
	f.settled(tasks)
}

// An engine renews its certificate, and then connects without ALPN, as real engines do.
func TestRenewal(t *testing.T) {
	f := newFleet(t, 1, 1)
	w := f.workers[0]
	id := w.ID
	if err := w.Renew(t.Context()); err != nil || w.ID != id {
		t.Fatalf("node %s got a certificate for %s, %v", id, w.ID, err)
	}
	w.Reconnect()
	f.wait("sessions", 2, (*workers.Worker).Sessions)
	f.serve(1)
	f.wait("containers", 1, running)
}

// The engines get addresses in the networks of their tasks, also when a service is moved to another network.
func TestNetworks(t *testing.T) {
	f := newFleet(t, 3, 10)
	f.change("network", "create", "--driver", "overlay", "back")
	f.serve(50, "--network", "back", "--publish", "8080:80", "--update-parallelism", "0")
	f.wait("containers", 50, running)
	f.settled(50)
	f.change("network", "create", "--driver", "overlay", "front")
	f.change("service", "update", "--network-add", "front", "web")
	f.settled(50)
	f.wait("containers", 50, running)
}

// An engine whose node is removed ends its containers, and others take over its tasks.
func TestNodeRemoved(t *testing.T) {
	const tasks = 30
	f := newFleet(t, 3, 3)
	f.serve(tasks)
	f.wait("containers", tasks, running)
	removed := f.workers[0]
	f.change("node", "rm", "--force", removed.ID)
	testcluster.Wait(t, "the end of its containers", func(context.Context) error {
		if n := removed.Containers(api.TaskState_RUNNING); n > 0 {
			return fmt.Errorf("%d are running", n)
		}
		return nil
	})
	f.wait("containers", tasks, running)
	f.settled(tasks)
}
