package main

import (
	"cmp"
	"context"
	"errors"
	"log"
	"time"

	"holdfast/client/typed"
)

// Handler does a job, and returns its result. Its context ends when the worker notices that its session is lost. After an error, the job is
// tried again without a limit, so report a failure that will last in the result.
//
// A job's result is recorded once, but its handler can run more than once. If a worker is lost before it has recorded the result, another
// runs the job again, perhaps while the first is still at work. After a restore, so does every job that was not done in the backup. Effects
// outside the store, such as a mail or a payment, can therefore happen again. Make them safe to repeat.
type Handler func(context.Context, Job) (string, error)

// Work does one job after another until ctx ends. After any failure, it gives up its session, which frees its job, and starts a new one.
// If the process dies, the job is free after ttl.
func (q *Queue) Work(ctx context.Context, name string, ttl time.Duration, handle Handler) {
	for {
		err := q.workInSession(ctx, name, ttl, handle)
		if ctx.Err() != nil {
			return
		}
		log.Printf("worker %s will start a new session: %v", name, err)
		select {
		case <-time.After(time.Second):
		case <-ctx.Done():
			return
		}
	}
}

func (q *Queue) workInSession(ctx context.Context, name string, ttl time.Duration, handle Handler) (err error) {
	session, err := q.workers.Hold(ctx, typed.Item[Worker]{Name: name, TTL: ttl}) // fails while an earlier session has the name
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, session.Close()) }()

	// This is the fence: once the session has ended, the cluster refuses all writes with this context. A worker that was only suspended
	// therefore cannot complete a job that has gone to another.
	ctx = session.Context()
	for claim, err := range q.claims.Watch(ctx, claimsOf(session.ID()), 0) {
		if err == nil && claim.Action == typed.Created {
			err = q.do(ctx, claim.Name, name, handle)
		}
		if err != nil {
			return cmp.Or(context.Cause(ctx), err) // the cause says if the session is lost
		}
	}
	return nil
}

// do runs a job. It records the result and removes the claim in one transaction, so a job that has a result is never free.
func (q *Queue) do(ctx context.Context, name, worker string, handle Handler) error {
	job, err := q.jobs.Get(ctx, name)
	if err != nil {
		return err
	}
	result, err := handle(ctx, job.Value) // outside the transaction, whose function runs again after a conflict
	if err != nil {
		return err
	}
	return typed.Atomically(ctx, q.client, func(ctx context.Context) error {
		if err := q.claims.Delete(ctx, name); err != nil {
			return err
		}
		return q.jobs.Update(ctx, name, func(job *typed.Item[Job]) error {
			job.Value.Result, job.Value.DoneBy = result, worker
			delete(job.Labels, pending)
			return nil
		})
	})
}
