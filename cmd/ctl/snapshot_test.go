package main

import (
	"bytes"
	"path/filepath"
	"strings"
	"testing"

	"filippo.io/age"

	"holdfast/api"
	"holdfast/internal/cli"
	"holdfast/internal/manager/swarm/follow"
	"holdfast/manager/state/store/storetest"
)

// If the cluster follows a Docker swarm, ctl says how to start that from the backup.
func TestBackupOfFollowedSwarm(t *testing.T) {
	s, dir := storetest.New(t), t.TempDir()
	if err := (follow.Importer{Store: s}).Reload(t.Context(), 1, &api.StoreSnapshot{Clusters: []*api.Cluster{{ID: "swarm"}}}); err != nil {
		t.Fatal(err)
	}
	socket, file := filepath.Join(dir, "s"), filepath.Join(dir, "b")
	stop, err := serve(&follow.Store{MemoryStore: s}, socket)
	if err != nil {
		t.Fatal(err)
	}
	defer stop()
	key, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	var out bytes.Buffer
	code := run([]string{"cluster", "snapshot", "save", "--recipient", key.Recipient().String(), file},
		cli.Streams{In: strings.NewReader(""), Out: &out, Err: &out}, []string{"CTL_SOCKET=unix://" + socket, noRegistry}, clock)
	if code != 0 || !strings.Contains(out.String(), "managerd export-swarm --identity-file key.txt "+file) {
		t.Errorf("exit code %d: %s", code, &out)
	}
}
