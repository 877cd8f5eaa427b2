package page

import (
	"html/template"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/cmd/ctl/internal/objects/past"
	"holdfast/internal/cli"
	"holdfast/internal/cli/display"
)

// level says how something stands. Each has a sign and a colour in the style sheet.
type level string

const (
	bad  level = "bad"
	warn level = "warn"
	busy level = "busy"
	good level = "good"
	idle level = "idle" // also what has failed in the past
)

// state is a level with a word for it.
type state struct {
	Level level
	Word  string
}

// IsProblem reports whether somebody should look at it.
func (s state) IsProblem() bool { return s.Level == bad || s.Level == warn }

// link is a link, or a button that leads to the confirmation of an action.
type link struct{ Text, URL string }

// address returns the address of a view, with pairs of a parameter's name and its value. Empty values are left out.
func address(view string, pairs ...string) string {
	query := url.Values{}
	for i := 0; i < len(pairs); i += 2 {
		if pairs[i+1] != "" {
			query.Set(pairs[i], pairs[i+1])
		}
	}
	if len(query) == 0 {
		return view
	}
	return view + "?" + query.Encode()
}

func decimal(n uint64) string { return strconv.FormatUint(n, 10) }

// functions returns what the templates can call.
func functions(clock func() time.Time) template.FuncMap {
	return template.FuncMap{
		"timed":   func(line string) sentence { return timed(line, clock()) },
		"when":    func(t *types.Timestamp) string { return relative(t, clock()) },
		"exactly": display.Time,
		"prose":   prose,
		"text":    cli.Clean, // shows control characters, also those that would turn the text around
		"changed": past.ReleaseChanges,
		"count":   count,
		"short":   shortID,
	}
}

// prose is for the texts of managers and engines, which can quote how a container has ended. What containers print stays as it is.
func prose(text string) string { return cli.Clean(display.PlainExits(text)) }

// sentence is a line of an explanation with a relative time in it. Without a time, only Before is set.
type sentence struct{ Before, Relative, Exact, After string }

// timed makes the time relative in the phrases with which ctl explains a service. Other lines may be the words of a container.
func timed(line string, now time.Time) sentence {
	for _, m := range cli.TimesIn(line) {
		s := sentence{Before: line[:m.Start], Exact: m.Exact, After: line[m.End:]}
		isAhead := s.Before == "the next run is due " || strings.HasSuffix(s.Before, " starts again ")
		isPast := slices.Contains([]string{"the last run completed ", "the last run failed ", "the service was stopped "}, s.Before)
		switch {
		case m.Preposition != "at":
		case isAhead: // a restart is often only seconds away, which relative would take for a difference between clocks
			s.Relative = "in " + display.Age(timestamp(now), m.At)
			return s
		case isPast:
			s.Relative = relative(timestamp(m.At), now)
			return s
		}
	}
	return sentence{Before: line}
}

// shortID returns the beginning of an ID, as the tables of ctl show it. Commands accept it.
func shortID(id string) string { return id[:min(len(id), cli.ShortID)] }

// excerpt returns the first n characters of a text, with an ellipsis if there are more.
func excerpt(text string, n int) string {
	for i := range text {
		n--
		if n < 0 {
			return text[:i] + "…"
		}
	}
	return text
}

// imageOf returns the image of a spec, without most of its digest.
func imageOf(spec *api.TaskSpec) string {
	const id, digits = "sha256:", 12
	image := spec.GetContainer().GetImage()
	if strings.HasPrefix(image, id) {
		return image[:min(len(image), len(id)+digits)]
	}
	return display.ShortImage(image)
}

// count returns "1 task" or "2 tasks".
func count(n int, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return strconv.Itoa(n) + " " + noun
}

// relative returns a time as "5m ago" or "in 89d".
func relative(t *types.Timestamp, now time.Time) string {
	const skew = time.Minute // the managers' clocks may be ahead
	const year = 365 * 24 * time.Hour
	switch at := timeOf(t); {
	case at.Sub(now) > 2*year:
		return "in " + count(int(at.Sub(now)/year), "year")
	case at.Sub(now) > skew:
		return "in " + display.Age(timestamp(now), at)
	}
	return display.Age(t, now) + " ago"
}

func timeOf(t *types.Timestamp) time.Time { return time.Unix(t.GetSeconds(), int64(t.GetNanos())) }

func timestamp(t time.Time) *types.Timestamp { return &types.Timestamp{Seconds: t.Unix()} }
