package faults

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"holdfast/test/testcluster"
)

// TestKeysUnderLoad locks the managers, and replaces the certificate authority, while services are created and managers are
// killed.
func TestKeysUnderLoad(t *testing.T) {
	c := testcluster.NewNetwork(t, 3)
	w := newWriter(c)
	stop := w.start(t, "s", 16)
	ctl := func(args ...string) string {
		t.Helper()
		r := c.Ctl(args...)
		if r.Code != 0 {
			t.Fatalf("ctl %q: %+v", args, r)
		}
		return strings.TrimSpace(r.Out)
	}
	authority := ctl("cluster", "ca")
	ctl("cluster", "update", "--autolock")
	ctl("cluster", "unlock-key", "--rotate")
	key := ctl("cluster", "unlock-key", "-q")
	waitLocked(t, c)

	ctl("cluster", "ca", "--rotate", "--detach")
	lead := c.Leader()
	lead.Kill() // the next leader continues
	testcluster.Wait(t, "another certificate authority", func(context.Context) error {
		if ctl("cluster", "ca") == authority {
			return errors.New("the certificate authority is the same")
		}
		return nil
	})
	lead.Start() // unlocked by the others, after it has got a certificate of the new authority
	w.wait(t, 300)

	for _, m := range c.Members {
		m.Kill()
	}
	stop()
	for _, m := range c.Members {
		m.Launch()
	}
	testcluster.Wait(t, "a locked manager", func(context.Context) error {
		if r := c.Ctl("--timeout", "1s", "node", "ls"); !strings.Contains(r.Err, "this manager is locked") {
			return errors.New(r.Err)
		}
		return nil
	})
	if r := c.CtlInput(key, "--socket", c.Members[1].Endpoint(), "cluster", "unlock"); r.Code != 0 {
		t.Fatalf("%+v", r)
	}
	for _, m := range c.Members {
		m.WaitReady()
	}
	if others := checkServices(t, c.CheckSame(), w.services()); others > w.unknown() {
		t.Errorf("%d unacknowledged services, but only %d unknown outcomes", others, w.unknown())
	}
}

// Turning autolock off names the managers that still need the key, until they are back.
func TestAutolockOffNamesLockedManagers(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t, 3)
	must(t, c, "cluster", "update", "--autolock")
	waitLocked(t, c)
	down := c.Members[2]
	down.Kill()
	if got := c.Ctl("cluster", "update", "--autolock=false"); got.Code != 0 || !strings.Contains(got.Err, "without it: "+down.Name+";") {
		t.Errorf("with a manager down: %+v", got)
	}
	down.Start()
	if got := c.Ctl("cluster", "update", "--autolock=false"); got.Code != 0 || got.Err != "Updated the cluster.\n" {
		t.Errorf("with all managers: %+v", got)
	}
	for _, m := range c.Members {
		m.Kill()
		managerd(t, "verify", "--state-dir", m.StateDir) // it fails if it needs a key
	}
}

// waitLocked waits until the data keys of all members are encrypted.
func waitLocked(t *testing.T, c *testcluster.Cluster) {
	t.Helper()
	testcluster.Wait(t, "locked managers", func(context.Context) error {
		for _, m := range c.Members {
			data, err := os.ReadFile(filepath.Join(m.StateDir, "data-keys.json"))
			if err != nil {
				return err
			}
			if !strings.Contains(string(data), `"locked": true`) {
				return errors.New(m.Name + " is not locked")
			}
		}
		return nil
	})
}
