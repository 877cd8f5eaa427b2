package diagnosis

import (
	"cmp"
	"context"
	"iter"
	"regexp"
	"slices"
	"strings"
	"time"

	"holdfast/api"
	"holdfast/internal/cli"
	"holdfast/internal/model/kinds"
)

const (
	shownLines = 10
	maxLine    = 160 // characters

	// LogTimeout keeps a node that does not answer from delaying an explanation.
	LogTimeout = 3 * time.Second
)

// LogReader is the part of a client that reads logs.
type LogReader interface {
	ReadLogs(ctx context.Context, q *api.SubscribeLogsRequest) iter.Seq2[*api.SubscribeLogsMessage, error]
}

// Finding is a sentence about a task, and the output of its container that the sentence introduces.
type Finding struct {
	Text   string
	Output []string
}

// Lines returns a finding for a terminal. A bar marks the container's lines, so that they cannot pass for those of ctl.
func (f Finding) Lines() []string {
	if f.Text == "" {
		return nil
	}

	lines := []string{f.Text}
	for _, line := range f.Output {
		lines = append(lines, cli.Quote+line)
	}
	return lines
}

// LastError returns the last line of the output that looks like an error, or else the last one that is not blank. A stack trace or a
// farewell often follows the error.
func (f Finding) LastError() (last string) {
	looksLikeError := regexp.MustCompile(`(?i)error|exception|fatal|panic|emerg|fail|cannot|denied|refused`)
	for _, line := range slices.Backward(f.Output) {
		isFrame := strings.HasPrefix(line, " ")
		if !isFrame && looksLikeError.MatchString(line) {
			return line
		}
		last = cmp.Or(last, strings.TrimSpace(line))
	}
	return last
}

// LogEnd returns the end of a task's log, or the zero Finding if there are no lines. With an error, it returns what has arrived.
func LogEnd(ctx context.Context, c LogReader, t *api.Task) (f Finding, _ error) {
	ctx, cancel := context.WithTimeout(ctx, LogTimeout)
	defer cancel()

	request := &api.SubscribeLogsRequest{
		Selector: &api.LogSelector{TaskIDs: []string{t.ID}}, Options: &api.LogSubscriptionOptions{Tail: -shownLines - 1},
	}
	for reply, err := range c.ReadLogs(ctx, request) {
		if err != nil {
			return f, err
		}
		for _, m := range reply.Messages {
			f.Text = "the log of task " + shortName(t) + " ends with:"
			f.Output = appendOutput(f.Output, string(m.Data), maxLine)
		}
	}
	return f, nil
}

// appendOutput adds the lines of a text without their colours, cut to a width, and returns only the last lines.
func appendOutput(lines []string, text string, width int) []string {
	text = regexp.MustCompile("\x1b\\[[0-9;]*m").ReplaceAllString(text, "")
	for line := range strings.Lines(strings.ReplaceAll(text, "\t", "    ")) {
		lines = append(lines, cli.Cut(strings.TrimRight(line, "\r\n"), width))
	}
	return lines[max(0, len(lines)-shownLines):]
}

// shortName returns the name of a task with the beginning of its ID, as the lines of "ctl service logs" have it.
func shortName(t *api.Task) string {
	name, endsWithID := strings.CutSuffix(kinds.TaskName(t), t.ID)
	if !endsWithID {
		return name
	}
	return name + t.ID[:min(len(t.ID), cli.ShortID)]
}
