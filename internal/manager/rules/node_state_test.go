package rules_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/api"
	"holdfast/internal/manager/rules"
	"holdfast/internal/wire/clusterformat"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

func TestOutagesAreRecorded(t *testing.T) {
	const outages = rules.MaxOutages + 3
	for name, c := range map[string]struct {
		format  uint32
		manager *api.ManagerStatus
		want    int
	}{
		"engine":                      {clusterformat.Outages, nil, rules.MaxOutages},
		"manager":                     {clusterformat.Outages, &api.ManagerStatus{}, rules.MaxOutages},
		"engine in the older format":  {clusterformat.Outages - 1, nil, 0},
		"manager in the older format": {clusterformat.Outages - 1, &api.ManagerStatus{}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, n := storetest.New(t), &api.Node{ManagerStatus: c.manager}
				update := func(change func(*store.Tx) error) {
					if _, err := s.Update(t.Context(), change); err != nil {
						t.Fatal(err)
					}
				}
				stay := func(state api.NodeStatus_State, message string, d time.Duration) {
					update(func(tx *store.Tx) error {
						before := n.Status
						n.Status.State, n.Status.Message = state, message
						rules.NoteNodeState(tx, before, n)
						return nil
					})
					time.Sleep(d)
				}
				update(func(tx *store.Tx) error {
					_, err := store.Clusters.Create(tx, &api.Cluster{Format: c.format})
					return err
				})

				if c.manager != nil {
					stay(api.NodeStatus_DOWN, "it joins", time.Second)
				}
				stay(api.NodeStatus_READY, "", time.Hour)
				if len(n.Outages) > 0 {
					t.Errorf("a new node has the outages %v", n.Outages)
				}

				for i := range outages {
					stay(api.NodeStatus_DOWN, fmt.Sprint(i), time.Minute)
					stay(api.NodeStatus_DOWN, fmt.Sprint(i), time.Minute)
					stay(api.NodeStatus_READY, "", time.Hour)
				}

				if len(n.Outages) != c.want {
					t.Fatalf("the node has %d outages, want %d", len(n.Outages), c.want)
				}
				for i, o := range n.Outages {
					if o.Reason != fmt.Sprint(outages-c.want+i) || store.Time(o.Until).Sub(store.Time(o.Since)) != 2*time.Minute {
						t.Errorf("outage %d is %v", i, o)
					}
				}
			})
		})
	}
}

func TestClientsCannotChangeOutages(t *testing.T) {
	_, err := storetest.New(t).Update(t.Context(), func(tx *store.Tx) error {
		n, err := rules.CreateNode(tx, &api.Node{Outages: []*api.Outage{{Reason: "made up"}}})
		if len(n.GetOutages()) > 0 {
			t.Errorf("the node has the outages %v", n.Outages)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}
