package testcluster

import (
	"context"
	"fmt"
	"html"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"
)

// Page is a running "ctl ui", used without a browser.
type Page struct {
	*Process
	URL string // of the overview
	t   testing.TB
}

// View is an answer of a Page.
type View struct {
	Status int
	HTML   string
	Header http.Header
}

// OpenPage starts "ctl ui" with the flags that choose the cluster.
func OpenPage(t testing.TB, flags ...string) *Page {
	t.Helper()
	return awaitPage(t, StartProgram(t, program(t, "ctl"), "ctl ui", append(flags, "ui", "--no-browser")...))
}

// OpenPageWith is OpenPage for the arguments of env(1): variables, the path of ctl, and its flags.
func OpenPageWith(t testing.TB, command ...string) *Page {
	t.Helper()
	return awaitPage(t, StartProgram(t, "/usr/bin/env", "ctl ui", append(command, "ui", "--no-browser")...))
}

func awaitPage(t testing.TB, process *Process) *Page {
	t.Helper()
	p := &Page{t: t, Process: process}
	Wait(t, "the address of the page", func(context.Context) error {
		var ended bool
		p.URL, _, ended = strings.Cut(p.Stdout(), "\n")
		if !ended {
			return fmt.Errorf("ctl ui says %q", p.Stderr())
		}
		return nil
	})
	return p
}

// Get returns the view with a relative address.
func (p *Page) Get(path string) View {
	p.t.Helper()
	return p.send(http.MethodGet, path, nil)
}

// Post sends a form as the page does, and follows the answer.
func (p *Page) Post(path string, form url.Values) View {
	p.t.Helper()
	return p.send(http.MethodPost, path, form)
}

func (p *Page) send(method, path string, form url.Values) View {
	p.t.Helper()
	request, err := http.NewRequestWithContext(Context(p.t, Timeout), method, p.URL+path, strings.NewReader(form.Encode()))
	if err != nil {
		p.t.Fatal(err)
	}
	request.Header.Set("Origin", "http://"+request.Host)
	request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	r, err := http.DefaultClient.Do(request)
	if err != nil {
		p.t.Fatal(err)
	}
	defer r.Body.Close()
	body, err := io.ReadAll(r.Body)
	if err != nil {
		p.t.Fatal(err)
	}
	return View{r.StatusCode, string(body), r.Header}
}

// Await waits until a view has all the texts.
func (p *Page) Await(path string, texts ...string) (v View) {
	p.t.Helper()
	Wait(p.t, fmt.Sprintf("%q in the view %q", texts, path), func(context.Context) error {
		v = p.Get(path)
		for _, text := range texts {
			if !strings.Contains(v.Text(), text) {
				return fmt.Errorf("it says: %s", v.Text())
			}
		}
		return nil
	})
	return v
}

// Follow returns the view that the first link with a text leads to.
func (p *Page) Follow(from View, text string) View {
	p.t.Helper()
	return p.Get(p.find(from, `href="([^"]*)">`+regexp.QuoteMeta(text)+`</a>`))
}

// Confirm confirms the action that a view shows, and ticks the boxes of the questions with some names.
func (p *Page) Confirm(shown View, reason string, yes ...string) View {
	p.t.Helper()
	form := url.Values{"seen": {p.find(shown, `name="seen" value="([^"]*)"`)}, "reason": {reason}, "yes": yes}
	return p.Post(p.FormAddress(shown), form)
}

// FormAddress returns the relative address of the action that a view shows, which has its request ID.
func (p *Page) FormAddress(shown View) string {
	p.t.Helper()
	return p.find(shown, `method="post" action="([^"]*)"`)
}

func (p *Page) find(v View, pattern string) string {
	p.t.Helper()
	found := regexp.MustCompile(pattern).FindStringSubmatch(v.HTML)
	if found == nil {
		p.t.Fatalf("%s is not in the view that says: %s", pattern, v.Text())
	}
	return html.UnescapeString(found[1])
}

// Text returns the words of a view, with one space between them.
func (v View) Text() string {
	return strings.Join(strings.Fields(html.UnescapeString(regexp.MustCompile(`<[^>]*>`).ReplaceAllString(v.HTML, " "))), " ")
}
