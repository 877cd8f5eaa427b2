package managerengine

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/ca"
	"holdfast/internal/manager/leader"
	"holdfast/internal/manager/member/metrics"
	"holdfast/internal/manager/server/call"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

const clusterID, hidden = "test", "HIDDEN"

// fed is a cluster with the managers 1 and 2, and a manager engine.
type fed struct {
	t      *testing.T
	loop   *storetest.Loop
	engine *fakeEngine
	feeder *Feeder
	stop   func() // ends the present leader's term
	// foundDocker is set when the leader takes the engine for a manager of a swarm that the cluster was handed back to.
	foundDocker atomic.Bool
	standsIn    bool // the next leader runs only for a hand-back
	// isAbsent reports whether the engine does not answer at an address. If it is nil, the engine answers at all.
	isAbsent func(addr string) bool
}

func newFed(t *testing.T) *fed {
	t.Helper()
	f := &fed{t: t, loop: storetest.NewLoop(t, store.Options{}), engine: newFakeEngine(), stop: func() {}}
	t.Cleanup(func() { f.stop() })
	f.addManager(1)
	f.addManager(2)
	f.write(func(tx *store.Tx) {
		key := []*api.EncryptionKey{{Key: []byte(hidden)}}
		must(store.Clusters.Create(tx, &api.Cluster{
			ID: clusterID, Spec: api.ClusterSpec{Annotations: api.Annotations{Name: "default"}}, NetworkBootstrapKeys: key,
			RootCA: api.RootCA{CAKey: []byte(hidden), JoinTokens: api.JoinTokens{Worker: hidden, Manager: hidden}},
		}))
		must(store.Nodes.Create(tx, &api.Node{ID: "engine", Role: api.NodeRole_MANAGER, ManagerEngine: &api.ManagerEngine{RaftID: engineRaftID}}))
		must(store.Secrets.Create(tx, &api.Secret{Spec: api.SecretSpec{Annotations: api.Annotations{Name: "key"}, Data: []byte(hidden)}}))
		must(store.Tasks.Create(tx, &api.Task{Annotations: api.Annotations{Name: hidden}}))
	})
	f.create("first")
	return f
}

func (f *fed) addManager(n uint64) {
	f.loop.ChangePeer(f.t, state.AddVoter, holdfast.Peer{RaftID: n, NodeID: fmt.Sprint("m", n), Addr: fmt.Sprint("m", n, ":2377")})
}

func (f *fed) write(change func(*store.Tx)) {
	must(f.loop.Store.Update(f.t.Context(), func(tx *store.Tx) error {
		change(tx)
		return nil
	}))
}

func (f *fed) create(name string) {
	container := &api.ContainerSpec{PullOptions: &api.ContainerSpec_PullOptions{RegistryAuth: hidden}}
	spec := api.ServiceSpec{Annotations: api.Annotations{Name: name}}
	spec.Task.Runtime = &api.TaskSpec_Container{Container: container}
	f.write(func(tx *store.Tx) {
		must(store.Services.Create(tx, &api.Service{ID: name, Spec: spec, PreviousSpec: &spec}))
	})
}

func (f *fed) dial(_, addr string) (link, error) {
	if f.isAbsent != nil && f.isAbsent(addr) {
		return nobody{}, nil
	}
	return f.engine, nil
}

// lead lets a manager feed the engine in the place of the last one.
func (f *fed) lead(manager uint64) {
	f.stop()
	feeder := &Feeder{
		Store: f.loop.Store, ClusterID: clusterID, RaftID: manager, Confirm: context.Context.Err, Metrics: metrics.New(),
		Logger: slog.New(slog.DiscardHandler), dial: f.dial,
		DockerLeads: func(context.Context, string) error {
			f.foundDocker.Store(true)
			return nil
		},
		StandsIn: f.standsIn,
	}
	f.feeder = feeder
	from := call.Caller{Identity: ca.Identity{Name: "engine", Role: call.ManagerEngine}}
	f.engine.with(func() {
		f.engine.answer = func(m *pb.Message) { must(m, feeder.receive(from, must(proto.Marshal(m)))) }
	})
	ctx, cancel := context.WithCancel(f.t.Context())
	must(feeder.Run(ctx, leader.Changes{All: true}))
	f.stop = func() {
		cancel()
		feeder.Wait()
	}
}

// settles checks that the engine soon has the lean state and nothing else, and how it has got there.
func (f *fed) settles(snapshots, serviceActions int) {
	f.t.Helper()
	time.Sleep(2 * answerTimeout)
	if missing := difference(must(f.engine.objects(f.t.Context())), f.loop.Store.Root()); len(missing) > 0 {
		f.t.Errorf("the engine lacks %d actions, such as %v", len(missing), &missing[0])
	}
	f.engine.with(func() {
		if e := f.engine; e.snapshots != snapshots || e.actions != serviceActions || bytes.Contains(e.bytes, []byte(hidden)) {
			f.t.Errorf("it has got %d snapshots and %d actions for services, want %d and %d; with something hidden: %v",
				e.snapshots, e.actions, snapshots, serviceActions, bytes.Contains(e.bytes, []byte(hidden)))
		}
	})
}

// A new leader, also one that the engine has not known from the start, sends only what the engine has missed.
func TestFeedAcrossLeaders(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFed(t)
		f.lead(1)
		f.settles(1, 0)
		f.create("second")
		f.addManager(3)
		f.settles(1, 1)
		f.stop()
		f.write(func(tx *store.Tx) { must(store.Services.Delete(tx, "first")) })
		f.lead(3)
		f.settles(1, 2)

		f.stop()
		f.addManager(4) // the engine never hears of it
		f.lead(4)
		f.settles(2, 2)
	})
}

func TestStuckEngineDelaysNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFed(t)
		f.lead(1)
		f.settles(1, 0)
		f.engine.with(func() { f.engine.stuck = true })
		began := time.Now()
		for i := range maxBehind + 10 {
			f.create(fmt.Sprint("s", i))
		}
		if took := time.Since(began); took > 0 {
			t.Errorf("the writes have waited for %v", took)
		}
		time.Sleep(time.Minute)
		f.engine.with(func() { f.engine.stuck = false })
		f.settles(1, maxBehind+10)
	})
}

// The store of a real swarm, and one that a later incarnation of the cluster feeds, is never replaced.
func TestOthersAreLeftAlone(t *testing.T) {
	for _, labels := range []map[string]string{nil, {markLabel: `{"incarnation": 18446744073709551615}`}} {
		synctest.Test(t, func(t *testing.T) {
			f := newFed(t)
			c := &api.Cluster{ID: clusterID, Spec: api.ClusterSpec{Annotations: api.Annotations{Labels: labels}}}
			f.engine.store[keyOf(c)] = c
			f.lead(1)
			time.Sleep(time.Minute)
			if f.stop(); len(f.engine.bytes) > 0 {
				t.Errorf("an engine with the labels %v has got a message", labels)
			}
		})
	}
}
