package main

import (
	"context"
	"errors"
	"os"
	"strings"
	"testing"

	"filippo.io/age"

	"holdfast/client/typed"
	"holdfast/holdfasttest"
	"holdfast/manager"
)

// The tests are not parallel, because one could take the port of a manager that another has stopped.

func TestProgramRunsTwiceInOneDirectory(t *testing.T) {
	dir := holdfasttest.Dir(t)
	for range 2 {
		if err := run(t.Context(), dir); err != nil {
			t.Fatal(err)
		}
	}
}

func TestRestartOfAllMembers(t *testing.T) {
	f := start(t)
	f.scheduler()
	f.finish("1-done")
	f.submit("2-running", "3-waiting")
	g, _ := f.busyWorker(f.Queue, "ann", shortTTL)

	f.check(f.cluster.Stop())
	f.check(f.cluster.Start(f.ctx))
	close(g.open)
	f.submit("4-later")

	f.wantDoneOnce("1-done", "2-running", "3-waiting", "4-later")
}

func TestLostDisk(t *testing.T) {
	f := start(t)
	f.scheduler()
	f.finish("1-done")
	f.submit("2-running", "3-waiting")
	g, _ := f.busyWorker(f.Queue, "ann", shortTTL)

	// This member has founded the cluster, and must not found another. It is also the first endpoint of the clients.
	f.check(f.cluster.running["a"].Stop())
	delete(f.cluster.running, "a")
	f.check(os.RemoveAll(f.cluster.config("a").StateDir))
	close(g.open)
	f.submit("4-meanwhile")
	f.check(f.cluster.Start(f.ctx))
	f.wantThreeMembers()

	// Without another member, the quorum needs the new one.
	f.check(f.cluster.running["b"].Stop())
	f.submit("5-later")
	f.wantDoneOnce("1-done", "2-running", "3-waiting", "4-meanwhile", "5-later")
}

func TestRestore(t *testing.T) {
	old := start(t)
	stopScheduler := old.scheduler()
	old.finish("1-done")
	old.submit("2-running", "3-waiting")
	g, stopWorker := old.busyWorker(old.Queue, "ann", shortTTL)
	file, key := old.saveBackup()
	close(g.open)
	old.submit("4-too-late")
	old.wantDoneOnce("1-done", "2-running", "3-waiting", "4-too-late")
	stopWorker()
	stopScheduler()
	old.check(old.cluster.Stop())

	restored := NewCluster(holdfasttest.Dir(t))
	_, err := manager.Restore(restored.config("a").StateDir, "127.0.0.1:0", "a", file, []age.Identity{key}, nil)
	old.check(err)
	f := newFixture(t, restored)
	f.wantThreeMembers()
	f.scheduler() // the leadership, the session and the claim in the backup have to expire first
	f.worker(f.Queue, "bob", longTTL, nil)

	f.wantDoneOnce("1-done", "2-running", "3-waiting")
	f.wantRuns(0, "1-done")
	f.wantRuns(1, "2-running", "3-waiting")
}

func TestTwoVersionsOfJob(t *testing.T) {
	type newerJob struct {
		Job
		Customer string `json:"customer"` // set by the producer
		Progress int    `json:"progress"` // set while the job runs
	}
	f := startAlone(t)
	newer, err := typed.Open[newerJob](f.ctx, f.client, "job")
	f.check(err)
	f.check(newer.Create(f.ctx, typed.Item[newerJob]{
		Name: "1-new", Labels: map[string]string{pending: "true"}, Value: newerJob{Job: Job{Input: "1-new"}, Customer: "acme"},
	}))
	f.submit("2-old")
	f.scheduler()
	g, _ := f.busyWorker(f.Queue, "older", longTTL)
	report := func(ctx context.Context, name string) error {
		return newer.Update(ctx, name, func(job *typed.Item[newerJob]) error { job.Value.Progress = 50; return nil })
	}
	f.check(report(f.ctx, "1-new")) // after the older worker has read the job
	f.background(func(ctx context.Context) {
		f.Work(ctx, "newer", longTTL, func(ctx context.Context, job Job) (string, error) {
			return strings.ToUpper(job.Input), report(ctx, job.Input)
		})
	})
	f.await("2-old")
	close(g.open)

	f.wantDoneOnce("1-new", "2-old")
	for _, want := range []newerJob{
		{Job{Input: "1-new", Attempts: 1, Result: "1-NEW", DoneBy: "older"}, "acme", 50},
		{Job{Input: "2-old", Attempts: 1, Result: "2-OLD", DoneBy: "newer"}, "", 50},
	} {
		if got, err := newer.Get(f.ctx, want.Input); err != nil || got.Value != want {
			t.Errorf("the job is %+v, %v, want %+v", got.Value, err, want)
		}
	}
}

func TestWorkerDiesInTheMiddleOfAJob(t *testing.T) {
	f := startAlone(t)
	f.scheduler()
	f.submit("1-running", "2-waiting")
	doomed := f.connect()
	_, stop := f.busyWorker(doomed, "ann", shortTTL)
	f.check(doomed.client.Close()) // so the worker cannot close its session, which has to expire
	stop()
	f.worker(f.Queue, "bob", longTTL, nil)

	f.wantDoneOnce("1-running", "2-waiting")
	if job := f.await("1-running"); job.DoneBy != "bob" || job.Attempts < 2 {
		t.Errorf("the job is %+v", job)
	}
}

func TestSuspendedWorkerCannotCompleteItsJob(t *testing.T) {
	f := startAlone(t)
	f.scheduler()
	f.submit("job")
	ann, ended := newGate(), make(chan error, 1)
	f.background(func(ctx context.Context) {
		ended <- f.workInSession(ctx, "ann", longTTL, func(ctx context.Context, _ Job) (string, error) { return "stale", ann.pass(ctx) })
	})
	f.reach(ann)

	// The session ends as if it had expired. No renewal is due, so the worker does not notice, and only the cluster can stop its write.
	f.check(f.workers.Delete(f.ctx, "ann"))
	bob, _ := f.busyWorker(f.Queue, "bob", longTTL)
	close(ann.open)
	done := make(chan Job, 1)
	f.background(func(ctx context.Context) {
		job, _ := f.Await(ctx, "job") // it fails only when the test ends
		done <- job
	})
	select {
	case job := <-done:
		t.Fatalf("while another worker has the job, it has become %+v", job)
	case err := <-ended:
		if !errors.Is(err, typed.ErrLost) {
			t.Fatalf("the suspended worker has ended with %v", err)
		}
	}
	close(bob.open)
	f.wantDoneOnce("job")
}
