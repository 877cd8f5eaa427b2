package logtail_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/internal/wire/logtail"
)

// line returns a line that a task has printed some time after midnight.
func line(task string, after time.Duration) api.LogMessage {
	d := types.DurationProto(after)
	return api.LogMessage{Context: api.LogContext{TaskID: task}, Timestamp: &types.Timestamp{Seconds: d.Seconds, Nanos: d.Nanos}}
}

func show(lines []api.LogMessage) (all []string) {
	for _, m := range lines {
		all = append(all, fmt.Sprintf("%s %ds", m.Context.TaskID, m.Timestamp.Seconds))
	}
	return all
}

func TestPosition(t *testing.T) {
	const s = time.Second
	var p logtail.Position
	asked := &api.LogSubscriptionOptions{Tail: -2, Follow: true}
	if o := p.Options(asked); !o.Equal(asked) || p.Begun() {
		t.Errorf("at first, the options are %v", o)
	}
	// Two parts of a long line have the same time.
	if got := show(p.New([]api.LogMessage{line("a", 100*s), line("b", 98*s), line("a", 100*s)})); len(got) != 3 || !p.Begun() {
		t.Errorf("new are %v", got)
	}
	if o := p.Options(asked); o.Tail != 0 || o.Since.GetSeconds() != 90 || !o.Follow || asked.Tail != -2 {
		t.Errorf("then, the options are %v", o)
	}
	got := show(p.New([]api.LogMessage{
		line("a", 95*s), line("b", 98*s), line("b", 99*s), line("a", 100*s), line("a", 100*s),
		line("c", 91*s), line("a", 101*s), line("a", 101*s),
	}))
	if want := []string{"b 99s", "c 91s", "a 101s", "a 101s"}; !slices.Equal(got, want) {
		t.Errorf("new are %v, want %v", got, want)
	}
	late := &api.LogSubscriptionOptions{Since: &types.Timestamp{Seconds: 200}, Tail: -2}
	if o := p.Options(late); !o.Equal(late) {
		t.Errorf("a later start becomes %v", o)
	}
}

// Without a line, the next subscription begins where the first one did.
func TestQuiet(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p logtail.Position
		o := &api.LogSubscriptionOptions{Tail: -1, Follow: true}
		p.Options(o)
		began := time.Now()
		for range 2 {
			time.Sleep(time.Minute)
			if again := p.Options(o); again.Tail != 0 || again.Since.GetSeconds() != began.Unix() {
				t.Errorf("got %v", again)
			}
		}
	})
}

// parse returns the log that a text describes. "o5" is a line on the standard output in second 5, "e5" is one on the standard error,
// "o5+" is a part that the next one continues, and "o5." lacks its newline.
func parse(text string) (log []api.LogMessage) {
	for i, word := range strings.Fields(text) {
		second, _ := time.ParseDuration(strings.Trim(word, "oe+.") + "s")
		m := line("task", time.Hour+second)
		m.Stream = map[byte]api.LogStream{'o': api.LogStreamStdout, 'e': api.LogStreamStderr}[word[0]]
		m.Data = fmt.Appendf(nil, "%d\n", i)
		switch word[len(word)-1] {
		case '+':
			m.Data = fmt.Appendf(nil, "%016384d", i)
		case '.':
			m.Data = fmt.Append(nil, i)
		}
		log = append(log, m)
	}
	return log
}

// serve returns what an engine sends. Before version 24, it compares the time of every message, and later only until one has passed.
func serve(log []api.LogMessage, o *api.LogSubscriptionOptions, filtersAll bool) (sent []api.LogMessage) {
	if o.Tail < 0 {
		log = log[len(log)+int(o.Tail)+1:]
	}
	for _, m := range log {
		if hasPassed := len(sent) > 0 && !filtersAll; hasPassed || m.Timestamp.Compare(o.Since) >= 0 {
			sent = append(sent, m)
		}
	}
	return sent
}

func isSame(a, b api.LogMessage) bool { return string(a.Data) == string(b.Data) }

// Wherever two connections are lost, the reader gets each message once.
func TestEveryInterruption(t *testing.T) {
	for name, text := range map[string]string{
		"a long line":                         "o1 o2+ o2+ o2+ o2 o3",
		"lines with one time":                 "o1 o1 e1 o1 o2 o2",
		"streams out of order":                "o2 e1 o4 e3 e5",
		"a slow line among errors":            "o1+ e20 o1+ e40 o1+ e60 o1 e80 o81",
		"slow lines on both streams":          "o1+ e20+ o1+ e20+ o1 o50 e20 o70",
		"no final newline":                    "e1. o2+ o2+ o2.",
		"a clock that is set back a moment":   "o100 o101 o98 o99 o102",
		"a clock that is set back in a pause": "e1 o100 o105 o96+ o96 e97 o120",
	} {
		log := parse(text)
		for _, filtersAll := range []bool{false, true} {
			for cuts := range (len(log) + 1) * (len(log) + 1) {
				var p logtail.Position
				var got []api.LogMessage
				limits := []int{cuts / (len(log) + 1), cuts % (len(log) + 1), len(log)}
				for _, limit := range limits {
					sent := serve(log, p.Options(&api.LogSubscriptionOptions{}), filtersAll)
					got = append(got, p.New(sent[:min(limit, len(sent))])...)
				}
				if !slices.EqualFunc(got, log, isSame) {
					t.Fatalf("%s, cut after %v messages: got %v", name, limits, show(got))
				}
			}
		}
	}
}

// What a tail has left out does not appear after an interruption.
func TestTailStaysCut(t *testing.T) {
	for text, lines := range map[string]int64{"o1+ o1+ o1": 1, "o1 o2 o3+": 1, "o1+ e2 o1+": 3} {
		var p logtail.Position
		log, o := parse(text), &api.LogSubscriptionOptions{Tail: -lines - 1}
		p.New(serve(log, p.Options(o), false))
		if again := p.New(serve(log, p.Options(o), false)); len(again) > 0 {
			t.Errorf("%s: got %v", text, show(again))
		}
	}
}
