package faults

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"holdfast/internal/testsupport/prereq"
	"holdfast/test/testcluster"
)

// A manager of a release without scopes issues no scoped certificate, and does not take one for an admin's. It can meet one after an
// operator has gone back to a copy of the state from before the upgrade.
func TestReleasesRefuseScopes(t *testing.T) {
	t.Parallel()
	testcluster.ForEachRelease(t, func(t *testing.T, release testcluster.Release) {
		if release.Format >= 4 {
			prereq.Optional(t, "this release has scopes")
		}
		c, dir := startRelease(t, release, 1), t.TempDir()
		m, file := c.Members[0], func(name string) string { return filepath.Join(dir, name+".pem") }

		m.Stop()
		saved := m.StateDir + ".saved"
		if out, err := exec.CommandContext(t.Context(), "cp", "-a", m.StateDir, saved).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		m.Program = ""
		m.Start()
		awaitFormat(t, c)
		must(t, c, "cluster", "client-cert", "--file", file("ci"), "--stack", "shop", "ci")
		must(t, c, "cluster", "client-cert", "--file", file("worker"), "--write-kind", "job", "worker")
		must(t, c, "cluster", "client-cert", "--file", file("jane"), "jane")
		m.Stop()
		if err := errors.Join(os.RemoveAll(m.StateDir), os.Rename(saved, m.StateDir)); err != nil {
			t.Fatal(err)
		}
		m.Program = release.Program(t)
		m.Start()

		for _, command := range []string{"service ls", "resource ls", "service create --detach --name web app:1"} {
			for user, code := range map[string]int{"ci": 4, "worker": 4, "jane": 0} {
				r := testcluster.Ctl(t, append([]string{"--addr", m.Remote, "--cert", file(user)}, strings.Fields(command)...)...)
				if r.Code != code || code != 0 && !strings.Contains(r.Err, `unknown role "holdfast-scoped"`) {
					t.Errorf("%s as %s: %+v", command, user, r)
				}
			}
		}
	})
}
