package typed

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"
)

// play applies events such as "spec a" to a schedule. It returns the results of the events "start", with "-" for no name.
func play(t *testing.T, s *schedule, events string) string {
	t.Helper()
	triggers := map[string]trigger{"initial": initialTrigger, "source": sourceTrigger, "spec": specTrigger}
	results := map[string]error{"ok": nil, "fail": errors.New("failure"), "again": Again(time.Hour)}
	results["permanent"] = fmt.Errorf("wrapped: %w", Permanent(results["fail"]))
	results["both"] = errors.Join(results["permanent"], results["fail"])
	now := time.Unix(1, 0)

	var started []string
	for event := range strings.SplitSeq(events, ", ") {
		verb, arg, _ := strings.Cut(event, " ")
		result, isResult := results[verb]
		switch {
		case triggers[verb] != noTrigger:
			s.add(arg, triggers[verb])
		case isResult:
			s.finish(arg, result, now)
		case verb == "start":
			name, ok := s.start(now)
			if !ok {
				name = "-"
			}
			started = append(started, name)
		default:
			d, err := time.ParseDuration(verb)
			if err != nil {
				t.Fatal(err)
			}
			now = now.Add(d)
			s.advance(now)
		}
	}
	return strings.Join(started, " ")
}

func TestSchedule(t *testing.T) {
	one, many := policy{workers: 1, timeout: time.Minute}, policy{workers: 9}
	inOrder := policy{workers: 9, inOrder: true}
	const mixed = "initial a, initial b, initial c, spec x, source y, start, start, start, start, start"

	for name, c := range map[string]struct {
		policy       policy
		events, want string
	}{
		"triggers are merged":              {many, "spec a, source A, initial a, start, start", "a -"},
		"a trigger waits for the call":     {many, "spec a, start, source A, start, ok a, start", "a - A"},
		"workers limit the calls":          {one, "spec a, spec b, start, start, ok a, start", "a - b"},
		"changes alternate with the rest":  {many, mixed, "x a y b c"},
		"a change leaves the initial lane": {many, "initial a, initial b, spec b, start, start, start", "b a -"},
		"retries have their own lane": {
			many, "spec a, spec b, start, start, fail a, 1ms, fail b, 1s, spec x, start, start, start", "a b a x b",
		},
		"the backoff doubles":                {one, "spec a, start, fail a, 50ms, start, fail a, 99ms, start, 1ms, start", "a a - a"},
		"a source leaves the least backoff":  {one, "spec a, start, fail a, 1s, start, source a, fail a, start, 50ms, start", "a a - a"},
		"a resync leaves a backoff":          {one, "spec a, start, fail a, initial a, start", "a -"},
		"Permanent waits for a trigger":      {one, "spec a, start, permanent a, 9h, start, source a, start", "a - a"},
		"Permanent beside a failure":         {one, "spec a, start, both a, 50ms, start", "a a"},
		"a generation cuts a backoff":        {one, "spec a, start, fail a, spec a, start", "a a"},
		"a generation during a failing call": {one, "spec a, start, spec a, source a, fail a, start", "a a"},
		"a source cuts the delay of Again":   {one, "spec a, start, again a, start, source a, start, ok a, 2h, start", "a - a -"},
		"Again ends after its delay":         {one, "spec a, start, again a, 59m, start, 1m, start", "a - a"},
		"a timeout frees only the worker":    {one, "spec a, spec b, start, spec a, 1m, start, ok b, start, ok a, start", "a b - a"},
		"a late result frees no worker":      {one, "spec a, spec b, spec c, start, 1m, start, ok a, start", "a b -"},
		"no timeout":                         {policy{workers: 1, timeout: -1}, "spec a, spec b, start, 1000h, start", "a -"},
		"in order, there is one lane":        {inOrder, mixed, "a b c x y"},
		"in order, a source cuts a backoff":  {inOrder, "spec a, start, fail a, source a, start", "a a"},
	} {
		t.Run(name, func(t *testing.T) {
			if got := play(t, newSchedule(c.policy), c.events); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func TestScheduleBoundsTheBackoffAndForgetsSuccess(t *testing.T) {
	s := newSchedule(policy{workers: 1, timeout: time.Second})
	const failures = 100
	got := play(t, s, "spec a, "+strings.Repeat("start, fail a, 1m, ", failures)+"start, fail a, 59s, start, 1s, start, ok a")
	if want := strings.Repeat("a ", failures) + "a - a"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if left := fmt.Sprint(len(s.slots), len(s.alarms), len(s.calls), s.busy, s.failing); left != "0 0 0 0 0" {
		t.Errorf("the slots, alarms, calls, busy workers and failing names are %s", left)
	}
}
