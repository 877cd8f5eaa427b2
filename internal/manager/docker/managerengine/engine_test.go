package managerengine

import (
	"context"
	"io"
	"log"
	"maps"
	"slices"
	"strings"
	"sync"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"holdfast/api"
	"holdfast/manager/state"
)

const engineRaftID = 100

// fakeEngine is a link to the Raft library and a store, as an engine has them.
type fakeEngine struct {
	mu      sync.Mutex
	node    *raft.RawNode
	storage *raft.MemoryStorage
	store   map[objectKey]state.Object
	answer  func(*pb.Message) // to the manager that it knows as the leader
	stuck   bool
	drops   int // how many entries with a config it is still to drop, for no reason
	dropped int // entries that it has acknowledged and not applied
	// What the engine has received. Snapshots are counted because each makes a real engine report false events.
	snapshots, actions int
	bytes              []byte
}

func newFakeEngine() *fakeEngine {
	e := &fakeEngine{storage: raft.NewMemoryStorage(), store: map[objectKey]state.Object{}}
	e.node = must(raft.NewRawNode(&raft.Config{
		ID: engineRaftID, ElectionTick: 10, HeartbeatTick: 1, Storage: e.storage, MaxInflightMsgs: 1, MaxSizePerMsg: partBytes, CheckQuorum: true,
		Logger: &raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)},
	}))
	return e
}

func (e *fakeEngine) with(f func()) {
	e.mu.Lock()
	defer e.mu.Unlock()
	f()
}

func (e *fakeEngine) send(_ context.Context, m *pb.Message) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.stuck {
		return nil
	}
	e.bytes = append(e.bytes, must(proto.Marshal(m))...)
	if err := e.node.Step(proto.CloneOf(m)); err != nil {
		return err
	}
	for e.node.HasReady() {
		rd := e.node.Ready()
		if !raft.IsEmptySnap(rd.Snapshot) {
			e.restore(must(rd.Snapshot, e.storage.ApplySnapshot(rd.Snapshot)).Data)
		}
		for _, entry := range must(rd.CommittedEntries, e.storage.Append(rd.Entries)) {
			e.apply(entry)
		}
		for _, answer := range rd.Messages {
			e.answer(answer)
		}
		e.node.Advance(rd)
	}
	return nil
}

func (e *fakeEngine) restore(data []byte) {
	var s api.Snapshot
	all := must(&s, s.Unmarshal(data)).Store
	e.snapshots++
	clear(e.store)
	for _, o := range slices.Concat(asObjects(all.Clusters), asObjects(all.Nodes), asObjects(all.Services), asObjects(all.Secrets),
		asObjects(all.Configs)) {
		e.store[keyOf(o)] = o
	}
}

func (e *fakeEngine) apply(entry *pb.Entry) {
	if change := (&pb.ConfChange{}); entry.GetType() == pb.EntryConfChange {
		e.node.ApplyConfChange(must(change, proto.Unmarshal(entry.Data, change)))
		return
	}
	var r api.InternalRaftRequest
	next := maps.Clone(e.store)
	for _, a := range must(&r, r.Unmarshal(entry.Data)).Action {
		o := a.Value()
		if exists := next[keyOf(o)] != nil; exists == (a.Action == api.StoreActionKind_STORE_ACTION_CREATE) {
			panic("an engine would refuse " + a.String())
		}
		if next[keyOf(o)] = o; a.Action == api.StoreActionKind_STORE_ACTION_REMOVE {
			delete(next, keyOf(o))
			o = nil
		}
		if a.GetService() != nil {
			e.actions++
		}
		if a.GetConfig() != nil && e.drops > 0 || o != nil && hasConflict(next, o) {
			e.drops, e.dropped = max(e.drops-1, 0), e.dropped+1
			return
		}
	}
	e.store = next
}

// hasConflict reports whether another object of the same kind has an object's name. SwarmKit ignores the case, and lets hostnames repeat.
func hasConflict(all map[objectKey]state.Object, o state.Object) bool {
	if _, isNode := o.(*api.Node); isNode {
		return false
	}
	own, name := keyOf(o), o.Annotated().Name
	for key, other := range all {
		if key.kind == own.kind && key != own && strings.EqualFold(other.Annotated().Name, name) {
			return true
		}
	}
	return false
}

func (e *fakeEngine) cluster(context.Context) (c *api.Cluster, _ error) {
	e.with(func() { c, _ = e.store[keyOf(&api.Cluster{ID: clusterID})].(*api.Cluster) })
	return c, nil
}

func (e *fakeEngine) objects(context.Context) (all []state.Object, _ error) {
	e.with(func() { all = slices.Collect(maps.Values(e.store)) })
	return slices.DeleteFunc(all, func(o state.Object) bool { return o.GetID() == clusterID }), nil
}

func (*fakeEngine) Close() error { return nil }
