package faults

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"holdfast/test/testcluster"
)

func TestHangupReopensAuditLog(t *testing.T) {
	t.Parallel()
	c, path := testcluster.Empty(t), filepath.Join(t.TempDir(), "audit.log")
	m := c.Add()
	m.Args = []string{"--audit-log", path}
	m.Init()
	m.Start()
	if err := os.Rename(path, path+".1"); err != nil {
		t.Fatal(err)
	}
	if err := m.Process.Signal(syscall.SIGHUP); err != nil {
		t.Fatal(err)
	}
	testcluster.Wait(t, "a new audit log", func(context.Context) error {
		if m.Process.Exited() {
			t.Fatal("SIGHUP ended the manager")
		}
		_, err := os.Stat(path)
		return err
	})
	if r := c.CtlInput("data", "config", "create", "after-rotation", "-"); r.Code != 0 {
		t.Fatal(r.Err)
	}
	m.Stop()
	if text, err := os.ReadFile(path); !strings.Contains(string(text), "CreateConfig") {
		t.Errorf("the new audit log has %q, %v", text, err)
	}
}
