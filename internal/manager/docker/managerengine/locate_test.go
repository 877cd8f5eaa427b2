package managerengine

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// nobody is the link to an address at which the engine does not answer.
type nobody struct{ link }

func (nobody) send(context.Context, *pb.Message) error { return errors.New("refused") }

func (nobody) cluster(context.Context) (*api.Cluster, error) { return nil, errors.New("refused") }

func (nobody) Close() error { return nil }

func TestEngineIsFoundBesideAManager(t *testing.T) {
	const beside = "192.0.2.3:2378"
	for name, c := range map[string]struct {
		stored  string
		answers map[string]bool
		want    string
	}{
		"it has moved":                {"192.0.2.9:2378", map[string]bool{beside: true}, beside},
		"it is down":                  {"192.0.2.9:2378", nil, "192.0.2.9:2378"},
		"it has two addresses":        {"192.0.2.9:2378", map[string]bool{beside: true, "192.0.2.9:2378": true}, "192.0.2.9:2378"},
		"only one manager reaches it": {"127.0.0.1:2378", map[string]bool{beside: true, "127.0.0.1:2378": true}, beside},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFed(t)
				f.loop.ChangePeer(t, state.AddVoter, holdfast.Peer{RaftID: 3, NodeID: "m3", Addr: "192.0.2.3:2377"})
				f.write(func(tx *store.Tx) {
					n := store.Nodes.Get(tx, "engine").Copy()
					n.ManagerEngine.Addr = c.stored
					must(store.Nodes.Update(tx, n))
				})
				f.isAbsent = func(addr string) bool { return !c.answers[addr] }
				f.lead(1)
				time.Sleep(time.Minute)
				if got := store.Nodes.Get(f.loop.Store.Root(), "engine").ManagerEngine.Addr; got != c.want {
					t.Errorf("the engine's address is %s, want %s", got, c.want)
				}
			})
		})
	}
}

func TestNewAddressIsChecked(t *testing.T) {
	const right, wrong = "192.0.2.1:2378", "192.0.2.9:2378"
	for name, c := range map[string]struct {
		asked, stored string
		warns         bool
	}{
		"the engine answers":   {right, right, false},
		"it does not":          {"192.0.2.9", wrong, true},
		"only labels are sent": {"", wrong, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFed(t)
				f.isAbsent = func(addr string) bool { return addr != right }
				f.lead(1)
				update := func(context.Context, any) (any, error) {
					return &api.UpdateNodeResponse{Node: &api.Node{ID: "engine", ManagerEngine: &api.ManagerEngine{Addr: c.stored}}}, nil
				}
				calls := Calls{Store: f.loop.Store, ClusterID: clusterID, Feeder: f.feeder}
				reply := must(calls.Unary(t.Context(), &api.UpdateNodeRequest{ManagerEngineAddr: c.asked}, nil, update))
				got := strings.Join(reply.(*api.UpdateNodeResponse).Warnings, "")
				if (got != "") != c.warns || c.warns && !strings.Contains(got, "does not answer at "+wrong+": refused") {
					t.Errorf("the warning is %q", got)
				}
			})
		})
	}
}
