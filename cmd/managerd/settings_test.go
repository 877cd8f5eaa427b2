package main

import (
	"context"
	"io"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/spf13/pflag"

	"holdfast/internal/host/settings"
	"holdfast/internal/testsupport/prereq"
	"holdfast/test/testcluster"
)

func TestUseStored(t *testing.T) {
	initial := settings.Values{settings.Advertise: "m1:3000"}
	joined := settings.Values{settings.Advertise: "nat:443", settings.Listen: ":3000", settings.Hostname: "m2", settings.Gossip: "none"}
	for _, c := range []struct {
		name        string
		stored      settings.Values
		flags       string
		want, warns string // want has the listen address, the advertised address, the gossip address and the hostname
	}{
		{"an earlier release", nil, "", ":2377||:7946|", ""},
		{"the advertised port is the listen port", initial, "", ":3000|m1:3000|:7946|", ""},
		{"loopback", settings.Values{settings.Advertise: "127.0.0.1:0"}, "", "127.0.0.1:0||:7946|", ""},
		{"another advertised address", initial, "--advertise-remote-api m9:2377", ":2377|m9:2377|:7946|", ""},
		{"an empty flag", initial, "--advertise-remote-api=", ":2377||:7946|", ""},
		{"the same listener", initial, "--listen-remote-api 0.0.0.0:3000", "0.0.0.0:3000|m1:3000|:7946|", ""},
		{"listening at the advertised address", initial, "--listen-remote-api m1:3000", "m1:3000||:7946|", ""},
		{"another listener", initial, "--listen-remote-api :4000", ":4000||:7946|", "ignoring the stored advertised address"},
		{"all settings", joined, "", ":3000|nat:443||m2", ""},
		{"some flags", joined, "--advertise-remote-api m9:1 --hostname m9 --listen-gossip :1", ":3000|m9:1|:1|m9", ""},
		{"a misspelt name", settings.Values{"host-name": "m1"}, "", ":2377||:7946|", "host-name"},
	} {
		t.Run(c.name, func(t *testing.T) {
			var o options
			var log strings.Builder
			dir, flags := t.TempDir(), pflag.NewFlagSet("", pflag.ContinueOnError)
			o.addFlags(flags)
			noError(t, settings.Update(dir, c.stored))
			noError(t, flags.Parse(append(strings.Fields(c.flags), "--state-dir", dir)))
			cfg, err := o.config(&log)
			noError(t, err)
			noError(t, useStored(&cfg, flags))
			if got := strings.Join([]string{cfg.Remote, cfg.Advertise, cfg.Gossip, cfg.Hostname}, "|"); got != c.want {
				t.Errorf("got %s, want %s", got, c.want)
			}
			if !strings.Contains(log.String(), c.warns) || c.warns == "" && log.Len() > 0 {
				t.Errorf("logged %q, want %q", &log, c.warns)
			}
		})
	}
}

func wantStored(t *testing.T, dir string, want settings.Values) {
	t.Helper()
	if got, err := settings.Read(dir); err != nil || !maps.Equal(got, want) {
		t.Errorf("stored %v, %v; want %v", got, err, want)
	}
}

func TestOfflineCommandsStoreTheAddress(t *testing.T) {
	dir := t.TempDir()
	start := "    managerd --state-dir " + dir + "\n"
	expectRun(t, exitDone, start, "init", "--state-dir", dir, "--advertise-remote-api", "127.0.0.1:1")
	expectRun(t, exitError, "not empty", "init", "--state-dir", dir, "--advertise-remote-api", "127.0.0.1:2")
	wantStored(t, dir, settings.Values{settings.Advertise: "127.0.0.1:1"})

	noError(t, settings.Update(dir, settings.Values{settings.Listen: "127.0.0.1:1", settings.Hostname: "m1"}))
	expectRun(t, exitDone, start, "force-new-cluster", "-y", "--state-dir", dir)
	wantStored(t, dir, settings.Values{settings.Advertise: "127.0.0.1:1", settings.Listen: "127.0.0.1:1", settings.Hostname: "m1"})
	expectRun(t, exitDone, start, "force-new-cluster", "-y", "--state-dir", dir, "--advertise-remote-api", "127.0.0.1:3")
	wantStored(t, dir, settings.Values{settings.Advertise: "127.0.0.1:3", settings.Hostname: "m1"})

	migrated := t.TempDir()
	expectRun(t, exitDone, "--state-dir "+migrated+"\n", "migrate", "--advertise-remote-api", "127.0.0.1:4", format1Dir(t, "member"), migrated)
	wantStored(t, migrated, settings.Values{settings.Advertise: "127.0.0.1:4"})
}

func TestDamagedSettingsAreRefused(t *testing.T) {
	dir := t.TempDir()
	noError(t, os.WriteFile(settings.Path(dir), []byte("{"), 0o600))
	for _, command := range []string{"run", "join 127.0.0.1:1 --join-token x", "take-over", "force-new-cluster -y"} {
		expectRun(t, exitError, "cannot read the settings in "+settings.Path(dir), append(strings.Fields(command), "--state-dir", dir)...)
	}
}

// The state directory is empty, so any later step would fail with another error.
func TestTakeOverChecksDockerFlagsFirst(t *testing.T) {
	expectRun(t, exitError, "is required for --docker-engine", "take-over", "--state-dir", t.TempDir(), "--docker-engine", "unix:///none")
}

// lineWriter passes on the first write.
type lineWriter chan string

func (w lineWriter) Write(p []byte) (int, error) {
	select {
	case w <- string(p):
	default:
	}
	return len(p), nil
}

// serveStored runs a manager without address flags until the test ends. It returns its ready line.
func serveStored(t *testing.T, dir string) string {
	t.Helper()
	ctx, stop := context.WithCancel(t.Context())
	ready, ended := make(lineWriter, 1), make(chan int, 1)
	var group sync.WaitGroup
	group.Go(func() {
		args := []string{"--state-dir", dir, "--listen-gossip", "none", "--listen-control-api", "unix://" + filepath.Join(dir, "s")}
		ended <- run(ctx, args, ready, io.Discard)
	})
	t.Cleanup(func() {
		stop()
		group.Wait()
	})
	select {
	case line := <-ready:
		return line
	case code := <-ended:
		t.Fatalf("managerd has ended with exit code %d", code)
		return ""
	}
}

func TestManagersStartWithStoredSettings(t *testing.T) {
	prereq.Long(t)
	first, second, firstAddr := t.TempDir(), t.TempDir(), testcluster.ReservePort(t)
	out := expectRun(t, exitDone, "--join-token ", "init", "--state-dir", first, "--advertise-remote-api", firstAddr)
	_, token, _ := strings.Cut(out, "--join-token ")
	if line := serveStored(t, first); !strings.Contains(line, "remote="+firstAddr+"\n") {
		t.Fatalf("the first manager is not at %s: %s", firstAddr, line)
	}

	secondAddr := testcluster.ReservePort(t)
	start := "    managerd --state-dir " + second + " --listen-control-api unix://" + second + "/s\n"
	out = expectRun(t, exitDone, start, "join", firstAddr, "--join-token", strings.Fields(token)[0],
		"--state-dir", second, "--listen-remote-api", secondAddr, "--hostname", "second", "--listen-control-api", "unix://"+second+"/s")
	if !strings.HasSuffix(out, "/etc/default/holdfast:\n\n    --listen-control-api\n") {
		t.Errorf("join does not name the flag that it has not stored:\n%s", out)
	}
	wantStored(t, second, settings.Values{settings.Listen: secondAddr, settings.Hostname: "second"})
	if line := serveStored(t, second); !strings.Contains(line, "remote="+secondAddr+"\n") {
		t.Errorf("the second manager is not at %s: %s", secondAddr, line)
	}
}

func TestInitTakesTheFlagsOfJoin(t *testing.T) {
	dir, addr := t.TempDir(), testcluster.ReservePort(t)
	for _, flag := range []string{"--listen-remote-api", "--listen-gossip", "--listen-control-api"} {
		expectRun(t, exitUsage, flag, "init", "--state-dir", dir, flag, "nonsense")
	}

	// The mistakes have left the directory empty.
	out := expectRun(t, exitDone, "    managerd --state-dir "+dir+" --listen-control-api unix:///m1.sock\n", "init", "--state-dir", dir,
		"--hostname", "m1", "--listen-remote-api", addr, "--listen-gossip", "none", "--listen-control-api", "unix:///m1.sock")
	if !strings.Contains(out, addr) {
		t.Errorf("other managers are not sent to %s:\n%s", addr, out)
	}
	wantStored(t, dir, settings.Values{settings.Hostname: "m1", settings.Listen: addr, settings.Gossip: "none"})
}
