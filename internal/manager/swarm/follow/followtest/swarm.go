// Package followtest provides a swarm in memory, and a cluster that follows it:
//
//	swarm := followtest.New(t)
//	swarm.Update(ctx, …)     // what docker does
//	swarm.Cluster.Update(…)  // what the API services of the following cluster do
package followtest

import (
	"context"
	"fmt"
	"strings"
	"testing"

	gogo "github.com/gogo/protobuf/proto"
	"google.golang.org/grpc"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/manager/swarm/follow"
	"holdfast/manager/controlapi"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

// ID is the ID of the swarm.
const ID = "swarm"

// Swarm has the objects of a swarm. Its leader serves the Control service with our own code, which behaves like SwarmKit's.
type Swarm struct {
	*store.MemoryStore
	Cluster *follow.Store
	// Refuse may return an error for a call to the leader, such as "UpdateService". It may be nil.
	Refuse func(method string) error

	control api.ControlServer
}

// reader reads the newest state.
type reader struct{ *store.MemoryStore }

func (r reader) Read(context.Context) (store.ReadTx, error) { return r.Root(), nil }

// New returns an empty swarm. The cluster follows it until the test ends.
func New(t testing.TB) *Swarm {
	t.Helper()
	s := &Swarm{MemoryStore: storetest.New(t)}
	s.control = controlapi.New(s.MemoryStore, reader{s.MemoryStore})
	s.Cluster = &follow.Store{
		MemoryStore: storetest.New(t), ClusterID: "own",
		Leader: func(context.Context) (grpc.ClientConnInterface, error) { return s, nil },
	}
	if _, err := s.Cluster.MemoryStore.Update(t.Context(), func(tx *store.Tx) error {
		_, err := store.Clusters.Create(tx, &api.Cluster{ID: "own", Follows: ID, Spec: api.ClusterSpec{Annotations: api.Annotations{Name: "default"}}})
		return err
	}); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error)
	go func() { done <- s.feed(ctx, s.Cluster.Importer()) }()
	t.Cleanup(func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	return s
}

// feed imports each transaction of the swarm as one entry of its log, until ctx ends.
func (s *Swarm) feed(ctx context.Context, to follow.Importer) error {
	var all store.Interest
	for _, t := range store.Tables() {
		all.Kinds |= store.Kinds(t.Kind())
	}
	for w, after := s.NewWaker(), uint64(0); ; {
		found, err := s.Changes(after, 1)
		if err != nil {
			return err
		}
		if len(found) == 0 {
			if w.Sleep(all, after) {
				select {
				case <-w.C:
				case <-ctx.Done():
					w.Wake()
					return nil
				}
			}
			w.Wake()
			continue
		}
		after = found[0].Revision
		var actions []api.StoreAction
		for _, c := range found[0].Changes {
			if a := (api.StoreAction{Action: c.Action()}); a.SetValue(c.Object()) { // a swarm has no releases
				actions = append(actions, a)
			}
		}
		if err := to.Apply(ctx, after, actions); err != nil {
			if ctx.Err() != nil {
				return nil
			}
			return err
		}
	}
}

// Wait waits until the cluster has everything that the swarm has.
func (s *Swarm) Wait() {
	want := s.Root().Revision()
	for w := s.Cluster.NewWaker(); ; w.Wake() {
		revision := s.Cluster.Root().Revision()
		if s.Cluster.Followed() >= want {
			return
		}
		if w.Sleep(store.Interest{Kinds: ^store.KindSet(0)}, revision) {
			<-w.C
		}
	}
}

// Invoke implements grpc.ClientConnInterface with calls in this process.
func (s *Swarm) Invoke(ctx context.Context, method string, request, reply any, _ ...grpc.CallOption) error {
	name := method[strings.LastIndexByte(method, '/')+1:]
	if s.Refuse != nil {
		if err := s.Refuse(name); err != nil {
			return err
		}
	}
	ctx = state.WithRequest(ctx, state.Request{}) // the network does not carry it
	for _, m := range api.Control_ServiceDesc.Methods {
		if m.MethodName != name {
			continue
		}
		made, err := m.Handler(s.control, ctx, func(into any) error { return transfer(request, into) }, nil)
		if err != nil {
			return errkind.Status(err).Err()
		}
		return transfer(made, reply)
	}
	return fmt.Errorf("the leader has no method %s", method)
}

// transfer copies a message as the network does.
func transfer(from, to any) error {
	data, err := gogo.Marshal(from.(gogo.Message)) //nolint:errcheck // all are messages
	if err != nil {
		return err
	}
	return gogo.Unmarshal(data, to.(gogo.Message)) //nolint:errcheck // see above
}

// NewStream implements grpc.ClientConnInterface. The Control service has no streams.
func (*Swarm) NewStream(context.Context, *grpc.StreamDesc, string, ...grpc.CallOption) (grpc.ClientStream, error) {
	return nil, errkind.New(errkind.Internal, "the leader has no streams")
}

var _ grpc.ClientConnInterface = (*Swarm)(nil)
