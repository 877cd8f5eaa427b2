package clusterapi_test

import (
	"fmt"
	"testing"

	"github.com/gogo/protobuf/types"
	"google.golang.org/grpc/metadata"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/testsupport/inprocess"
	"holdfast/internal/wire"
	"holdfast/manager"
)

// The leader compacts history that exceeds the cluster's spec, and all members get the same floor.
func TestHistoryIsBounded(t *testing.T) {
	t.Parallel()
	managers := inprocess.StartThree(t, manager.Config{})
	control := api.NewControlClient(managers[1].Remote(t))
	create := func(name string) uint64 {
		resp, err := control.CreateService(t.Context(), &api.CreateServiceRequest{Spec: inprocess.ServiceSpec(name)})
		if err != nil {
			t.Fatal(err)
		}
		return resp.Service.Meta.Version.Index
	}
	for i := range 12 {
		create(fmt.Sprint("s", i))
	}
	for i, m := range managers {
		if floor := m.Counters().Store.Floor; floor != 0 {
			t.Errorf("floor %d of manager %d, though there are too few revisions to compact", floor, i+1)
		}
	}
	keep := func(h api.HistoryConfig) uint64 {
		found, err := control.ListClusters(t.Context(), &api.ListClustersRequest{})
		if err != nil {
			t.Fatal(err)
		}
		c := found.Clusters[0]
		c.Spec.History = h
		resp, err := control.UpdateCluster(t.Context(), &api.UpdateClusterRequest{
			ClusterID: c.ID, ClusterVersion: &c.Meta.Version, Spec: &c.Spec,
		})
		if err != nil {
			t.Fatal(err)
		}
		return resp.Cluster.Meta.Version.Index
	}
	// The leader may update node objects meanwhile, so a floor may be higher than the writes of this test explain.
	settled := func(least, most uint64) bool {
		for _, m := range managers {
			st := m.Counters().Store
			if st.Floor < least || st.Floor != managers[0].Counters().Store.Floor || st.Revision-st.Floor > most {
				return false
			}
		}
		return true
	}
	at := keep(api.HistoryConfig{Revisions: 5, Recent: &types.Duration{}})
	inprocess.Eventually(t, func() bool { return settled(at-5, 5) })
	for i := range 12 {
		at = create(fmt.Sprint("more", i))
	}
	inprocess.Eventually(t, func() bool { return settled(at-5, 5) })
	at = keep(api.HistoryConfig{Age: &types.Duration{Nanos: 1}})
	inprocess.Eventually(t, func() bool { return settled(at, 0) })

	for i, m := range managers {
		ctx := metadata.AppendToOutgoingContext(t.Context(), wire.Read, fmt.Sprintf("at=%d", at-1))
		_, err := api.NewControlClient(m.Remote(t)).ListServices(ctx, &api.ListServicesRequest{})
		if !errkind.Is(errkind.FromStatus(err), errkind.OutOfRange) {
			t.Errorf("below the floor of manager %d: %v", i+1, err)
		}
	}
}

// Any manager accepts a compaction.
func TestCompactThroughAFollower(t *testing.T) {
	t.Parallel()
	managers := inprocess.StartThree(t, manager.Config{})
	asked := managers[2]
	client := holdfast.NewClusterClient(asked.Remote(t))
	for _, revision := range []uint64{2, 0} {
		now := asked.Counters().Store.Revision
		r, err := client.Compact(t.Context(), &holdfast.CompactRequest{Revision: revision})
		if err != nil || revision > 0 && r.Floor != revision || revision == 0 && r.Floor < now {
			t.Fatalf("compact %d: %v, %v", revision, r, err)
		}
		inprocess.Eventually(t, func() bool {
			for _, m := range managers {
				if m.Counters().Store.Floor != r.Floor {
					return false
				}
			}
			return true
		})
	}
	_, err := client.Compact(t.Context(), &holdfast.CompactRequest{Revision: 1 << 40})
	if !errkind.Is(errkind.FromStatus(err), errkind.OutOfRange) {
		t.Errorf("a future revision: %v", err)
	}
}
