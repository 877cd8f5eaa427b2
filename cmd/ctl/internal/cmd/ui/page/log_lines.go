package page

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/internal/cli"
)

// logLine is a whole line of a container's output.
type logLine struct {
	ID         string // stays the same between two refreshes
	At         *types.Timestamp
	Task, Text string
	Stderr     bool
}

// Excerpt returns as much of the line as the view shows. That includes the first match of a search.
func (l logLine) Excerpt(search string) string {
	if utf8.RuneCountInString(l.Text) <= logLineLength {
		return l.Text
	}

	// A letter may have another number of bytes in lowercase, but it stays one character.
	before, _, _ := strings.Cut(strings.ToLower(l.Text), strings.ToLower(search))
	at := utf8.RuneCountInString(before)
	if at+utf8.RuneCountInString(search) < logLineLength {
		return cli.Cut(l.Text, logLineLength)
	}
	return "…" + cli.Cut(string([]rune(l.Text)[max(0, at-logLineLength/2):]), logLineLength)
}

// lineJoiner makes lines of the messages of some tasks. Engines send a long line in parts, and only the last one has its end.
type lineJoiner map[string]*taskOutput // by the ID of the task

type taskOutput struct {
	name  string
	parts int
	lines []*api.LogMessage
	open  map[api.LogStream]*api.LogMessage // the lines that have not ended yet
}

func newLineJoiner(tasks []*api.Task) lineJoiner {
	j := lineJoiner{}
	for _, t := range tasks {
		j[t.ID] = &taskOutput{name: taskName(t) + "." + shortID(t.ID), open: map[api.LogStream]*api.LogMessage{}}
	}
	return j
}

func (j lineJoiner) add(part *api.LogMessage) {
	out := j[part.Context.TaskID]
	if out == nil {
		return
	}
	out.parts++

	line := out.open[part.Stream]
	if line == nil {
		line = &api.LogMessage{Timestamp: part.Timestamp, Stream: part.Stream}
		out.lines = append(out.lines, line)
	}
	line.Data = append(line.Data, part.Data...)

	out.open[part.Stream] = line
	if n := len(part.Data); n > 0 && part.Data[n-1] == '\n' {
		delete(out.open, part.Stream)
	}
}

// lines returns the lines of all tasks, the oldest first. If a task has sent as many parts as were asked for, it may have begun in the
// middle of a line, which is left out.
func (j lineJoiner) lines(asked int) (all []logLine) {
	colours := regexp.MustCompile("\x1b\\[[0-9;]*m")
	for id, out := range j {
		lines := out.lines
		if out.parts >= asked && len(lines) > 1 {
			lines = lines[1:]
		}

		for _, m := range lines {
			text := colours.ReplaceAllString(strings.TrimRight(string(m.Data), "\r\n"), "")
			all = append(all, logLine{
				ID: fmt.Sprintf("l-%s-%d-%d", id, m.Stream, timeOf(m.Timestamp).UnixNano()), At: m.Timestamp, Task: out.name,
				Text: strings.ReplaceAll(text, "\t", "    "), Stderr: m.Stream == api.LogStreamStderr,
			})
		}
	}

	slices.SortStableFunc(all, func(a, b logLine) int {
		return cmp.Or(timeOf(a.At).Compare(timeOf(b.At)), strings.Compare(a.Task, b.Task))
	})
	return all
}
