package typed_test

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/client/typed"
	"holdfast/errkind"
	"holdfast/internal/ca"
	"holdfast/internal/model/scope"
	"holdfast/manager"
	"holdfast/test/testcluster"
)

// follower starts a second manager, and returns its address.
func (f *fixture) follower() string {
	f.t.Helper()
	clusters, err := client.Collect(f.c.Clusters(f.ctx, nil))
	check(f.t, err)
	m, err := manager.Start(f.ctx, manager.Config{
		StateDir: testcluster.ShortDir(f.t), Hostname: "follower", Join: f.remote, Token: clusters[0].RootCA.JoinTokens.Manager,
		Logger: slog.New(slog.DiscardHandler),
	})
	check(f.t, err)
	f.t.Cleanup(func() { check(f.t, m.Stop()) })
	return m.Remote
}

// scopedBundle returns a certificate that may read the kind plan, and write the given kinds.
func (f *fixture) scopedBundle(user string, written ...string) ca.Bundle {
	f.t.Helper()
	key, csr, err := ca.NewRequest()
	check(f.t, err)
	r := &holdfast.IssueScopedCertificateRequest{
		Name: user, CSR: csr, TTL: types.DurationProto(time.Hour), Scope: &api.ClientScope{Kinds: []api.KindRight{{Kind: "plan"}}},
	}
	for _, kind := range written {
		r.Scope.Kinds = append(r.Scope.Kinds, scope.ParseKind(kind, true))
	}
	var issued *holdfast.IssueCertificateResponse
	testcluster.Wait(f.t, "a scoped certificate", func(ctx context.Context) (err error) { // it needs the newest format
		issued, err = f.c.Scopes().IssueScopedCertificate(ctx, r)
		return err
	})
	return ca.Bundle{Chain: issued.Certificate, Key: key, Roots: issued.Roots}
}

// scoped returns a fixture whose client calls addr with such a certificate.
func (f *fixture) scoped(addr, user string, written ...string) *fixture {
	f.t.Helper()
	c, err := client.New(client.Options{Endpoints: []string{addr}, Certificate: f.scopedBundle(user, written...).Encode()})
	check(f.t, err)
	limited := *f
	limited.c = c
	f.t.Cleanup(func() { check(f.t, limited.c.Close()) })
	limited.Table = limited.open("widget")
	return &limited
}

func TestTablesWithScope(t *testing.T) {
	admin := newFixture(t)
	check(t, admin.open("plan").Create(admin.ctx, item{Name: "today", Value: widget{Color: "blue"}}))
	admin.open("other")
	admin.add("theirs")
	f := admin.scoped(admin.follower(), "ann", "widget/own-", "gadget")
	plans, gadgets := f.open("plan"), f.open("gadget") // it creates the second kind
	cache, err := f.Cache(f.ctx)
	check(t, err)

	f.add("own-a", "own-b")
	check(t, f.Put(f.ctx, item{Name: "own-b", TTL: time.Hour}))
	check(t, f.Renew(f.ctx, "own-b"))
	check(t, f.Delete(f.ctx, "own-b"))
	check(t, typed.Atomically(f.ctx, f.c, func(ctx context.Context) error {
		plan, err := plans.Get(ctx, "today")
		if err != nil {
			return err
		}
		seen, err := client.Collect(f.List(ctx, ""))
		if err != nil {
			return err
		}
		if err := gadgets.Create(ctx, item{Name: "g", Value: widget{Count: len(seen)}}); err != nil {
			return err
		}
		return f.Update(ctx, "own-a", func(w *item) error {
			w.Value.Color = plan.Value.Color
			return nil
		})
	}))
	gadget, err := gadgets.Get(f.ctx, "g")
	check(t, err)
	want(t, gadget.Value.Count, 1)
	versions, err := client.Collect(f.History(f.ctx, "own-a"))
	check(t, err)
	want(t, len(versions), 2)

	// The newest revision is one that the certificate cannot see. The cache must reach it all the same.
	admin.add("theirs-too")
	check(t, cache.Sync(f.ctx))
	if cached := must(cache.Items()); len(cached) != 1 || cached[0].Value.Color != "blue" {
		t.Errorf("the cache has %v", cached)
	}

	_, err = typed.Open[widget](f.ctx, f.c, "other")
	wantError(t, err, errkind.NotAllowed, "other")
	_, err = f.Get(f.ctx, "theirs")
	wantError(t, err, errkind.NotAllowed, "widget/theirs")
	wantError(t, f.Create(f.ctx, item{Name: "new"}), errkind.NotAllowed, "widget/new")
	wantError(t, typed.Atomically(f.ctx, f.c, func(ctx context.Context) error {
		if err := f.Delete(ctx, "own-a"); err != nil {
			return err
		}
		return plans.Delete(ctx, "today")
	}), errkind.NotAllowed, "plan/today")
	f.get("own-a")
}

// Two programs share the kinds of sessions and elections, and neither can end what the other one holds.
func TestSessionsAndElectionsWithScope(t *testing.T) {
	admin := newFixture(t)
	addr := admin.follower()
	ann, bob := admin.scoped(addr, "ann", "widget/ann-", "leader/ann-"), admin.scoped(addr, "bob", "widget/bob-", "leader/bob-")
	bob.session()
	session := ann.session()
	check(t, ann.Create(session.Fence(ann.ctx), item{Name: "ann-bound", Session: session.ID()}))
	held, err := ann.Hold(ann.ctx, item{Name: "ann-held", TTL: time.Hour})
	check(t, err)

	check(t, typed.Lead(ann.ctx, ann.c, "ann-jobs", time.Hour, func(leading context.Context) error {
		leadership, err := admin.open(scope.LeaderKind).Get(admin.ctx, "ann-jobs")
		check(t, err)
		for _, id := range []string{session.ID(), held.ID(), leadership.ID} {
			bob.cannotEnd(admin, id)
		}
		idle := func(context.Context) error { return nil }
		wantError(t, typed.Lead(bob.ctx, bob.c, "ann-jobs", time.Hour, idle), errkind.NotAllowed, "leader/ann-jobs")
		check(t, typed.Lead(bob.ctx, bob.c, "bob-jobs", time.Hour, func(context.Context) error { return nil }))
		return ann.Create(held.Fence(session.Fence(leading)), item{Name: "ann-fenced"})
	}))

	ann.get("ann-bound")
	check(t, held.Close())
	check(t, session.Close())
	testcluster.Wait(t, "the end of the sessions' items", func(ctx context.Context) error {
		n, err := ann.Count(ctx, "")
		if err == nil && n != 1 {
			return errkind.New(errkind.Refused, "%d items are left", n)
		}
		return err
	})
}

// cannotEnd tries each way to remove a resource or to shorten its life, and checks that the resource has not changed.
func (f *fixture) cannotEnd(admin *fixture, id string) {
	f.t.Helper()
	const kind = holdfast.Kind_KIND_RESOURCE
	get := func() *holdfast.Object {
		found, err := admin.c.Objects().Get(f.ctx, &holdfast.GetRequest{Kind: kind, ID: id})
		check(f.t, err)
		return found.Object
	}
	before, shorter := get().GetResource(), get()
	shorter.GetResource().TTL = types.DurationProto(time.Minute)
	for _, op := range []*holdfast.Operation{
		{Op: &holdfast.Operation_Remove{Remove: &holdfast.Remove{Kind: kind, ID: id}}},
		{Op: &holdfast.Operation_Update{Update: &holdfast.Update{Object: shorter}}},
	} {
		_, err := f.c.Objects().Txn(f.ctx, &holdfast.TxnRequest{Operations: []*holdfast.Operation{op}})
		wantError(f.t, err, errkind.NotFound, "")
	}
	_, err := f.c.Expiry().Renew(f.ctx, &holdfast.RenewRequest{ID: id})
	wantError(f.t, err, errkind.NotFound, "")
	_, err = f.c.Control().RemoveResource(f.ctx, &api.RemoveResourceRequest{ResourceID: id})
	wantError(f.t, err, errkind.NotAllowed, "lacks the right to remove resources")
	wantError(f.t, f.open(before.Kind).Delete(f.ctx, before.Annotations.Name), errkind.NotAllowed, "lacks the right")
	if after := get().GetResource(); !after.Equal(before) {
		f.t.Errorf("%v has become %v", before, after)
	}
}
