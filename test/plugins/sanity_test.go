package main

import (
	"net"
	"os"
	"path/filepath"
	"testing"

	"github.com/kubernetes-csi/csi-test/v5/pkg/sanity"
)

// noMounts only creates the directories. The tests in test/engines use real mounts.
type noMounts struct{}

func (noMounts) mount(_, target string, _ bool) error { return os.MkdirAll(target, 0o755) }
func (noMounts) unmount(string) error                 { return nil }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// The suite uses Ginkgo, which refuses the flag -parallel, and a -count above 1.
func TestSanity(t *testing.T) {
	dir := t.TempDir()
	d, err := newDriver(shared(dir), "worker1", noMounts{})
	must(t, err)
	listener, err := net.Listen("unix", filepath.Join(dir, "csi.sock"))
	must(t, err)
	server, served := d.server(), make(chan error, 1)
	go func() { served <- server.Serve(listener) }()

	config := sanity.NewTestConfig()
	config.Address = "unix://" + listener.Addr().String()
	config.TargetPath, config.StagingPath = filepath.Join(dir, "target"), filepath.Join(dir, "staging")
	sanity.Test(t, config)

	server.Stop()
	must(t, <-served)
}
