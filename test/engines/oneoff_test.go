package engines

import (
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"holdfast/internal/testsupport/prereq"
	"holdfast/test/testcluster"
)

const oneOffStack = `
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

	stack, knowsSecurityOptions := oneOffStack, e.apiVersion() >= "1.44"
	if !knowsSecurityOptions { // such an engine would get no task
		stack = strings.Replace(stack, `security_opt: ["no-new-privileges:true"]`, "", 1)
	}
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "shop.yml"), []byte(stack), 0o600); err != nil {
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
	check("ctl stack deploy -d -c shop.yml shop", 0, "", "nothing to change")
	proc := "/proc/" + e.must("inspect", "--format", "{{.State.Pid}}", e.must("ps", "-q"))
	check("grep -E ' /(dev/shm|scratch) ' "+proc+"/mounts | sort -k2", 0, `^.*size=131072k.*\n.*size=2048k`, "")
	check("grep Groups "+proc+"/status", 0, "4242", "")
	if knowsSecurityOptions {
		check("grep NoNewPrivs "+proc+"/status", 0, "1", "")
	}

	const run = "ctl service run --share-volumes shop_web "
	check("ctl service run shop_web -- true", 6, "^$", "--share-volumes")
	check(run+"-- describe", 7, `^0 / shop_web <nil>\n$`, "with the image app:1\non stderr")
	check(run+"-- true <shop.yml", 2, "^$", "add -i")
	check("echo 1 | "+run+"-- true", 2, "^$", "add -i")
	check("echo GREETING=file >vars; "+run+"--env-file vars -- describe", 7, `^0 / file <nil>\n$`, "")
	check(run+"--env-file vars -e 'GREETING={{{.Node.ID}}' -u 12 -w /data -- describe", 7, `^12 /data \{\{\{\.Node\.ID\}\} <nil>\n$`, "")
	check(run+"--entrypoint /app -- true", 0, `^true sesame <nil>\n$`, "")
	check(run+"--entrypoint= -- /absent", 127, "^$", "/absent: no such file")
	check(run+"-- lookup web", 0, `^[0-9.]+\n$`, "") // only the service's own task has that name

	changes := testcluster.OpenPage(t, "--socket", m.sockets[0]).Get("changes?kind=service")
	entries := regexp.MustCompile(`ran one-off command shop_web-run_\w+ (succeeded|failed) `).FindAllString(changes.Text(), -1)
	isComplete := len(entries) == strings.Count(changes.Text(), "-run_") && strings.Contains(changes.Text(), "lookup web")
	if !isComplete || !strings.Contains(changes.Text(), "exit status 7") || strings.Contains(changes.HTML, "action=restore") {
		t.Errorf("the web UI must show each command once, with its result: %s", changes.Text())
	}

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

// TestOneOffOutput compares checksums on engines with default log options that lose data. In the soak, it also restarts the manager.
func TestOneOffOutput(t *testing.T) {
	prereq.Long(t)
	t.Parallel()
	const lossy = "--log-driver local --log-opt max-size=100k --log-opt max-file=2 --log-opt compress=true --log-opt mode=non-blocking"
	defaults, megabytes := []string{lossy + " --log-opt max-buffer-size=1k"}, 3
	if testcluster.Soak(t) > 0 {
		defaults, megabytes = append(defaults, lossy, "--log-opt mode=non-blocking"), 200
	}

	for _, flags := range defaults {
		t.Run("", func(t *testing.T) {
			machines := testcluster.NewMachines(t, 2)
			e := newEngineOf(t, machines[0], defaultEngine(), strings.Fields(flags)...)
			m := newManagers(t, machines[1:])
			e.must("tag", e.image(), "app:1")
			e.must("swarm", "join", "--token", strings.TrimSpace(m.ctl("cluster", "token", "worker", "-q")), machines[1].IP+":2377")
			m.ctl("service", "create", "-d", "--name", "db", "--replicas", "0", "app:1")

			dump := filepath.Join(t.TempDir(), "dump")
			const script = `exec "$0" --socket "$1" service run db -- dump "$2" >"$3"`
			p := testcluster.StartProgram(t, "sh", "ctl", "-c", script,
				filepath.Join(testcluster.Binaries(t), "ctl"), m.sockets[0], fmt.Sprint(megabytes), dump)
			if testcluster.Soak(t) > 0 {
				awaitSize(t, dump, 20<<20)
				m.restart(0)
			}

			code, err := p.WaitExit(10 * time.Minute)
			data, readErr := os.ReadFile(dump)
			t.Logf("%s: %d bytes\n%s", flags, len(data), p.Stderr())
			isExact := strings.Contains(p.Stderr(), fmt.Sprintf("%x\n", sha256.Sum256(data)))
			if code != 0 || err != nil || readErr != nil || !isExact {
				t.Errorf("the exit code is %d (%v, %v), and the checksum matches: %v", code, err, readErr, isExact)
			}
		})
	}
}

func awaitSize(t *testing.T, path string, size int64) {
	t.Helper()
	testcluster.Wait(t, "a part of the output", func(context.Context) error {
		info, err := os.Stat(path)
		if err == nil && info.Size() < size {
			return fmt.Errorf("it has %d bytes", info.Size())
		}
		return err
	})
}

func awaitOutput(t testing.TB, p *testcluster.Process, text string) {
	t.Helper()
	testcluster.Wait(t, "the output of the command", func(context.Context) error {
		if !strings.Contains(p.Stdout(), text) {
			return fmt.Errorf("it has printed %q and %q", p.Stdout(), p.Stderr())
		}
		return nil
	})
}

// signalAfterOutput sends a signal to a process once it has printed a text, and returns its exit code.
func signalAfterOutput(t *testing.T, p *testcluster.Process, text string, signal syscall.Signal) int {
	t.Helper()
	awaitOutput(t, p, text)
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
