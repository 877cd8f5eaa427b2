package rules_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/manager/rules"
	"holdfast/internal/manager/server/query"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// crowd creates n services. Every third has a label, and all use one network.
func (w *world) crowd(n int) []*api.Service {
	w.t.Helper()
	var all []*api.Service
	for len(all) < n {
		w.must(func(tx *store.Tx) error {
			for range min(100, n-len(all)) {
				spec := serviceSpec(fmt.Sprint("s", len(all)))
				spec.Task.Networks = []*api.NetworkAttachmentConfig{{Target: w.network.ID}}
				if len(all)%3 == 0 {
					spec.Annotations.Labels = map[string]string{"third": ""}
				}
				s, err := rules.CreateService(tx, spec)
				if err != nil {
					return err
				}
				all = append(all, s)
			}
			return nil
		})
	}
	return all
}

func TestListPages(t *testing.T) {
	w := newWorld(t)
	all := w.crowd(250)
	third := func(s *api.Service) bool { _, ok := s.Spec.Annotations.Labels["third"]; return ok }
	for _, c := range []struct {
		name string
		by   store.By
		keep func(*api.Service) bool
	}{
		{"all", store.All(), nil},
		{"some of all", store.All(), third},
		{"in another order", store.ByNamePrefix("s"), nil},
		{"some in another order", store.Or(store.ByNamePrefix("s2"), store.ByNamePrefix("s1")), third},
		{"by an index", store.ByNetworkID(w.network.ID), nil},
		{"none", store.ByName("nothing"), nil},
	} {
		var ids []string
		tx := w.Root()
		for _, s := range all {
			found, err := store.Services.FindAll(tx, store.And(store.ByID(s.ID), c.by))
			if err != nil {
				t.Fatal(err)
			}
			if len(found) > 0 && (c.keep == nil || c.keep(s)) {
				ids = append(ids, s.ID)
			}
		}
		slices.Sort(ids)
		for _, limit := range []int{0, 1, 7, 100, len(ids), 1000} {
			t.Run(fmt.Sprint(c.name, limit), func(t *testing.T) {
				list := query.List{Filter: query.Filter{Table: store.Services.AnyTable, By: c.by}}
				if c.keep != nil {
					list.Keep = func(o state.Object) bool { return c.keep(o.(*api.Service)) }
				}
				var got []string
				for {
					page, remaining, err := list.Page(tx, limit)
					if err != nil {
						t.Fatal(err)
					}
					for _, s := range page {
						got = append(got, s.GetID())
					}
					if limit > 0 && len(page) > limit {
						t.Fatalf("page of %d", len(page))
					}
					if want := len(ids) - len(got); remaining != uint64(want) {
						t.Fatalf("remaining %d, want %d", remaining, want)
					}
					if remaining == 0 {
						break
					}
					list.After = got[len(got)-1]
				}
				if !slices.Equal(got, ids) {
					t.Errorf("got %d IDs, want %d, or another order", len(got), len(ids))
				}
			})
		}
	}
	lacking := query.List{Filter: query.Filter{Table: store.Services.AnyTable, By: store.ByNodeID("x")}}
	if _, _, err := lacking.Page(w.Root(), 0); !errkind.Is(err, errkind.Invalid) {
		t.Errorf("a selector that services do not support: %v", err)
	}
}

func BenchmarkListPage(b *testing.B) {
	w := newWorld(b)
	w.crowd(100_000)
	tx := w.Root()
	for b.Loop() {
		page, _, err := query.List{Filter: query.Filter{Table: store.Services.AnyTable}}.Page(tx, 1000)
		if err != nil || len(page) != 1000 {
			b.Fatal(len(page), err)
		}
	}
}

// BenchmarkCreateServices creates 100 services in a transaction that is then aborted.
func BenchmarkCreateServices(b *testing.B) {
	w := newWorld(b)
	w.crowd(10_000)
	specs := make([]*api.ServiceSpec, 100)
	for i := range specs {
		specs[i] = publishing(fmt.Sprint("web", i), ingressPort(uint32(1000+i)))
		specs[i].Task.Networks = []*api.NetworkAttachmentConfig{{Target: w.network.ID}}
		specs[i].Task.GetContainer().Secrets = []*api.SecretReference{w.secretRef(0, "a")}
	}
	enough := errors.New("enough")
	for b.Loop() {
		err := w.try(func(tx *store.Tx) error {
			for _, spec := range specs {
				if _, err := rules.CreateService(tx, spec); err != nil {
					return err
				}
			}
			return enough
		})
		if !errors.Is(err, enough) {
			b.Fatal(err)
		}
	}
}

func TestFindByName(t *testing.T) {
	w := newWorld(t)
	n, err := query.ByName(w.Root(), store.Networks.AnyTable, "FRONT")
	if err != nil || n.GetID() != w.network.ID {
		t.Errorf("%v, %v", n, err)
	}
	_, err = query.ByName(w.Root(), store.Networks.AnyTable, "fron")
	want(t, err, errkind.NotFound, "")
	_, err = query.ByName(w.Root(), store.Networks.AnyTable, "")
	want(t, err, errkind.Invalid, "name")
	a, b := w.manager("twin"), w.manager("twin")
	_, err = query.ByName(w.Root(), store.Nodes.AnyTable, "twin")
	want(t, err, errkind.Invalid, "name")
	for _, id := range []string{a.ID, b.ID} {
		if !contains(err, id) {
			t.Errorf("does not list %s: %v", id, err)
		}
	}
}

func TestLeft(t *testing.T) {
	w := newWorld(t)
	var first *api.Service
	res, err := w.Update(context.Background(), func(tx *store.Tx) (err error) {
		first, err = rules.CreateService(tx, serviceSpec("web"))
		return err
	})
	if err != nil || first.Meta.Version.Index != res.Revision || res.IDs[0] != first.ID {
		t.Fatalf("%v, %v, %v", first, res, err)
	}
	if _, err := w.updateService(first, scale(9)); err != nil {
		t.Fatal(err)
	}
	left := func(p query.Past, r store.Result) (*api.Service, error) {
		o, err := query.Left(p, store.Services.AnyTable, r)
		s, _ := o.(*api.Service)
		return s, err
	}
	again, err := left(w, res)
	if err != nil || !again.Equal(first) {
		t.Errorf("replayed: %v, %v", again, err)
	}
	now := w.Root().Revision()
	again, err = left(compacted{w.MemoryStore, now}, res)
	if err != nil || again.Spec.GetReplicated().Replicas != 9 {
		t.Errorf("replayed after compaction: %v, %v", again, err)
	}
	w.must(func(tx *store.Tx) error { _, err := rules.RemoveService(tx, first.ID); return err })
	_, err = left(compacted{w.MemoryStore, now + 1}, res)
	want(t, err, errkind.OutOfRange, "")
	if !contains(err, fmt.Sprint("at revision ", res.Revision)) {
		t.Errorf("does not contain the revision: %v", err)
	}
	_, err = left(w, store.Result{Replayed: true})
	want(t, err, errkind.Internal, "")
}

// compacted is a store with a higher floor.
type compacted struct {
	*store.MemoryStore
	floor uint64
}

func (c compacted) At(revision uint64) (store.ReadTx, error) {
	if revision < c.floor {
		return nil, &errkind.Error{Kind: errkind.OutOfRange, Seen: revision, Now: c.floor, Msg: "compacted"}
	}
	return c.MemoryStore.At(revision)
}

func contains(err error, text string) bool { return err != nil && strings.Contains(err.Error(), text) }
