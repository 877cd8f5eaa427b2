package page

import (
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
)

func TestPartsBecomeLines(t *testing.T) {
	// A part is the task, "!" for standard error or " ", and the data.
	for name, c := range map[string]struct {
		parts, want []string
		asked       int
	}{
		"a long line":                     {[]string{"a on", "a e\n", "a two\n"}, []string{"one", "two"}, 10},
		"a character in two parts":        {[]string{"a \xc3", "a \xa4\n"}, []string{"ä"}, 10},
		"a color in two parts":            {[]string{"a \x1b[3", "a 1mred\r\n"}, []string{"red"}, 10},
		"another task in between":         {[]string{"a on", "b two\n", "a e\n"}, []string{"one", "two"}, 10},
		"the other stream in between":     {[]string{"a on", "a!two\n", "a e\n"}, []string{"one", "two"}, 10},
		"a last line without an end":      {[]string{"a one\n", "a tw"}, []string{"one", "tw"}, 10},
		"a tail that begins in a line":    {[]string{"a e\n", "a two\n", "b three\n"}, []string{"two", "three"}, 2},
		"a tail that has only one line":   {[]string{"a o", "a ne\n"}, []string{"one"}, 2},
		"a task that was not asked about": {[]string{"c one\n"}, nil, 10},
	} {
		j := newLineJoiner([]*api.Task{{ID: "a"}, {ID: "b"}})
		for i, part := range c.parts {
			m := &api.LogMessage{Context: api.LogContext{TaskID: part[:1]}, Timestamp: &types.Timestamp{Seconds: int64(i)}, Data: []byte(part[2:])}
			if part[1] == '!' {
				m.Stream = api.LogStreamStderr
			}
			j.add(m)
		}

		var got []string
		for _, line := range j.lines(c.asked) {
			got = append(got, line.Text)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestExcerptHasTheMatch(t *testing.T) {
	for _, at := range []int{0, logLineLength - 7, logLineLength - 6, logLineLength, 39_000} {
		line := logLine{Text: strings.Repeat("İ", at) + "Needle" + strings.Repeat("€", 5000)}
		got := line.Excerpt("neeDLE")
		if !strings.Contains(got, "Needle") || !utf8.ValidString(got) || utf8.RuneCountInString(got) > logLineLength+1 {
			t.Errorf("with the match at %d, the excerpt has %d bytes", at, len(got))
		}
	}
}
