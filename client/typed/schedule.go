package typed

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"sync"
	"time"

	"github.com/cenkalti/backoff/v5"
)

// The pause before a name is reconciled again after a failure doubles between these bounds.
const (
	minBackoff = 50 * time.Millisecond
	maxBackoff = time.Minute
)

// schedule hands names to the workers of Reconcile. No two workers have the same name at once, in whatever case it is spelled.
type schedule struct {
	names *queue[string]

	mu       sync.Mutex
	active   map[string]bool   // by name in lower case, like the other maps
	deferred map[string]string // names that came up while they were active
	retries  map[string]retry
}

type retry struct {
	timer   *time.Timer
	backoff *backoff.ExponentialBackOff // nil if the last call has not failed
}

func newSchedule() *schedule {
	return &schedule{names: newQueue[string](), active: map[string]bool{}, deferred: map[string]string{}, retries: map[string]retry{}}
}

// next waits for a name, which the caller must pass to done. ok is false if ctx has ended.
func (s *schedule) next(ctx context.Context) (name string, ok bool) {
	for ctx.Err() == nil {
		name, ok = s.names.take()
		if !ok {
			select {
			case <-s.names.filled:
			case <-ctx.Done():
			}
		} else if s.begin(name) {
			return name, true
		}
	}
	return "", false
}

func (s *schedule) begin(name string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	k := strings.ToLower(name)
	if s.active[k] {
		s.deferred[k] = name
		return false
	}
	s.active[k] = true
	return true
}

// done releases a name, and replaces its retry according to the result of its call.
func (s *schedule) done(name string, err error) (delay time.Duration, failed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	k := strings.ToLower(name)
	if again, ok := s.deferred[k]; ok {
		s.names.add(again)
	}
	last, known := s.retries[k]
	if known {
		last.timer.Stop()
	}
	delete(s.active, k)
	delete(s.deferred, k)
	delete(s.retries, k)
	if err == nil {
		return 0, false
	}
	var next retry
	again, isAgain := errors.AsType[againError](err)
	delay = time.Duration(again)
	if !isAgain {
		next.backoff = cmp.Or(last.backoff, &backoff.ExponentialBackOff{InitialInterval: minBackoff, MaxInterval: maxBackoff, Multiplier: 2})
		delay = next.backoff.NextBackOff()
	}
	next.timer = time.AfterFunc(delay, func() { s.names.add(name) })
	s.retries[k] = next
	return delay, !isAgain
}

// stop cancels the retries.
func (s *schedule) stop() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, one := range s.retries {
		one.timer.Stop()
	}
}
