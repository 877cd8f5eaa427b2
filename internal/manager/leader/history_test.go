package leader_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/internal/manager/leader"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

func TestRetention(t *testing.T) {
	for name, c := range map[string]struct {
		spec api.HistoryConfig
		want store.Retention
	}{
		"the defaults": {want: store.Retention{Revisions: 10_000, Recent: time.Hour, Bytes: 64 << 20}},
		"revisions":    {api.HistoryConfig{Revisions: 5}, store.Retention{Revisions: 5, Recent: time.Hour, Bytes: 64 << 20}},
		"bytes":        {api.HistoryConfig{Bytes: 7}, store.Retention{Revisions: 10_000, Recent: time.Hour, Bytes: 7}},
		"recent":       {api.HistoryConfig{Recent: &types.Duration{Seconds: 9}}, store.Retention{Revisions: 10_000, Recent: 9 * time.Second, Bytes: 64 << 20}},
		"age": {
			api.HistoryConfig{Age: &types.Duration{Seconds: 2, Nanos: 1}},
			store.Retention{Revisions: 10_000, Recent: time.Hour, Bytes: 64 << 20, Age: 2*time.Second + 1},
		},
	} {
		if got, err := leader.Retention(&c.spec); err != nil || got != c.want {
			t.Errorf("%s: %+v, %v", name, got, err)
		}
	}
	if _, err := leader.Retention(&api.HistoryConfig{Age: &types.Duration{Nanos: -1, Seconds: 1}}); err == nil {
		t.Error("an invalid age was accepted")
	}
}

// History is compacted when it exceeds its limits, when the limits are lowered, and when it is too old.
func TestHistory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := storetest.NewLeader(t, "m", store.Options{Clock: time.Now}).Auto(true)
		keep := func(h api.HistoryConfig) {
			t.Helper()
			if _, err := s.Store.Update(t.Context(), func(tx *store.Tx) error {
				if c := store.Clusters.Get(tx, "c"); c != nil {
					c = c.Copy()
					c.Spec.History = h
					_, err := store.Clusters.Update(tx, c)
					return err
				}
				_, err := store.Clusters.Create(tx, &api.Cluster{ID: "c", Spec: api.ClusterSpec{History: h}})
				return err
			}); err != nil {
				t.Fatal(err)
			}
		}
		check := func(when string, floor uint64) {
			t.Helper()
			synctest.Wait()
			if got := s.Store.Status().Floor; got != floor {
				t.Errorf("%s: floor %d, want %d", when, got, floor)
			}
		}
		keep(api.HistoryConfig{Revisions: 40, Recent: &types.Duration{}})
		defer start(t, s.Store, leader.History{Store: s.Store, ClusterID: "c", Clock: time.Now})()
		for range 41 {
			createNode(t, s)
		}
		check("42 revisions", 0)
		createNode(t, s)
		check("43 revisions", 3)
		keep(api.HistoryConfig{Revisions: 10, Recent: &types.Duration{}})
		check("a lower limit", 34)
		keep(api.HistoryConfig{Age: &types.Duration{Seconds: 100}})
		time.Sleep(100 * time.Second)
		check("at the maximum age", 34)
		createNode(t, s)
		time.Sleep(10 * time.Second)
		check("too old", 45)
		time.Sleep(time.Hour)
		check("all is too old", 46)
		keep(api.HistoryConfig{Revisions: 10})
		for range 20 {
			createNode(t, s)
		}
		check("more revisions than the limit, but all are recent", 46)
		time.Sleep(time.Hour + 4*time.Minute)
		createNode(t, s)
		check("an hour later", 58)
	})
}
