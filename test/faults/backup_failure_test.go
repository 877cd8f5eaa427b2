package faults

import (
	"context"
	"errors"
	"path/filepath"
	"strings"
	"testing"

	"filippo.io/age"

	"holdfast/test/testcluster"
)

// The manager with the broken backups is a follower, so its report has to reach the leader.
func TestBackupFailureIsReported(t *testing.T) {
	t.Parallel()
	key, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	c := testcluster.New(t, 1)
	m, dir := c.Add(), filepath.Join(t.TempDir(), "unmounted", "backups")
	m.Args = append(c.JoinFlags(), "--backup-dir", dir, "--backup-key", key.Recipient().String())
	m.Start()
	testcluster.Wait(t, "the failure in the status and in the log", func(context.Context) error {
		const reason = "unmounted/backups: no such file or directory"
		table, json := c.Ctl("cluster", "status"), c.Ctl("cluster", "status", "-o", "json")
		if !strings.Contains(table.Err, "manager "+m.Name+" cannot make backups: ") {
			return errors.New(table.Err)
		}
		for _, text := range []string{table.Err, json.Out, m.Process.Stderr()} {
			if !strings.Contains(text, reason) {
				return errors.New(text)
			}
		}
		return nil
	})
}
