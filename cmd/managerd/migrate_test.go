package main

import (
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/errkind"
	"holdfast/manager"
)

const format1Fixtures = "../../internal/manager/upgrade/format1/testdata/"

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// format1Dir returns a copy of a fixture. The test fails if anything in the copy has changed at its end.
func format1Dir(t *testing.T, name string) string {
	dir := t.TempDir()
	noError(t, os.CopyFS(dir, os.DirFS(format1Fixtures+name)))
	mustNotChange(t, dir)
	return dir
}

func mustNotChange(t *testing.T, dir string) {
	list := func() map[string]string {
		all := map[string]string{}
		noError(t, filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
			noError(t, err)
			var data []byte
			if info.Mode().IsRegular() {
				data, err = os.ReadFile(path)
			}
			all[path] = fmt.Sprint(info.Mode(), info.ModTime(), string(data))
			return err
		}))
		return all
	}
	before := list()
	t.Cleanup(func() {
		if !maps.Equal(before, list()) {
			t.Errorf("%s has changed", dir)
		}
	})
}

// expectRun runs managerd, checks its exit code and that it prints a text, and returns all that it printed.
func expectRun(t *testing.T, code int, text string, args ...string) string {
	t.Helper()
	var out strings.Builder
	if got := run(t.Context(), args, &out, &out); got != code || !strings.Contains(out.String(), text) {
		t.Fatalf("managerd %v: exit code %d, want %d and %q in:\n%s", args, got, code, text, &out)
	}
	return out.String()
}

func startMigrated(t *testing.T, dir string) (*manager.Running, *client.Client) {
	m, err := manager.Start(t.Context(), manager.Config{StateDir: dir, Logger: slog.New(slog.DiscardHandler)})
	noError(t, err)
	t.Cleanup(func() { noError(t, m.Stop()) })
	c, err := client.New(client.Options{Endpoints: []string{"unix://" + m.Control}})
	noError(t, err)
	t.Cleanup(func() { noError(t, c.Close()) })
	return m, c
}

func serviceNamed(t *testing.T, c *client.Client, name string) *api.Service {
	t.Helper()
	o, err := c.Resolve(t.Context(), holdfast.Kind_KIND_SERVICE, name)
	noError(t, err)
	return o.GetService()
}

func TestFormat1IsRecognised(t *testing.T) {
	old := format1Dir(t, "member")
	listen := " --listen-remote-api 127.0.0.1:0 --listen-gossip none --listen-control-api unix://" + t.TempDir() + "/s"
	const join, advertise = " --join-addr 127.0.0.1:1 --join-token x", " --advertise-remote-api 127.0.0.1:1"
	for _, line := range []string{
		listen, "run" + listen, listen + join, listen + join + " --replace m1", "dev", "init" + advertise, "verify", "force-new-cluster -y",
		"restore -y backup" + advertise, "follow --leave", "follow 127.0.0.1:1 --token x --listen-remote-api 127.0.0.1:0",
	} {
		expectRun(t, exitError, "managerd migrate "+old, append(strings.Fields(line), "--state-dir", old)...)
	}
	if _, err := manager.Start(t.Context(), manager.Config{StateDir: old}); !strings.Contains(errkind.Hint(err), "managerd migrate") {
		t.Errorf("Start: %v", err)
	}
}

func TestMigrate(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "new")
	out := expectRun(t, exitDone, "Manager m3 at 127.0.0.1:24243 must join again", "migrate", format1Dir(t, "member"), dir)
	if strings.Contains(out, "SWMTKN") {
		t.Error("a join token was printed")
	}
	_, c := startMigrated(t, dir)
	history, err := c.Objects().History(t.Context(), &holdfast.HistoryRequest{Kind: holdfast.Kind_KIND_SERVICE, Name: "web"})
	noError(t, err)
	if v := history.Versions; len(v) != 3 || v[1].Message != "third" || v[2].Message != "fourth" {
		t.Errorf("history of web: %v", v)
	}
	releases, err := c.Stacks().History(t.Context(), &holdfast.StackHistoryRequest{Name: "shop"})
	noError(t, err)
	if r := releases.Releases; len(r) != 3 || r[1].Message != "version 2" || r[2].Status != "deployed" || r[2].RollbackOf != 1 {
		t.Errorf("releases of shop: %v", r)
	}
	checkRollback(t, c, "shop", 2)
	checkRollback(t, c, "closed", 1)
}

func TestMigrateWithExport(t *testing.T) {
	dir := t.TempDir()
	expectRun(t, exitDone, "3 releases", "migrate", "--releases", format1Fixtures+"sqlite-releases.json", format1Dir(t, "sqlite"), dir)
	_, c := startMigrated(t, dir)
	checkRollback(t, c, "shop", 1)
}

// checkRollback rolls a stack of the fixtures back. Its image and its config have the number of the release.
func checkRollback(t *testing.T, c *client.Client, stack string, number uint64) {
	t.Helper()
	_, err := c.Stacks().Rollback(t.Context(), &holdfast.RollbackRequest{Name: stack, Number: number})
	noError(t, err)
	container := serviceNamed(t, c, stack+"_app").Spec.Task.GetContainer()
	page, err := c.Control().GetConfig(t.Context(), &api.GetConfigRequest{ConfigID: container.Configs[0].ConfigID})
	noError(t, err)
	if container.Image != fmt.Sprint("app:", number) || string(page.Config.Spec.Data) != fmt.Sprint("page ", number) {
		t.Errorf("release %d of %s has %s with %q", number, stack, container.Image, page.Config.Spec.Data)
	}
}

func TestMigrateRefuses(t *testing.T) {
	old, other := format1Dir(t, "member"), t.TempDir()
	link, file, fresh := filepath.Join(other, "link"), filepath.Join(other, "file"), filepath.Join(other, "new")
	noError(t, os.Symlink(filepath.Join(old, "raft"), link))
	noError(t, os.WriteFile(file, nil, 0o600))
	mustNotChange(t, other)
	for _, inside := range []string{old, old + "/a/b", link, link + "/new"} {
		expectRun(t, exitError, "is inside the old state directory", "migrate", old, inside)
	}
	expectRun(t, exitError, "is not empty", "migrate", old, other)
	expectRun(t, exitError, "not a directory", "migrate", old, file)
	expectRun(t, exitError, "no such file", "migrate", fresh, old)
	expectRun(t, exitError, "no readable state in log format 1", "migrate", other, fresh)
	expectRun(t, exitError, "is empty", "migrate", "--releases", file, old, fresh)
	expectRun(t, exitError, "not a complete release", "migrate", "--releases", format1Fixtures+"member.json", old, fresh)

	lock, err := os.Open(filepath.Join(old, "lock"))
	noError(t, err)
	defer lock.Close()
	noError(t, unix.Flock(int(lock.Fd()), unix.LOCK_EX))
	expectRun(t, exitError, "in use by a running manager", "migrate", old, fresh)
}

func TestMigrateAfterInterruption(t *testing.T) {
	old, dir := format1Dir(t, "sqlite"), t.TempDir()
	expectRun(t, exitDone, "Migrated", "migrate", old, dir)
	expectRun(t, exitError, "is not empty", "migrate", old, dir)

	noError(t, os.WriteFile(filepath.Join(dir, "migration-incomplete"), nil, 0o600))
	noError(t, os.RemoveAll(filepath.Join(dir, "raft", "snap")))
	expectRun(t, exitError, "has not finished", "dev", "--state-dir", dir)
	expectRun(t, exitDone, "Migrated", "migrate", old, dir)
	expectRun(t, exitDone, "is intact", "verify", "--state-dir", dir)
}
