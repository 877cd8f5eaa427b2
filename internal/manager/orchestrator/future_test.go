package orchestrator_test

import (
	"testing"
	"time"

	"holdfast/api"
	"holdfast/internal/manager/leader"
	"holdfast/internal/manager/orchestrator"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

// A clock in doubt may be the one that is behind, as just after a boot. It must not overwrite the times of what merely runs.
func TestFutureTimesWaitForTheClock(t *testing.T) {
	right := storetest.Start()
	now, doubted := right.Add(2*time.Hour), true
	clock := func() time.Time { return now }
	s := storetest.NewLeader(t, "m", store.Options{Clock: clock}).Auto(true).Store
	if _, err := s.Update(t.Context(), func(tx *store.Tx) error {
		at, runs := store.Timestamp(now), api.TaskState_RUNNING
		_, err := store.Tasks.Create(tx, &api.Task{ID: "steady", DesiredState: runs, Status: api.TaskStatus{State: runs}, RunningAt: at})
		if err == nil {
			_, err = store.Tasks.Create(tx, &api.Task{ID: "held", DesiredState: api.TaskState_READY, SlotState: &api.SlotState{NextStart: at}})
		}
		return err
	}); err != nil {
		t.Fatal(err)
	}
	now = right
	f := &orchestrator.FutureTimes{Store: s, Clock: clock, Doubts: func(time.Time) bool { return doubted }}
	for _, changes := range []leader.Changes{{All: true}, {}} {
		again, err := f.Run(t.Context(), changes)
		if err != nil {
			t.Fatal(err)
		}
		held, steady := store.Tasks.Get(s.Root(), "held"), store.Tasks.Get(s.Root(), "steady")
		if delay := store.Time(held.SlotState.NextStart).Sub(right); delay != 5*time.Second {
			t.Errorf("in doubt: %v; the held task starts in %v", doubted, delay)
		}
		isCorrected := store.Time(steady.RunningAt).Equal(right) && store.Time(steady.Meta.CreatedAt).Equal(right)
		if isCorrected == doubted || (again > 0) != doubted {
			t.Errorf("in doubt: %v; the running task is %v, and the next run in %v", doubted, steady, again)
		}
		doubted = false
	}
}
