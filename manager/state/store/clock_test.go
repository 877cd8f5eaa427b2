package store_test

import (
	"fmt"
	"testing"
	"time"

	"holdfast/api"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

// The clock is a year ahead for the second of five writes, which are a minute apart, and two seconds behind the fourth for the fifth.
func TestTimesOfAWrongClock(t *testing.T) {
	start := storetest.Start()
	now := start
	s := storetest.NewLeader(t, "m", store.Options{Clock: func() time.Time { return now }}).Auto(true).Store
	var revisions []uint64
	for i, c := range []struct{ clock, want time.Duration }{
		{0, 0},
		{8760 * time.Hour, 8760 * time.Hour},
		{2 * time.Minute, 2 * time.Minute},
		{3 * time.Minute, 3 * time.Minute},
		{3*time.Minute - 2*time.Second, 3 * time.Minute},
	} {
		now = start.Add(c.clock)
		r, err := s.Update(t.Context(), func(tx *store.Tx) error {
			if !tx.Now().Equal(start.Add(c.want)) {
				t.Errorf("write %d has the time %v", i+1, tx.Now())
			}
			_, err := store.Configs.Create(tx, &api.Config{Spec: api.ConfigSpec{Annotations: api.Annotations{Name: fmt.Sprint("c", i)}}})
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
		revisions = append(revisions, r.Revision)
	}
	for at, want := range map[time.Duration]uint64{time.Minute: revisions[0], 2 * time.Minute: revisions[2], time.Hour: revisions[4]} {
		if got := s.Log().RevisionAt(start.Add(at)); got != want {
			t.Errorf("the revision after %v is %d, want %d", at, got, want)
		}
	}
	if got := s.Excess(store.Retention{Age: time.Hour}, start.Add(time.Hour+150*time.Second+3*time.Minute)); got != revisions[4] {
		t.Errorf("the time in the future stops the compaction at %d", got)
	}
	if got := s.Excess(store.Retention{Revisions: 1, Recent: time.Minute}, start.Add(210*time.Second)); got != revisions[2] {
		t.Errorf("compacts up to %d, want %d", got, revisions[2])
	}
}
