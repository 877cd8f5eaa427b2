//go:build !smoke

package engines

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"holdfast/api"
	"holdfast/client"
)

// act presses a button of a view, and confirms its plan, which must have some texts.
func (s pageSite) act(view, button string, texts ...string) {
	s.browser.t.Helper()
	s.open(s.page.URL + view)
	s.click(button)
	s.confirm(texts...)
}

// confirm confirms the plan that is shown. Only an action that has succeeded leads to another view.
func (s pageSite) confirm(texts ...string) {
	s.browser.t.Helper()
	s.sees("main", texts...)
	s.until(`document.activeElement.id == "reason"`)
	s.submit()
	s.until(`!location.pathname.endsWith("/do") && !document.querySelector("#error")`)
}

// TestPageButtons presses each button of the web UI, except for those that start a relay, which TestWhyItDied presses.
func TestPageButtons(t *testing.T) {
	s := newPageSite(t, 1)
	file := filepath.Join(t.TempDir(), "stack.yml")
	s.pressStackButtons(file)
	s.pressServiceButtons()

	for _, create := range [][]string{{"config", "create", "it", file}, {"secret", "create", "it", file}, {"network", "create", "it"}} {
		noun := create[0]
		s.must(create...)
		s.must(noun, "rm", "it")
		s.act("changes?kind="+noun, "Restore…", noun+" it is added")
	}

	s.labelConfig("it")
	s.act("changes?kind=config", "Restore v2…", "config restore it")

	// Networks, secrets and resources have the same form as configs.
	for _, view := range []string{"services", "nodes", "volumes", "configs", "logs?stack=shop"} {
		s.open(s.page.URL + view)
		s.click("Search")
		s.until(`location.search.includes("text=") && !document.querySelector("#error")`)
	}

	// The browser would save the file, so the page fetches what the button submits.
	s.until(`(search.onsubmit = e => (fetch("logs?" + new URLSearchParams(new FormData(search, e.submitter)))
		.then(r => window.saved = r.headers.get("Content-Disposition")), false), search.download.click(), true)`)
	s.until(`window.saved == "attachment; filename=shop.log"`)

	s.open(s.page.URL + "changes")
	s.click("Filter")
	s.sees("#entries")

	s.act("nodes", "Drain…", "node drain")
	s.act("nodes", "Activate…", "node activate")
}

// labelConfig makes the only change to a config that can be restored. ctl has no command for it.
func (s pageSite) labelConfig(name string) {
	t := s.browser.t
	all, err := client.Collect(s.client.Configs(t.Context(), &api.ListConfigsRequest_Filters{Names: []string{name}}))
	if err != nil || len(all) != 1 {
		t.Fatalf("got %v, %v", all, err)
	}

	c := all[0]
	c.Spec.Annotations.Labels = map[string]string{"a": "b"}
	r := &api.UpdateConfigRequest{ConfigID: c.ID, ConfigVersion: &c.Meta.Version, Spec: &c.Spec}
	if _, err := s.client.Control().UpdateConfig(t.Context(), r); err != nil {
		t.Fatal(err)
	}
}

func (s pageSite) pressStackButtons(file string) {
	const shop = "stack?name=shop"
	deploy := func(word string) {
		text := fmt.Sprintf(`services: {web: {image: %q, command: [%s], networks: [host], deploy: {replicas: 2,
  labels: {holdfast.canary: "1"}, update_config: {monitor: 10ms}, rollback_config: {monitor: 10ms}}}}
networks: {host: {external: true}}`, s.image, word)
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			s.browser.t.Fatal(err)
		}
		s.must("stack", "deploy", "-c", file, "shop")
	}

	deploy("one")
	deploy("two")
	s.act(shop, "Abort…", "Abort release 2")
	s.sees("#release-3", "deployed")
	deploy("three")
	s.act(shop, "Promote…", `"one" → "three"`)
	s.sees("#release-4", "deployed")

	s.follow("Compose file")
	s.sees("#compose", "image: app:1", "three")
	s.open(s.page.URL + shop)
	s.follow("Logs")
	s.sees("#lines", "shop_web.1", "shop_web.2", "three open")

	s.act(shop, "Roll back…", `"three" → "one"`)
	s.act(shop, "Roll back to release 4…", `"one" → "three"`)
}

func (s pageSite) pressServiceButtons() {
	const web = "service?name=web"
	s.must("service", "create", "--name", "web", "--replicas", "2", "--update-canary", "1", "--update-monitor", "10ms", s.image, "one")
	s.must("service", "update", "--args", "two", "web")
	s.page.Await(web, "canary", "1 of 2 tasks updated")
	s.act(web, "Promote…", "Promote the canaries of", "Applies to cluster", `"one" → "two"`)
	s.sees("#slots", "v2 2 running")
	s.searchLogs()

	s.must("service", "update", "--update-canary", "0", "--update-delay", "1h", "web")
	s.act(web, "Restart…", "service update --force web")
	s.sees("#slots", "v4 1 running")
	s.act(web, "Pause…", "service pause web")
	s.act(web, "Resume…", "service resume web")
	s.act(web, "Roll back to v3…", "Roll web back")
	s.act(web, "Roll back to v1…", "service rollback web --to 1")

	s.until(`document.querySelector("[name=replicas]").value = "0"`)
	s.click("Scale…")
	s.confirm("service scale web=0")
	s.must("service", "rm", "web")
	s.act("changes", "Restore…", "service web is added")

	s.must("service", "create", "--name", "job", "--mode", "replicated-job", s.image, "true")
	s.act("service?name=job", "Run now…", "Run job now")
}
