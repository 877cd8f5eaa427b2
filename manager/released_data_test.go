package manager

import (
	"testing"
	"testing/synctest"
	"time"

	"holdfast/api/holdfast"
	"holdfast/internal/manager/recovery"
	"holdfast/internal/model/backupfile"
	"holdfast/internal/testsupport/compat"
	"holdfast/manager/state/store"
)

// These tests open what scripts/fixtures/write.sh has stored with each release. They set the clock from the fixture, so that
// neither expired certificates nor retention periods make them depend on today's date.

func TestReleasedStateDirectory(t *testing.T) {
	forEachFixture(t, "plain", checkStateDirectory)
}

func TestReleasedLockedDirectory(t *testing.T) {
	forEachFixture(t, "locked", func(t *testing.T, f compat.Fixture, dir fixtureDir) {
		if _, err := Verify(dir.state(), func() ([]byte, error) { return make([]byte, 32), nil }); err == nil {
			t.Error("the directory opens with a wrong unlock key")
		}
		checkStateDirectory(t, f, dir)
	})
}

func checkStateDirectory(t *testing.T, f compat.Fixture, dir fixtureDir) {
	stored, log, _ := dir.replay(t)
	if log.Snapshot.Index == 0 || log.LastIndex() <= log.Snapshot.Index {
		t.Errorf("snapshot at %d, log up to %d; want a snapshot, and entries after it", log.Snapshot.Index, log.LastIndex())
	}
	f.Compare(t, stored.all())
	checkWritable(t, dir, stored)
}

func TestReleasedDirectoryWithExpiredCertificate(t *testing.T) {
	forEachFixture(t, "plain", func(t *testing.T, _ compat.Fixture, dir fixtureDir) {
		stored, _, _ := dir.replay(t)
		dir.run(t, Config{}, stored.store.Status().At.AddDate(10, 0, 0), func(m fixtureManager) {
			compat.Includes(t, dumpStore(t, m.member.Store, stored.revision).objects(), stored.objects())
			_, err := m.client.Stacks().Rollback(t.Context(), &holdfast.RollbackRequest{Name: "shop", Number: 2})
			noError(t, err)
		})
	})
}

func TestReleasedBackup(t *testing.T) {
	forEachFixture(t, "backup", func(t *testing.T, f compat.Fixture, dir fixtureDir) {
		identities, err := backupfile.Keys{IdentityFile: dir.file("key")}.Identities()
		noError(t, err)
		s, madeAt, err := recovery.ReadBackup(dir.file("backup"), identities)
		noError(t, err)
		saved := dumpStore(t, s, s.Status().Revision)
		f.Compare(t, saved.all())

		atTime(t, madeAt, func(t *testing.T) {
			_, err := Restore(dir.state(), "127.0.0.1:0", "manager1", dir.file("backup"), identities, func(Kept) error { return nil })
			noError(t, err)
		})
		// A restored cluster starts a new history, and keeps the rest.
		restored, _, _ := dir.replay(t)
		compat.Includes(t, restored.all(), record{"objects": saved.objects(), "versions": saved.versions(), "releases": saved.releases()})
		checkWritable(t, dir, restored)
	})
}

func TestReleasedRestoredCluster(t *testing.T) {
	forEachFixture(t, "restored", func(t *testing.T, f compat.Fixture, dir fixtureDir) {
		// One of these records is in the snapshot, and one in the log after it.
		if left := replayed(t, dir).timesLeft(); left["lease/early"] == 0 || left["lease/late"] == 0 {
			t.Errorf("the recorded times to live are %v; want those of two leases", left)
		}
		checkStateDirectory(t, f, dir)
	})
}

// checkWritable runs a manager, and makes changes that need a stored release and a removed object's stored version.
func checkWritable(t *testing.T, dir fixtureDir, stored storeDump) {
	restore := &holdfast.Restore{Kind: holdfast.Kind_KIND_SERVICE}
	for id := range stored.store.Log().OnceNamed(store.Services.AnyTable, "shop-removed") {
		restore.ID = id
	}
	dir.run(t, Config{}, stored.store.Status().At, func(m fixtureManager) {
		checkLoaded(t, m.member.Store, stored)
		_, err := m.client.Stacks().Rollback(t.Context(), &holdfast.RollbackRequest{Name: "shop", Number: 2})
		noError(t, err)
		_, err = m.client.Objects().Txn(t.Context(), &holdfast.TxnRequest{
			Operations: []*holdfast.Operation{{Op: &holdfast.Operation_Restore{Restore: restore}}},
		})
		noError(t, err)
	})
	after, _, _ := dir.replay(t)
	checkLoaded(t, after.store, stored)
	for name, image := range map[string]string{"shop_web": "web:2", "shop-removed": "app:2"} {
		found, err := store.Services.FindAll(after.store.Root(), store.ByName(name))
		if err != nil || len(found) != 1 || found[0].Spec.Task.GetContainer().GetImage() != image {
			t.Errorf("service %s: %v, %v; want image %s", name, found, err, image)
		}
	}
}

// checkLoaded checks that a store has what was stored. It reads the stored revision, because controllers may have written since.
func checkLoaded(t *testing.T, s *store.MemoryStore, stored storeDump) {
	t.Helper()
	past := func(d storeDump) record {
		return record{"objects": d.objects(), "versions": d.versions(), "history": d.history()}
	}
	compat.Includes(t, past(dumpStore(t, s, stored.revision)), past(stored))
}

// atTime runs code that calls time.Now with a fake clock. The code must not use the network.
func atTime(t *testing.T, now time.Time, run func(*testing.T)) {
	synctest.Test(t, func(t *testing.T) {
		<-time.After(time.Until(now)) // the fake clock jumps there at once
		run(t)
	})
}
