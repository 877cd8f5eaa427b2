package testcluster

import (
	"context"
	"fmt"
	"testing"
	"time"
)

// Timeout bounds a step that normally takes a moment. It is long because the machine may be busy.
const Timeout = 60 * time.Second

// The bounds of the pause between two attempts of Poll.
const (
	shortestPause = 10 * time.Millisecond
	longestPause  = 500 * time.Millisecond
)

// pause grows with the cost of an attempt and with the time that has passed. Many attempts start a program. With a short pause, each
// waiting test would take a processor from the managers and engines that it waits for.
func pause(attempt, waited time.Duration) time.Duration {
	return min(max(shortestPause, 4*attempt, waited/10), longestPause)
}

// Poll calls try until it returns nil. When ctx ends first, Poll returns the last error of try. what names
// the awaited condition in that error.
func Poll(ctx context.Context, what string, try func(ctx context.Context) error) error {
	var last error
	for first := time.Now(); ; {
		began := time.Now()
		err := try(ctx)
		if err == nil {
			return nil
		}
		if last != nil && ctx.Err() != nil { // the end of ctx has interrupted this try, whose error says less
			err = last
		}
		last = err
		select {
		case <-time.After(pause(time.Since(began), time.Since(first))):
		case <-ctx.Done():
			return fmt.Errorf("waiting for %s: %w", what, err)
		}
	}
}

// Wait calls try until it returns nil, and fails the test after Timeout.
func Wait(t testing.TB, what string, try func(ctx context.Context) error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), Timeout)
	defer cancel()
	if err := Poll(ctx, what, try); err != nil {
		t.Fatal(err)
	}
}

// Context returns a context that ends with the test, or after d.
func Context(t testing.TB, d time.Duration) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), d)
	t.Cleanup(cancel)
	return ctx
}
