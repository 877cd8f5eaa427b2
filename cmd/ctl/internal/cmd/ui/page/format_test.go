package page

import (
	"html/template"
	"strings"
	"testing"
	"time"
)

func TestTimesInExplanations(t *testing.T) {
	const at = "2030-01-01T12:00:00Z"
	noon := time.Date(2030, 1, 1, 12, 0, 0, 0, time.UTC)
	element := func(text string) string { return `<time datetime="` + at + `" title="` + at + `">` + text + `</time>` }
	for _, c := range []struct {
		line  string
		since time.Duration
		want  string
	}{
		{"the last run failed at " + at + ": <b>", 5 * time.Minute, "the last run failed " + element("5m ago") + ": &lt;b&gt;"},
		{"the next run is due at " + at, -3 * time.Hour, "the next run is due " + element("in 3h")},
		{"It starts again at " + at + ".", -5 * time.Second, "It starts again " + element("in 5s") + "."},
		{"the certificate expired at " + at, time.Hour, "the certificate expired at " + at},
		{"the next run is due at 2030-Z", 0, "the next run is due at 2030-Z"},
	} {
		templates, err := template.New("").Funcs(functions(func() time.Time { return noon.Add(c.since) })).ParseFS(files, "templates/*.html")
		if err != nil {
			t.Fatal(err)
		}
		var got strings.Builder
		if err := templates.ExecuteTemplate(&got, "why", []string{c.line}); err != nil || !strings.Contains(got.String(), ">"+c.want+"</li>") {
			t.Errorf("%q: got %q, %v; want %q", c.line, got.String(), err, c.want)
		}
	}
}

func TestExcerpt(t *testing.T) {
	for text, want := range map[string]string{"": "", "äöü": "äöü", "äöüß": "äöü…"} {
		if got := excerpt(text, 3); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}
