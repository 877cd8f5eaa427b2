//go:build !smoke

package engines

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/chromedp/chromedp"

	"holdfast/api"
	"holdfast/client"
	"holdfast/internal/testsupport/prereq"
	"holdfast/test/testcluster"
)

// pageSite is a cluster with one engine, and its page in a browser.
type pageSite struct {
	*managers
	*browser
	page   *testcluster.Page
	image  string
	engine *engine
}

func newPageSite(t *testing.T, managers int) pageSite {
	t.Helper()
	chromium := findChromium(t)
	t.Parallel()
	machines := testcluster.NewMachines(t, managers+1)
	e := newEngine(t, machines[managers])
	s := pageSite{managers: newManagers(t, machines[:managers]), image: "app:1", engine: e}
	e.must("tag", e.image(), s.image)
	e.must("swarm", "join", "--token", strings.TrimSpace(s.ctl("cluster", "token", "worker", "-q")), machines[0].IP+":2377")
	s.browser = newBrowser(t, chromium)
	s.must("node", "update", "--label-add", "holdfast.engine-socket="+e.dir+"/docker.sock", s.workerID())
	s.page = testcluster.OpenPage(t, "--socket", strings.Join(s.sockets, ","))
	return s
}

func (s pageSite) must(args ...string) {
	s.browser.t.Helper()
	if r := s.machines[0].Ctl(append([]string{"--socket", strings.Join(s.sockets, ",")}, args...)...); r.Code != 0 {
		s.browser.t.Fatalf("ctl %s: %+v", strings.Join(args, " "), r)
	}
}

// TestPageThroughFailures follows a failing update to its reason and rolls it back, with the keyboard alone. Then the page goes on through
// a killed leader, and says when the managers have no quorum, when none answers, and when ctl has ended.
func TestPageThroughFailures(t *testing.T) {
	s := newPageSite(t, 3)
	s.must("service", "create", "--name", "web", "--replicas", "2", "--update-monitor", "3s", "--rollback-monitor", "1s", s.image, "hello")
	s.open(s.page.URL)
	s.sees("main", "Nothing is wrong now", "3 of 3 voting managers are up")

	s.must("service", "update", "--detach", "--update-monitor", "1m", "-m", "try another mode", "--args", "exit", "web")
	s.sees("#problems", "update failed Service web", "exit code 3")
	s.follow("Service web")
	s.sees("#slots", "v2 1 failed", "v1 1 running")
	s.sees("#versions", "try another mode", `"hello" → "exit"`)
	s.follow("Logs")
	s.sees("#lines", "exit open /run/secrets/key", "hello open /run/secrets/key")
	s.follow("web")
	s.sees("#actions")
	s.follow("Roll back to v1…")
	s.sees("main", `"exit" → "hello"`, "service rollback web")
	s.until(`document.activeElement.id == "reason"`)
	s.press("it exits\r")
	s.sees("#slots", "v3 2 running")
	s.sees("#versions", "it exits", "rollback to v1", "Failure: update paused")
	s.until(`!actions.innerText.includes("Roll back")`) // only the failed version differs

	// What the user has typed and opened outlasts each refresh, and so does the variable, unless the page is loaded again.
	s.until(`(window.same = true, past.open = true, document.querySelector("[name=replicas]").select(), true)`)
	s.press("7")
	s.killLeader(func() {
		s.must("service", "scale", "--detach", "web=3")
		s.sees("#slots", "v4 3 running")
	})
	s.until(`window.same && past.open && document.activeElement.value == "7" && lost.hidden && !document.querySelector("#stale")`)

	s.do(chromedp.EmulateViewport(360, 640))
	s.until(`document.documentElement.scrollWidth <= 360`)
	s.open(s.page.URL)
	s.sees("main", "Nothing is wrong now", "3 of 3 voting managers are up") // the failed tasks are still there
	s.until(`document.documentElement.scrollWidth <= 360`)
	s.follow("web")
	s.sees("#actions", "Scale…")

	kill := func(p *testcluster.Process) {
		if err := p.Signal(syscall.SIGKILL); err != nil {
			t.Fatal(err)
		}
	}
	kill(s.processes[0])
	kill(s.processes[1])
	s.sees("#stale", "no leader", "may be out of date")
	s.until(`!document.querySelector("main button, main .button")`)
	kill(s.processes[2])
	s.sees("#lost", "Not live")
	s.until(`!stale.checkVisibility()`)
	s.sees("#slots", "v4 3 running")
	for i := range 2 {
		s.processes[i] = s.machines[i].Start(s.flags[i]...)
	}
	s.until(`lost.hidden && !document.querySelector("#stale") && document.querySelector("#scale")`)
	kill(s.page.Process)
	s.sees("#lost", "ctl ui has ended")
}

// On the way to a version that has failed, the page asks and ctl warns. Then ctl finds the way back to the stable version.
func TestReturnToAFailedVersion(t *testing.T) {
	s := newPageSite(t, 1)
	s.must("service", "create", "--name", "web", "--update-monitor", "1s", "--rollback-monitor", "1m", s.image, "hello")
	s.page.Await("service?name=web", "v1 present stable")
	s.must("service", "update", "--detach", "--update-monitor", "1m", "--update-failure-action", "rollback", "--args", "exit", "web")
	s.open(s.page.URL + "service?name=web")
	s.sees("#versions", "rollback to v1", "Failure: update rolled back", "exit code 3")
	if v := s.page.Confirm(s.page.Follow(s.page.Get("service?name=web"), "Roll back to v2…"), ""); v.Status != http.StatusConflict {
		t.Errorf("without the user's consent, the page says: %s", v.Text())
	}
	s.follow("Roll back to v2…")
	s.sees("#warning", "version 2 of web failed when it was last deployed")
	// The script may arrive after the user has begun, and must then leave the focus alone.
	s.until(`(anyway.focus(), import("./static/confirm.js?late").then(() => window.hasRun = true), true)`)
	s.until(`window.hasRun && document.activeElement == anyway`)
	s.press(" ")
	s.until(`(anyway.checked && (reason.focus(), true))`)
	s.press("one more try\r")
	s.sees("#versions", "one more try", "rollback to v2")

	ctl := func(args ...string) testcluster.Result {
		return s.machines[0].Ctl(append([]string{"--socket", s.sockets[0], "service"}, args...)...)
	}
	for _, note := range []string{"", "already has the spec of version"} {
		if r := ctl("rollback", "--to", "stable", "web"); r.Code != 0 || !strings.Contains(r.Err, note) {
			t.Errorf("the rollback to the stable version: %+v", r)
		}
	}
	s.sees("#slots", "1 running")
	if r := ctl("rollback", "--detach", "--to", "2", "web"); r.Code != 0 || !strings.Contains(r.Err, "warning: version 2 of web failed") {
		t.Errorf("the rollback to the failed version: %+v", r)
	}
}

// searchLogs searches and downloads the logs of the service web, whose two slots have printed "one" and then "two".
func (s pageSite) searchLogs() {
	t := s.browser.t
	s.open(s.page.URL + "logs?service=web")
	s.sees("#lines", "one open", "two open")
	s.until(`(document.querySelector("[name=text]").focus(), true)`)
	s.press("TWO\r")
	s.sees("#matches", "showing 2 of")
	s.sees("#lines", "two open")

	file := s.page.Get("logs?service=web&text=two&lines=5000&download=1")
	if got := file.Header.Get("Content-Disposition"); got != "attachment; filename=web.log" {
		t.Errorf("the download has the disposition %q", got)
	}
	if !strings.Contains(file.HTML, " web.1.") || !strings.Contains(file.HTML, " two ") || strings.Contains(file.HTML, " one ") {
		t.Errorf("the download is %q", file.HTML)
	}
}

// During a rolling upgrade, each view works against a manager of the last release.
func TestPageWithEarlierReleases(t *testing.T) {
	t.Parallel()
	testcluster.ForEachRelease(t, func(t *testing.T, release testcluster.Release) {
		if !release.IsLast {
			prereq.Optional(t, "the page supports only the managers of the last release")
		}
		c := testcluster.Empty(t)
		m := c.Add()
		m.Program = release.Program(t)
		m.Start()
		file := filepath.Join(t.TempDir(), "stack.yml")
		stack := fmt.Sprintf("services: {api: {image: app, secrets: [key], configs: [key]}}\nsecrets: {key: {file: %q}}\n"+
			"configs: {key: {file: %[1]q}}", file)
		if err := os.WriteFile(file, []byte(stack), 0o600); err != nil {
			t.Fatal(err)
		}
		for _, args := range [][]string{
			{"stack", "deploy", "--detach", "-c", file, "shop"},
			{"service", "scale", "--detach", "shop_api=2"},
			{"service", "create", "--detach", "--name", "job", "--mode", "replicated-job", "app"},
		} {
			if r := c.Ctl(args...); r.Code != 0 {
				t.Fatalf("ctl %s: %+v", strings.Join(args, " "), r)
			}
		}
		p := testcluster.OpenPage(t, "--socket", m.Endpoint())
		for path, text := range map[string]string{
			"": "shop_api", "services": "shop_api", "service?name=shop_api": "Networks shop_default", "stacks": "shop",
			"stack?name=shop": "has changed since release 1", "nodes": "No engine has joined", "networks?text=shop": "shop_api",
			"secrets": "shop_api", "configs": "shop_api", "resources?text=widget/": "No resource matches", "changes": "created service",
			"volumes": "There are no cluster volumes", "compose?name=shop": "image: app", "logs?stack=shop": "No task has started",
			"logs?service=shop_api": "No task has started", "do?action=restart&id=shop_api": "--force", "do?action=run&id=job": "--force",
		} {
			if v := p.Get(path); !strings.Contains(v.Text(), text) {
				t.Errorf("the view %q lacks %q: %s", path, text, v.Text())
			}
		}
	})
}

// TestPageShowsMarkupAsText puts markup into each field that takes it, and visits all views that links lead to.
func TestPageShowsMarkupAsText(t *testing.T) {
	s := newPageSite(t, 1)
	markup := func(field string) string { return `"'></title><injected onclick=x>` + field }
	file := filepath.Join(t.TempDir(), "stack.yml")
	for _, value := range []string{"one", markup("compose")} {
		text := fmt.Sprintf("services: {api: {image: %q, environment: {A: %q}, configs: [site], deploy: {update_config: {monitor: 1s}}}}\n"+
			"configs: {site: {content: %q}}", s.image, value, strings.Replace(value, "compose", "line", 1))
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		s.must("stack", "deploy", "-m", markup("release"), "-c", file, "shop")
	}
	s.must("service", "create", "--detach", "--name", "web", "--label", "com.docker.stack.namespace="+markup("stack"), s.image, markup("log"))
	s.must("service", "create", "--detach", "--name", "job", "--mode", "replicated-job", "--restart-condition", "none",
		"--entrypoint", "/"+strings.NewReplacer(" ", "-", `"`, "", "'", "").Replace(markup("error")), s.image)
	label := strings.ReplaceAll(markup("key"), "=", "") + "=" + markup("label")
	s.must("service", "update", "-d", "-m", markup("message"), "--label-add", label, "--container-label-add", "a="+markup("value"), "web")
	s.must("node", "update", "--label-add", "a="+markup("node"), s.workerID())
	s.must("network", "create", "back")
	s.must("volume", "create", "--driver", "<injected>driver", "--group", markup("group"), "data")
	s.must("secret", "create", "key", file)
	s.must("config", "create", "settings", file)
	s.must("service", "create", "--detach", "--name", "idle", "--replicas", "0", "--env", "A="+markup("environment"), "--user", markup("user"),
		"--mount", "type=bind,source=/<injected>source,target=/<injected>target", "--network", "name=back,alias=<injected>alias",
		"--secret", "source=key,target=<injected>secret", "--config", "source=settings,target=<injected>config",
		"--placement-pref", "spread=node.labels.<injected>preference", s.image)
	s.must("service", "update", "--detach", "--label-add", "a="+markup("drift"), "shop_api")
	resource := fmt.Sprintf("{kind: widget, name: door, value: %q, status: %q}", markup("resource"), markup("status"))
	if err := os.WriteFile(file, []byte(resource), 0o600); err != nil {
		t.Fatal(err)
	}
	s.must("resource", "apply", "-f", file)
	s.page.Await("service?name=job", "run failed")
	s.page.Await("logs?service=web", "log")
	s.must("node", "drain", "--detach", s.workerID())
	s.page.Await("", "drain stuck")

	seen, texts := map[string]bool{}, ""
	query := "?text=" + strings.ReplaceAll(markup("search"), " ", "+") + "&actor=<injected>&id=<injected>"
	root := s.page.URL
	open := []string{root, root + "changes" + query, root + "services" + query, root + "service?name=<injected>missing"}
	for _, view := range []string{"networks", "volumes", "secrets", "configs", "resources"} {
		open = append(open, root+view+query)
	}
	open = append(open, root+"logs"+query+"&service=web&task=<injected>")
	for ; len(open) > 0; open = open[1:] {
		if seen[open[0]] {
			continue
		}
		seen[open[0]] = true
		s.open(open[0])
		found, err := chromedp.Run(s.tab, chromedp.Evaluate[struct {
			Injected bool
			Text     string
			Links    []string
		}](`({
			Injected: Boolean(document.querySelector("injected, [onclick]")),
			Text: document.body.textContent + [...document.querySelectorAll("input")].map(i => i.value).join(),
			Links: [...document.links].map(a => a.href.split("#")[0]),
		})`))
		if err != nil || found.Injected {
			t.Fatalf("%s: markup became an element: %v, %v", open[0], found.Injected, err)
		}
		texts, open = texts+found.Text, append(open, found.Links...)
	}
	for field := range strings.FieldsSeq("compose line release stack log error message key label value node search missing " +
		"environment user source target alias secret config preference drift resource status driver group") {
		if !strings.Contains(texts, "x>"+field) && !strings.Contains(texts, "<injected>"+field) {
			t.Errorf("none of %d views shows the markup in %s", len(seen), field)
		}
	}

	// Even markup that got through could run no script.
	s.until(`(document.body.append(Object.assign(document.createElement("script"), {text: "window.ran = true"})), !window.ran)`)
}

func (m *managers) workerID() (id string) {
	m.t.Helper()
	testcluster.Wait(m.t, "a worker", func(ctx context.Context) error {
		all, err := client.Collect(m.client.Nodes(ctx, &api.ListNodesRequest_Filters{Roles: []api.NodeRole{api.NodeRole_WORKER}}))
		if err != nil || len(all) == 0 {
			return fmt.Errorf("there is none: %w", err)
		}
		id = all[0].ID
		return nil
	})
	return id
}

// rollBackInPage rolls a service of the followed swarm back with "ctl ui", which offers no other change.
func (f *follower) rollBackInPage(service, version string) {
	f.t.Helper()
	p := testcluster.OpenPage(f.t, "--socket", f.socket)
	p.Await("", "follows a Docker swarm", service+" running", "The swarm's leader is")
	view := p.Await("service?name="+service, "v3 2 running")
	if strings.Contains(view.Text(), "Scale") {
		f.t.Errorf("the page offers to scale a service of the swarm: %s", view.Text())
	}
	done := p.Confirm(p.Follow(view, "Roll back to "+version+"…"), "from the page", "change-swarm")
	if !strings.Contains(done.Text(), "from the page") {
		f.t.Errorf("after the rollback, the page says: %s", done.Text())
	}
}
