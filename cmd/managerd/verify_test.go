package main

import "testing"

func TestVerifyOfRunningManager(t *testing.T) {
	dir := t.TempDir()
	startMigrated(t, dir)
	expectRun(t, exitError, "hint: stop the manager first, or check a backup instead", "verify", "--state-dir", dir)
}
