package week

import (
	"context"
	"fmt"
	"html"
	"io"
	"maps"
	"net"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/client"
	"holdfast/internal/cli/display"
)

// tab is a user of the web UI.
type tab struct {
	*world
	browser *http.Client
	base    string
}

// shownPage is an answer of the web UI, after its redirects.
type shownPage struct {
	status        int
	address, html string
}

func (w *world) inTab(o client.Options, use func(tab)) {
	w.t.Helper()
	if o.Dial == nil {
		o.Dial = w.Manager.Dial
	}
	err := w.BrowseWith(o, func(browser *http.Client, base string) error {
		use(tab{w, browser, base})
		return nil
	})
	if err != nil {
		w.t.Fatal(err)
	}
}

func (b tab) send(method, address string, form url.Values) shownPage {
	request, err := http.NewRequestWithContext(b.t.Context(), method, b.base+address, strings.NewReader(form.Encode()))
	if err != nil {
		return shownPage{html: err.Error()}
	}
	request.Header.Set("Origin", "http://"+request.Host)
	request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	reply, err := b.browser.Do(request)
	if err != nil {
		return shownPage{html: err.Error()}
	}
	defer reply.Body.Close()

	body, err := io.ReadAll(reply.Body)
	if err != nil {
		return shownPage{html: err.Error()}
	}
	return shownPage{reply.StatusCode, strings.TrimPrefix(reply.Request.URL.String(), b.base), string(body)}
}

func (b tab) get(address string) shownPage { return b.send(http.MethodGet, address, nil) }

// confirm submits the form of a preview, with the answers to some questions.
func (b tab) confirm(p shownPage, yes ...string) shownPage {
	form := url.Values{"seen": p.all(`name="seen" value="([^"]*)"`), "yes": yes, "anyway": {"on"}}
	return b.send(http.MethodPost, strings.Join(p.all(`method="post" action="([^"]*)"`), ""), form)
}

func (b tab) want(p shownPage, status int, words ...string) {
	b.t.Helper()
	if p.status != status {
		b.t.Errorf("%s has the status %d instead of %d: %s", p.address, p.status, status, p.text())
	}
	b.wantWords(p.text(), words...)
}

// all returns the first group of each match of a pattern.
func (p shownPage) all(pattern string) (found []string) {
	for _, groups := range regexp.MustCompile(pattern).FindAllStringSubmatch(p.html, -1) {
		found = append(found, html.UnescapeString(groups[1]))
	}
	return found
}

func (p shownPage) text() string {
	return strings.Join(strings.Fields(html.UnescapeString(regexp.MustCompile(`<[^>]*>`).ReplaceAllString(p.html, " "))), " ")
}

func (p shownPage) boxes() []string { return p.all(`name="yes" value="([^"]*)"`) }

// warnings returns the lines of the preview's warnings, and the causes of its questions.
func (p shownPage) warnings() (all []string) {
	for _, list := range regexp.MustCompile(`(?s)<ul class="why">.*?</ul>`).FindAllString(p.html, -1) {
		all = append(all, shownPage{html: list}.all(`(?s)<li>(.*?)</li>`)...)
	}
	return append(all, p.all(`(?s)id="warning".*?<p>(.*?)</p>`)...)
}

// pageAction is an action of the web UI in some situation.
type pageAction struct {
	setup []string // commands, or a service of the stack shop in YAML, or a time to wait
	// open is the address of the preview, in which ID stands for the service web. Or it is a view, a space, and the text of a link.
	open  string
	words []string // of the preview
	asks  []string
}

// prepare runs the setup, and returns the address of the preview.
func (a pageAction) prepare(b tab) string {
	id := ""
	for _, step := range a.setup {
		switch wait, err := time.ParseDuration(step); {
		case err == nil:
			time.Sleep(wait)
		case strings.Contains(step, ": {"):
			b.deployFile("-d --yes", step)
			time.Sleep(15 * time.Second)
		default:
			b.must(step)
		}
		if found := b.ctl("service inspect -q web", ""); found.code == 0 {
			id = strings.TrimSpace(found.output)
		}
	}

	if view, link, isLink := strings.Cut(a.open, " "); isLink {
		return strings.Join(b.get(view).all(`href="([^"]*)">`+link), "")
	}
	return "do?action=" + strings.ReplaceAll(a.open, "ID", id)
}

func pageActions() map[string]pageAction {
	const (
		web      = "service create --name web --replicas 2 app:1-good"
		withData = "service create --name web --mount type=volume,source=one,target=/data --env A=b app:1-good"
		job      = "service create -d --name web --mode replicated-job app:1-work"
		stop     = "service stop web"
		remove   = "service rm web"
		restore  = "changes?what=removed Restore…"
		stays    = "web stays stopped"
		one, two = "web: {image: app:1-good}", "web: {image: app:2-good}"
		canaries = "web: {image: app:2-good, deploy: {replicas: 2, labels: {holdfast.canary: '1'}}}"
	)
	type list = []string
	held := list{web, "service update -d --update-canary 1 --image app:2-good web", "30s"}
	slow := list{web, "service update -d --update-delay 1h --image app:2-good web", "30s"}
	failed := list{web, "service update -d --image app:2-crash web", "30s"}
	heldStack := list{"web: {image: app:1-good, deploy: {replicas: 2}}", canaries}
	then := func(setup list, more ...string) list { return slices.Concat(setup, more) }

	return map[string]pageAction{
		"scale":                        {list{web}, "scale&id=web&replicas=3", list{"2 → 3"}, nil},
		"scale a stopped service":      {list{web, stop}, "scale&id=web&replicas=3", list{"This starts it", "!" + stays}, nil},
		"scale it to the same number":  {list{web, stop}, "scale&id=web&replicas=2", list{"This starts it"}, nil},
		"scale a stopped service to 0": {list{web, stop}, "scale&id=web&replicas=0", list{stays}, nil},
		"restart a stopped service":    {list{web, stop}, "restart&id=web", list{stays}, nil},
		"restart with a warning": {
			list{"service create -d --name web --constraint node.hostname==n9 app:1-good"}, "restart&id=web", list{"no node meets"}, nil,
		},
		"run":           {list{job, "1m"}, "run&id=web", list{"A new run"}, nil},
		"pause":         {slow, "pause&id=web", nil, nil},
		"resume":        {then(slow, "service pause web"), "resume&id=web", nil, nil},
		"promote":       {held, "promote&id=web", list{"app:2-good"}, nil},
		"promote-stack": {heldStack, "promote-stack&name=shop", list{"app:2-good"}, nil},
		"abort":         {heldStack, "abort&name=shop", list{"returns to release 1"}, nil},

		"undo past a failed version": {
			then(failed, "service update -d --image app:3-crash web", "30s"), "undo&id=web", list{"returns to v1", "skips version 2"}, nil,
		},
		"undo in a stopped service": {list{web, "service update --image app:2-good web", stop}, "undo&id=web", list{stays}, nil},
		"rollback to a failed version": {
			then(failed, "service rollback web"), "rollback&id=ID&version=2", list{"version 2 of web failed", "Deploy it anyway"}, nil,
		},
		"rollback to other volumes": {
			list{withData, "service update --mount-add type=volume,source=two,target=/data web"},
			"rollback&id=ID&version=1",
			list{"changes from two to one"},
			list{"other-volume"},
		},
		"restore": {list{withData, remove}, restore, list{"service web is added", `image "app:1-good"`, "env[A]", "/data"}, nil},
		"restore what waited at a canary": {
			then(held, remove), restore, list{"returns to v1", "app:1-good", "!app:2-good", "canaries of version 2 of web were never promoted"}, nil,
		},
		"restore the canary by its number": {
			then(held, remove), "restore&kind=service&id=ID&version=2", list{"app:2-good", "all tasks get it now"}, nil,
		},
		"restore a failed version": {then(failed, remove), restore, list{"version 2 of web failed when it was last deployed"}, nil},
		"restore a finished job":   {list{job, "1m", remove}, restore, list{"the job web runs again"}, nil},
		"restore a network":        {list{"network create it", "network rm it"}, restore, list{"network it is added"}, nil},

		"undo-stack":              {list{one, two}, "undo-stack&name=shop", list{"returns to release 1"}, nil},
		"undo in a stopped stack": {list{one, two, "stack stop shop"}, "undo-stack&name=shop", list{"stopped"}, nil},
		"undo-stack during a job": {
			list{"m: {image: app:1-work, deploy: {mode: replicated-job}}", "1m", "m: {image: app:2-work, deploy: {mode: replicated-job}}"},
			"release&name=shop&release=1",
			list{"the job shop_m is running"},
			list{"stop-job"},
		},
		"release that has failed": {
			list{one, "web: {image: app:2-crash}", "1m", one}, "release&name=shop&release=2", list{"release 2 of shop failed"}, nil,
		},

		"drain": {list{web}, "drain&id=n1", list{"!stuck"}, nil},
		"drain with a pinned task": {
			list{"service create --name web --constraint node.hostname==n1 app:1-good"},
			"drain&id=n1",
			list{"no other active node meets the constraints node.hostname==n1, so the drain gets stuck"},
			nil,
		},
		"drain without room": {
			list{"service create --name web --replicas 3 --replicas-max-per-node 1 app:1-good"},
			"drain&id=n1",
			list{"room for only 2 of its 3"},
			nil,
		},
		"drain with data": {
			list{"node drain n2 n3", withData}, "drain&id=n1", list{"task web.1 cannot leave node n1", "!stuck"}, list{"stop-tasks"},
		},
		"activate": {list{"node drain n1"}, "activate&id=n1", nil, nil},

		"stop":       {list{web}, "stop&id=web", list{"service web is to be stopped"}, nil},
		"stop a job": {list{job, "5s"}, "stop&id=web", list{"in the middle of a run"}, list{"stop-job"}},
		"stop with an anonymous volume": {
			list{"service create --name web --mount type=volume,target=/data app:1-good"}, "stop&id=web", nil, list{"anonymous-volume"},
		},
		"start":       {list{web, stop}, "start&id=web", list{"service web is to be started"}, nil},
		"stop-stack":  {list{one}, "stop-stack&name=shop", list{"service shop_web is to be stopped"}, nil},
		"start-stack": {list{one, "stack stop shop"}, "start-stack&name=shop", list{"service shop_web is to be started"}, nil},
	}
}

// Each action is done in two clusters: in one with the page, and in the other with the command that the page shows.
func TestPageAndCommandAgree(t *testing.T) {
	for name, a := range pageActions() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var states []string
			for _, act := range []func(tab, shownPage){tab.confirmTwice, tab.runShownCommand} {
				synctest.Test(t, func(t *testing.T) {
					newWorld(t, setting{}).inTab(client.Options{}, func(b tab) {
						preview := b.get(a.prepare(b))
						b.want(preview, http.StatusOK, a.words...)
						if !slices.Equal(preview.boxes(), a.asks) {
							t.Fatalf("the page asks %v instead of %v", preview.boxes(), a.asks)
						}

						began := time.Now()
						act(b, preview)
						time.Sleep(15*time.Minute - time.Since(began))
						states = append(states, b.outcomeOfAction())
					})
				})
			}
			if len(states) == 2 && states[0] != states[1] {
				t.Errorf("after the page:\n%s\nafter the command:\n%s", states[0], states[1])
			}
		})
	}
}

// outcomeOfAction describes what actions can change, without IDs and times.
func (w *world) outcomeOfAction() string {
	state := w.must("service ls --format {{.Name}}/{{.Image}}/{{.Replicas}}") + w.must("node ls --format {{.Hostname}}/{{.Availability}}") +
		w.must("network ls --format {{.Name}}")
	for id := range strings.FieldsSeq(w.must("service ls -q")) {
		state += fmt.Sprintln(w.versionsOf(id), "versions")
	}

	// How many tasks of a crashing program run depends on the moment.
	return regexp.MustCompile(crashes+`/\d+`).ReplaceAllString(state, crashes+"/some")
}

// versionsOf counts the rows of a service's history.
func (w *world) versionsOf(service string) int {
	return len(regexp.MustCompile(`(?m)^\d+ `).FindAllString(w.must("service history "+service), -1))
}

// confirmTwice confirms a preview, first without its boxes, and at last again, as after the Back button.
func (b tab) confirmTwice(preview shownPage) {
	if len(preview.boxes()) > 0 {
		b.want(b.confirm(preview), http.StatusConflict, "a box was not ticked")
	}
	if done := b.confirm(preview, preview.boxes()...); done.status != http.StatusOK || strings.HasPrefix(done.address, "do?") {
		b.t.Errorf("the confirmation leads to %s: %s", done.address, done.text())
	}
	b.want(b.get(preview.address), http.StatusOK, "is not done again", "!Cancel")
	b.want(b.confirm(preview, preview.boxes()...), http.StatusOK, "is not done again")
}

// runShownCommand runs the command of a preview, which must have the same questions and warnings.
func (b tab) runShownCommand(preview shownPage) {
	line := strings.Join(preview.all(`<code>ctl (.*?)</code></pre>`), "")
	said := ""
	if plain, answers, asks := strings.Cut(line, " --yes="); asks {
		said = b.ctl(plain, "").output
		b.wantWords(said, "add --yes="+strings.Join(preview.boxes(), ",")+"\n")
		line = plain + " --yes=" + answers
	}
	said += b.ctl(line, "").output

	// The page words exit codes as ctl does on a terminal.
	said, shown := display.PlainExits(said), preview.warnings()
	for i, warning := range shown {
		shown[i] = display.PlainExits(warning)
	}
	b.wantWords(said, shown...)
	for _, warning := range regexp.MustCompile(`(?m)^warning: (.*)`).FindAllStringSubmatch(said, -1) {
		if !slices.Contains(shown, warning[1]) {
			b.t.Errorf("only %q warns: %s", line, warning[1])
		}
	}
}

func TestPreviewRefusesWhatTheManagersWould(t *testing.T) {
	sweep(t, "", []string{""}, func(w *world, _ string) {
		w.must("service create --name web app:1-good")
		refusal, _, _ := strings.Cut(w.ctl("service scale web=99999999999", "").output, "\n")
		w.inTab(client.Options{}, func(b tab) {
			b.want(b.get("do?action=scale&id=web&replicas=99999999999"), http.StatusBadRequest, strings.TrimPrefix(refusal, "error: "))
			b.want(b.get("do?action=start&id=web"), http.StatusOK, "nothing to change")
			b.want(b.get("do?action=stop-stack&name=none"), http.StatusNotFound, "has no services")
			b.want(b.get("do?action=restart&id=web&request=999"), http.StatusBadRequest, "not the ID of a preview")
			b.want(b.send(http.MethodPost, "do?action=restart&id=web", nil), http.StatusBadRequest, "not the ID of a preview")
		})
	})
}

func (w *world) wantVersions(n int) {
	w.t.Helper()
	if got := w.versionsOf("web"); got != n {
		w.t.Errorf("web has %d versions instead of %d", got, n)
	}
}

func TestConfirmationsAtTheSameMomentActOnce(t *testing.T) {
	sweep(t, "", []string{""}, func(w *world, _ string) {
		w.must("service create --name web app:1-good")
		w.inTab(client.Options{}, func(b tab) {
			preview := b.get("do?action=restart&id=web")
			var clicks sync.WaitGroup
			for range 8 {
				clicks.Go(func() { b.want(b.confirm(preview), http.StatusOK, "!Nothing was done") })
			}
			clicks.Wait()
		})
		w.wantVersions(2)
	})
}

// A user must have read each warning that holds. One that has lapsed is no reason to ask again.
func TestConfirmationNeedsOnlyTheWarningsThatHold(t *testing.T) {
	const running = "That run is stopped"
	sweep(t, "", []string{""}, func(w *world, _ string) {
		w.must("service create -d --name web --mode replicated-job --label holdfast.schedule=@hourly app:1-work")
		time.Sleep(time.Until(time.Now().Truncate(time.Hour).Add(time.Hour - 5*time.Second)))

		w.inTab(client.Options{}, func(b tab) {
			before := b.get("do?action=run&id=web")
			b.want(before, http.StatusOK, "!"+running)

			time.Sleep(10 * time.Second)
			during := b.confirm(before)
			b.want(during, http.StatusConflict, "Nothing was done", running)
			w.wantVersions(1)

			time.Sleep(10 * time.Minute)
			b.want(b.confirm(during), http.StatusOK, "Versions")
			w.wantVersions(2)
		})
	})
}

// A user who has read that services stay stopped has not agreed to change their running tasks.
func TestStartAfterThePreviewAsksAgain(t *testing.T) {
	starts := map[string]string{
		"restart a stopped service":    "service start web",
		"scale a stopped service to 0": "service start web",
		"undo in a stopped service":    "service start web",
		"undo in a stopped stack":      "stack start shop",
	}
	sweep(t, "", slices.Sorted(maps.Keys(starts)), func(w *world, name string) {
		w.inTab(client.Options{}, func(b tab) {
			preview := b.get(pageActions()[name].prepare(b))
			w.must(starts[name])
			b.want(b.confirm(preview), http.StatusConflict, "Nothing was done")
		})
	})
}

// deafConn loses what the manager sends while isDeaf reports true.
type deafConn struct {
	net.Conn
	isDeaf func() bool
}

func (c deafConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if c.isDeaf() {
		_ = c.Close() // the reader gets an error in any case
		return 0, io.EOF
	}
	return n, err
}

func TestActionWhoseAnswerIsLostActsOnce(t *testing.T) {
	sweep(t, "", []string{""}, func(w *world, _ string) {
		w.must("service create --name web app:1-good")
		time.Sleep(10 * time.Minute) // until the managers write nothing more by themselves

		var isRepaired atomic.Bool
		before := w.Manager.Revision()
		isDeaf := func() bool { return !isRepaired.Load() && w.Manager.Revision() > before }
		lossy := client.Options{Dial: func(ctx context.Context, endpoint string) (net.Conn, error) {
			conn, err := w.Manager.Dial(ctx, endpoint)
			return deafConn{conn, isDeaf}, err
		}}
		w.inTab(lossy, func(b tab) {
			preview := b.get("do?action=restart&id=web")
			b.want(b.confirm(preview), http.StatusServiceUnavailable, "not known whether this was done")
			w.wantVersions(2)

			isRepaired.Store(true)
			w.Manager.Elect()
			time.Sleep(time.Minute)
			again := b.get(preview.address)
			b.want(again, http.StatusOK, "Send it again")
			b.want(b.confirm(again), http.StatusOK, "Versions")
			b.want(b.get(preview.address), http.StatusOK, "is not done again")
		})
		w.wantVersions(2)
	})
}
