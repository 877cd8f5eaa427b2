package store_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/gogo/protobuf/types"
	"pgregory.net/rapid"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

func withQuota(t *testing.T, quota *api.ResourceQuota) *storetest.Script {
	s := storetest.NewLeader(t, "m", store.Options{}).Auto(true)
	if _, err := s.Store.Update(t.Context(), func(tx *store.Tx) error {
		_, err := store.Clusters.Create(tx, &api.Cluster{ID: "test", Format: store.Format, Spec: api.ClusterSpec{ResourceQuota: quota}})
		return err
	}); err != nil {
		t.Fatal(err)
	}
	return s
}

// item describes a resource KIND/NAME with a payload of some bytes. It is removed if that size is negative.
type item struct {
	id      string
	bytes   int
	expires bool
}

func setSizes(ctx context.Context, s *store.MemoryStore, all ...item) error {
	_, err := s.Update(ctx, func(tx *store.Tx) (err error) {
		for _, one := range all {
			kind, name, _ := strings.Cut(one.id, "/")
			r := &api.Resource{ID: one.id, Kind: kind, Annotations: api.Annotations{Name: name}}
			r.Payload = &types.Any{TypeUrl: "t", Value: []byte(random(max(one.bytes, 0)))}
			if one.expires {
				r.TTL = &types.Duration{Seconds: 10}
			}
			switch old := store.Resources.Get(tx, r.ID); {
			case old == nil && one.bytes >= 0:
				_, err = store.Resources.Create(tx, r)
			case old != nil && one.bytes >= 0:
				r.Meta = old.Meta
				_, err = store.Resources.Update(tx, r)
			case old != nil:
				_, err = store.Resources.Delete(tx, r.ID)
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
	return err
}

func TestQuota(t *testing.T) {
	quota := &api.ResourceQuota{Bytes: 100_000, KindBytes: map[string]uint64{"small": 10_000}}
	for name, c := range map[string]struct {
		stored, write []item
		refusal       string
	}{
		"below the quota":       {[]item{{"a/x", 50_000, false}}, []item{{"a/y", 40_000, false}}, ""},
		"beyond it":             {[]item{{"a/x", 50_000, false}}, []item{{"b/y", 50_000, false}}, "the cluster's resources use 49.34 KiB"},
		"beyond that of a kind": {nil, []item{{"Small/x", 10_000, false}}, "of kind small use 0 B, and their quota is 9.766 KiB"},
		"a removal":             {[]item{{"a/x", 200_000, false}, {"a/y", 1, false}}, []item{{"a/y", -1, false}}, ""},
		"the same size":         {[]item{{"small/x", 200_000, false}}, []item{{"small/x", 200_000, false}}, ""},
		"one more byte":         {[]item{{"a/x", 200_000, false}}, []item{{"a/x", 200_001, false}}, "quota"},
		"a move":                {[]item{{"a/x", 200_000, false}}, []item{{"a/x", -1, false}, {"b/x", 200_000, false}}, ""},
		"a lease":               {[]item{{"small/x", 200_000, false}}, []item{{"small/l", 100, true}, {"leader/l", 100, true}}, ""},
		"a large one":           {[]item{{"a/x", 200_000, false}}, []item{{"a/l", 5000, true}}, "quota"},
		"one that stays":        {[]item{{"a/x", 200_000, false}, {"a/l", 100, true}}, []item{{"a/l", 200, false}}, "quota"},
	} {
		t.Run(name, func(t *testing.T) {
			s := withQuota(t, quota).Store
			if err := setSizes(state.GoingBack(t.Context()), s, c.stored...); err != nil {
				t.Fatalf("a rollback was refused: %v", err)
			}
			err := setSizes(t.Context(), s, c.write...)
			if (err == nil) != (c.refusal == "") || err != nil && !(errkind.Is(err, errkind.Limit) && strings.Contains(err.Error(), c.refusal)) {
				t.Errorf("got %v, want %q", err, c.refusal)
			}
		})
	}
}

func TestLeasesOfOneKindLeaveRoomForOthers(t *testing.T) {
	s := withQuota(t, &api.ResourceQuota{Bytes: 1}).Store
	n := 0
	for ; n < 2000 && setSizes(t.Context(), s, item{fmt.Sprint("session/", n), 3500, true}) == nil; n++ {
	}
	if err := setSizes(t.Context(), s, item{"leader/l", 100, true}); err != nil || n < 1000 || store.ResourceBytes(s.Root()) > 5<<20 {
		t.Errorf("%d sessions with %d bytes, and then %v", n, store.ResourceBytes(s.Root()), err)
	}
}

func TestQuotaCountsUncommittedWrites(t *testing.T) {
	s := withQuota(t, &api.ResourceQuota{Bytes: 100_000}).Auto(false)
	write := func(id string) error {
		return setSizes(store.WithQueued(t.Context(), &store.Queued{}), s.Store, item{id, 60_000, false})
	}
	if first, second := write("a/x"), write("a/y"); first != nil || !errkind.Is(second, errkind.Limit) {
		t.Fatal(first, second)
	}
	s.Take()
	s.Store.Refused(1)
	if err := write("a/y"); err != nil {
		t.Errorf("after the first write was taken back: %v", err)
	}
}

// The leader counts decoded objects, and Apply and Restore count encoded ones.
func TestUsageIsTheSameEverywhere(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		s := withQuota(t, nil)
		one := rapid.Custom(func(rt *rapid.T) item {
			id := rapid.SampledFrom([]string{"a/x", "A/y", "b/x"}).Draw(rt, "id")
			return item{id, rapid.SampledFrom([]int{-1, 0, 200, 5000}).Draw(rt, "bytes"), rapid.Bool().Draw(rt, "expires")}
		})
		for _, write := range rapid.SliceOfN(one, 0, 20).Draw(rt, "writes") {
			if err := setSizes(t.Context(), s.Store, write); err != nil {
				rt.Fatal(err)
			}
		}
		other := storetest.NewScript(t, "f", store.Options{})
		other.Restore(storetest.Save(t, s.Store.Image()))
		other.Elect(2)
		head, root := store.UsageAtHead(s.Store)
		if _, restored := store.UsageAtHead(other.Store); head != root || restored != root {
			rt.Fatalf("HEAD has %s, ROOT %s, and a restored member %s", head, root, restored)
		}
	})
}
