package objectapi_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/handlers/objectapi"
	"holdfast/internal/manager/server/query"
	"holdfast/internal/wire/descriptors"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

// reader reads the newest state.
type reader struct{ store *store.MemoryStore }

func (r reader) Read(context.Context) (store.ReadTx, error) { return r.store.Root(), nil }

// pinned reads one fixed revision.
type pinned struct {
	store    *store.MemoryStore
	revision uint64
}

func (p pinned) Read(context.Context) (store.ReadTx, error) { return p.store.At(p.revision) }

// server returns what clients get: replies that were encoded and decoded.
type server struct{ *objectapi.Server }

func (s server) List(ctx context.Context, r *holdfast.ListRequest) (*holdfast.ListResponse, error) {
	return received(s.Server.List(ctx, r))
}

func (s server) Read(ctx context.Context, r *holdfast.ReadRequest) (*holdfast.ReadResponse, error) {
	return received(s.Server.Read(ctx, r))
}

func (s server) Txn(ctx context.Context, r *holdfast.TxnRequest) (*holdfast.TxnResponse, error) {
	return received(s.Server.Txn(ctx, r))
}

// received returns a reply as a client receives it.
func received[T any, M interface {
	*T
	Marshal() ([]byte, error)
	Unmarshal(data []byte) error
}](reply M, err error) (M, error) {
	if err != nil {
		return nil, err
	}
	data, err := reply.Marshal()
	if err != nil {
		return nil, err
	}
	out := M(new(T))
	return out, out.Unmarshal(data)
}

// fixture is a server with its own store.
type fixture struct {
	server
	t     testing.TB
	store *store.MemoryStore
}

// files returns the descriptors of the objects' types.
func files(t testing.TB) *descriptors.Files {
	t.Helper()
	files, err := descriptors.New()
	if err != nil {
		t.Fatal(err)
	}
	return files
}

func newFixture(t testing.TB) *fixture {
	s := storetest.New(t)
	return &fixture{server{objectapi.New(s, reader{s}, files(t))}, t, s}
}

// at returns a server whose calls read a past revision.
func (f *fixture) at(revision uint64) server {
	f.t.Helper()
	return server{objectapi.New(f.store, pinned{f.store, revision}, files(f.t))}
}

// txn runs operations, which must succeed.
func (f *fixture) txn(operations ...*holdfast.Operation) *holdfast.TxnResponse {
	f.t.Helper()
	resp, err := f.Txn(f.t.Context(), &holdfast.TxnRequest{Operations: operations})
	if err != nil {
		f.t.Fatal(err)
	}
	if len(resp.Objects) != len(operations) {
		f.t.Fatalf("%d objects for %d operations", len(resp.Objects), len(operations))
	}
	return resp
}

// list lists objects of a kind, which must succeed.
func (f *fixture) list(kind holdfast.Kind, s holdfast.Selector) *holdfast.ListResponse {
	f.t.Helper()
	resp, err := f.List(f.t.Context(), &holdfast.ListRequest{Kind: kind, Selector: s})
	if err != nil {
		f.t.Fatal(err)
	}
	return resp
}

// withRequest returns the context of a call that has a request ID.
func withRequest(t testing.TB, digest byte) context.Context {
	return state.WithRequest(t.Context(), state.Request{
		ID: "0.abcdefghijklmnop", Digest: []byte{digest}, Caller: "test",
	})
}

func service(name string, labels ...string) *api.Service {
	s := &api.Service{Spec: api.ServiceSpec{
		Annotations: annotations(name, labels...),
		Task: api.TaskSpec{Runtime: &api.TaskSpec_Container{
			Container: &api.ContainerSpec{Image: "busybox:1"},
		}},
		Mode: &api.ServiceSpec_Replicated{Replicated: &api.ReplicatedService{Replicas: 1}},
	}}
	return s
}

func network(name string) *api.Network {
	return &api.Network{Spec: api.NetworkSpec{Annotations: annotations(name)}}
}

func secret(name, data string) *api.Secret {
	return &api.Secret{Spec: api.SecretSpec{Annotations: annotations(name), Data: []byte(data)}}
}

func task(service *api.Service, slot uint64) *api.Task {
	return &api.Task{
		ServiceID: service.ID, Slot: slot, Spec: *service.Spec.Task.Copy(),
		ServiceAnnotations: service.Spec.Annotations, DesiredState: api.TaskState_RUNNING,
	}
}

func annotations(name string, labels ...string) api.Annotations {
	a := api.Annotations{Name: name}
	for _, l := range labels {
		if a.Labels == nil {
			a.Labels = map[string]string{}
		}
		key, value, _ := strings.Cut(l, "=")
		a.Labels[key] = value
	}
	return a
}

func create(o state.Object) *holdfast.Operation {
	return &holdfast.Operation{Op: &holdfast.Operation_Create{Create: query.Wrap(o)}}
}

func update(o state.Object) *holdfast.Operation {
	return &holdfast.Operation{Op: &holdfast.Operation_Update{Update: &holdfast.Update{Object: query.Wrap(o)}}}
}

func updateSpec(o state.Object) *holdfast.Operation {
	return &holdfast.Operation{Op: &holdfast.Operation_Update{
		Update: &holdfast.Update{Object: query.Wrap(o), SpecOnly: true},
	}}
}

func remove(kind holdfast.Kind, id string) *holdfast.Operation {
	return &holdfast.Operation{Op: &holdfast.Operation_Remove{Remove: &holdfast.Remove{Kind: kind, ID: id}}}
}

// wantError checks an error's kind, the path of its field, and part of its text.
func wantError(t testing.TB, err error, kind errkind.Kind, field, text string) {
	t.Helper()
	e, ok := errors.AsType[*errkind.Error](err)
	if !ok {
		t.Fatalf("got %v, which has no kind; want kind %d", err, kind)
	}
	if e.Kind != kind || e.Field != field || !strings.Contains(err.Error(), text) {
		t.Errorf("got %q of kind %d, field %q; want kind %d, field %q, with %q", err, e.Kind, e.Field, kind, field, text)
	}
}

func TestGet(t *testing.T) {
	f := newFixture(t)
	made := f.txn(create(service("web"))).Objects[0].GetService()
	node := func(id string) {
		if _, err := f.store.Update(t.Context(), func(tx *store.Tx) error {
			_, err := store.Nodes.Create(tx, &api.Node{
				ID: id, Description: &api.NodeDescription{Hostname: "host"},
			})
			return err
		}); err != nil {
			t.Fatal(err)
		}
	}
	node("node1")
	node("node2")

	for _, r := range []*holdfast.GetRequest{
		{Kind: holdfast.Kind_KIND_SERVICE, ID: made.ID},
		{Kind: holdfast.Kind_KIND_SERVICE, Name: "WEB"},
	} {
		resp, err := f.Get(t.Context(), r)
		if err != nil || !resp.Object.GetService().Equal(made) || resp.Revision != 3 {
			t.Errorf("%v: %v, %v", r, resp, err)
		}
	}
	for _, c := range []struct {
		name    string
		request *holdfast.GetRequest
		kind    errkind.Kind
		field   string
		text    string
	}{
		{"no kind", &holdfast.GetRequest{ID: "x"}, errkind.Invalid, "kind", "is empty"},
		{"unknown kind", &holdfast.GetRequest{Kind: 99, ID: "x"}, errkind.Invalid, "kind", "99"},
		{"neither", &holdfast.GetRequest{Kind: holdfast.Kind_KIND_TASK}, errkind.Invalid, "id", "is empty"},
		{
			"both", &holdfast.GetRequest{Kind: holdfast.Kind_KIND_TASK, ID: "x", Name: "y"},
			errkind.Invalid, "name", "id is too",
		},
		{"no such ID", &holdfast.GetRequest{Kind: holdfast.Kind_KIND_TASK, ID: "x"}, errkind.NotFound, "", "task x"},
		{
			"no such name", &holdfast.GetRequest{Kind: holdfast.Kind_KIND_SECRET, Name: "x"},
			errkind.NotFound, "", "secret x",
		},
		{
			"of another kind", &holdfast.GetRequest{Kind: holdfast.Kind_KIND_TASK, ID: made.ID},
			errkind.NotFound, "", "not found",
		},
		{
			"ambiguous", &holdfast.GetRequest{Kind: holdfast.Kind_KIND_NODE, Name: "host"},
			errkind.Invalid, "name", "node1, node2",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, err := f.Get(t.Context(), c.request)
			wantError(t, err, c.kind, c.field, c.text)
		})
	}
}

// No reply and no error contains the data of a secret, in whatever form.
func TestSecretDataIsNotReturned(t *testing.T) {
	const canary = "canary-4711"
	f := newFixture(t)
	var collected strings.Builder
	collect := func(m interface {
		Marshal() ([]byte, error)
		String() string
	}, err error,
	) {
		t.Helper()
		if err != nil {
			collected.WriteString(err.Error() + errkind.Hint(err))
			return
		}
		b, err := m.Marshal()
		if err != nil {
			t.Fatal(err)
		}
		collected.Write(b)
		collected.WriteString(m.String())
	}
	txn := func(ctx context.Context, operations ...*holdfast.Operation) *holdfast.TxnResponse {
		resp, err := f.Txn(ctx, &holdfast.TxnRequest{Operations: operations})
		collect(resp, err)
		return resp
	}
	request := []*holdfast.Operation{create(secret("a", canary))}
	made := txn(withRequest(t, 1), request...).Objects[0].GetSecret()
	txn(withRequest(t, 1), request...) // a retry
	txn(t.Context(), request...)       // the name is taken
	txn(t.Context(), create(secret("b c", canary)))

	stored := store.Secrets.Get(f.store.Root(), made.ID)
	if string(stored.Spec.Data) != canary {
		t.Fatalf("the store has %q", stored.Spec.Data)
	}
	labelled := made.Copy() // without data, as clients see it
	labelled.Spec.Annotations.Labels = map[string]string{"a": "b"}
	made = txn(t.Context(), updateSpec(labelled)).Objects[0].GetSecret()
	other := made.Copy()
	other.Spec.Data = []byte(canary + "2")
	txn(t.Context(), update(other)) // data cannot be changed
	get, err := f.Get(t.Context(), &holdfast.GetRequest{Kind: holdfast.Kind_KIND_SECRET, ID: made.ID})
	collect(get, err)
	list, err := f.List(t.Context(), &holdfast.ListRequest{Kind: holdfast.Kind_KIND_SECRET})
	collect(list, err)
	if len(list.GetObjects()) != 1 {
		t.Errorf("list: %v", list)
	}
	removal := []*holdfast.Operation{remove(holdfast.Kind_KIND_SECRET, made.ID)}
	again := state.WithRequest(t.Context(), state.Request{ID: "0.ponmlkjihgfedcba"})
	txn(again, removal...)
	txn(again, removal...)
	if strings.Contains(collected.String(), canary) {
		t.Errorf("the data of a secret is in %q", collected.String())
	}
	if !strings.Contains(collected.String(), made.ID) {
		t.Error("nothing was collected")
	}
}
