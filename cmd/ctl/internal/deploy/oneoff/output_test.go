package oneoff

import (
	"context"
	"iter"
	"strings"
	"testing"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/internal/terminal/cli"
)

// However much of the log has arrived when the task ends, each message is printed once.
func TestOutputIsComplete(t *testing.T) {
	message := func(to api.LogStream, second int64, text string) api.LogMessage {
		return api.LogMessage{Stream: to, Timestamp: &types.Timestamp{Seconds: second}, Data: []byte(text)}
	}
	const out, errs = api.LogStreamStdout, api.LogStreamStderr
	log := []api.LogMessage{
		message(errs, 1, "x\n"), message(out, 100, "a\n"), message(out, 102, "b"), message(errs, 101, "y\n"),
		message(out, 102, "b"), message(out, 102, "c\n"), message(out, 103, "d"),
	}

	for followed := range len(log) + 1 {
		logs := func(_ context.Context, r *api.SubscribeLogsRequest) iter.Seq2[*api.SubscribeLogsMessage, error] {
			reply := &api.SubscribeLogsMessage{}
			for i, m := range log {
				if hasArrived := !r.Options.Follow || i < followed; hasArrived && m.Timestamp.Seconds >= r.Options.Since.GetSeconds() {
					reply.Messages = append(reply.Messages, m)
				}
			}
			return func(yield func(*api.SubscribeLogsMessage, error) bool) { yield(reply, nil) }
		}

		var stdout, stderr strings.Builder
		o := newOutput(&command.Env{Streams: cli.Streams{Out: &stdout, Err: &stderr}}, logs, "job")
		o.follow(t.Context())
		if err := o.finish(t.Context()); err != nil || stdout.String() != "a\nbbc\nd" || stderr.String() != "x\ny\n" {
			t.Errorf("after %d messages: got %q, %q and %v", followed, &stdout, &stderr, err)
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
