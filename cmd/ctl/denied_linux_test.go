package main

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

func TestSocketPermissionDenied(t *testing.T) {
	dir := t.TempDir()
	socket := filepath.Join(dir, "s")
	stop, err := newFake().start(socket)
	if err != nil {
		t.Fatal(err)
	}
	defer stop()
	if err := os.Chmod(socket, 0); err != nil {
		t.Fatal(err)
	}
	if os.Geteuid() == 0 { // root ignores permissions, so this thread, on which ctl checks the socket, accesses files as another user
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		const nobody = 65534
		if err := unix.Setfsuid(nobody); err != nil {
			t.Fatal(err)
		}
		defer unix.Setfsuid(0) //nolint:errcheck // it never fails
	}
	for _, args := range [][]string{{"service", "ls"}, {"network", "create", "x"}, {"watch"}} {
		code, _, stderr := ctl(socket, append(args, "--timeout", "2s")...)
		if code != 4 || !strings.Contains(stderr, socket+": permission denied") || !strings.Contains(stderr, "sudo") {
			t.Errorf("%v: exit code %d, stderr %q", args, code, stderr)
		}
	}
}
