package main

import (
	"context"
	"errors"

	"holdfast/client"
	"holdfast/client/typed"
)

// Job is a piece of work and, once it is done, its result. A job never belongs to a session, or it would be removed with its worker.
//
// Jobs are changed with Update, which keeps the fields that this type lacks. So a newer version of the program can add fields while this
// one still runs. Put would drop them.
type Job struct {
	Input    string `json:"input"`
	Attempts int    `json:"attempts,omitempty"` // how often the job was given to a worker
	Result   string `json:"result,omitempty"`
	DoneBy   string `json:"doneBy,omitempty"` // empty until the job is done
}

// pending is the label of the jobs that are not done. It lets the scheduler list only those.
const pending = "pending"

// Claim says that a worker has the job with the same name. It belongs to that worker's session, so the cluster removes it shortly after the
// session has ended, and the job is free again.
type Claim struct {
	Worker string `json:"worker"`
}

// Worker announces a worker. Its item stands for the worker's session, and has the same ID.
type Worker struct{}

// Queue is the tables that producers, schedulers and workers share.
type Queue struct {
	client  *client.Client
	jobs    *typed.Table[Job]
	claims  *typed.Table[Claim]
	workers *typed.Table[Worker]
}

// OpenQueue opens the tables, and creates them if necessary.
func OpenQueue(ctx context.Context, c *client.Client) (*Queue, error) {
	jobs, errJobs := typed.Open[Job](ctx, c, "job")
	claims, errClaims := typed.Open[Claim](ctx, c, "claim")
	workers, errWorkers := typed.Open[Worker](ctx, c, "worker")
	if err := errors.Join(errJobs, errClaims, errWorkers); err != nil {
		return nil, err
	}
	return &Queue{client: c, jobs: jobs, claims: claims, workers: workers}, nil
}

// Submit adds a job. It fails with errkind.Exists if the name is taken, so a producer that is in doubt can submit a job again.
func (q *Queue) Submit(ctx context.Context, name, input string) error {
	return q.jobs.Create(ctx, typed.Item[Job]{Name: name, Labels: map[string]string{pending: "true"}, Value: Job{Input: input}})
}

// Await waits until a job is done.
func (q *Queue) Await(ctx context.Context, name string) (Job, error) {
	for change, err := range q.jobs.Watch(ctx, ".name="+name, 0) {
		if err != nil || change.Value.DoneBy != "" {
			return change.Value, err
		}
	}
	return Job{}, ctx.Err()
}

// claimsOf returns the selector for the claims of a worker's session.
func claimsOf(session string) string { return ".session=" + session }
