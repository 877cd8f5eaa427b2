//go:build !smoke

package engines

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/chromedp/chromedp"

	"holdfast/test/testcluster"
)

// fitsAPhone checks that the present view needs no horizontal scrolling in a narrow window.
func (b *browser) fitsAPhone() {
	b.t.Helper()
	b.do(chromedp.EmulateViewport(390, 800))
	b.until(`document.documentElement.scrollWidth <= 390`)
	b.do(chromedp.EmulateViewport(1280, 800))
}

// lacks waits until the view has none of the texts.
func (b *browser) lacks(texts ...string) {
	b.t.Helper()
	for _, text := range texts {
		b.until(fmt.Sprintf(`!document.querySelector("main").textContent.includes(%q)`, text))
	}
}

func (b *browser) search(text string) {
	b.t.Helper()
	b.until(`(document.querySelector("[name=text]").select(), true)`)
	b.press(text)
	b.submit()
}

func (b *browser) hasRows(table string, n int) {
	b.t.Helper()
	b.until(fmt.Sprintf(`document.querySelectorAll(%q).length == %d`, table+" tbody tr", n))
}

func (s pageSite) write(text string) string {
	t := s.browser.t
	file := filepath.Join(t.TempDir(), "file.yml")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// pageOf starts the web UI with a new certificate, which the flags limit.
func (s pageSite) pageOf(user string, flags ...string) *testcluster.Page {
	t := s.browser.t
	file := filepath.Join(t.TempDir(), "user.pem")
	s.must(append([]string{"cluster", "client-cert", "--file", file, user}, flags...)...)
	return testcluster.OpenPage(t, "--addr", forwardToManager(t, s.machines[0]), "--cert", file)
}

// forwardToManager returns a loopback address that leads to the manager on a machine. ctl must stay where the browser can reach it.
func forwardToManager(t *testing.T, m *testcluster.Machine) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}

	var forwarding sync.WaitGroup
	t.Cleanup(func() {
		_ = l.Close() // it only ends the loop
		forwarding.Wait()
	})
	forwarding.Go(func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			const pipe = `exec 3<>"/dev/tcp/$0/2377"; cat <&3 & cat >&3; kill $!`
			cmd := exec.Command("ip", "netns", "exec", m.Namespace(), "bash", "-c", pipe, m.IP)
			cmd.Stdin, cmd.Stdout = conn, conn
			forwarding.Go(func() {
				defer conn.Close()
				_ = cmd.Run() // it ends with ctl, and the page shows any other failure
			})
		}
	})
	return l.Addr().String()
}

// TestPageShowsCauses follows a crash, the steps of an update and a lost node.
func TestPageShowsCauses(t *testing.T) {
	s := newPageSite(t, 1)
	s.must("service", "create", "--detach", "--name", "crash", "--restart-delay", "1s", s.image, "exit")
	s.open(s.page.URL)
	s.sees("#problems", "Service crash", "exit code 3", "exit open /run/secrets/key")
	s.fitsAPhone()
	s.must("service", "rm", "crash")

	s.must("service", "create", "--name", "web", "--replicas", "2", "--update-canary", "1", "--update-monitor", "1s", s.image, "one")
	s.must("service", "update", "--args", "two", "web")
	s.must("service", "promote", "-m", "the canary is well", "web")
	s.must("service", "update", "--args", "three", "web")
	s.must("service", "pause", "-m", "wait for Monday", "web")
	s.must("service", "rollback", "web")
	s.must("service", "stop", "-m", "for the night", "web")
	s.open(s.page.URL + "changes?text=web")
	s.sees("#entries", "promoted service web", "the canary is well", "paused service web", "wait for Monday", "for the night", "v3 aborted")
	s.lacks("failed")
	s.fitsAPhone()

	s.follow("web")
	s.sees(".heading", "stopped", "Start…")
	s.lacks("Stop…", "Scale…")
	s.fitsAPhone()

	s.must("cluster", "compact") // versions outlast that
	s.follow("Compare")
	s.sees("#differences", "From v3 to v4", `"three" → "two"`)
	s.until(`(sides.to.value = 1, true)`)
	s.click("Compare")
	s.sees("#differences", "From v3 to v1", `"three" → "one"`)
	s.fitsAPhone()

	s.must("service", "create", "--name", "db", "--update-monitor", "1s", "--mount", "type=volume,source=data,target=/data", s.image, "db")
	s.must("service", "start", "web")
	s.engine.signal(syscall.SIGSTOP)
	defer s.engine.signal(syscall.SIGCONT)
	s.open(s.page.URL + "service?name=db")
	s.sees("#waiting", "Slot 1 has the volume data on node", "down", "ctl service home --accept db")
	s.fitsAPhone()
	s.follow("data")
	s.sees("#local", "data", s.engine.hostname(), "down", "db.1")
	s.fitsAPhone()

	s.must("service", "scale", "--detach", "web=0") // the node cannot report that these tasks have ended
	s.open(s.page.URL + "nodes")
	s.sees("#nodes", "· 1 task")
	s.follow(s.engine.hostname())
	s.hasRows("#tasks > .card", 1)
}

// TestPageOfResources also has lists that are longer than a view.
func TestPageOfResources(t *testing.T) {
	s := newPageSite(t, 1)
	long := strings.Repeat("long", 100)
	all := []string{
		"- {kind: region, name: eu, labels: {tier: gold}, value: {text: " + long + "}, status: {phase: up}}",
		"- {kind: vm, name: eu/a3, owner: region/eu, value: 1}",
		"- {kind: disk, name: eu/a3-disk2, owner: vm/eu/a3, finalizers: [cloud], value: 1}",
		"- {kind: pool, name: many, value: 1}",
	}
	for i := range 520 {
		all = append(all, fmt.Sprintf("- {kind: item, name: n%03d, owner: pool/many, value: 1}", i))
	}
	for part := range slices.Chunk(all, 300) { // a transaction is limited
		s.must("resource", "apply", "-f", s.write(strings.Join(part, "\n")))
	}

	s.open(s.page.URL + "resources")
	s.hasRows("#objects", 500)
	s.sees("main", "and 24 more")
	s.search("n519")
	s.follow("pool/many")
	s.sees("#tree", "item/n000", "more descendants")
	s.follow("search its children")
	s.sees("main", "and 20 more")
	s.search("n51")
	s.hasRows("#objects", 10)

	s.open(s.page.URL + "resources")
	s.search("eu/a3-disk2")
	s.follow("disk/eu/a3-disk2")
	s.sees(".facts", "Owner vm/eu/a3", "Finalizers cloud")
	s.must("resource", "rm", "region/eu")
	s.sees("#why", "waits for the finalizer cloud", "ctl resource release disk/eu/a3-disk2 cloud")
	s.fitsAPhone()

	s.open(s.page.URL)
	s.sees("#under-way", "being deleted Resource region/eu", "disk/eu/a3-disk2 waits for the finalizer cloud")
	s.follow("Resource region/eu")
	s.sees("main", long, `"phase": "up"`, "tier=gold", "└─ disk/eu/a3-disk2", "deleted resource region/eu")
	s.fitsAPhone()

	s.open(s.page.URL + "changes")
	s.until(`(search.kind.value = "resource", true)`)
	s.click("Filter")
	s.sees("#entries", "deleted resource region/eu")
	s.follow("Older")
	s.sees("#entries", "created resource")
}

// A reader may compare versions, but sees neither logs nor arguments without a grant.
func TestViewsOfReaders(t *testing.T) {
	s := newPageSite(t, 1)
	s.must("service", "create", "--detach", "--name", "crash", "--mount", "type=volume,source=data,target=/data", s.image, "exit")
	s.must("service", "update", "--detach", "--env-add", "KEY=sesame", "--label-add", "tier=gold", "crash")
	s.open(s.pageOf("auditor", "--read-only", "--allow", "logs").URL)
	s.sees("#problems", "exit code 3", "exit open /run/secrets/key")

	s.open(s.pageOf("reader", "--read-only").URL)
	s.sees("#problems", "exit code 3")
	s.lacks("/run/secrets/key")
	s.follow("Service crash")
	s.sees("#versions")
	s.lacks("Stop…")
	s.follow("Compare")
	s.sees("#differences", "From v1 to v2", "gold", "KEY")
	s.lacks("sesame")
}

func TestPageOfClusterVolumes(t *testing.T) {
	chromium := findChromium(t)
	s := newVolumeSite(t)
	s.docker("volume create --driver csi:latest --type mount --group fast data")
	s.docker("volume create --driver absent --type mount spare")
	s.create("writer", "--constraint node.hostname==worker2 --mount type=cluster,source=data,target=/data app:1 visit /data/visitors")

	b := newBrowser(t, chromium)
	b.open(testcluster.OpenPage(t, "--socket", strings.Join(s.sockets, ",")).URL + "volumes")
	b.sees("#volumes", "csi:latest fast", "in use", "worker2 writer", "pending creation", "no service")
	b.fitsAPhone()
	b.search("group:fast")
	b.hasRows("#volumes", 1)
	b.follow("writer")
	b.sees("#settings", "data → /data")
}
