package typed_test

import (
	"context"
	"fmt"
	"log"
	"log/slog"
	"os"
	"time"

	"holdfast/client"
	"holdfast/client/typed"
	"holdfast/manager"
)

type Job struct {
	Command string `json:"command"`
	State   string `json:"-" holdfast:"status"`
}

// start runs a manager in this process, and opens the table of jobs.
func start() (ctx context.Context, c *client.Client, jobs *typed.Table[Job], stop func()) {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	dir := must(os.MkdirTemp("", "typed"))
	m := must(manager.Start(ctx, manager.Config{StateDir: dir, Logger: slog.New(slog.DiscardHandler)}))
	c = must(client.New(client.Options{Endpoints: []string{"unix://" + m.Control}}))
	return ctx, c, must(typed.Open[Job](ctx, c, "job")), func() {
		cancel()
		ok(c.Close())
		ok(m.Stop())
		ok(os.RemoveAll(dir))
	}
}

func ok(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[V any](v V, err error) V {
	ok(err)
	return v
}

// Names of items ignore case.
func Example() {
	ctx, _, jobs, stop := start()
	defer stop()

	ok(jobs.Create(ctx, typed.Item[Job]{Name: "Build", Value: Job{Command: "make"}}))
	ok(jobs.Update(ctx, "build", func(j *typed.Item[Job]) error {
		j.Value.Command += " test"
		return nil
	}))
	job := must(jobs.Get(ctx, "BUILD"))
	fmt.Println(job.Name, job.Value.Command)
	// Output: Build make test
}

// This transaction takes the first job of a queue. It does not conflict with producers that add jobs behind that one.
func ExampleAtomically() {
	ctx, c, jobs, stop := start()
	defer stop()
	for _, name := range []string{"001", "002", "003"} {
		ok(jobs.Create(ctx, typed.Item[Job]{Name: name}))
	}

	var taken string
	ok(typed.Atomically(ctx, c, func(ctx context.Context) error {
		first, err := client.Collect(jobs.List(ctx, "", typed.Limit(1)))
		if err != nil || len(first) == 0 {
			return err
		}
		taken = first[0].Name
		return jobs.Delete(ctx, taken)
	}))
	fmt.Println("took", taken, "and left", must(jobs.Count(ctx, "")))
	// Output: took 001 and left 2
}

// A worker's claims last as long as its session.
func ExampleNewSession() {
	ctx, c, _, stop := start()
	defer stop()
	claims := must(typed.Open[string](ctx, c, "claim"))

	session := must(typed.NewSession(ctx, c, time.Minute))
	for _, job := range []string{"build", "test"} {
		ok(claims.Create(session.Context(), typed.Item[string]{Name: job, Value: "worker-1", Session: session.ID()}))
	}
	fmt.Println(must(claims.Count(ctx, "")), "claims")
	ok(session.Close())
	fmt.Println(must(claims.Count(ctx, "")), "claims")
	// Output:
	// 2 claims
	// 0 claims
}

// A consumer stores the position of each change that it has handled, and resumes there.
func ExampleTable_Follow() {
	ctx, _, jobs, stop := start()
	defer stop()
	ok(jobs.Create(ctx, typed.Item[Job]{Name: "build"}))

	var position typed.Position
	for change, err := range jobs.Follow(ctx, "", position) {
		ok(err)
		position = change.Position
		if change.Action == typed.Synced {
			break
		}
		fmt.Println("found", change.Name)
	}
	ok(jobs.Delete(ctx, "build"))
	for change, err := range jobs.Follow(ctx, "", position) {
		ok(err)
		fmt.Println(change.Action, change.Name)
		break
	}
	// Output:
	// found build
	// deleted build
}

// Only one process at a time runs this controller.
func ExampleLead() {
	ctx, c, jobs, stop := start()
	defer stop()
	ok(jobs.Create(ctx, typed.Item[Job]{Name: "build"}))

	running, quit := context.WithCancel(ctx)
	defer quit()
	err := typed.Lead(running, c, "scheduler", time.Minute, func(ctx context.Context) error {
		cache, err := jobs.Cache(ctx)
		if err != nil {
			return err
		}
		return cache.ReconcileWith(ctx, typed.ReconcileOptions{Workers: 4, IgnoreStatus: true}, func(ctx context.Context, name string) error {
			defer quit() // a real controller keeps running
			return jobs.Update(ctx, name, func(j *typed.Item[Job]) error {
				j.Value.State = "scheduled"
				return nil
			})
		})
	})
	fmt.Println(must(jobs.Get(ctx, "build")).Value.State)
	fmt.Println(err)
	// Output:
	// scheduled
	// reconciling has ended: context canceled
}
