package store_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

const budget = 10_000

// withBudget returns a store in a cluster format, with a service that has two earlier versions.
func withBudget(t *testing.T, format uint32) *past {
	p := newPast(t, api.HistoryConfig{VersionBytes: budget})
	p.update("", func(tx *store.Tx) error {
		c := store.Clusters.Get(tx, "c").Copy()
		c.Format = format
		_, err := store.Clusters.Update(tx, c)
		return err
	})
	for _, image := range []string{"v1", "v2", "v3"} {
		p.put("anna", "web", image)
	}
	return p
}

// rewrite changes a resource some times, and creates it if necessary. Its ID is the name of its kind.
func (p *past) rewrite(kind string, times int, change func(*api.Resource, *types.Any)) {
	for range times {
		p.update("anna", func(tx *store.Tx) (err error) {
			r := store.Resources.Get(tx, kind).Copy()
			if r == nil {
				_, err = store.Resources.Create(tx, &api.Resource{ID: kind, Kind: kind, TTL: &types.Duration{Seconds: 5}})
				return err
			}
			change(r, &types.Any{Value: fmt.Appendf(nil, "%d%s", tx.Revision(), strings.Repeat("x", 1000))})
			_, err = store.Resources.Update(tx, r)
			return err
		})
	}
}

func setPayload(r *api.Resource, a *types.Any) { r.Payload = a }

func earlier(s *store.MemoryStore, t *store.AnyTable, id string) int {
	return len(slices.Collect(s.Log().Versions(t, id))) - 1
}

func TestEachKindHasItsOwnBudget(t *testing.T) {
	for format, want := range map[uint32]string{2: "0 0 9", 3: "2 8 9"} {
		p := withBudget(t, format)
		p.rewrite("quiet", 9, setPayload)
		// A member that starts from a snapshot must drop the same versions.
		other := storetest.NewScript(t, "other", store.Options{ClusterID: "c"})
		other.Restore(storetest.Save(t, p.Store.Image()))
		p.Forget()
		p.rewrite("busy", 50, setPayload)
		other.Feed(p.Log()...)
		for _, s := range []*store.MemoryStore{p.Store, other.Store} {
			r := store.Resources.AnyTable
			if got := fmt.Sprint(earlier(s, store.Services.AnyTable, "web"), earlier(s, r, "quiet"), earlier(s, r, "busy")); got != want {
				t.Errorf("format %d: web, quiet and busy have %s earlier versions, want %s", format, got, want)
			}
		}
	}
}

func TestAllBudgetsTogetherAreBounded(t *testing.T) {
	p := withBudget(t, store.Format)
	for i := range 20 {
		p.rewrite(fmt.Sprint("kind", i), 12, setPayload)
	}
	if bytes := p.Store.Status().VersionBytes; bytes > 8*budget || earlier(p.Store, store.Services.AnyTable, "web") != 2 {
		t.Errorf("the versions have %d bytes, and those of web are %s", bytes, versions(p.Store, "web"))
	}
	for i := range 20 {
		if n := earlier(p.Store, store.Resources.AnyTable, fmt.Sprint("kind", i)); n < 3 {
			t.Errorf("kind %d has %d versions left", i, n)
		}
	}
}

func TestStatusOfAResourceMakesNoVersion(t *testing.T) {
	p := withBudget(t, store.Format)
	p.rewrite("widget", 5, func(r *api.Resource, a *types.Any) { r.Status = a })
	p.rewrite("widget", 1, setPayload)
	all := slices.Collect(p.Store.Log().Versions(store.Resources.AnyTable, "widget"))
	for _, v := range all {
		if r := v.Object.(*api.Resource); len(all) != 2 || r.Status != nil || r.TTL == nil || r.Kind != "widget" {
			t.Errorf("one of %d versions is %v", len(all), r)
		}
	}
}
