package page

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/api/holdfast"
)

func deployedStacks(n int) []stackRow {
	rows := make([]stackRow, n)
	for i := range rows {
		s := &holdfast.Stack{Name: fmt.Sprint("s", i), Release: &holdfast.Release{Number: 1}}
		rows[i] = stackRow{Stack: s, fingerprint: fingerprintOf(s, nil)}
	}
	return rows
}

// Each request compares a bounded number of stacks, and together they cover all. A stack that cannot be compared holds up no other.
func TestDriftSurveyIsBounded(t *testing.T) {
	const stacks = 2*maxComparisons + 5
	var survey driftSurvey
	now, rows, broken := time.Now(), deployedStacks(stacks), "s0"
	last := &rows[stacks-1]
	request := func(what string, wantCalls, wantUnknown int) {
		t.Helper()
		var calls atomic.Int64
		now = now.Add(time.Second)
		unknown := survey.mark(t.Context(), now, rows, func(_ context.Context, s *holdfast.Stack) ([]*holdfast.ObjectDiff, error) {
			calls.Add(1)
			if s.Name == broken {
				return nil, errors.New("cannot compare")
			}
			return nil, nil
		})
		if int(calls.Load()) != wantCalls || unknown != wantUnknown {
			t.Fatalf("%s: %d comparisons and %d unknown stacks, want %d and %d", what, calls.Load(), unknown, wantCalls, wantUnknown)
		}
	}
	request("the first request", maxComparisons, stacks-maxComparisons+1)
	request("the second request", maxComparisons, 6)
	request("the rest and the broken stack", 6, 1)
	broken = ""
	request("the repaired stack", 1, 0)
	request("no change", 0, 0)

	now = now.Add(comparisonLifetime)
	last.Secrets++
	last.fingerprint = fingerprintOf(last.Stack, nil)
	request("a changed stack among expired ones", maxComparisons, 0)

	rows = rows[:2]
	rows[0].Release, rows[1].Release.Status = nil, uninstalled
	request("stacks without a deployed release", 0, 0)
	if len(survey.known) != 0 {
		t.Errorf("the survey still has %d stacks", len(survey.known))
	}
}

func TestDriftSurveyDoesNotWaitForSlowLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var survey driftSurvey
		start := time.Now()
		hang := func(ctx context.Context, _ *holdfast.Stack) ([]*holdfast.ObjectDiff, error) {
			<-ctx.Done()
			return nil, ctx.Err()
		}
		unknown := survey.mark(t.Context(), start, deployedStacks(maxComparisons), hang)
		if unknown != maxComparisons || time.Since(start) != comparisonTimeout {
			t.Errorf("%d stacks are unknown after %v", unknown, time.Since(start))
		}
	})
}
