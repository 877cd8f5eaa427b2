package leader_test

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"

	"holdfast/api"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/servicespec"
	"holdfast/manager/leader"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

func create[T kinds.Typed[T]](t *testing.T, s *store.MemoryStore, table *store.Table[T], o T) {
	t.Helper()
	if _, err := s.Update(t.Context(), func(tx *store.Tx) error {
		_, err := table.Create(tx, o)
		return err
	}); err != nil {
		t.Fatal(err)
	}
}

// largeService returns a service of which ten do not fit into a transaction.
func largeService(name string) *api.Service {
	labels := map[string]string{"filler": strings.Repeat("x", store.MaxTransactionBytes/10)}
	return &api.Service{ID: name, Spec: api.ServiceSpec{Annotations: api.Annotations{Name: name, Labels: labels}}}
}

// The services that exist when the format is raised have the same defaults at every revision, and later ones get the current defaults.
func TestLegacyDefaults(t *testing.T) {
	for _, c := range []struct {
		name              string
		from, reads, want uint32
		follows           string
		recorded          bool
	}{
		{name: "from format 1", from: 1, reads: store.Format, want: store.Format, recorded: true},
		{name: "from format 2", from: 2, reads: store.Format, want: store.Format, recorded: true},
		{name: "from format 3", from: 3, reads: store.Format, want: store.Format},
		{name: "to format 2", from: 1, reads: 2, want: 2},
		{name: "not to format 3, which has no records", from: 2, reads: 3, want: 2},
		{name: "a follower", from: 2, reads: store.Format, want: store.Format, follows: "swarm"},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := storetest.NewLoop(t, store.Options{})
				l.ChangePeer(t, state.AddVoter, peer(1))
				l.ChangePeer(t, state.AddVoter, peer(2))
				create(t, l.Store, store.Clusters, &api.Cluster{ID: "c", Format: c.from, Follows: c.follows})
				for i := range 12 {
					create(t, l.Store, store.Services, largeService(fmt.Sprint("existing", i)))
				}
				stop := start(t, l.Store, leader.Format{
					Raft: &group{}, Store: l.Store, ClusterID: "c", Logger: slog.New(slog.DiscardHandler),
					Reads: func(uint64) uint32 { return c.reads },
				})
				synctest.Wait()
				stop() // the leader is lost before it has marked a service
				create(t, l.Store, store.Services, largeService("later"))
				isOld := c.want <= servicespec.LastFormatWithLegacyDefaults
				checkDefaults(t, l.Store.Root(), isOld || c.recorded, isOld)

				defer start(t, l.Store, leader.LegacyDefaults{Store: l.Store})()
				synctest.Wait()
				root := l.Store.Root()
				checkDefaults(t, root, isOld || c.recorded, isOld)
				if got := store.ClusterOf(root); got.Format != c.want || got.LegacyDefaultsUntil != 0 {
					t.Errorf("the cluster is %v, want format %d and no work left", got, c.want)
				}
				for id, want := range map[string]bool{"existing0": true, "later": c.want < store.FormatLeftData} {
					if got := servicespec.FirstHomeWins(store.ClusterOf(root), store.Services.Get(root, id)); got != want {
						t.Errorf("the first home wins in the service %s: %t, want %t", id, got, want)
					}
				}
				if s := store.Services.Get(root, "existing0"); s.LegacyDefaults != c.recorded || s.Meta.Generation != 1 {
					t.Errorf("recorded: %t, want %t; the spec has the generation %d", s.LegacyDefaults, c.recorded, s.Meta.Generation)
				}
			})
		})
	}
}

func checkDefaults(t *testing.T, tx store.ReadTx, existing, later bool) {
	t.Helper()
	for o := range store.Services.After(tx, "") {
		s, want := o.(*api.Service), existing
		if s.ID == "later" {
			want = later
		}
		if got := servicespec.HasLegacyDefaults(store.ClusterOf(tx), s); got != want {
			t.Errorf("%s has the legacy defaults: %t, want %t", s.ID, got, want)
		}
	}
}
