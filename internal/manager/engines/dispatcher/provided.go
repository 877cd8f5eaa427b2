package dispatcher

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"holdfast/api"
)

const (
	// attempts is how often a secret driver is asked before the task is rejected, and attemptPause is the time between two attempts.
	attempts, attemptPause = 3, time.Second
	// slowDriver is how long a secret driver may take before the task's status says that it waits for the driver.
	slowDriver = 2 * time.Second
)

// ProvideFunc asks the driver of a secret for the value that a task gets.
type ProvideFunc func(ctx context.Context, s *api.Secret, t *api.Task) ([]byte, error)

// providers gets the values of secrets from their drivers, for the tasks of one stream. The stream does not wait for them.
type providers struct {
	ctx     context.Context //nolint:containedctx // it is that of the stream
	provide ProvideFunc
	wake    func() // makes the stream look at its tasks again
	open    map[string]*provision
	calls   sync.WaitGroup
}

// provision is the request for the secrets of one task.
type provision struct {
	cancel   context.CancelFunc
	isWanted bool                   // since the last sweep
	waitsFor atomic.Pointer[string] // set once the driver is slow
	done     chan struct{}          // closed once the fields below are set
	secrets  []*api.Secret
	err      error
}

// of returns the request for the secrets of a task. It begins the request if there is none.
func (p *providers) of(t *api.Task, secrets []*api.Secret) *provision {
	one := p.open[t.ID]
	if one == nil {
		ctx, cancel := context.WithCancel(p.ctx)
		one = &provision{cancel: cancel, done: make(chan struct{})}
		p.open[t.ID] = one
		p.calls.Go(func() {
			one.secrets, one.err = p.ask(ctx, t, secrets, one)
			close(one.done)
			p.wake()
		})
	}
	one.isWanted = true
	return one
}

func (one *provision) isDone() bool {
	select {
	case <-one.done:
		return true
	default:
		return false
	}
}

// ask returns the secrets as the engine gets them. Each has an ID of its own for the task, which engines look for before the plain ID.
func (p *providers) ask(ctx context.Context, t *api.Task, secrets []*api.Secret, one *provision) (all []*api.Secret, _ error) {
	for _, s := range secrets {
		subject := fmt.Sprintf("the secret %s from the driver %s", s.Spec.Annotations.Name, s.Spec.Driver.GetName())
		slow := time.AfterFunc(slowDriver, func() {
			one.waitsFor.Store(new("waiting for " + subject))
			p.wake()
		})
		value, err := p.retry(ctx, s, t)
		slow.Stop()
		if err != nil {
			return nil, fmt.Errorf("cannot get %s: %w", subject, err)
		}
		own := *s
		own.ID, own.Internal, own.Spec.Data = s.ID+"."+t.ID, true, value
		all = append(all, &own)
	}
	return all, nil
}

func (p *providers) retry(ctx context.Context, s *api.Secret, t *api.Task) ([]byte, error) {
	for attempt := 1; ; attempt++ {
		value, err := p.provide(ctx, s, t)
		if err == nil || attempt == attempts {
			return value, err
		}
		select {
		case <-time.After(attemptPause):
		case <-ctx.Done():
			return nil, err
		}
	}
}

// sweep ends the requests that no task has asked for since the last sweep, and forgets their values.
func (p *providers) sweep() {
	for id, one := range p.open {
		if !one.isWanted {
			one.cancel()
			delete(p.open, id)
		}
		one.isWanted = false
	}
}

// forget drops the values of a task, which are being sent.
func (p *providers) forget(taskID string) {
	p.open[taskID].cancel()
	delete(p.open, taskID)
}

// stop cancels all requests, and waits until no driver is being called.
func (p *providers) stop() {
	for id := range p.open {
		p.forget(id)
	}
	p.calls.Wait()
}
