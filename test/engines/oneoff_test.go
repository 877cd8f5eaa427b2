package engines

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"holdfast/internal/testsupport/prereq"
	"holdfast/test/testcluster"
)

const oneOffStack = `
x-holdfast-container-options: true
services:
  web:
    image: app:1
    command: [visit, /data/visitors]
    hostname: server
    environment: {GREETING: "{{.Service.Name}}"}
    secrets: [key]
    volumes: ["data:/data"]
    tmpfs: ["/scratch:size=2m"]
    shm_size: 128m
    group_add: [4242]
    security_opt: ["no-new-privileges:true"]
    deploy: {endpoint_mode: dnsrr, update_config: {monitor: 1s}}
secrets:
  key: {environment: KEY}
volumes:
  data:
`

// TestOneOff runs commands beside a service whose Compose file has container options.
func TestOneOff(t *testing.T) {
	prereq.Long(t)
	t.Parallel()
	machines := testcluster.NewMachines(t, 2)
	e := newEngine(t, machines[0])
	m := newManagers(t, machines[1:])
	e.must("tag", e.image(), "app:1")
	e.must("swarm", "join", "--token", strings.TrimSpace(m.ctl("cluster", "token", "worker", "-q")), machines[1].IP+":2377")

	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "shop.yml"), []byte(oneOffStack), 0o600); err != nil {
		t.Fatal(err)
	}
	check := func(line string, code int, stdout, stderr string) {
		t.Helper()
		r := machines[1].Shell(dir, "export KEY=sesame CTL_SOCKET="+m.sockets[0]+"; "+line)
		t.Logf("$ %s\n%s%s", line, r.Out, r.Err)
		if r.Code != code || !regexp.MustCompile(stdout).MatchString(r.Out) || !strings.Contains(r.Err, stderr) {
			t.Fatalf("the exit code is %d, want %d with %q and %q", r.Code, code, stdout, stderr)
		}
	}

	check("ctl stack deploy -c shop.yml shop", 0, "", "")
	check("ctl stack deploy -d -c shop.yml shop", 0, "", "app:1; to deploy what was last pushed")
	proc := "/proc/" + e.must("inspect", "--format", "{{.State.Pid}}", e.must("ps", "-q"))
	check("grep -E ' /(dev/shm|scratch) ' "+proc+"/mounts | sort -k2", 0, `^.*size=131072k.*\n.*size=2048k`, "")
	check("grep Groups "+proc+"/status", 0, "4242", "")
	if e.apiVersion() >= "1.44" {
		check("grep NoNewPrivs "+proc+"/status", 0, "1", "")
	}

	const run = "ctl service run --share-volumes shop_web "
	check("ctl service run shop_web -- true", 6, "^$", "--share-volumes")
	check(run+"-- describe", 7, `^0 / shop_web <nil>\n$`, "with the image app:1\non stderr")
	check(run+"-- true <shop.yml", 0, "", "does not get the standard input")
	check(run+"--entrypoint /app -- true", 0, `^true sesame <nil>\n$`, "")
	check(run+"--entrypoint= -- /absent", 127, "^$", "/absent: no such file")
	check(run+"-- lookup web", 0, `^[0-9.]+\n$`, "") // only the service's own task has that name

	interruptVisit := func(signal syscall.Signal) int {
		p := machines[1].StartCtl("--socket", m.sockets[0], "service", "run", "--share-volumes", "shop_web", "--", "visit", "/data/visitors")
		return signalAfterOutput(t, p, "server\n", signal)
	}
	if code := interruptVisit(syscall.SIGINT); code != 130 || e.must("ps", "-q", "--filter", "name=-run_") != "" {
		t.Errorf("after Ctrl-C, the exit code is %d, and these containers run: %s", code, e.must("ps"))
	}

	interruptVisit(syscall.SIGTERM)
	const list = "ctl service ls -o name --filter label=holdfast.one-off"
	check(list, 0, `^shop_web-run_\w+\n$`, "")
	check("ctl stack rm shop", 6, "", "shop_web-run_")
	e.must("stop", e.must("ps", "-q", "--filter", "name=-run_"))
	check("timeout 30 sh -c 'until ctl stack rm shop; do sleep 0.2; done'", 0, "", "")
	check(list, 0, "^$", "")
}

// signalAfterOutput sends a signal to a process once it has printed a text, and returns its exit code.
func signalAfterOutput(t *testing.T, p *testcluster.Process, text string, signal syscall.Signal) int {
	t.Helper()
	testcluster.Wait(t, "the output of the command", func(context.Context) error {
		if !strings.Contains(p.Stdout(), text) {
			return fmt.Errorf("it has printed %q and %q", p.Stdout(), p.Stderr())
		}
		return nil
	})

	if err := p.Signal(signal); err != nil {
		t.Fatal(err)
	}
	code, err := p.WaitExit(within)
	if err != nil {
		t.Fatal(err)
	}
	t.Log(p.Stderr())
	return code
}
