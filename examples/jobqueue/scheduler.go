package main

import (
	"context"
	"errors"
	"time"

	"holdfast/client/typed"
	"holdfast/errkind"
)

// Schedule gives jobs to idle workers until ctx ends. Any number of processes can call it. One of them leads, and if that one dies, another
// takes over after ttl.
func (q *Queue) Schedule(ctx context.Context, ttl time.Duration) error {
	return typed.Lead(ctx, q.client, "scheduler", ttl, func(ctx context.Context) error {
		workers, errWorkers := q.workers.Cache(ctx)
		jobs, errJobs := q.jobs.Cache(ctx)
		claims, errClaims := q.claims.Cache(ctx)
		if err := errors.Join(errWorkers, errJobs, errClaims); err != nil {
			return err
		}
		// After a change of a job or a claim, there may be work for any worker.
		return workers.Reconcile(ctx, q.assign, jobs.Triggers(everyWorker[Job](workers)), claims.Triggers(everyWorker[Claim](workers)))
	})
}

func everyWorker[T any](workers *typed.Cache[Worker]) func(typed.Item[T]) []string {
	return func(typed.Item[T]) (names []string) {
		items, _ := workers.Items() // if the cache has stopped, Reconcile reports that
		for _, w := range items {
			names = append(names, w.Name)
		}
		return names
	}
}

// assign gives a worker that is idle the first free job, in the order of names. The caches only say when to look. The decision is a
// transaction, so it cannot rest on a job that was done meanwhile, or on a worker that has gone.
func (q *Queue) assign(ctx context.Context, name string) error {
	return typed.Atomically(ctx, q.client, func(ctx context.Context) error {
		worker, err := q.workers.Get(ctx, name)
		if errkind.Is(err, errkind.NotFound) {
			return nil
		}
		if err != nil {
			return err
		}
		if busy, err := q.claims.Count(ctx, claimsOf(worker.ID)); err != nil || busy > 0 {
			return err
		}
		for job, err := range q.jobs.List(ctx, pending) {
			if err != nil {
				return err
			}
			err = q.claims.Create(ctx, typed.Item[Claim]{Name: job.Name, Session: worker.ID, Value: Claim{Worker: name}})
			if errkind.Is(err, errkind.Exists) { // another worker has this job
				continue
			}
			if err != nil {
				return err
			}
			return q.jobs.Update(ctx, job.Name, func(job *typed.Item[Job]) error {
				job.Value.Attempts++
				return nil
			})
		}
		return nil
	})
}
