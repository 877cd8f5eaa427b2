package objectapi_test

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/handlers/objectapi"
	"holdfast/internal/wire/jsonvalue"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

const resources = holdfast.Kind_KIND_RESOURCE

func resource(kind, name, value string) *api.Resource {
	return &api.Resource{Kind: kind, Annotations: annotations(name), Payload: jsonvalue.Wrap([]byte(value))}
}

// withKinds returns a fixture in the present format, with some extensions.
func withKinds(t testing.TB, kinds ...string) *fixture {
	f := newFixture(t)
	f.write(func(tx *store.Tx) error {
		_, err := store.Clusters.Create(tx, &api.Cluster{Format: store.Format})
		return err
	})
	for _, kind := range kinds {
		f.txn(create(&api.Extension{Annotations: annotations(kind)}))
	}
	return f
}

// write changes the store without the rules.
func (f *fixture) write(fn func(*store.Tx) error) {
	f.t.Helper()
	if _, err := f.store.Update(f.t.Context(), fn); err != nil {
		f.t.Fatal(err)
	}
}

func (f *fixture) add(r *api.Resource) *api.Resource {
	f.t.Helper()
	return f.txn(create(r)).Objects[0].GetResource()
}

// lookUps returns the errors of Get, History and Diff for a name, and the kinds that History has found.
func (f *fixture) lookUps(kind, name string) (errs []error, kinds string) {
	ctx := f.t.Context()
	_, errGet := f.Get(ctx, &holdfast.GetRequest{Kind: resources, ResourceKind: kind, Name: name})
	history, errHistory := f.History(ctx, &holdfast.HistoryRequest{Kind: resources, ResourceKind: kind, Name: name})
	_, errDiff := f.Diff(ctx, &holdfast.DiffRequest{Kind: resources, ResourceKind: kind, Name: name})
	for _, v := range history.GetVersions() {
		kinds += v.Object.GetResource().Kind + " "
	}
	return []error{errGet, errHistory, errDiff}, kinds
}

func TestNameOfTwoKinds(t *testing.T) {
	f := withKinds(t, "widget", "paint")
	widget, paint := f.add(resource("widget", "a", "1")), f.add(resource("paint", "a", "2"))
	wantAmbiguous := func(errs []error) {
		t.Helper()
		for _, err := range errs {
			wantError(t, err, errkind.Invalid, "name", "2 kinds of resource have this name: paint/a, widget/a")
		}
	}
	wantKinds := func(kind, want string) {
		t.Helper()
		if errs, got := f.lookUps(kind, "A"); errs[1] != nil || errs[2] != nil || got != want {
			t.Errorf("kind %q: the history has %q, want %q: %v", kind, got, want, errs)
		}
	}
	errs, _ := f.lookUps("", "a")
	wantAmbiguous(errs)
	wantKinds("Widget", "widget ")

	f.txn(remove(resources, paint.ID))
	wantKinds("", "widget ")
	f.txn(remove(resources, widget.ID))
	for range 2 { // from the change log, and from the versions
		errs, _ = f.lookUps("", "a")
		wantAmbiguous(errs[1:])
		wantKinds("paint", "paint paint ")
		if _, err := f.store.Compact(t.Context(), 0); err != nil {
			t.Fatal(err)
		}
	}
	_, err := f.Get(t.Context(), &holdfast.GetRequest{Kind: holdfast.Kind_KIND_SERVICE, ResourceKind: "widget", Name: "a"})
	wantError(t, err, errkind.Invalid, "resource_kind", "are not resources")
}

// Earlier releases accepted the same name under two spellings of a kind.
func TestStoredDuplicates(t *testing.T) {
	f := withKinds(t, "widget")
	first, second := f.add(resource("widget", "a", "1")), resource("Widget", "a", "2")
	_, err := f.Txn(t.Context(), &holdfast.TxnRequest{Operations: []*holdfast.Operation{create(second)}})
	wantError(t, err, errkind.Exists, "operations[0].create.resource", "already has this name")

	f.write(func(tx *store.Tx) (err error) {
		second, err = store.Resources.Create(tx, second)
		return err
	})
	errs, _ := f.lookUps("widget", "a")
	for _, err := range errs {
		wantError(t, err, errkind.Invalid, "name", first.ID)
	}
	if n := len(f.list(resources, holdfast.Selector{Where: ".kind=Widget"}).Objects); n != 2 {
		t.Errorf("the kind has %d resources", n)
	}
	changed := second.Copy()
	changed.Payload.Value = []byte("3")
	f.txn(update(changed), remove(resources, first.ID))
	if errs, _ := f.lookUps("widget", "a"); cmp.Or(errs...) != nil {
		t.Error(errs)
	}
}

func TestDryRun(t *testing.T) {
	f := withKinds(t, "widget")
	dry := &holdfast.Operation{Op: &holdfast.Operation_DryRun{DryRun: &holdfast.DryRun{}}}
	try := func(operations ...*holdfast.Operation) (*holdfast.TxnResponse, error) {
		return f.Txn(t.Context(), &holdfast.TxnRequest{Operations: operations})
	}
	a, before := create(resource("widget", "a", "1")), f.store.Root().Revision()
	if resp, err := try(a, dry); err != nil || resp.Objects[0].GetResource().Annotations.Name != "a" || resp.Revision != before {
		t.Errorf("got %v, %v", resp, err)
	}
	_, err := try(a, a, dry)
	wantError(t, err, errkind.Exists, "operations[1].create.resource", "already has this name")
	_, err = try(dry, a)
	wantError(t, err, errkind.Invalid, "operations[0].dry_run", "must be the last")
	if now := f.store.Root().Revision(); now != before {
		t.Errorf("the revision went from %d to %d", before, now)
	}
}

// A transaction runs on changes that are not committed yet, and those must break a precondition, too.
func TestUnchangedSeesWaitingChanges(t *testing.T) {
	leader := storetest.NewLeader(t, "m", store.Options{}).Auto(true)
	f := &fixture{server{objectapi.New(leader.Store, reader{leader.Store}, files(t))}, t, leader.Store}
	f.txn(create(&api.Extension{Annotations: annotations("widget")}))
	old := f.add(resource("widget", "old", "1"))
	leader.Auto(false)
	for _, o := range []*holdfast.Operation{remove(resources, old.ID), create(resource("widget", "new", "1"))} {
		_, err := f.Txn(store.WithQueued(t.Context(), &store.Queued{}), &holdfast.TxnRequest{Operations: []*holdfast.Operation{o}})
		if err != nil {
			t.Fatal(err)
		}
	}
	for name, holds := range map[string]bool{"old": false, "new": false, "other": true} {
		unchanged := &holdfast.Unchanged{Selector: holdfast.Selector{Where: ".kind=widget,.name=" + name}, Since: old.Meta.Version.Index}
		_, err := f.Txn(store.WithQueued(t.Context(), &store.Queued{}), &holdfast.TxnRequest{
			Preconditions: []*holdfast.Precondition{{Kind: resources, Test: &holdfast.Precondition_Unchanged{Unchanged: unchanged}}},
			Operations:    []*holdfast.Operation{create(resource("widget", "result", "1"))},
		})
		if holds && err != nil || !holds && !errkind.Is(err, errkind.OutOfSequence) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// churn creates, changes and removes random resources.
func (f *fixture) churn(t *rapid.T) {
	for range rapid.IntRange(0, 25).Draw(t, "changes") {
		kind := rapid.SampledFrom([]string{"a", "A", "ab", "b"}).Draw(t, "kind")
		r := resource(kind, rapid.StringMatching(`[aAb]{1,2}(/b)?`).Draw(t, "name"), "1")
		r.Annotations.Labels = map[string]string{"tier": rapid.SampledFrom([]string{"x", "y"}).Draw(t, "tier")}
		action, pick := rapid.IntRange(0, 3).Draw(t, "action"), rapid.IntRange(0, 100).Draw(t, "pick")
		f.write(func(tx *store.Tx) error {
			all, err := store.Resources.FindAll(tx, store.All())
			switch {
			case err != nil:
			case action > 1 || len(all) == 0:
				_, err = store.Resources.Create(tx, r)
			case action == 1:
				r.ID, r.Meta = all[pick%len(all)].ID, all[pick%len(all)].Meta
				_, err = store.Resources.Update(tx, r)
			default:
				_, err = store.Resources.Delete(tx, all[pick%len(all)].ID)
			}
			return err
		})
	}
}

// expected returns the IDs of a list, without any index.
func expected(tx store.ReadTx, r *holdfast.ListRequest, matches func(*api.Resource) bool) (ids []string) {
	key := func(o state.Object) string {
		m := o.GetMeta()
		return []string{
			o.GetID(), strings.ToLower(o.Annotated().Name), fmt.Sprintf("%9d", m.CreatedVersion.Index), fmt.Sprintf("%9d", m.Version.Index),
		}[r.Sort]
	}
	sign := map[bool]int{false: 1, true: -1}[r.Descending]
	all := slices.SortedStableFunc(store.Resources.After(tx, ""), func(a, b state.Object) int { return sign * cmp.Compare(key(a), key(b)) })
	for _, o := range all {
		isStarted := r.StartName == "" || sign*cmp.Compare(key(o), strings.ToLower(r.StartName)) >= 0
		hasPrefix := strings.HasPrefix(strings.ToLower(o.Annotated().Name), strings.ToLower(strings.Join(r.Selector.NamePrefixes, "")))
		isEnded := r.EndName != "" && sign*cmp.Compare(key(o), strings.ToLower(r.EndName)) >= 0
		if isStarted && !isEnded && hasPrefix && matches(o.(*api.Resource)) {
			ids = append(ids, o.GetID())
		}
	}
	return ids
}

func randomList(t *rapid.T) (*holdfast.ListRequest, func(*api.Resource) bool) {
	ofKind := func(r *api.Resource) bool { return strings.EqualFold(r.Kind, "a") }
	selectors := map[string]func(*api.Resource) bool{
		"":                func(*api.Resource) bool { return true },
		".kind=A":         ofKind,
		".kind!=A":        func(r *api.Resource) bool { return !ofKind(r) },
		".kind=a,tier=x":  func(r *api.Resource) bool { return ofKind(r) && r.Annotations.Labels["tier"] == "x" },
		".kind=a,.name=A": func(r *api.Resource) bool { return ofKind(r) && strings.EqualFold(r.Annotations.Name, "A") },
		".kind in (a,b)":  func(r *api.Resource) bool { return r.Kind != "ab" },
		".kind=a,.kind=b": func(*api.Resource) bool { return false },
		".kind=a/a":       func(*api.Resource) bool { return false },
	}
	r := &holdfast.ListRequest{
		Kind: resources, Sort: rapid.SampledFrom([]holdfast.Sort{0, 1, 1, 1, 2, 3}).Draw(t, "sort"),
		Descending: rapid.IntRange(0, 3).Draw(t, "down") == 3,
		Limit:      rapid.Uint32Range(0, 4).Draw(t, "limit"), KeysOnly: rapid.Bool().Draw(t, "keys"),
	}
	r.Selector.Where = rapid.SampledFrom(append(slices.Sorted(maps.Keys(selectors)), ".kind=A", ".kind=A")).Draw(t, "where")
	r.Selector.NamePrefixes = rapid.SliceOfN(rapid.StringMatching(`[Ab]/?`), 0, 1).Draw(t, "prefix")
	if r.Sort == holdfast.Sort_SORT_NAME {
		r.StartName = rapid.StringMatching(`[aBc]{0,2}`).Draw(t, "start")
		r.EndName = rapid.StringMatching(`[aBc]{0,2}`).Draw(t, "end")
	}
	return r, selectors[r.Selector.Where]
}

// Whichever index or remembered order answers a list, the pages are those of a plain scan. The store changes between pages, and a second
// manager that was restored from a snapshot answers some of them.
func TestListsAgainstAScan(t *testing.T) {
	described := files(t)
	rapid.Check(t, func(rt *rapid.T) {
		leader := storetest.NewLeader(t, "m", store.Options{}).Auto(true)
		f := &fixture{server{objectapi.New(leader.Store, reader{leader.Store}, described)}, t, leader.Store}
		f.churn(rt)
		tx := f.store.Root()
		if rapid.Bool().Draw(rt, "past") {
			f.churn(rt)
		}
		restored := storetest.NewScript(t, "r", store.Options{})
		restored.Restore(storetest.Save(t, f.store.Image()))
		var servers []server
		for _, s := range []*store.MemoryStore{f.store, restored.Store} {
			servers = append(servers, server{objectapi.New(s, pinned{s, tx.Revision()}, described)})
		}
		for range 8 {
			r, matches := randomList(rt)
			want := expected(tx, r, matches)
			var got []string
			for more := true; more; more = r.Continue != "" {
				page, err := servers[rapid.IntRange(0, 1).Draw(rt, "server")].List(t.Context(), r)
				if err != nil {
					rt.Fatal(err)
				}
				for _, o := range page.Objects {
					got = append(got, o.GetResource().ID)
				}
				if r.Continue = page.Continue; len(got)+int(page.Remaining) != len(want) {
					rt.Fatalf("%v: %d were sent and %d remain, want %d in all", r, len(got), page.Remaining, len(want))
				}
			}
			r.CountOnly = true
			if count, err := servers[0].List(t.Context(), r); err != nil || int(count.Remaining) != len(want) || !slices.Equal(got, want) {
				rt.Fatalf("%v: got %v and the count %v, want %v: %v", r, got, count, want, err)
			}
		}
	})
}

func TestStartNameNeedsItsOrder(t *testing.T) {
	_, err := newFixture(t).List(t.Context(), &holdfast.ListRequest{Kind: resources, StartName: "a"})
	wantError(t, err, errkind.Invalid, "start_name", "not sorted by name")
	_, err = newFixture(t).List(t.Context(), &holdfast.ListRequest{Kind: resources, EndName: "a"})
	wantError(t, err, errkind.Invalid, "end_name", "not sorted by name")
}
