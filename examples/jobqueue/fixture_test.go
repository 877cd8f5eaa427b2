package main

import (
	"context"
	"errors"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"filippo.io/age"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/holdfasttest"
	"holdfast/manager/backup"
)

const (
	// shortTTL is for sessions whose expiry a test may wait for. On a loaded machine they can also be lost, which the tests allow.
	shortTTL = 3 * time.Second
	// longTTL is for sessions that are neither renewed nor expire during a test.
	longTTL = time.Hour
)

// fixture is the example's cluster and queue. The input of each job is its name, and its result is that in upper case.
type fixture struct {
	*testing.T
	*Queue
	ctx     context.Context
	cluster *Cluster

	mu   sync.Mutex
	runs map[string]int // how often a handler was called for each job
}

func newFixture(t *testing.T, cluster *Cluster) *fixture {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	t.Cleanup(cancel)
	f := &fixture{T: t, ctx: ctx, cluster: cluster, runs: map[string]int{}}
	t.Cleanup(func() { f.check(f.cluster.Stop()) })
	f.check(f.cluster.Start(ctx))
	f.Queue = f.connect()
	return f
}

func start(t *testing.T) *fixture {
	t.Helper()
	return newFixture(t, NewCluster(holdfasttest.Dir(t)))
}

// startAlone saves time in the tests in which no manager fails.
func startAlone(t *testing.T) *fixture {
	t.Helper()
	cluster := NewCluster(holdfasttest.Dir(t))
	cluster.names = cluster.names[:1]
	return newFixture(t, cluster)
}

func (f *fixture) check(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

// connect opens the queue with a client of its own, as another process would.
func (f *fixture) connect() *Queue {
	f.Helper()
	c, err := f.cluster.Connect()
	f.check(err)
	f.Cleanup(func() { _ = c.Close() }) // a test may have closed it
	q, err := OpenQueue(f.ctx, c)
	f.check(err)
	return q
}

// background runs fn until the test ends or stop is called.
func (f *fixture) background(fn func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(f.ctx)
	var group sync.WaitGroup
	group.Go(func() { fn(ctx) })
	stop = func() { cancel(); group.Wait() }
	f.Cleanup(stop)
	return stop
}

func (f *fixture) scheduler() (stop func()) {
	return f.background(func(ctx context.Context) {
		if err := f.Schedule(ctx, shortTTL); ctx.Err() == nil {
			f.Errorf("the scheduler has stopped: %v", err)
		}
	})
}

// worker starts a worker whose jobs have to pass a gate, unless that is nil.
func (f *fixture) worker(q *Queue, name string, ttl time.Duration, g *gate) (stop func()) {
	return f.background(func(ctx context.Context) {
		q.Work(ctx, name, ttl, func(ctx context.Context, job Job) (string, error) {
			f.mu.Lock()
			f.runs[job.Input]++
			f.mu.Unlock()
			return strings.ToUpper(job.Input), g.pass(ctx)
		})
	})
}

// gate keeps a worker in the middle of a job until open is closed.
type gate struct {
	reached, open chan struct{}
	once          sync.Once
}

func newGate() *gate { return &gate{reached: make(chan struct{}), open: make(chan struct{})} }

func (g *gate) pass(ctx context.Context) error {
	if g == nil {
		return nil
	}
	g.once.Do(func() { close(g.reached) })
	select {
	case <-g.open:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// busyWorker starts a worker, and returns when that is in the middle of a job.
func (f *fixture) busyWorker(q *Queue, name string, ttl time.Duration) (g *gate, stop func()) {
	f.Helper()
	g = newGate()
	stop = f.worker(q, name, ttl, g)
	f.reach(g)
	return g, stop
}

func (f *fixture) reach(g *gate) {
	f.Helper()
	select {
	case <-g.reached:
	case <-f.ctx.Done():
		f.Fatal("the worker got no job")
	}
}

func (f *fixture) submit(names ...string) {
	f.Helper()
	for _, name := range names {
		f.check(f.Submit(f.ctx, name, name))
	}
}

func (f *fixture) await(names ...string) (last Job) {
	f.Helper()
	for _, name := range names {
		var err error
		if last, err = f.Await(f.ctx, name); err != nil {
			f.Fatalf("job %s was not done: %v", name, err)
		}
	}
	return last
}

// finish does jobs with a worker that stops afterwards.
func (f *fixture) finish(names ...string) {
	f.Helper()
	defer f.worker(f.Queue, "early", shortTTL, nil)()
	f.submit(names...)
	f.await(names...)
}

// wantDoneOnce waits for jobs, in the order of their names. It checks that there are no others, that each was completed in one change and
// not touched afterwards, and that none has run more often than it was assigned.
func (f *fixture) wantDoneOnce(names ...string) {
	f.Helper()
	f.await(names...)
	jobs, err := client.Collect(f.jobs.List(f.ctx, ""))
	f.check(err)
	var found []string
	for _, job := range jobs {
		found = append(found, job.Name)
		history, err := client.Collect(f.jobs.History(f.ctx, job.Name))
		f.check(err)
		completions := 0
		for _, version := range history {
			if version.Value.DoneBy != "" {
				completions++
			}
		}
		if runs := f.runsOf(job.Name); completions != 1 || job.Value.Result != strings.ToUpper(job.Name) || runs > job.Value.Attempts {
			f.Errorf("job %s has run %d times, was completed %d times, and is %+v", job.Name, runs, completions, job.Value)
		}
	}
	if !slices.Equal(found, names) {
		f.Errorf("the jobs are %v, want %v", found, names)
	}
	if n, err := f.claims.Count(f.ctx, ""); n != 0 || err != nil {
		f.Errorf("%d claims are left: %v", n, err)
	}
}

func (f *fixture) runsOf(name string) int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.runs[name]
}

func (f *fixture) wantRuns(want int, names ...string) {
	f.Helper()
	for _, name := range names {
		if got := f.runsOf(name); got != want {
			f.Errorf("job %s has run %d times, want %d", name, got, want)
		}
	}
}

func (f *fixture) wantThreeMembers() {
	f.Helper()
	found, err := f.client.Cluster().Members(f.ctx, &holdfast.MembersRequest{})
	if err != nil || len(found.Members) != 3 {
		f.Fatalf("the members are %v, %v", found, err)
	}
}

func (f *fixture) saveBackup() (file string, key age.Identity) {
	f.Helper()
	identity, err := age.GenerateX25519Identity()
	f.check(err)
	stream, err := f.client.Cluster().GetBackup(f.ctx, &holdfast.GetBackupRequest{})
	f.check(err)
	file = filepath.Join(f.TempDir(), "queue.backup")
	_, err = backup.Create(file, []age.Recipient{identity.Recipient()}, func(w io.Writer) error {
		for {
			part, err := stream.Recv()
			if errors.Is(err, io.EOF) {
				return nil
			}
			if err != nil {
				return err
			}
			if _, err := w.Write(part.Data); err != nil {
				return err
			}
		}
	})
	f.check(err)
	return file, identity
}
