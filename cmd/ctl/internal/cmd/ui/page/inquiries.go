package page

import (
	"context"
	"fmt"
	"sync"
	"time"

	"holdfast/errkind"
)

const (
	// inquiryLease is how long an inquiry outlasts the last view that has shown it. A visible view refreshes several times meanwhile.
	inquiryLease = 15 * time.Second
	// inquiryRetry is the pause after a failure. Each attempt may start a container on the node.
	inquiryRetry = 30 * time.Second
	// maxInquiries leaves most of a manager's streams to exec and to other users.
	maxInquiries = maxTasks
)

// answer is the latest result of an inquiry.
type answer[T any] struct {
	Value   *T     // nil until the engine has answered, and after a failure
	Waiting string // why there is no answer yet, if that is known
	Failure string
}

// question asks an engine. It may report many values, each of which replaces the one before.
type question[T any] func(ctx context.Context, notice func(string), report func(T)) error

// inquiries asks engines in the background, for as long as somebody looks at the answers. A view cannot ask by itself: a relay may take a
// minute to start, and each refresh would add lines to the audit log. It is safe for concurrent use.
type inquiries[T any] struct {
	refresh func() // tells the browsers that there is news

	mu      sync.Mutex
	open    map[string]*inquiry[T]
	closed  bool
	running sync.WaitGroup
}

type inquiry[T any] struct {
	latest answer[T]
	lease  *time.Timer
	cancel context.CancelFunc
}

func newInquiries[T any](refresh func()) *inquiries[T] {
	return &inquiries[T]{refresh: refresh, open: map[string]*inquiry[T]{}}
}

// look returns the latest answer for a key without waiting. It begins the inquiry, or extends its lease.
func (all *inquiries[T]) look(ctx context.Context, key string, ask question[T]) answer[T] {
	all.mu.Lock()
	defer all.mu.Unlock()

	if one := all.open[key]; one != nil {
		one.lease.Reset(inquiryLease)
		return one.latest
	}
	if all.closed || len(all.open) == maxInquiries {
		return answer[T]{Waiting: fmt.Sprintf("waiting, because %d other tasks are being watched", maxInquiries)}
	}

	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	one := &inquiry[T]{lease: time.AfterFunc(inquiryLease, cancel), cancel: cancel}
	all.open[key] = one
	all.running.Go(func() {
		all.pursue(ctx, one, ask)

		all.mu.Lock()
		defer all.mu.Unlock()
		delete(all.open, key)
	})
	return one.latest
}

// pursue repeats a question until it succeeds, and returns when ctx ends.
func (all *inquiries[T]) pursue(ctx context.Context, one *inquiry[T], ask question[T]) {
	notice := func(text string) { all.record(one, answer[T]{Waiting: text}) }
	report := func(value T) { all.record(one, answer[T]{Value: &value}) }

	for ctx.Err() == nil {
		var retry <-chan time.Time
		if err := ask(ctx, notice, report); err != nil && ctx.Err() == nil {
			text := err.Error()
			if hint := errkind.Hint(err); hint != "" {
				text += "; " + hint
			}
			all.record(one, answer[T]{Failure: text})
			retry = time.After(inquiryRetry)
		}

		select {
		case <-ctx.Done():
		case <-retry:
		}
	}
}

func (all *inquiries[T]) record(one *inquiry[T], latest answer[T]) {
	all.mu.Lock()
	defer all.mu.Unlock()

	// Further samples can wait for the regular refresh.
	if one.latest.Value == nil || latest.Value == nil {
		all.refresh()
	}
	one.latest = latest
}

// close ends all inquiries, and waits for them.
func (all *inquiries[T]) close() {
	all.mu.Lock()
	all.closed = true
	for _, one := range all.open {
		one.cancel()
	}
	all.mu.Unlock()

	all.running.Wait()
}
