package faults

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/internal/model/backupfile"
	"holdfast/test/testcluster"
)

// An operator raises the log level, follows a write, and collects reports: with a leader, and without.
func TestSupport(t *testing.T) {
	c := testcluster.Empty(t)
	for range 3 {
		m := c.Add()
		m.Args = []string{"--audit-log", "stderr"}
		m.Start()
	}
	lead, via, third := c.Leader(), c.Followers()[0], c.Followers()[1]
	ctl := func(code int, args ...string) testcluster.Result {
		t.Helper()
		r := testcluster.Ctl(t, append([]string{"--socket", via.Endpoint()}, args...)...)
		if r.Code != code {
			t.Fatalf("%v: %+v", args, r)
		}
		return r
	}
	ctl(0, "member", "log-level", "--member", third.Name, "warn")
	matches(t, ctl(0, "member", "log-level").Out, third.Name+" +warn", via.Name+" +info", lead.Name+" +info")
	ctl(0, "member", "log-level", "debug")
	request := regexp.MustCompile(`request=\S+`).FindString(ctl(0, "-D", "service", "create", "--detach", "--name", "web", "app:1").Err)
	waitForLine(t, via, `msg="forwarding a write to the leader" `+request+" ")
	waitForLine(t, lead, `msg="handled a write" `+request+" ")
	waitForLine(t, lead, fmt.Sprintf(`"request":%q`, strings.TrimPrefix(request, "request=")))
	for _, m := range c.Members {
		waitForLine(t, m, `msg="applied a write" `+request+" ")
	}

	canaries, file := plantCanaries(t, c), filepath.Join(t.TempDir(), "support.tar.gz")
	matches(t, ctl(0, "cluster", "support", "--cpu-profile", "10ms", file).Err, "^saved .* 3 of 3 managers")
	files := readBundle(t, file, canaries)
	matches(t, files["status.json"]+files["nodes.json"], `"term"`, `"pasted": "REDACTED"`)
	for name, want := range map[string]string{
		"version.json": "goVersion", "metrics.txt": "holdfast_has_leader 1", "health.txt": `\[\+\] leader`,
		"log.txt":        "managerd is starting(?s:.*)" + request,
		"goroutines.txt": "goroutine profile", "heap.pprof": "inuse_space", "cpu.pprof": "nanoseconds",
	} {
		matches(t, files[name], "("+want+"(?s:.*)){3}")
	}

	lead.Kill()
	third.Kill()
	testcluster.Wait(t, "the loss of the leader", func(ctx context.Context) error {
		r, err := via.Client().Cluster().Members(client.ReadLocal(ctx), &holdfast.MembersRequest{})
		if slices.ContainsFunc(r.GetMembers(), (*holdfast.Member).GetLeader) {
			return errors.New("there is one")
		}
		return err
	})
	matches(t, ctl(6, "member", "log-level", "info").Out, via.Name+" +info", lead.Name+" +unknown")
	problems := []string{lead.Name + ": cannot be reached", third.Name + ": cannot be reached", "status.json: no leader"}
	matches(t, ctl(0, "cluster", "support", "--cpu-profile", "0", file).Err, problems...)
	files = readBundle(t, file, canaries)
	matches(t, files["problems.txt"], problems...)
	matches(t, files["health.txt"]+files["members.json"]+files["nodes.json"], `\[-\] leader`, "appliedRevision", "pasted")
}

func matches(t *testing.T, text string, patterns ...string) {
	t.Helper()
	for _, p := range patterns {
		if !regexp.MustCompile(p).MatchString(text) {
			t.Errorf("no match for %s in %.2000q", p, text)
		}
	}
}

func waitForLine(t *testing.T, m *testcluster.Member, text string) {
	t.Helper()
	testcluster.Wait(t, "a line in the log of "+m.Name, func(context.Context) error {
		if !strings.Contains(m.Process.Stderr(), text) {
			return errors.New("it lacks " + text)
		}
		return nil
	})
}

// plantCanaries gives the cluster secrets of each kind, and returns parts of them.
func plantCanaries(t *testing.T, c *testcluster.Cluster) []string {
	t.Helper()
	const canary = "s3cr3t-c4n4ry-x"
	for _, noun := range []string{"secret", "config"} {
		if r := c.CtlInput(canary, noun, "create", "data", "-"); r.Code != 0 {
			t.Fatalf("%+v", r)
		}
	}
	spec := service("private")
	container := spec.Task.GetContainer()
	container.Env, container.PullOptions = []string{"PASSWORD=" + canary}, &api.ContainerSpec_PullOptions{RegistryAuth: canary}
	if _, err := c.Followers()[0].Client().Control().CreateService(t.Context(), &api.CreateServiceRequest{Spec: spec}); err != nil {
		t.Fatal(err)
	}
	if r := c.Ctl("service", "create", "--detach", "--name", "bad", "--env", "PASSWORD="+canary+"{{", "app:1"); r.Code == 0 {
		t.Fatal("a broken template was accepted")
	}
	must(t, c, "node", "update", "--label-add", "pasted="+c.Token(), c.Members[0].Name)
	must(t, c, "cluster", "update", "--autolock")
	canaries := []string{canary, "PRIVATE KEY"}
	for _, args := range []string{"token manager", "token worker", "unlock-key"} {
		r := c.Ctl(strings.Fields("-q cluster " + args)...)
		if !strings.HasPrefix(r.Out, "SWM") {
			t.Fatalf("%s: %+v", args, r)
		}
		canaries = append(canaries, strings.TrimSpace(r.Out[strings.LastIndex(r.Out, "-")+1:]))
	}
	return append(canaries, authorityKey(t, c))
}

// authorityKey returns a line of the authority's key, which only a backup has.
func authorityKey(t *testing.T, c *testcluster.Cluster) string {
	t.Helper()
	stream, err := c.Leader().Client().Cluster().GetBackup(t.Context(), &holdfast.GetBackupRequest{})
	if err != nil {
		t.Fatal(err)
	}
	data, err := io.ReadAll(backupfile.Receive(stream))
	key := regexp.MustCompile(`BEGIN [A-Z ]*PRIVATE KEY-----\n(.{64})`).FindSubmatch(data)
	if err != nil || key == nil {
		t.Fatalf("the backup has no key: %v", err)
	}
	return string(key[1])
}

// readBundle returns the files of an archive by their base names, those of all managers joined. It checks that they have no canaries.
func readBundle(t *testing.T, file string, canaries []string) map[string]string {
	t.Helper()
	if info, err := os.Stat(file); err != nil || info.Mode() != 0o600 {
		t.Fatalf("%v, %v; want mode 0600", info, err)
	}
	data, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	files := map[string]string{}
	for archive := tar.NewReader(bytes.NewReader(gunzip(t, data))); ; {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return files
		}
		if err == nil {
			data, err = io.ReadAll(archive)
		}
		if err != nil {
			t.Fatal(err)
		}
		if path.Ext(header.Name) == ".pprof" {
			data = gunzip(t, data)
		}
		files[path.Base(header.Name)] += string(data)
		for _, canary := range canaries {
			for _, form := range []string{canary, base64.RawStdEncoding.EncodeToString([]byte(canary)), hex.EncodeToString([]byte(canary))} {
				if bytes.Contains(data, []byte(form)) {
					t.Errorf("%s has the secret %s", header.Name, form)
				}
			}
		}
	}
}

func gunzip(t *testing.T, data []byte) []byte {
	t.Helper()
	r, err := gzip.NewReader(bytes.NewReader(data))
	if err == nil {
		data, err = io.ReadAll(r)
	}
	if err != nil {
		t.Fatal(err)
	}
	return data
}
