//go:build !smoke

package engines

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/chromedp/chromedp"

	"holdfast/test/testcluster"
)

// goBack presses the browser's Back button, and waits for that page.
func (b *browser) goBack() {
	b.t.Helper()
	b.until(`(setTimeout(() => history.back()), true)`)
	b.until(`location.pathname.endsWith("/do")`)
}

// tick ticks the box of a question, and returns to the reason.
func (b *browser) tick(question string) {
	b.t.Helper()
	b.until(fmt.Sprintf(`(document.querySelector("#ask-%s input").focus(), true)`, question))
	b.press(" ")
	b.until(`document.activeElement.checked && (reason.focus(), true)`)
}

// wantVersions checks how many versions a service has.
func (s pageSite) wantVersions(service string, n int) {
	s.browser.t.Helper()
	s.open(s.page.URL + "service?name=" + service)
	s.sees("#versions", fmt.Sprint("v", n))
	s.until(fmt.Sprintf(`!/\bv%d\b/.test(versions.innerText)`, n+1))
}

// deploySix deploys a stack whose diffs are longer than a screen.
func (s pageSite) deploySix(word string) {
	text := "networks: {host: {external: true}}\nvolumes: {data: {name: " + word + "}}\nservices:\n"
	for i := range 6 {
		text += fmt.Sprintf("  s%d: {image: %q, command: [%s], environment: {A: %[3]s, B: %[3]s}, networks: [host], volumes: ['data:/data'], "+
			"deploy: {replicas: 0}}\n", i, s.image, word)
	}
	file := filepath.Join(s.browser.t.TempDir(), "stack.yml")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		s.browser.t.Fatal(err)
	}
	s.must("stack", "deploy", "--yes", "-c", file, "shop")
}

// TestPageActions checks what only a browser can show. TestPageAndCommandAgree compares all actions with their commands.
func TestPageActions(t *testing.T) {
	s := newPageSite(t, 1)
	s.repeatConfirmations()
	s.rollBackLargeStack()
	s.foreseeConsequences()
}

func (s pageSite) repeatConfirmations() {
	s.must("service", "create", "--name", "job", "--mode", "replicated-job", s.image, "true")
	s.act("service?name=job", "Run now…", "Run job now")
	s.goBack()
	s.sees("#done", "is not done again")
	s.until(`!document.querySelector("main button")`)
	s.wantVersions("job", 2)

	// The browser drops the first request of a double click, which may be at any stage.
	s.must("service", "wait", "job") // a run that begins after the preview would rightly be a reason to ask again
	s.click("Run now…")
	s.until(`document.activeElement.id == "reason"`)
	s.until(`(f => (fetch(f.action, {method: "POST", body: new URLSearchParams(new FormData(f))}),
		f.requestSubmit(), sessionStorage.disabled = f.querySelector("button").disabled, true))(document.forms.confirm)`)
	s.until(`document.querySelector("#done, #versions") && sessionStorage.disabled == "true"`)
	s.wantVersions("job", 3)

	s.must("service", "rm", "job")
	s.act("changes?what=removed", "Restore…", "the job job runs again", `image "app:1`)
}

func (s pageSite) rollBackLargeStack() {
	s.deploySix("one")
	s.deploySix("two")
	s.do(chromedp.EmulateViewport(1280, 800))
	s.open(s.page.URL + "stack?name=shop")
	s.click("Roll back…")
	s.sees("#ask-other-volume", "changes from two to one")
	s.until(`document.activeElement.id == "reason" && scrollY == 0 && document.documentElement.scrollHeight > innerHeight &&
		document.querySelector("#ask-other-volume").getBoundingClientRect().bottom < innerHeight`)

	// Neither the browser nor the server accepts the form without its box.
	s.until(`!document.forms.confirm.checkValidity() && (document.forms.confirm.noValidate = true)`)
	s.submit()
	s.sees("#unanswered")
	s.until(`document.activeElement.id == "reason"`)
	s.until(`sessionStorage.preview = location.href`)
	s.tick("other-volume")
	s.confirm()
	s.sees("#release-3", "rollback to 1")

	// A new plan would lead to the release that was just taken back.
	s.until(`(setTimeout(() => location.assign(sessionStorage.preview)), true)`)
	s.sees("#done")
	s.until(`!document.querySelector("main button")`)
}

func (s pageSite) foreseeConsequences() {
	s.must("service", "create", "--name", "web", "--replicas", "2", "--update-canary", "1", "--update-monitor", "10ms", s.image, "one")
	s.must("service", "update", "--args", "two", "web")
	s.must("service", "rm", "web")
	s.act("changes?what=removed", "Restore…", "canaries of version 2 of web were never promoted", "returns to v1", `"one"`)
	s.sees("#slots", "v3 2 running")

	s.open(s.page.URL + "nodes")
	s.click("Drain…")
	s.sees("#warnings", "service web: no other node is ready and active, so the drain gets stuck")
	s.open(s.page.URL + "do?action=scale&id=web&replicas=99999999999")
	s.sees("#error", "replicas")

	for _, step := range [][]string{
		{"stop&id=web", "service web is to be stopped"},
		{"restart&id=web", "web stays stopped"},
		{"start&id=web", "service web is to be started"},
		{"stop-stack&name=shop", "service shop_s5 is to be stopped"},
		{"scale&id=shop_s0&replicas=1", "This starts it"},
		{"start-stack&name=shop", "service shop_s1 is to be started"},
	} {
		s.open(s.page.URL + "do?action=" + step[0])
		s.confirm(step[1])
	}
}

// A preview outlasts the leader that has planned it, and a time without a quorum.
func TestPageActionsThroughFailures(t *testing.T) {
	s := newPageSite(t, 3)
	s.must("service", "create", "--name", "web", "--update-monitor", "10ms", s.image, "hello")

	// An election may outlast the page's patience. The user then loads the same address again.
	confirmAtLast := func(preview testcluster.View) {
		testcluster.Wait(t, "the action", func(context.Context) error {
			if v := s.page.Confirm(preview, ""); v.Status != http.StatusOK {
				return errors.New(v.Text())
			}
			return nil
		})
	}
	preview := s.page.Get("do?action=restart&id=web")
	address := s.page.URL + s.page.FormAddress(preview)
	s.open(address)
	s.until(`document.activeElement.id == "reason"`)
	s.killLeader(func() {
		s.submit()
		confirmAtLast(preview)
	})
	s.open(address)
	s.sees("#done")
	s.wantVersions("web", 2)

	s.click("Restart…")
	s.until(`document.activeElement.id == "reason"`)
	for _, p := range s.processes[:2] {
		if err := p.Signal(syscall.SIGKILL); err != nil {
			t.Fatal(err)
		}
	}
	s.page.Await("", "no leader")
	s.submit()
	s.sees("#error", "nothing can be changed now")
	s.until(`sessionStorage.preview = location.href`)
	s.open(address)
	s.sees("#done")

	for i := range 2 {
		s.processes[i] = s.machines[i].Start(s.flags[i]...)
	}
	s.page.Await("service?name=web", "Restart…")
	s.wantVersions("web", 2)
	s.until(`(setTimeout(() => location.assign(sessionStorage.preview)), true)`)
	s.confirm("Restart web")
	s.wantVersions("web", 3)
}

func TestPageActionsWithLimitedCertificates(t *testing.T) {
	b := newBrowser(t, findChromium(t))
	c := testcluster.New(t, 1)
	must := func(args ...string) string {
		r := c.Ctl(args...)
		if r.Code != 0 {
			t.Fatalf("ctl %s: %+v", strings.Join(args, " "), r)
		}
		return r.Out
	}
	must("service", "create", "--detach", "--name", "shop_web", "--label", "com.docker.stack.namespace=shop", "app:1")

	for _, limit := range []string{"--read-only", "--stack=shop"} {
		file := filepath.Join(t.TempDir(), "user.pem")
		must("cluster", "client-cert", limit, "--file", file, "user")
		p := testcluster.OpenPage(t, "--addr", c.Members[0].Remote, "--cert", file)

		b.open(p.URL + "service?name=shop_web")
		b.sees("#versions", "v1")
		b.until(`!document.querySelector("a[href^='do?'], form[action=do]")`)
		for _, action := range []string{"restart&id=shop_web", "scale&id=shop_web&replicas=2", "stop-stack&name=shop"} {
			b.open(p.URL + "do?action=" + action)
			b.sees("#error", "only allows reading")
			if v := p.Post("do?request=1&action="+action, url.Values{}); v.Status != http.StatusForbidden {
				t.Errorf("%s, %s: status %d: %s", limit, action, v.Status, v.Text())
			}
		}
	}
	if history := must("service", "history", "shop_web"); strings.Contains(history, "updated") {
		t.Errorf("the service has changed:\n%s", history)
	}
}
