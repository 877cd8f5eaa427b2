package oneoff

import (
	"cmp"
	"context"
	"errors"
	"io"
	"iter"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/errkind"
	"holdfast/internal/cli"
	"holdfast/internal/wire/supervised"
)

const out, errs = api.LogStreamStdout, api.LogStreamStderr

var part = strings.Repeat("p", 16<<10)

func message(to api.LogStream, second int64, text string) api.LogMessage {
	return api.LogMessage{Stream: to, Timestamp: &types.Timestamp{Seconds: second}, Data: []byte(text)}
}

// fakeLog is the log of an ended task. Its first reads break off.
type fakeLog struct {
	messages []api.LogMessage
	limits   []int // for each of the first reads, how many of the messages it reaches
	err      error // with which those reads end
}

func (l *fakeLog) read(_ context.Context, r *api.SubscribeLogsRequest) iter.Seq2[*api.SubscribeLogsMessage, error] {
	messages, err := l.messages, error(nil)
	if r.Options.Tail != 0 {
		messages = messages[max(0, len(messages)-1):]
	} else if len(l.limits) > 0 {
		messages, err = messages[:l.limits[0]], l.err
		l.limits = l.limits[1:]
	}

	reply := &api.SubscribeLogsMessage{}
	for _, m := range messages {
		if m.Timestamp.Seconds >= r.Options.Since.GetSeconds() {
			reply.Messages = append(reply.Messages, m)
		}
	}
	return func(yield func(*api.SubscribeLogsMessage, error) bool) {
		if yield(reply, nil) && err != nil {
			yield(nil, err)
		}
	}
}

func (l *fakeLog) printTo(ctx context.Context, stdout, stderr io.Writer) (*output, error) {
	o := newOutput(&command.Env{Streams: cli.Streams{Out: stdout, Err: io.Discard}}, l.read, "job")
	o.stderr.to = stderr
	o.follow(ctx, func(error) {})
	return o, o.finish(ctx)
}

// However much of the log has arrived when the task ends, and wherever the next read breaks off, each message is printed once.
func TestOutputIsComplete(t *testing.T) {
	log := []api.LogMessage{
		message(errs, 1, "x\n"), message(out, 100, "a\n"), message(out, 102, part), message(errs, 101, "y\n"), message(errs, 200, "z"),
		message(out, 102, part), message(out, 102, "c\n"), message(out, 203, "d"),
	}

	synctest.Test(t, func(t *testing.T) {
		for _, cause := range []error{nil, errkind.New(errkind.Refused, "the connection was lost")} {
			for cuts := range (len(log) + 1) * (len(log) + 1) {
				limits := []int{cuts / (len(log) + 1), cuts % (len(log) + 1)}
				var stdout, stderr strings.Builder
				_, err := (&fakeLog{log, limits, cause}).printTo(t.Context(), &stdout, &stderr)
				if err != nil || stdout.String() != "a\n"+part+part+"c\nd" || stderr.String() != "x\ny\nz" {
					t.Errorf("cut after %v messages by %v: got %d bytes, %q and %v", limits, cause, stdout.Len(), &stderr, err)
				}
			}
		}
	})
}

// failsOnce is a writer whose first write fails.
type failsOnce struct{ hasFailed bool }

func (w *failsOnce) Write(data []byte) (int, error) {
	if w.hasFailed {
		return len(data), nil
	}
	w.hasFailed = true
	return 0, errors.New("no space left")
}

func TestGapIsAnError(t *testing.T) {
	log := []api.LogMessage{message(out, 1, "a\n"), message(out, 2, "b\n")}
	synctest.Test(t, func(t *testing.T) {
		if _, err := (&fakeLog{messages: log}).printTo(t.Context(), &failsOnce{}, io.Discard); err == nil {
			t.Error("a failed write is no error")
		}
		damaged := &fakeLog{messages: log, limits: []int{1, 1, 1, 1, 1, 1, 1, 1}}
		if _, err := damaged.printTo(t.Context(), io.Discard, io.Discard); err == nil {
			t.Error("a log that the engine cannot read to its end is no error")
		}
	})
}

func TestSummary(t *testing.T) {
	summary := func(stdout, stderr int) string {
		return supervised.Summary{Stdout: int64(stdout), Stderr: int64(stderr)}.Line("job")
	}
	foreign := supervised.Summary{}.Line("other")
	for name, test := range map[string]struct {
		parts, errParts []string // of the log
		stdout, stderr  string   // that the command has printed
		lacksSummary    bool
		failure         string
	}{
		"no output":                           {},
		"both outputs":                        {parts: []string{"a\n"}, errParts: []string{"b\n"}, stdout: "a\n", stderr: "b\n"},
		"the summary of another job":          {errParts: []string{foreign}, stderr: foreign},
		"an old engine drops a newline":       {parts: []string{part, "a", "b"}, stdout: part + "a\nb"},
		"an old engine drops the last one":    {parts: []string{part, "a"}, stdout: part + "a\n"},
		"an old engine drops one of stderr":   {errParts: []string{part, "a"}, stderr: part + "a\n"},
		"an old engine sends an empty part":   {parts: []string{part, ""}, stdout: part + "\n"},
		"the output ends with a full part":    {parts: []string{part, part}, stdout: part + part},
		"the output ends with a shorter part": {parts: []string{part, "a\n", part, "b"}, stdout: part + "a\n" + part + "b"},
		"a line is lost":                      {parts: []string{"a\n", "c\n"}, stdout: "a\nb\nc\n", failure: "has 4 of 6 bytes"},
		"a line of stderr is lost":            {stderr: "a\n", failure: "has 0 of 2 bytes"},
		"the end is lost":                     {parts: []string{"a\n"}, stdout: "a\n", lacksSummary: true, failure: "lacks its end"},
	} {
		var log fakeLog
		for _, text := range test.parts {
			log.messages = append(log.messages, message(out, 1, text))
		}
		for _, text := range test.errParts {
			log.messages = append(log.messages, message(errs, 2, text))
		}
		if !test.lacksSummary {
			log.messages = append(log.messages, message(errs, 3, summary(len(test.stdout), len(test.stderr))))
		}

		var stdout, stderr strings.Builder
		o, err := log.printTo(t.Context(), &stdout, &stderr)
		err = cmp.Or(err, o.checkSummary())
		isExact := err == nil && stdout.String() == test.stdout && stderr.String() == test.stderr
		hasFailed := err != nil && strings.Contains(err.Error(), test.failure)
		if (test.failure == "" && !isExact) || (test.failure != "" && !hasFailed) {
			t.Errorf("%s: got %q, %d bytes of stderr and %v", name, strings.ReplaceAll(stdout.String(), part, "…"), stderr.Len(), err)
		}
	}
}

func TestOutputCannotControlTheTerminal(t *testing.T) {
	var got strings.Builder
	s := stream{to: &got, isTerminal: true}
	if err := s.print(&api.LogMessage{Data: []byte("\x1b]0;title\a\r\n")}); err != nil || strings.ContainsAny(got.String(), "\x1b\a\r") {
		t.Errorf("got %q and %v", &got, err)
	}
}
