//go:build !smoke

package engines

import (
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/chromedp/chromedp"
)

func TestPageShowsWholeLogLines(t *testing.T) {
	s := newPageSite(t, 1)
	// The driver json-file would itself replace a character that lies in two parts of a line.
	s.must("service", "create", "--name", "web", "--log-driver", "local", s.image, "chatter")

	s.open(s.page.URL + "logs?service=web&text=NEEDLE")
	s.sees("#lines", "€needle")
	s.open(s.page.URL + "logs?service=web")
	s.sees("#lines", "begin€")
	s.until(`[...lines.querySelectorAll("p > :last-child")].every(line => /^(line \d+|begin€+…)$/.test(line.innerText))`)
	file := s.page.Get("logs?service=web&download=1").HTML
	long := "begin€+needle"
	if defaultEngine() == oldestEngine { // its driver loses the newline of a long line, as docker logs shows too
		long += `(line \d+)?`
	}
	for line := range strings.Lines(file) {
		if !regexp.MustCompile(` (line \d+|` + long + `)\n`).MatchString(line) {
			t.Fatalf("the download has the line %.100q", line)
		}
	}
	if !strings.Contains(file, strings.Repeat("€", 13_000)) {
		t.Error("the download lacks the long line")
	}

	// The oldest line would be gone at the next refresh.
	s.until(`(window.row = lines.querySelector("p"), getSelection().selectAllChildren(row), window.selected = getSelection().toString())`)
	s.sees("#lines.held + #held", "New lines wait")
	s.awaitRefresh()
	s.until(`row.isConnected && getSelection().toString() == selected`)
	s.until(`(getSelection().empty(), !row.isConnected)`)

	s.until(`(lines.scrollTop = -300, lines.classList.contains("held") && (window.before = lines.innerText))`)
	s.awaitRefresh()
	s.until(`lines.innerText == before && lines.scrollTop == -300`)

	s.open(s.page.URL + "logs?service=web&lines=1000")
	s.sees("main", "refreshed every 10s")
	s.until(`window.before = lines.innerText`)
	s.until(`lines.innerText != before`)
}

// awaitRefresh waits until the page has been read again.
func (b *browser) awaitRefresh() {
	b.t.Helper()
	b.until(`window.readAt = main.dataset.at`)
	b.until(`main.dataset.at != readAt`)
}

func TestPageFitsLongNamesOnAPhone(t *testing.T) {
	s := newPageSite(t, 1)
	names := []string{"monitoring_prometheus", "monitoring_" + strings.Repeat("m", 28)}
	for _, name := range names {
		s.must("service", "create", "--detach", "--name", name, "--restart-condition", "none", s.image, "exit")
	}

	s.do(chromedp.EmulateViewport(390, 800))
	const statesAreInView = `[...document.querySelectorAll("td .state")].every(s => s.getBoundingClientRect().right <= 390 - 16)`
	for _, name := range names {
		s.open(s.page.URL + "service?name=" + name)
		s.sees("#tasks td.error", "3")
		s.until(`document.querySelector("#tasks td.error").offsetWidth > 250 && ` + statesAreInView)
	}
	s.open(s.page.URL + "services")
	s.sees("main table", names...)
	s.until(statesAreInView)
}

func TestPageRecoversFromAStoppedManager(t *testing.T) {
	s := newPageSite(t, 1)
	if err := s.processes[0].Signal(syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	s.open(s.page.URL + "nodes")
	s.sees("#error")
	s.until(`document.title.startsWith("Error") && !main.innerText.includes("copy of the state")`)

	s.processes[0] = s.machines[0].Start(s.flags[0]...)
	s.until(`document.title.startsWith("Nodes") && document.querySelector("nav [aria-current]")?.innerText == "Nodes"`)
}
