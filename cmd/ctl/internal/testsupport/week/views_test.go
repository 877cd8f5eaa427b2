package week

import (
	"io"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// checkViews compares what the product says about a service with the engines, and with itself. No time passes meanwhile.
func (w *world) checkViews(name string) {
	running, steady := 0, true
	w.Locked(func() {
		running = len(w.running(name))
		for _, c := range w.containers { // a report may be on its way
			steady = steady && time.Since(c.Started) > 2*time.Second && time.Since(c.Ended) > 2*time.Second
		}
	})
	if !steady {
		return
	}
	var scraped strings.Builder
	if err := w.Manager.WriteMetrics(&scraped); err != nil {
		w.t.Fatal(err)
	}
	why, labels := w.ctl("service why "+name, "").output, `\{[^}]*service="`+name+`"`
	steps := regexp.MustCompile(`(?m)^\d+ +\d+ +\S+ +\S+ +(paused|resumed|promoted|stopped|started|rebalanced)\b.*\n`) // they are no versions
	history := strings.TrimSpace(steps.ReplaceAllString(w.ctl("service history "+name, "").output, ""))
	row := find(w.page("services"), `(?s)(<tr[^\n]*(?:[^<]|<[^t]|<t[^r])*?>`+name+`</a>.*?</tr>)`)
	counts := map[string]string{
		"ls":      find(w.ctl("service ls", "").output, `(?m)\b`+name+` .* (\d+)/\d+`),
		"why":     find(why, `(\d+) of \d+ tasks are running`),
		"the UI":  find(row, `(\d+)/\d+\s*<`),
		"metrics": find(scraped.String(), `holdfast_service_tasks_running`+labels+`[^}]*\} (\d+)`),
	}
	state := find(why, `^\S+: (.*)`)
	scrapedState := find(scraped.String(), `holdfast_service_state`+labels+`[^}]*state="([^"]*)"`)
	// People get one state for a whole crash loop. Scripts and the metrics get that of the moment.
	steadyState := find(w.ctl("service why -o json "+name, "").output, `"state": "([^"]*)"`)
	shownState := find(row, `class="state \w+">([^<]*)`)
	current := history[strings.LastIndex(history, "\n"):]

	w.Lock()
	defer w.Unlock()
	for view, count := range counts {
		if count != strconv.Itoa(running) {
			w.fail("%d containers of %s run, and %s says %q", running, name, view, count)
		}
	}
	if scrapedState != state {
		w.fail("why says that %s is %q, and the metrics say %q", name, state, scrapedState)
	}
	isSteadied := steadyState == "keeps exiting" && (state == "down" || state == "degraded")
	if shownState != steadyState || (steadyState != state && !isSteadied) {
		w.fail("why says that %s is %q, its JSON says %q, and the UI says %q", name, state, steadyState, shownState)
	}
	saysFailed, saysStable := regexp.MustCompile(`\bfailed:`).MatchString(current), regexp.MustCompile(`\bstable\b`).MatchString(current)
	if strings.HasSuffix(state, "failed") && !saysFailed || (state == "canary" || state == "updating") && saysStable {
		w.fail("why says that %s is %q, and history says %q", name, state, current)
	}
}

// find returns the first group of a pattern, or "".
func find(text, pattern string) string {
	if groups := regexp.MustCompile(pattern).FindStringSubmatch(text); groups != nil {
		return groups[1]
	}
	return ""
}

// page returns a view of the web UI.
func (w *world) page(view string) string {
	var body []byte
	err := w.Browse(func(browser *http.Client, base string) error {
		reply, err := browser.Get(base + view)
		if err != nil {
			return err
		}
		defer reply.Body.Close()

		body, err = io.ReadAll(reply.Body)
		return err
	})
	if err != nil {
		w.t.Fatal(err)
	}
	return string(body)
}
