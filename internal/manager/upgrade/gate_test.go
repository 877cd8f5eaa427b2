package upgrade_test

import (
	"errors"
	"strings"
	"testing"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/manager/upgrade"
	"holdfast/internal/wire/clusterformat"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

func TestGate(t *testing.T) {
	create := func(tx *store.Tx) error {
		_, err := store.Networks.Create(tx, &api.Network{})
		return err
	}
	edit := func(change func(*api.ClusterSpec)) func(*store.Tx) error {
		return func(tx *store.Tx) error {
			c := store.ClusterOf(tx).Copy()
			change(&c.Spec)
			_, err := store.Clusters.Update(tx, c)
			return err
		}
	}
	release := edit(func(s *api.ClusterSpec) { s.HoldFormat = false })
	releaseAndCreate := func(tx *store.Tx) error { return errors.Join(release(tx), create(tx)) }

	for name, c := range map[string]struct {
		format uint32
		isHeld bool
		write  func(*store.Tx) error
		kind   errkind.Kind
		says   string
	}{
		"the oldest format":     {format: clusterformat.Oldest, isHeld: true, write: create},
		"an older one":          {format: 6, write: create, kind: errkind.NoLeader, says: "until every reachable manager is upgraded"},
		"a held one":            {format: 6, isHeld: true, write: create, kind: errkind.Refused, says: "--hold-format=false"},
		"another setting":       {format: 6, isHeld: true, write: edit(func(s *api.ClusterSpec) { s.Controllers = true }), kind: errkind.Refused},
		"the release of a hold": {format: 6, isHeld: true, write: release},
		"a release and more":    {format: 6, isHeld: true, write: releaseAndCreate, kind: errkind.Refused},
	} {
		t.Run(name, func(t *testing.T) {
			cluster := newCluster(t, api.Cluster{Format: c.format, Spec: api.ClusterSpec{HoldFormat: c.isHeld}})
			_, err := cluster.Update(t.Context(), c.write)

			if c.kind == 0 && err != nil {
				t.Fatal(err)
			}
			if c.kind != 0 && (!errkind.Is(err, c.kind) || !strings.Contains(err.Error()+errkind.Hint(err), c.says)) {
				t.Errorf("got %v, want %v with %q", err, c.kind, c.says)
			}
		})
	}
}

// A new manager can win an election in a held cluster. Clients must repeat their writes until it has left the leadership to an old one.
func TestWritesOutlastAHandOver(t *testing.T) {
	held := &api.Cluster{Format: 6, Spec: api.ClusterSpec{HoldFormat: true}}
	if err := upgrade.Admit(held, state.Request{}, nil, true); !errkind.Is(err, errkind.NoLeader) {
		t.Errorf("got %v", err)
	}
}
