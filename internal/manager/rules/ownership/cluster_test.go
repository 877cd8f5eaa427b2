package ownership_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/ca"
	"holdfast/internal/manager/auth/rights"
	"holdfast/internal/manager/handlers/objectapi"
	"holdfast/internal/manager/leader"
	"holdfast/internal/manager/server/call"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/scope"
	"holdfast/internal/wire/descriptors"
	"holdfast/internal/wire/jsonvalue"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

const resources = holdfast.Kind_KIND_RESOURCE

// cluster is a leader with the kinds a and b. Its deletions advance only when the test calls sweep.
type cluster struct {
	*storetest.Script
	t         testing.TB
	files     *descriptors.Files
	objects   *objectapi.Server
	deletions *leader.Deletions
}

type reader struct{ store *store.MemoryStore }

func (r reader) Read(context.Context) (store.ReadTx, error) { return r.store.Root(), nil }

func loadFiles(t testing.TB) *descriptors.Files {
	files, err := descriptors.New()
	if err != nil {
		t.Fatal(err)
	}
	return files
}

func newCluster(t testing.TB, files *descriptors.Files) *cluster {
	c := &cluster{t: t, files: files}
	c.serve(storetest.NewLeader(t, "m", store.Options{}))
	c.write(func(tx *store.Tx) error {
		_, err := store.Clusters.Create(tx, &api.Cluster{ID: "test", Format: store.Format})
		return err
	})
	for _, kind := range []string{"a", "b"} {
		c.must(create(&api.Extension{Annotations: api.Annotations{Name: kind}}))
	}
	return c
}

// serve makes a member the one that the test talks to.
func (c *cluster) serve(s *storetest.Script) {
	c.Script = s.Auto(true)
	c.objects = objectapi.New(s.Store, reader{s.Store}, c.files)
	c.deletions = &leader.Deletions{Store: s.Store}
}

func (c *cluster) check(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

// write changes the store without the rules.
func (c *cluster) write(fn func(*store.Tx) error) {
	c.t.Helper()
	_, err := c.Store.Update(c.t.Context(), fn)
	c.check(err)
}

func (c *cluster) changeCluster(change func(*api.Cluster)) {
	c.write(func(tx *store.Tx) error {
		next := store.ClusterOf(tx).Copy()
		change(next)
		_, err := store.Clusters.Update(tx, next)
		return err
	})
}

func (c *cluster) sweep() {
	c.t.Helper()
	_, err := c.deletions.Run(c.t.Context(), leader.Changes{})
	c.check(err)
}

// client describes who sends a request. The zero value is an admin with the present release.
type client struct {
	isOlder   bool   // it declares no format
	writes    string // if it is not empty, the client has a scope, and may write only this kind
	requestID string
}

func (c *cluster) contextOf(who client) context.Context {
	ctx := c.t.Context()
	request := state.Request{Caller: "admin", IsUndeclared: who.isOlder, ID: who.requestID}
	if who.writes != "" {
		text, err := scope.Encode(&api.ClientScope{Kinds: []api.KindRight{{Kind: who.writes, Write: true}}})
		c.check(err)
		caller := call.Caller{Identity: ca.Identity{Name: "app", Role: ca.Scoped}, Proof: ca.Proof{Scope: text}}
		request.Check = func(changes []state.Change) error { return rights.Checker{}.Changes(caller, changes) }
		ctx = call.WithCaller(ctx, caller)
	}
	return state.WithRequest(ctx, request)
}

func (c *cluster) txn(who client, operations ...*holdfast.Operation) (*holdfast.TxnResponse, error) {
	return c.objects.Txn(c.contextOf(who), &holdfast.TxnRequest{Operations: operations, KeysOnly: true})
}

func (c *cluster) must(operations ...*holdfast.Operation) *holdfast.TxnResponse {
	c.t.Helper()
	reply, err := c.txn(client{}, operations...)
	c.check(err)
	return reply
}

// get returns the resource with a KIND/NAME, or nil.
func (c *cluster) get(key string) *api.Resource {
	kind, name, _ := strings.Cut(key, "/")
	for o := range (store.NameRange{Kind: kind, Prefix: name}).Objects(c.Store.Root()) {
		if r, _ := o.(*api.Resource); r.Annotations.Name == name {
			return r
		}
	}
	return nil
}

// describe returns all resources, such as "a/x! [children]; b/y < a/x". The exclamation mark stands for DeletedAt.
func (c *cluster) describe() string {
	var all []string
	for o := range store.Resources.After(c.Store.Root(), "") {
		r, _ := o.(*api.Resource)
		text := kinds.OwnerKey(r)
		if kinds.IsDeleting(r) {
			text += "!"
		}
		if r.Owner != "" {
			text += " < " + r.Owner
		}
		if len(r.Finalizers) > 0 {
			text += fmt.Sprint(" ", r.Finalizers)
		}
		all = append(all, text)
	}
	slices.Sort(all)
	return strings.Join(all, "; ")
}

func (c *cluster) want(description string) {
	c.t.Helper()
	if got := c.describe(); got != description {
		c.t.Fatalf("the store has %.300q, want %q", got, description)
	}
}

// edit changes a resource before it is written.
type edit func(*api.Resource)

func ownedBy(owner string) edit { return func(r *api.Resource) { r.Owner = owner } }

func finalizers(names ...string) edit { return func(r *api.Resource) { r.Finalizers = names } }

func value(json string) edit {
	return func(r *api.Resource) { r.Payload = jsonvalue.Wrap([]byte(json)) }
}

func withTTL(r *api.Resource) { r.TTL = types.DurationProto(time.Minute) }

func item(key string, edits ...edit) *api.Resource {
	kind, name, _ := strings.Cut(key, "/")
	return edited(&api.Resource{Kind: kind, Annotations: api.Annotations{Name: name}}, edits...)
}

func edited(r *api.Resource, edits ...edit) *api.Resource {
	r = r.Copy()
	for _, e := range edits {
		e(r)
	}
	return r
}

func wrap(o state.Object) *holdfast.Object {
	w := &holdfast.Object{}
	w.SetValue(o)
	return w
}

func create(o state.Object) *holdfast.Operation {
	return &holdfast.Operation{Op: &holdfast.Operation_Create{Create: wrap(o)}}
}

func add(key string, edits ...edit) *holdfast.Operation { return create(item(key, edits...)) }

func update(r *api.Resource, edits ...edit) *holdfast.Operation {
	return &holdfast.Operation{Op: &holdfast.Operation_Update{Update: &holdfast.Update{Object: wrap(edited(r, edits...))}}}
}

func remove(r *api.Resource) *holdfast.Operation {
	return &holdfast.Operation{Op: &holdfast.Operation_Remove{Remove: &holdfast.Remove{Kind: resources, ID: r.ID}}}
}

func purge(r *api.Resource) *holdfast.Operation {
	o := remove(r)
	o.GetRemove().Purge = true
	return o
}

func restore(r *api.Resource, number uint64) *holdfast.Operation {
	return &holdfast.Operation{Op: &holdfast.Operation_Restore{Restore: &holdfast.Restore{Kind: resources, ID: r.ID, Number: number}}}
}
