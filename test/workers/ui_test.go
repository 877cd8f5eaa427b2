package workers_test

import (
	"context"
	"encoding/base64"
	"fmt"
	"html"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"filippo.io/age"

	"holdfast/test/testcluster"
)

func says(t *testing.T, v testcluster.View, status int, texts ...string) testcluster.View {
	t.Helper()
	for _, text := range texts {
		if v.Status != status || !strings.Contains(v.Text(), text) {
			t.Fatalf("want status %d and %q, got %d: %s", status, text, v.Status, v.Text())
		}
	}
	return v
}

func (f *fleet) write(name, text string) string {
	f.t.Helper()
	path := filepath.Join(f.t.TempDir(), name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		f.t.Fatal(err)
	}
	return path
}

// deployShop deploys a stack with a secret, a config and an image.
func (f *fleet) deployShop(image, data string) {
	f.t.Helper()
	f.change("stack", "deploy", "-m", "deploy "+image, "shop", "-c", f.write("shop.yml", fmt.Sprintf(`
services: {api: {image: %q, secrets: [key], configs: [settings], deploy: {update_config: {monitor: 10ms}}}}
secrets: {key: {file: %q}}
configs: {settings: {file: %q}}`, image, f.write("key", data), f.write("settings", "config-of-"+image))))
}

// Each action shows its diff and its command, is refused after another change, and has its reason in the history.
func TestPageActions(t *testing.T) {
	t.Parallel()
	const ok, conflict, web = http.StatusOK, http.StatusConflict, "service?name=web"
	f := newFleet(t, 1, 2)
	p := testcluster.OpenPage(t, "--socket", f.Members[0].Endpoint())
	command := "ctl --socket " + f.Members[0].Endpoint() + " "
	f.serve(2, "--update-delay", "1h", "--update-monitor", "10ms", "--rollback-monitor", "10ms")
	p.Await("", "Nothing is wrong now", "web running 2/2", "1 of 1 voting managers", "Backups not scheduled")

	shown := says(t, p.Get("do?action=scale&id=web&replicas=5"), ok, `replicas 2 → 5`, command+"service scale web=5")
	f.change("service", "scale", "--detach", "web=3")
	shown = says(t, p.Confirm(shown, "more users"), conflict, "changed after this page was loaded", `replicas 3 → 5`)
	p.Await(web, "3 of 3 tasks are running")
	says(t, p.Confirm(shown, "more users"), ok, `more users spec.replicated.replicas 3 → 5`)
	says(t, p.Confirm(shown, "twice"), ok, "is not done again")
	p.Await(web, "5 of 5 tasks are running")

	f.change("service", "update", "--detach", "--image", "app:2", "web")
	p.Await("", "Nothing is wrong now", "In progress updating Service web 1 of 5 done")
	shown = says(t, p.Follow(p.Await(web, "v4 1 running v3 4 running"), "Pause…"), ok, `"UPDATING" → "PAUSED"`, command+"service pause web")
	shown = p.Follow(says(t, p.Confirm(shown, "wait for Monday"), ok, "web paused"), "Resume…")
	shown = p.Follow(says(t, p.Confirm(shown, ""), ok, "web updating"), "Roll back to v3…")
	says(t, shown, ok, `"app:2" → "app:1"`, command+"service rollback web")
	says(t, p.Confirm(shown, "too slow"), ok, "too slow")
	p.Await(web, "web running", "v5 5 running")
	if history := f.Ctl("service", "history", "--status", "web").Out; !strings.Contains(history, "wait for Monday") {
		t.Errorf("the reason for the pause is not in:\n%s", history)
	}

	shown = says(t, p.Follow(p.Get("nodes"), "Drain…"), ok, `"ACTIVE" → "DRAIN"`, command+"node drain ")
	says(t, p.Confirm(shown, "new disk"), ok, "Activate…")
	shown = p.Follow(p.Await("nodes?text=drained", "0 tasks"), "Activate…")
	says(t, p.Confirm(shown, ""), ok, "ready")
	says(t, p.Get("changes?kind=node&text=disk"), ok, `new disk spec.availability "ACTIVE" → "DRAIN"`)

	f.change("service", "rm", "web")
	says(t, p.Get(web), http.StatusNotFound, "not found")
	shown = says(t, p.Follow(p.Get("changes?what=removed"), "Restore…"), ok, "service web is added", command+"service restore ")
	says(t, p.Confirm(shown, "by mistake"), ok, "by mistake")
	p.Await(web, "5 of 5 tasks are running")

	f.deployShop("app:1", "a")
	f.deployShop("app:2", "a")
	shown = p.Follow(says(t, p.Get("stack?name=shop"), ok, "Release 2 deployed", `"app:1" → "app:2"`), "Roll back to release 1…")
	says(t, shown, ok, `"app:2" → "app:1"`, command+"stack rollback shop --to 1")
	f.change("service", "scale", "--detach", "shop_api=2") // this makes no release
	shown = says(t, p.Confirm(shown, "back"), conflict, `replicas 2 → 1`)
	says(t, p.Confirm(shown, "back"), ok, "Release 3", "(rollback to 1) back")

	for path, status := range map[string]int{
		"do?action=scale&id=web&replicas=-1": http.StatusBadRequest, "do?action=remove": http.StatusBadRequest, "service": http.StatusBadRequest,
		"do?action=rollback&id=none&version=1": http.StatusNotFound, "do?action=resume&id=web": conflict, "stack?name=none": http.StatusNotFound,
		"changes?continue=x": http.StatusBadRequest, "changes?kind=task": http.StatusBadRequest, "nodes?skip=x": http.StatusBadRequest,
		"do?action=run&id=web": conflict, "logs?service=web&lines=7": http.StatusBadRequest,
	} {
		says(t, p.Get(path), status, "That did not work")
	}
	says(t, p.Get("nodes?skip=9223372036854775807"), ok, "No node matches")
}

// A version that the managers would refuse has the reason in place of its button.
func TestPageOffersOnlyPossibleRestores(t *testing.T) {
	t.Parallel()
	f := &fleet{Cluster: testcluster.New(t, 1), t: t}
	files := strings.NewReplacer("ONE", f.write("one", "1"), "TWO", f.write("two", "2"))
	for _, line := range []string{
		"config create site ONE", "config rotate site TWO",
		"secret create key ONE", "service create -d --name web --secret key app", "service update -d --secret-rm key web",
		"secret rm key", "secret create KEY TWO",
		"network create back", "service create -d --name db --replicas 0 --network back app", "service rm db",
		"network rm back", "network create back",
	} {
		f.change(strings.Fields(files.Replace(line))...)
	}

	p := testcluster.OpenPage(t, "--socket", f.Members[0].Endpoint())
	for path, reasons := range map[string][]string{
		"changes":              {"it was replaced", "another secret has its name", "another network has its name", "because the network"},
		"changes?what=updated": {"it was replaced", "the secret key was removed"},
		"service?name=web":     {"the secret key was removed"},
	} {
		if v := says(t, p.Get(path), http.StatusOK, reasons...); regexp.MustCompile(`action=(restore|rollback|undo)`).MatchString(v.HTML) {
			t.Errorf("%s offers a way back: %s", path, v.Text())
		}
	}
}

// crawl returns all views that links lead to, by their address.
func crawl(t *testing.T, p *testcluster.Page) map[string]testcluster.View {
	t.Helper()
	links, all := regexp.MustCompile(`<a [^>]*href="([^"#]+)`), map[string]testcluster.View{}
	for open := []string{"./"}; len(open) > 0; open = open[1:] {
		if _, seen := all[open[0]]; seen {
			continue
		}
		v := p.Get(strings.TrimPrefix(open[0], "./"))
		if all[open[0]] = v; v.Status != http.StatusOK {
			t.Errorf("%s: status %d: %s", open[0], v.Status, v.Text())
		}
		for _, link := range links.FindAllStringSubmatch(v.HTML, -1) {
			open = append(open, html.UnescapeString(link[1]))
		}
	}
	return all
}

// No view has secret data, and a viewer's have no way to change anything. Both users are remote.
func TestPageRights(t *testing.T) {
	t.Parallel()
	const data = "hidden-data"
	f := newFleet(t, 1, 1)
	f.deployShop("app:1", data+"1")
	f.deployShop("app:2", data+"2")
	f.change("secret", "create", "gone", f.write("gone", data))
	f.change("secret", "rm", "gone")
	f.change("cluster", "token", "--rotate", "worker")
	// The pattern includes the attribute, because the views also have IDs in quotes, and an ID can begin with "do".
	actionOrLogs := regexp.MustCompile(`(href|action)="(do|logs|compose)["?]`)
	for _, viewer := range []bool{false, true} {
		file := filepath.Join(t.TempDir(), "user.pem")
		f.change("cluster", "client-cert", fmt.Sprint("--read-only=", viewer), "--file", file, "user")
		p := testcluster.OpenPage(t, "--addr", f.Members[0].Remote, "--cert", file)
		says(t, p.Get(""), http.StatusOK, "Your certificate valid")
		actions, showsLines := 0, false
		for path, v := range crawl(t, p) {
			for _, secret := range []string{data, base64.StdEncoding.EncodeToString([]byte(data[:9])), "SWMTKN", "PRIVATE KEY"} {
				if strings.Contains(v.HTML, secret) {
					t.Errorf("%s has %q: %s", path, secret, v.Text())
				}
			}
			showsLines = showsLines || strings.Contains(v.HTML, "config-of-")
			actions += len(actionOrLogs.FindAllString(v.HTML, -1))
		}
		if viewer != (actions == 0) || viewer == showsLines {
			t.Errorf("viewer: %v; the views have %d actions and links to logs; they show the lines of configs: %v", viewer, actions, showsLines)
		}
		says(t, p.Get("configs"), http.StatusOK, "shop_settings", "shop_api")
		if viewer {
			says(t, p.Get("stack?name=shop"), http.StatusOK, "not known whether the stack still matches release 2", "Release 2 deployed")
			says(t, p.Get("compose?name=shop"), http.StatusForbidden, "only with an admin's certificate")
			if v := p.Get("logs?service=shop_api"); v.Status != http.StatusForbidden || strings.Contains(v.Text(), "empty") {
				t.Errorf("a reader without the right to logs is told: %s", v.Text())
			}
			says(t, p.Post("do?action=scale&id=shop_api&replicas=0", url.Values{}), http.StatusForbidden, "only allows reading")
		}
	}
}

// ctl gives the browser a private file, since other users can read its arguments.
func TestPageOpensBrowser(t *testing.T) {
	t.Parallel()
	f := &fleet{Cluster: testcluster.New(t, 1), t: t}
	opener := f.write("xdg-open", "#!/bin/sh\n"+`echo "$1 $(stat -c %a "${1#file://}") $(cat "${1#file://}") opened"`+"\n")
	if err := os.Chmod(opener, 0o700); err != nil {
		t.Fatal(err)
	}
	p := testcluster.StartProgram(t, "/usr/bin/env", "ctl ui", "DISPLAY=:0", "TMPDIR="+t.TempDir(),
		"PATH="+filepath.Dir(opener)+":"+os.Getenv("PATH"),
		filepath.Join(testcluster.Binaries(t), "ctl"), "--socket", f.Members[0].Endpoint(), "ui")
	testcluster.Wait(t, "the browser", func(context.Context) error {
		if !strings.HasSuffix(p.Stdout(), "opened\n") {
			return fmt.Errorf("ctl says %q and %q", p.Stdout(), p.Stderr())
		}
		return nil
	})
	words := strings.SplitN(strings.Replace(p.Stdout(), "\n", " ", 1), " ", 4)
	address, file, mode, content := words[0], strings.TrimPrefix(words[1], "file://"), words[2], words[3]
	if !strings.HasPrefix(address, "http://127.0.0.1:") || mode != "600" || !strings.Contains(content, address) {
		t.Errorf("ctl and the browser say %q", p.Stdout())
	}
	if err := p.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	if code, err := p.WaitExit(testcluster.Timeout); code != 0 || err != nil {
		t.Errorf("exit code %d, %v", code, err)
	}
	if _, err := os.Stat(file); !os.IsNotExist(err) {
		t.Errorf("%s is left: %v", file, err)
	}
}

// The page learns of changes from its watch, and the leader of backups from the manager that makes them.
func TestPageIsTold(t *testing.T) {
	t.Parallel()
	key, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	f := &fleet{Cluster: testcluster.New(t, 1), t: t}
	second := f.Add()
	second.Args = []string{"--backup-dir", t.TempDir(), "--backup-key", key.Recipient().String()}
	second.Start()
	p := testcluster.OpenPage(t, "--socket", f.Members[0].Endpoint())
	p.Await("", "2 of 2 voting managers", "Backups up to date", "ago by m2")

	count := func() string { return regexp.MustCompile(`data-count="\d+"`).FindString(p.Get("").HTML) }
	for i := range 3 { // the start of the watch counts, too
		before := count()
		f.change("secret", "create", fmt.Sprint("key", i), f.write("key", "data"))
		testcluster.Wait(t, "another count", func(context.Context) error {
			if count() == before {
				return fmt.Errorf("it is %s", before)
			}
			return nil
		})
	}
}
