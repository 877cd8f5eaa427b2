package page_test

import (
	"fmt"
	"html"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/api"
	"holdfast/cmd/ctl/internal/testsupport/simcluster"
)

// site is a simulated cluster in which the containers of the image "crash" exit.
type site struct {
	*simcluster.Cluster
	t *testing.T
}

func simulate(t *testing.T, test func(s site)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		behavior := func(c *simcluster.Container) simcluster.Behavior {
			if c.Image == "crash" {
				return simcluster.Behavior{Boot: time.Second, Exit: api.TaskState_FAILED, Lifetime: 2 * time.Second}
			}
			return simcluster.Behavior{}
		}
		test(site{simcluster.New(t, simcluster.Config{Engines: []string{"n1", "n2"}, Behavior: behavior}), t})
	})
}

func (s site) ctl(line string, stdin ...string) string {
	s.t.Helper()
	r := s.Ctl(simcluster.Command{Line: line, Stdin: strings.Join(stdin, "\n"), Patience: 10 * time.Minute})
	if r.Code != 0 {
		s.t.Fatalf("ctl %s: %+v", line, r)
	}
	return r.Output
}

// view is a page, as HTML.
type view struct {
	site
	address, html string
}

func (s site) get(address string) view {
	s.t.Helper()
	var body []byte
	err := s.Browse(func(browser *http.Client, base string) error {
		reply, err := browser.Get(base + address)
		if err != nil {
			return err
		}
		defer reply.Body.Close()

		body, err = io.ReadAll(reply.Body)
		return err
	})
	if err != nil {
		s.t.Fatal(err)
	}
	return view{s, address, string(body)}
}

func (v view) text() string {
	_, content, _ := strings.Cut(v.html, "</header>")
	return strings.Join(strings.Fields(html.UnescapeString(regexp.MustCompile(`<[^>]*>`).ReplaceAllString(content, " "))), " ")
}

func (v view) says(texts ...string) view {
	v.t.Helper()
	for _, text := range texts {
		if !strings.Contains(v.text(), text) {
			v.t.Errorf("the view %q lacks %q: %s", v.address, text, v.text())
		}
	}
	return v
}

func (v view) lacks(texts ...string) view {
	v.t.Helper()
	for _, text := range texts {
		if strings.Contains(v.text(), text) {
			v.t.Errorf("the view %q says %q: %s", v.address, text, v.text())
		}
	}
	return v
}

// link returns the address of the first link with a text.
func (v view) link(text string) string {
	v.t.Helper()
	found := regexp.MustCompile(`href="([^"]*)">` + regexp.QuoteMeta(text) + `</a>`).FindStringSubmatch(v.html)
	if found == nil {
		v.t.Fatalf("the view %q has no link %q: %s", v.address, text, v.text())
	}
	return html.UnescapeString(found[1])
}

func (v view) follow(text string) view { return v.get(v.link(text)) }

func (v view) offers(button, action string) view {
	v.t.Helper()
	if to, err := url.Parse(v.link(button)); err != nil || to.Query().Get("action") != action {
		v.t.Errorf("%s leads to %v, want the action %s: %v", button, to, action, err)
	}
	return v
}

func TestReasonOfACrashIsSteady(t *testing.T) {
	simulate(t, func(s site) {
		s.ctl("service create --detach --name web crash")
		reasons := regexp.MustCompile(`(?s)<ul class="why">.*?</ul>`)
		seen := map[string]bool{}
		for range 120 {
			time.Sleep(500 * time.Millisecond)
			if v := s.get(""); !strings.Contains(v.text(), "Nothing is wrong") {
				seen[regexp.MustCompile(`\d+ times`).ReplaceAllString(reasons.FindString(v.says("exit code 1").html), "")] = true
			}
		}
		if len(seen) != 2 { // before and after it counts as a loop
			t.Errorf("the overview has given these reasons: %v", seen)
		}
	})
}

func TestNoViewQuotesAnEnginesExit(t *testing.T) {
	simulate(t, func(s site) {
		const stack = "services: {api: {image: %s, deploy: {update_config: {failure_action: rollback}}}}"
		s.ctl("stack deploy -c - shop", fmt.Sprintf(stack, "app"))
		s.ctl("stack deploy --detach -c - shop", fmt.Sprintf(stack, "crash"))
		s.ctl("service create --detach --name job --mode replicated-job --restart-condition none crash")
		s.ctl("service create --name web app")
		s.ctl("service update --detach --image crash web")
		time.Sleep(time.Minute)

		s.get("do?action=resume&id=web").says("Resume the update").lacks("non-zero")
		task := s.get("service?name=job").link("job.1")
		for _, address := range []string{"", "service?name=shop_api", "service?name=job", "stack?name=shop", "changes", task} {
			s.get(address).says("exit code 1").lacks("non-zero")
		}
	})
}

func TestDownNode(t *testing.T) {
	simulate(t, func(s site) {
		s.ctl("service create --name web --replicas 4 app")
		s.ctl("service create --name db --constraint node.hostname==n1 --mount type=volume,source=data{{.Task.Slot}},target=/data app")
		s.get("volumes").says("Local volumes", "data1 n1 current db.1")
		s.get("volumes?text=x").says("No volume matches")

		engine := s.Engine("n1")
		s.Locked(func() { engine.CutOff = true })
		for range 60 {
			time.Sleep(time.Second)
			s.get("").lacks("node rm")
		}

		present, _, _ := strings.Cut(s.get("node?id=n1").html, "Earlier tasks")
		if rows := strings.Count(present, `<tr id="t-`); rows != 1 {
			t.Errorf("the page of the node has %d tasks", rows)
		}
		s.get("nodes?text=n1").says("· 1 task ", "db.1 unknown")

		db := s.get("service?name=db").says("Slot 1 has the volume data1 on node n1 down", "ctl node replace n1", "service home --accept db")
		db.lacks("service move").follow("data1").says("data1 n1 down current db.1")

		s.Locked(func() { engine.CutOff = false })
		time.Sleep(time.Minute)
		s.get("service?name=db").lacks("Waiting for data")
		s.ctl("node update --yes --availability pause n1")
		s.ctl("service restart --detach db")
		s.ctl("service stop db")
		s.ctl("service start --detach db")
		time.Sleep(time.Minute)
		s.get("service?name=db").says("on node n1 paused", "ctl node activate n1", "ctl service move db.1 --to NODE")
	})
}

func TestReasonsOfSteps(t *testing.T) {
	simulate(t, func(s site) {
		s.ctl("service create --name web --replicas 4 --update-canary 1 --update-delay 1h app:1")
		s.ctl("service update --detach --image app:2 web")
		time.Sleep(time.Minute)

		steps := map[string]string{"promote": "promoted", "pause": "paused", "resume": "resumed", "stop": "stopped", "start": "started"}
		for _, line := range []string{"promote --detach", "pause", "resume --detach", "stop", "start --detach"} {
			s.ctl("service " + line + " -m why-" + strings.Fields(line)[0] + " web")
			time.Sleep(time.Minute)
		}

		history := s.ctl("service history web")
		for verb, word := range steps {
			if !regexp.MustCompile(word + `.* why-` + verb).MatchString(history) {
				t.Errorf("the history lacks the reason of %s:\n%s", verb, history)
			}
			s.get("changes?text=why-"+verb).says(word+" service web v2", "why-"+verb).lacks("Roll back", "updated service")
		}
		if rows := strings.Count(history, "\n"); rows != 1+2+len(steps) {
			t.Errorf("the history has %d lines:\n%s", rows, history)
		}
		s.get("changes?what=created").lacks("why-")
		s.get("changes?kind=node").lacks("why-")
	})
}

func TestPagesOfChangesHaveEachStepOnce(t *testing.T) {
	simulate(t, func(s site) {
		s.ctl("service create --name web app")
		const rounds = 60
		for i := range rounds {
			s.ctl(fmt.Sprintf("service stop --detach -m stop-%d. web", i))
			s.ctl(fmt.Sprintf("service update --detach --label-add a=%d web", i))
			s.ctl("service start --detach web")
		}

		v := s.get("changes")
		all := v.text()
		for strings.Contains(v.html, ">Older<") {
			v = v.follow("Older")
			all += v.text()
		}
		for i := range rounds {
			if n := strings.Count(all, fmt.Sprintf("stop-%d.", i)); n != 1 {
				t.Errorf("the pages have stop %d %d times", i, n)
			}
		}
	})
}

func TestAbortedCanaryHasNotFailed(t *testing.T) {
	const stack = "services: {api: {image: %q, deploy: {replicas: 3, labels: {holdfast.canary: '1'}}}}"
	for _, abort := range []string{"service rollback shop_api", "stack rollback shop"} {
		for _, wait := range []time.Duration{time.Second, time.Minute} {
			simulate(t, func(s site) {
				s.ctl("stack deploy -c - shop", fmt.Sprintf(stack, "app:1"))
				s.ctl("stack deploy --detach -c - shop", fmt.Sprintf(stack, "app:2"))
				time.Sleep(wait)
				s.ctl(abort)
				time.Sleep(time.Minute)

				s.get("changes").says("aborted")
				for _, address := range []string{"", "services", "service?name=shop_api", "stacks", "stack?name=shop", "changes"} {
					s.get(address).lacks("failed", "Failure")
				}
				for _, line := range []string{"service history shop_api", "service why shop_api", "stack history shop"} {
					if out := s.ctl(line); strings.Contains(out, "failed") {
						s.t.Errorf("after %s, %s says:\n%s", abort, line, out)
					}
				}
			})
		}
	}
}

func TestStoppedServicesAndStacks(t *testing.T) {
	simulate(t, func(s site) {
		s.ctl("stack deploy -c - shop", "services: {api: {image: app}, db: {image: app}}")
		s.get("service?name=shop_db").offers("Stop…", "stop").lacks("Start…")
		s.get("stack?name=shop").offers("Stop…", "stop-stack").lacks("Start…")

		s.ctl("service stop shop_db")
		s.get("service?name=shop_db").offers("Start…", "start").says("shop_db stopped", "was stopped 0s ago").
			lacks("Stop…", "Restart…", "Scale…", " new ")
		s.get("stack?name=shop").says("shop partly stopped").offers("Stop…", "stop-stack").offers("Start…", "start-stack")

		s.ctl("stack stop shop")
		s.get("stack?name=shop").says("shop stopped").offers("Start…", "start-stack").lacks("Stop…")
		s.get("").says("Nothing is wrong", "shop stopped")
	})
}

func TestComparison(t *testing.T) {
	simulate(t, func(s site) {
		for i := 1; i <= 3; i++ {
			s.ctl("stack deploy -c - shop", fmt.Sprintf("services: {api: {image: 'app:%d'}}", i))
		}
		newest := s.get("service?name=shop_api").link("Compare")
		s.get(newest).says("From v2 to v3", `"app:2" → "app:3"`).lacks("updateStatus")
		s.get(strings.Replace(newest, "from=2", "from=3", 1)).says("There are no differences")
		s.get(strings.Replace(newest, "from=2", "from=9", 1)).says("has no version 9")
		backwards := strings.Replace(newest, "to=3", "to=1", 1)
		s.get(backwards).says(`"app:2" → "app:1"`)
		s.get("changes?kind=service").follow("Compare").says("From v2 to v3")

		s.get("stack?name=shop").follow("Compare two releases").says("From release 2 to release 3", `"app:2" → "app:3"`)
		s.get("compare?kind=stack&id=shop&from=3&to=1").says(`"app:3" → "app:1"`)
	})
}

func TestResource(t *testing.T) {
	simulate(t, func(s site) {
		long := strings.Repeat("x", 300)
		s.ctl("resource apply -f -",
			"- {kind: region, name: eu, labels: {tier: gold}, value: {text: "+long+"}, status: {phase: up}}",
			"- {kind: vm, name: eu/a3, owner: region/eu, value: 1}",
			"- {kind: disk, name: eu/a3-disk2, owner: vm/eu/a3, finalizers: [cloud], value: 1}")
		s.get("resources").follow("region/eu").says(long, `"phase": "up"`, "tier=gold", "└─ vm/eu/a3 └─ disk/eu/a3-disk2", "created resource")
		s.get("resources?text=disk/eu").says("disk/eu/a3-disk2")
		disk := s.get("resources?text=eu/a3-disk2").follow("disk/eu/a3-disk2").says("Owner vm/eu/a3", "Finalizers cloud").lacks("release")

		s.ctl("resource rm region/eu")
		time.Sleep(time.Minute)
		s.get("").says("Nothing is wrong", "being deleted Resource region/eu")
		time.Sleep(10 * time.Minute)
		s.get("").says("deletion stuck Resource region/eu", "disk/eu/a3-disk2 waits for the finalizer cloud").lacks("Nothing is", "Resource vm")
		s.get(disk.address).says("deletion stuck", "ctl resource release disk/eu/a3-disk2 cloud")
		s.get("resources?deleting=1&text=vm/").says("vm/eu/a3").lacks("disk/")
		s.get("changes?kind=resource").says("deleted resource region/eu").lacks("updated resource").follow("region/eu").says("Descendants")
		if history := s.ctl("resource history region/eu"); !strings.Contains(history, " deleted ") {
			t.Errorf("the history is:\n%s", history)
		}

		s.ctl("resource release disk/eu/a3-disk2 cloud")
		time.Sleep(time.Minute)
		s.get("").says("Nothing is wrong").lacks("region/eu")
	})
}
