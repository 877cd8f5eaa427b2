// Command jobqueue is a job queue in one process. It runs three managers, a scheduler and two workers, and submits some jobs. One worker
// stops in the middle of a job, and the other takes that job over.
//
// Read queue.go first, and then scheduler.go and worker.go. They need only a client, so each could run in a process of its own. The
// managers are in cluster.go.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"strings"
	"sync"
	"time"
)

// sessionTTL is how long the queue waits for a worker or a scheduler that has died.
const sessionTTL = 10 * time.Second

func main() {
	dir := flag.String("dir", "", "keep the cluster in this `directory`, which is empty or from an earlier run (default: a temporary one)")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	err := run(ctx, *dir)
	stop()
	if err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, dir string) (err error) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	if dir == "" {
		if dir, err = os.MkdirTemp("", "jobqueue"); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	}
	cluster := NewCluster(dir)
	defer func() { err = errors.Join(err, cluster.Stop()) }()
	if err := cluster.Start(ctx); err != nil {
		return err
	}
	fmt.Println("three managers run in", dir)

	c, err := cluster.Connect()
	if err != nil {
		return err
	}
	defer c.Close()
	q, err := OpenQueue(ctx, c)
	if err != nil {
		return err
	}
	return demonstrate(ctx, q)
}

func demonstrate(ctx context.Context, q *Queue) error {
	var group sync.WaitGroup
	defer group.Wait() // sessions need the client to close
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	group.Go(func() { stop(q.Schedule(ctx, sessionTTL)) })

	var names []string
	batch := time.Now().UTC().Format("20060102-150405.000") // the directory may have the jobs of earlier runs
	for _, word := range []string{"anchor", "buoy", "cleat", "davit"} {
		name := batch + "/" + word
		if err := q.Submit(ctx, name, word); err != nil {
			return err
		}
		names = append(names, name)
	}

	ann, stopAnn := context.WithCancel(ctx)
	defer stopAnn()
	q.Work(ann, "ann", sessionTTL, func(ctx context.Context, job Job) (string, error) {
		fmt.Println("ann stops in the middle of", job.Input)
		stopAnn()
		return "", ctx.Err()
	})
	group.Go(func() {
		q.Work(ctx, "bob", sessionTTL, func(_ context.Context, job Job) (string, error) { return strings.ToUpper(job.Input), nil })
	})

	for _, name := range names {
		job, err := q.Await(ctx, name)
		if err != nil {
			return errors.Join(err, context.Cause(ctx))
		}
		fmt.Printf("%s has turned %s into %s, in attempt %d\n", job.DoneBy, job.Input, job.Result, job.Attempts)
	}
	return nil
}
