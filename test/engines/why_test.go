//go:build !smoke

package engines

import (
	"strings"
	"testing"
)

// prints runs ctl, and checks its exit code and output.
func (s pageSite) prints(line string, code int, texts ...string) string {
	s.browser.t.Helper()
	r := s.machines[0].Ctl(append([]string{"--socket", s.sockets[0]}, strings.Fields(line)...)...)
	out := r.Out + r.Err
	for _, text := range texts {
		if r.Code != code || !strings.Contains(out, text) || strings.Contains(out, "\x1b") {
			s.browser.t.Fatalf("ctl %s: want code %d and %q, got %d:\n%s", line, code, text, r.Code, out)
		}
	}
	return out
}

// TestWhyItDied finds a lack of memory and a failed health check of an image, with ctl and in the web UI.
func TestWhyItDied(t *testing.T) {
	const hint, log = "ctl service why --ask-engine ", `<b>hungry\x1b[2J`
	s := newPageSite(t, 1)
	s.engine.must("create", "--name", "base", s.image)
	s.engine.must("commit", "--change", `HEALTHCHECK --interval=1s --retries=1 CMD ["/app", "describe"]`, "base", "sick:1")

	s.must("service", "create", "-d", "--name", "sick", "--restart-condition", "none", "--env", "GREETING=<i>ill\x1b[2J", "sick:1")
	s.must("service", "create", "--name", "web", "--limit-memory", "32m", "--update-monitor", "1s", "--rollback-monitor", "1s", s.image, "hi")
	s.prints("service why --ask-engine web", 0, "no engine was asked")
	s.prints("service update --update-monitor 1m --update-failure-action rollback --args devour web", 1, "| "+log, hint+"web")
	s.prints("service why web", 0, "| "+log, hint+"web")
	s.page.Await("service?name=sick", "1 complete")

	// Nothing starts a relay while exec is turned off, or before somebody asks.
	s.must("cluster", "update", "--exec=false")
	s.prints("service why --ask-engine web", 4, log, "turned off")
	if out := s.prints("service why web", 0, log); strings.Contains(out, hint) {
		t.Errorf("ctl suggests a command that is turned off:\n%s", out)
	}
	s.page.Await("service?name=web&ask=1&usage=1", log)
	s.must("cluster", "update", "--exec")
	s.open(s.page.URL + "service?name=web")
	s.sees("#why", log, "Ask the engine")
	if names := s.engine.must("ps", "--all", "--format", "{{.Names}}"); strings.Contains(names, "holdfast-relay") {
		t.Fatalf("a relay was started: %s", names)
	}

	s.prints("service why --ask-engine web", 0, "out of memory", "limit is 32 MiB")
	s.prints("service why --ask-engine sick", 0, "unhealthy: the image's own health check failed with exit code 7", `<i>ill\x1b[2J`)

	s.click("Ask the engine")
	s.sees("#engine", "limit is 32 MiB")
	s.click("Hide the answer")
	s.click("Show usage")
	s.sees("#usage", "web.1", "iB of 32MiB")
	s.click("Hide usage")

	s.follow("web.1")
	s.sees("#states", "created", "assigned", "running", "failed")
	s.sees("main", "exit code 137", log)

	s.open(s.page.URL + "node?id=" + s.workerID())
	s.click("Show usage")
	s.sees("#usage", "Total of 1 task", "iB of 32MiB")
	s.follow("web.1")
	s.sees("#log", "hi open")
	s.click("Show usage")
	s.sees("#usage", "iB of 32MiB")

	s.open(s.page.URL + "service?name=sick")
	s.follow("sick.1")
	s.sees("#states", "complete")
	s.click("Ask the engine")
	s.sees("#engine", "the image's own health check failed", "<i>ill")
}
