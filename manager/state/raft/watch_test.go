package raft_test

import (
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"holdfast/api"
	"holdfast/manager/state/store"
)

func TestWaitForClusterSleepsThroughOtherWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net, members := cluster(t, 1)
		net.create(t, "first")
		synctest.Wait()
		var looks atomic.Int64
		go members[0].node.WaitForCluster(t.Context(), func() bool { return looks.Add(1) < 0 }) //nolint:errcheck // it ends with the test
		wakes := func(change func()) bool {
			synctest.Wait()
			before := looks.Load()
			change()
			synctest.Wait()
			return looks.Load() > before
		}
		for i := range 3 {
			if wakes(func() { net.create(t, fmt.Sprint("s", i)) }) {
				t.Error("a new service has woken it")
			}
		}
		if !wakes(func() {
			if _, err := members[0].store.Update(t.Context(), func(tx *store.Tx) error {
				_, err := store.Nodes.Create(tx, &api.Node{})
				return err
			}); err != nil {
				t.Error(err)
			}
		}) {
			t.Error("a new node has not woken it")
		}
		if !wakes(func() { net.add(t, net.fresh(t, 2)) }) {
			t.Error("a new member has not woken it")
		}
	})
}
