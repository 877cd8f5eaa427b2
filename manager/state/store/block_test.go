package store_test

import (
	"crypto/rand"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

// churn creates, changes and removes configs with some data, each in a request of its own.
func churn(t *testing.T, s *store.MemoryStore, revisions int, data func() string) {
	t.Helper()
	for n := range revisions {
		request := state.Request{ID: fmt.Sprintf("%d.0123456789abcdef", n), Digest: []byte{1}, Caller: "alice", Message: fmt.Sprint("m", n%3)}
		_, err := s.Update(state.WithRequest(t.Context(), request), func(tx *store.Tx) (err error) {
			id := fmt.Sprint("c", n%17)
			switch old := store.Configs.Get(tx, id); {
			case old == nil:
				_, err = store.Configs.Create(tx, &api.Config{ID: id, Spec: api.ConfigSpec{Data: []byte(data())}})
			case n%5 == 0:
				_, err = store.Configs.Delete(tx, id)
			default:
				changed := old.Copy()
				changed.Spec.Data = fmt.Append(nil, n, data())
				_, err = store.Configs.Update(tx, changed)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}

func random(n int) string {
	b := make([]byte, n)
	rand.Read(b)
	return string(b)
}

// answers returns what a store says about its history.
func answers(t *testing.T, s *store.MemoryStore) (all []any) {
	t.Helper()
	log := s.Log()
	all = append(all, slices.Collect(log.Back()), slices.Collect(log.WithMessage(0, "m1")), log.Latest())
	for revision, o := range log.Replaced(holdfast.Kind_KIND_CONFIG, 0) {
		all = append(all, revision, o)
	}
	for r, c := range log.Of(holdfast.Kind_KIND_CONFIG, "c3") {
		all = append(all, r.Revision, c)
	}
	for revision := log.Floor(); revision <= log.Revision(); revision += 13 {
		tx, err := log.At(revision)
		if err != nil {
			t.Fatal(err)
		}
		changed, _ := store.Configs.ChangedSince(s.Root(), revision)
		at := storetest.Start().Add(time.Duration(revision) * time.Millisecond)
		all = append(all, slices.Collect(storetest.Objects(tx)), store.Configs.Get(tx, "c5"), changed, log.RevisionAt(at),
			s.Excess(store.Retention{Revisions: int(revision)}, at), s.Excess(store.Retention{Bytes: int(revision) * 500}, at))
	}
	return all
}

// A member that packs its history gives the same answers, and writes the same snapshot, as one that does not.
func TestPackedHistoryIsTheSame(t *testing.T) {
	for name, data := range map[string]func() string{
		"compressed": func() string { return strings.Repeat("data ", 200) },
		"shared":     func() string { return random(2000) },
	} {
		t.Run(name, func(t *testing.T) {
			leader := storetest.NewLeader(t, "a", store.Options{UnpackedLogBytes: 1 << 30}).Auto(true)
			follower := storetest.NewScript(t, "b", store.Options{UnpackedLogBytes: 64 << 10})
			churn(t, leader.Store, 400, data)
			for _, floor := range []uint64{1, 101, 102, 399} {
				if _, err := leader.Store.Compact(t.Context(), floor); err != nil {
					t.Fatal(err)
				}
				follower.Feed(leader.Log()...)
				leader.Forget()
				if st := follower.Store.Status(); floor < 300 && st.PackedEntries < 200 {
					t.Fatalf("only %d revisions are packed", st.PackedEntries)
				}
				snapshot := storetest.Save(t, follower.Store.Image())
				if diff := snapshot.Diff(storetest.Save(t, leader.Store.Image())); diff != "" {
					t.Fatalf("floor %d: %s", floor, diff)
				}
				restored := storetest.NewScript(t, "c", store.Options{UnpackedLogBytes: 1})
				restored.Restore(snapshot)
				runtime.GC() // drops the unpacked blocks
				follower.Store.DropDecoded()
				for _, other := range []*store.MemoryStore{follower.Store, restored.Store} {
					if diff := cmp.Diff(answers(t, leader.Store), answers(t, other)); diff != "" {
						t.Fatalf("floor %d: %s", floor, diff)
					}
				}
			}
		})
	}
}

// The old and new versions in one transaction can be too large to compress. They are then kept as they are.
func TestLargeTransactionsArePacked(t *testing.T) {
	s := storetest.NewLeader(t, "a", store.Options{UnpackedLogBytes: 1}).Auto(true).Store
	data := func(id string, revision uint64) string { return strings.Repeat(fmt.Sprint(id, revision%10), 450_000) }
	ids := []string{"a", "b", "c", "d"}
	var revisions []uint64
	for range 4 {
		result, err := s.Update(t.Context(), func(tx *store.Tx) error {
			for _, id := range ids {
				c, write := &api.Config{ID: id}, store.Configs.Create
				if old := store.Configs.Get(tx, id); old != nil {
					c.Meta, write = old.Meta, store.Configs.Update
				}
				c.Spec.Data = []byte(data(id, tx.Revision()+1))
				if _, err := write(tx, c); err != nil {
					return err
				}
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
		revisions = append(revisions, result.Revision)
	}
	if n := s.Status().PackedEntries; n < 3 {
		t.Fatalf("only %d revisions are packed", n)
	}
	for _, revision := range revisions {
		tx, err := s.Log().At(revision)
		if err != nil {
			t.Fatal(err)
		}
		for _, id := range ids {
			if string(store.Configs.Get(tx, id).Spec.Data) != data(id, revision) {
				t.Errorf("config %s has other data at revision %d", id, revision)
			}
		}
	}
}

// A reader may keep a root for a long time. The root must not keep the objects of its newest revisions decoded for that long.
func TestOldRootsKeepNothingDecoded(t *testing.T) {
	s := storetest.NewLeader(t, "a", store.Options{UnpackedLogBytes: 16 << 10}).Auto(true).Store
	churn(t, s, 1, func() string { return "" })
	old := s.Root()
	isDecoded := func() bool {
		first := store.Configs.Get(old, "c0")
		return first == store.Configs.Get(old, "c0")
	}
	if !isDecoded() {
		t.Fatal("the newest change is not kept decoded")
	}
	if churn(t, s, 100, func() string { return random(1000) }); isDecoded() {
		t.Error("a change that was packed stays decoded in an old root")
	}
}
