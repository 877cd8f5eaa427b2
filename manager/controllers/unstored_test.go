package controllers

import (
	"testing"
	"time"

	"holdfast/api"
	"holdfast/manager/leader"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

// In format 1, a node is down since its last change. The tasks of a node that went down while the clock was ahead must still be replaced.
func TestNodeIsNotDownSinceTheFuture(t *testing.T) {
	now := storetest.Start()
	tx := storetest.NewLeader(t, "m", store.Options{}).Store.Root()
	for changed, want := range map[time.Duration]time.Duration{-time.Hour: -time.Hour, 2 * time.Hour: 0} {
		n := &api.Node{ID: "n", Meta: api.Meta{UpdatedAt: store.Timestamp(now.Add(changed))}, Status: api.NodeStatus{State: api.NodeStatus_DOWN}}
		u := newUnstored()
		for _, later := range []time.Duration{0, time.Minute} {
			u.observe(tx, leader.Changes{}, now.Add(later))
			if got := store.Time(u.withSince(n).Status.Since).Sub(now); got != want {
				t.Errorf("changed at %v, and seen at %v: down since %v, want %v", changed, later, got, want)
			}
		}
	}
}
