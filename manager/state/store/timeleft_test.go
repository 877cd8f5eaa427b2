package store_test

import (
	"testing"
	"testing/synctest"
	"time"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

func withLease(t *testing.T) *storetest.Script {
	s := withQuota(t, nil)
	if err := setSizes(t.Context(), s.Store, item{"a/x", 1, true}); err != nil {
		t.Fatal(err)
	}
	return s
}

func recording(tx *store.Tx) error {
	tx.SetTimeLeft(store.Resources.Get(tx, "a/x"), time.Second)
	return nil
}

func clearing(tx *store.Tx) error {
	tx.ClearTimeLeft("a/x")
	return nil
}

func hasRecord(s *storetest.Script) bool {
	_, ok := store.TimeLeft(s.Store.Root(), "a/x", 2)
	return ok
}

func TestTimeLeftIsReplicated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := withLease(t)
		begin(t.Context(), s, recording).committed(t, "the record", 2)
		restored, refounded := storetest.NewScript(t, "r", store.Options{}), storetest.NewScript(t, "n", store.Options{})
		restored.Restore(storetest.Save(t, s.Store.Image()))
		refounded.Restore(storetest.Save(t, s.Store.RefoundCounted(holdfast.Peer{RaftID: 9})))
		if !hasRecord(s) || !hasRecord(follower(t, s, store.Options{})) || !hasRecord(restored) || hasRecord(refounded) {
			t.Error("the record must be in the log and in a snapshot, but not in a new incarnation")
		}
		if err := setSizes(t.Context(), s.Store, item{"a/x", -1, false}); err != nil || hasRecord(s) {
			t.Errorf("the record has outlived its resource: %v", err)
		}
	})
}

// A renewal must not be acknowledged while a record exists or may still be committed.
func TestClearingWaitsForItsCommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := withLease(t).Auto(false)
		record := begin(t.Context(), s, recording)
		proposed := s.Take()
		first := begin(t.Context(), s, clearing)
		s.Apply(1, proposed)
		record.committed(t, "the record", 2)
		proposed = s.Take()
		second := begin(t.Context(), s, clearing)
		first.waits(t, "the first renewal")
		second.waits(t, "the second renewal")
		s.Apply(1, proposed)
		first.committed(t, "the first renewal", 2)
		s.Commit()
		second.committed(t, "the second renewal", 2)
		if hasRecord(s) {
			t.Error("the record still exists")
		}
	})
}

func TestClearingThatIsNotCommittedFails(t *testing.T) {
	for name, fail := range map[string]func(*store.MemoryStore){
		"refused": func(s *store.MemoryStore) { s.Refused(1) },
		"deposed": func(s *store.MemoryStore) { s.Lost(1) },
		"stopped": (*store.MemoryStore).Stop,
	} {
		synctest.Test(t, func(t *testing.T) {
			s := withLease(t)
			begin(t.Context(), s, recording)
			renewal := begin(t.Context(), s.Auto(false), clearing)
			s.Take()
			fail(s.Store)
			renewal.failed(t, name, errkind.NoLeader)
		})
	}
}

// A record must not apply to another spec that a later leader writes at the same revision.
func TestRecordOfAnUncommittedSpecIsDropped(t *testing.T) {
	s := withQuota(t, nil)
	data, err := (&holdfast.Entry{TimesLeft: []holdfast.TimeLeft{{ID: "a/x", SpecVersion: 2, Nanoseconds: 1}}}).Marshal()
	if err != nil {
		t.Fatal(err)
	}
	s.Apply(1, data)
	if err := setSizes(t.Context(), s.Store, item{"a/x", 1, true}); err != nil || hasRecord(s) {
		t.Errorf("it applies: %v", err)
	}
}
