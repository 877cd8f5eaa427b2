package managerengine

import (
	"slices"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/model/errcode"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

func TestErrorsHaveSwarmsCodeAndWords(t *testing.T) {
	err := errcode.Immutable.At("spec.mode").On("service", "web").WithHint("create another one")
	got := status.Convert(reworded(err))
	if got.Code() != codes.Unimplemented || got.Message() != "service mode change is not allowed; create another one" {
		t.Errorf("got %v", got)
	}
}

func TestClusterIsShownWithNetworkDefaults(t *testing.T) {
	plain, own := &api.Cluster{}, &api.Cluster{DefaultAddressPool: []string{"10.9.0.0/16"}, SubnetSize: 26, VXLANUDPPort: 4000}
	r := &api.ListClustersResponse{Clusters: []*api.Cluster{plain, own}}
	showAsSwarm(&api.ListClustersRequest{}, r)
	want := []*api.Cluster{{DefaultAddressPool: []string{"10.0.0.0/8"}, SubnetSize: 24, VXLANUDPPort: 4789}, own}
	if !slices.EqualFunc(r.Clusters, want, func(a, b *api.Cluster) bool { return a.Equal(b) }) || plain.Size() != new(api.Cluster).Size() {
		t.Errorf("got %v, want %v; the stored cluster is %v", r.Clusters, want, plain)
	}
}

// An engine sends an event for every action, also for those of a new leader that lets it catch up.
func TestAddressesCauseNoActions(t *testing.T) {
	f := newFed(t)
	f.write(func(tx *store.Tx) { must(store.Networks.Create(tx, &api.Network{ID: "back"})) })
	has, old := slices.Collect(leanObjects(f.loop.Store.Root())), store.Networks.Get(f.loop.Store.Root(), "back")
	next := old.Copy()
	next.LastAddress = "10.0.1.2"
	f.write(func(tx *store.Tx) { must(store.Networks.Update(tx, next)) })
	if a, isFed := actionOf(state.Change{Kind: holdfast.Kind_KIND_NETWORK, Old: old, New: next}); isFed {
		t.Errorf("the change is fed: %v", &a)
	}
	if missing := difference(has, f.loop.Store.Root()); len(missing) > 0 {
		t.Errorf("a new leader would send %v", &missing[0])
	}
}
