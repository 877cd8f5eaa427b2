package engines

import (
	"io"
	"os"
	"path/filepath"
	"testing"

	"filippo.io/age"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/manager/swarm/follow"
	"holdfast/manager/backup"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
	"holdfast/test/testcluster"
)

// exportSwarm loads a swarm into a store that follows it, makes a backup, and exports that on a machine into the folder of its engine.
func exportSwarm(t *testing.T, swarm *api.StoreSnapshot, on *testcluster.Machine, dir string) {
	t.Helper()
	s := storetest.NewLeader(t, "follower", store.Options{}).Auto(true).Store
	if err := (follow.Importer{Store: s}).Reload(t.Context(), 1, swarm); err != nil {
		t.Fatal(err)
	}
	key, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	folder := t.TempDir()
	identity, file := filepath.Join(folder, "key"), filepath.Join(folder, "backup")
	if err := os.WriteFile(identity, []byte(key.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := backup.Create(file, []age.Recipient{key.Recipient()}, func(w io.Writer) error {
		return backup.Write(w, holdfast.BackupHeader{ClusterID: "test"}, s.Image())
	}); err != nil {
		t.Fatal(err)
	}
	p := on.Start("export-swarm", "--identity-file", identity, "--advertise-addr", on.IP, file, dir)
	if code, err := p.WaitExit(within); code != 0 || err != nil {
		t.Fatalf("export-swarm: exit code %d, %v", code, err)
	}
}
