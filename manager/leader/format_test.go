package leader_test

import (
	"log/slog"
	"testing"
	"testing/synctest"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/manager/leader"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

// The format is raised to the newest one that all members can read, once all members can be reached and it is not held
// back.
func TestFormat(t *testing.T) {
	const old = store.Format - 1
	for _, c := range []struct {
		name  string
		hold  bool
		away  bool
		reads uint32
		want  uint32
	}{
		{"all can read the newest", false, false, store.Format, store.Format},
		{"one can read a newer one", false, false, store.Format + 1, store.Format},
		{"one can read only the old one", false, false, old, old},
		{"one has not reported it", false, false, 0, old},
		{"one is unreachable", false, true, store.Format, old},
		{"held back", true, false, store.Format, old},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := storetest.NewLoop(t, store.Options{})
				for id := range uint64(3) {
					l.ChangePeer(t, state.AddVoter, peer(id+1))
				}
				if _, err := l.Store.Update(t.Context(), func(tx *store.Tx) error {
					_, err := store.Clusters.Create(tx, &api.Cluster{ID: "c", Format: old, Spec: api.ClusterSpec{HoldFormat: c.hold}})
					return err
				}); err != nil {
					t.Fatal(err)
				}
				defer start(t, l.Store, leader.Format{
					Raft: &group{away: map[uint64]bool{2: c.away}}, Store: l.Store, ClusterID: "c", Logger: slog.New(slog.DiscardHandler),
					Reads: func(raftID uint64) uint32 {
						if raftID == 3 {
							return c.reads
						}
						return store.Format
					},
				})()
				synctest.Wait()
				if got := store.Clusters.Get(l.Store.Root(), "c").Format; got != c.want {
					t.Errorf("format %d, want %d", got, c.want)
				}
			})
		})
	}
}

// A cluster that had no quota must be able to grow after its upgrade.
func TestFormatLeavesRoomForResources(t *testing.T) {
	for resources, wantsQuota := range map[int]bool{1: false, 140: true} {
		synctest.Test(t, func(t *testing.T) {
			l := storetest.NewLoop(t, store.Options{})
			write := func(fn func(*store.Tx) error) {
				if _, err := l.Store.Update(t.Context(), fn); err != nil {
					t.Fatal(err)
				}
			}
			write(func(tx *store.Tx) error {
				_, err := store.Clusters.Create(tx, &api.Cluster{ID: "c", Format: store.FormatQuota - 1})
				return err
			})
			large := &api.Resource{Payload: &types.Any{Value: make([]byte, 1_000_000)}}
			for range resources {
				write(func(tx *store.Tx) error { _, err := store.Resources.Create(tx, large); return err })
			}
			defer start(t, l.Store, leader.Format{Raft: &group{}, Store: l.Store, ClusterID: "c", Logger: slog.New(slog.DiscardHandler)})()
			synctest.Wait()
			use, set := store.ResourceQuotas(l.Store.Root())[0], store.ClusterOf(l.Store.Root()).Spec.ResourceQuota
			if use.QuotaBytes < 2*use.UsedBytes || (set != nil) != wantsQuota {
				t.Errorf("%d resources: %v, with the setting %v", resources, use, set)
			}
		})
	}
}
