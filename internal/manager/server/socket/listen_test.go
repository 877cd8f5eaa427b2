package socket

import (
	"errors"
	"net"
	"os"
	"path/filepath"
	"testing"

	"holdfast/errkind"
)

// Listen removes nothing but sockets that no process serves.
func TestListenReplacesOnlySockets(t *testing.T) {
	dir := shortDir(t)
	file, link, folder := filepath.Join(dir, "file"), filepath.Join(dir, "link"), filepath.Join(dir, "folder")
	if err := os.WriteFile(file, []byte("precious"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(file, link); err != nil {
		t.Fatal(err)
	}
	if err := os.Mkdir(folder, 0o700); err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{file, link, folder} {
		if l, err := Listen(path); !errkind.Is(err, errkind.Invalid) {
			t.Errorf("%s: got %v, %v", path, l, err)
		}
	}
	if data, err := os.ReadFile(link); err != nil || string(data) != "precious" {
		t.Errorf("the file holds %q, %v", data, err)
	}

	path := filepath.Join(dir, "s")
	first, err := Listen(path)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := Listen(path); !errkind.Is(err, errkind.Invalid) {
		t.Errorf("a socket that is served: %v", err)
	}
	if err := first.(*listener).UnixListener.Close(); err != nil { // as a kill would
		t.Fatal(err)
	}
	second, err := Listen(path)
	if err != nil {
		t.Fatalf("a socket that nobody serves: %v", err)
	}
	if err := second.Close(); err != nil {
		t.Error(err)
	}
}

// A gRPC server that was stopped before it began to serve closes its listener late, when another manager may already listen at the path.
func TestSecondCloseKeepsTheSuccessorsSocket(t *testing.T) {
	path := filepath.Join(shortDir(t), "s")
	first, err := Listen(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := first.Close(); err != nil {
		t.Fatal(err)
	}
	second, err := Listen(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := first.Close(); !errors.Is(err, net.ErrClosed) {
		t.Errorf("closing again: %v", err)
	}
	if _, err := os.Lstat(path); err != nil {
		t.Errorf("the successor's socket: %v", err)
	}
	if err := second.Close(); err != nil {
		t.Error(err)
	}
}
