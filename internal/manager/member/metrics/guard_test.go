package metrics_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/manager/member/metrics"
	"holdfast/manager/state/raft"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

func TestStuckLeaderStepsDown(t *testing.T) {
	leads := raft.Status{Leader: 1, Leading: true}
	for _, c := range []struct {
		name   string
		status raft.Status
		write  time.Duration // how long each write holds the lock
		reason string
	}{
		{"slow writes without a pause", leads, 3 * time.Second, ""},
		{"a write hangs", leads, time.Hour, "one write has blocked all other writes for 11s"},
		{"apply hangs", raft.Status{Leader: 1, Leading: true, Commit: 1}, time.Second, "no log entry has been applied for 11s"},
		{"a follower", raft.Status{Leader: 2, Commit: 1}, time.Second, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, m := storetest.New(t), metrics.New()
				m.Watch(metrics.Sources{Store: s, Node: &node{status: c.status}, Clock: time.Now})
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				go func() {
					for err := error(nil); err == nil; {
						_, err = s.Update(ctx, func(*store.Tx) error {
							select {
							case <-time.After(c.write):
							case <-ctx.Done():
							}
							return nil
						})
					}
				}()
				got := ""
				err := m.Guard(ctx, func(_ context.Context, reason error) {
					got = reason.Error()
					cancel()
				})
				if err != nil || !strings.Contains(got, c.reason) || (got == "") != (c.reason == "") {
					t.Errorf("it steps down because of %q, want %q; %v", got, c.reason, err)
				}
			})
		})
	}
}
