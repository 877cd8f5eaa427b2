package rules_test

import (
	"testing"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/manager/rules"
	"holdfast/manager/state/store"
)

// worldWithNode returns a world in which a cluster and a node are stored as they are given.
func worldWithNode(t *testing.T, c *api.Cluster, n *api.Node) (*world, *api.Node) {
	w := newWorld(t)
	w.must(func(tx *store.Tx) (err error) {
		if _, err = store.Clusters.Create(tx, c); err == nil {
			n, err = store.Nodes.Create(tx, n)
		}
		return err
	})
	return w, n.Copy()
}

func drained(d *api.Drain) api.NodeSpec {
	return api.NodeSpec{Availability: api.NodeSpec_DRAIN, Drain: d}
}

func TestDrain(t *testing.T) {
	earlier, minute := &types.Timestamp{Seconds: 1}, &types.Duration{Seconds: 60}
	active, going := api.NodeSpec{}, &api.Drain{Since: earlier, Deadline: minute}
	for name, c := range map[string]struct {
		old, sent api.NodeSpec
		want      *api.Drain // without Since if it begins now
	}{
		"as in Swarm":              {active, drained(nil), &api.Drain{Deadline: &types.Duration{Seconds: 30}, Evict: true}},
		"without limit":            {active, drained(&api.Drain{}), &api.Drain{}},
		"an earlier spec":          {active, drained(going), &api.Drain{Deadline: minute}},
		"left out":                 {drained(going), drained(nil), going},
		"sent back":                {drained(going), drained(going), going},
		"a client's time":          {drained(going), drained(&api.Drain{Since: &types.Timestamp{}, Deadline: minute}), going},
		"another deadline":         {drained(going), drained(&api.Drain{Deadline: nanos(0)}), &api.Drain{Deadline: nanos(0)}},
		"drained without a record": {drained(nil), drained(nil), nil},
		"activated":                {drained(going), api.NodeSpec{Drain: going}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			for _, specOnly := range []bool{true, false} {
				w, n := worldWithNode(t, &api.Cluster{Format: store.Format}, &api.Node{Spec: c.old})
				n.Spec = c.sent
				w.must(func(tx *store.Tx) error { _, err := rules.Update(tx, n, specOnly); return err })
				got, wanted := store.Nodes.Get(w.Root(), n.ID), c.want.Copy()
				if wanted != nil && wanted.Since == nil {
					wanted.Since = got.Meta.UpdatedAt
				}
				if !got.Spec.Drain.Equal(wanted) {
					t.Errorf("the drain is %v, want %v", got.Spec.Drain, wanted)
				}
			}
		})
	}
}

func TestRefusedDrain(t *testing.T) {
	for name, c := range map[string]struct {
		cluster *api.Cluster
		sent    api.NodeSpec
		kind    errkind.Kind
	}{
		"in a follower":       {&api.Cluster{Format: store.Format, Follows: "swarm"}, drained(&api.Drain{Deadline: nanos(1)}), errkind.Refused},
		"a negative deadline": {&api.Cluster{Format: store.Format}, drained(&api.Drain{Deadline: nanos(-1)}), errkind.Invalid},
		"an active node":      {&api.Cluster{Format: store.Format}, api.NodeSpec{Drain: &api.Drain{}}, errkind.Invalid},
	} {
		t.Run(name, func(t *testing.T) {
			w, n := worldWithNode(t, c.cluster, &api.Node{})
			w.request.Verbatim = c.cluster.Follows != ""
			want(t, w.try(func(tx *store.Tx) error { _, err := rules.UpdateNode(tx, n.ID, &n.Meta.Version, &c.sent); return err }), c.kind, "")
		})
	}
}

// Only a change of the state moves status.since, whatever a client sends.
func TestNodeStateSince(t *testing.T) {
	w, n := worldWithNode(t, &api.Cluster{Format: store.Format}, &api.Node{})
	wanted := api.NodeStatus{State: api.NodeStatus_DOWN}
	for i, sent := range []*types.Timestamp{{Seconds: 1}, nil, {Seconds: 2}} {
		n.Status = api.NodeStatus{State: api.NodeStatus_DOWN, Since: sent, HeartbeatPeriod: nanos(1)}
		w.must(func(tx *store.Tx) error { _, err := rules.Update(tx, n, false); return err })
		n = store.Nodes.Get(w.Root(), n.ID).Copy()
		if i == 0 {
			wanted.Since = n.Meta.UpdatedAt
		}
		if !n.Status.Equal(&wanted) {
			t.Errorf("update %d: the status is %v, want %v", i, &n.Status, &wanted)
		}
	}
}
