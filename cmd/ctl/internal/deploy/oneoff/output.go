package oneoff

import (
	"bytes"
	"context"
	"io"
	"strings"
	"sync"

	"holdfast/api"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/errkind"
	"holdfast/internal/cli"
	"holdfast/internal/wire/logtail"
	"holdfast/internal/wire/supervised"
)

// maxFruitlessReads is how often in a row the rest of the log is requested without getting further.
const maxFruitlessReads = 5

// output prints the log of a job, each message once.
//
// An engine does not say when a followed log has ended. So output follows the log while the task runs, and then reads the rest without
// following. The fields of the second group belong to the following goroutine until that has stopped.
type output struct {
	env   *command.Env
	logs  LogReader
	jobID string

	stdout, stderr stream
	position       logtail.Position
	last           *api.LogMessage     // the last message that was printed
	summary        *supervised.Summary // nil until it has arrived
	writeErr       error               // nothing may be printed after a gap

	cancel    context.CancelFunc // nil until follow is called
	following sync.WaitGroup
}

func newOutput(env *command.Env, logs LogReader, jobID string) *output {
	return &output{
		env: env, logs: logs, jobID: jobID,
		stdout: stream{to: env.Streams.Out, isTerminal: cli.IsTerminal(env.Streams.Out)},
		stderr: stream{to: env.Streams.Err, isTerminal: cli.IsTerminal(env.Streams.Err)},
	}
}

// follow starts to print in the background. It calls unwritable if the reader has gone. Further calls do nothing.
func (o *output) follow(ctx context.Context, unwritable func(error)) {
	if o.cancel != nil {
		return
	}

	ctx, o.cancel = context.WithCancel(ctx)
	o.following.Go(func() {
		err := o.read(ctx, o.position.Options(&api.LogSubscriptionOptions{Follow: true}), o.print)
		if o.writeErr != nil {
			unwritable(o.writeErr)
		} else if err != nil && ctx.Err() == nil {
			o.env.Notef("warning: the output is delayed until the command ends: %v", err)
		}
	})
}

func (o *output) stopFollowing() {
	if o.cancel != nil {
		o.cancel()
	}
	o.following.Wait()
}

// finish prints the rest of the log, after the task has ended. It continues after an interruption, such as the restart of a manager.
func (o *output) finish(ctx context.Context) error {
	o.stopFollowing()

	for fruitless := 1; o.writeErr == nil; fruitless++ {
		before := o.last
		err := o.readRest(ctx)
		if o.last != before {
			fruitless = 0
		}

		mayPass := errkind.Is(err, errkind.Refused) || cli.ExitCode(err) == cli.ExitNoAnswer
		if !mayPass || fruitless == maxFruitlessReads {
			return err
		}
		if err := pause(ctx); err != nil {
			return err
		}
	}
	return o.writeErr
}

// readRest prints the log from the position on. An engine that fails to read a log ends it as if it were complete, so readRest then
// asks for the last message, and compares it.
func (o *output) readRest(ctx context.Context) error {
	if err := o.read(ctx, o.position.Options(&api.LogSubscriptionOptions{}), o.print); err != nil {
		return err
	}

	const lastMessage = -2
	var last *api.LogMessage
	err := o.read(ctx, &api.LogSubscriptionOptions{Tail: lastMessage}, func(messages []api.LogMessage) error {
		for i := range messages {
			last = &messages[i]
		}
		return nil
	})

	isSame := last.GetTimestamp().Equal(o.last.GetTimestamp()) && bytes.Equal(last.GetData(), o.last.GetData())
	if err == nil && !isSame {
		return errkind.New(errkind.Refused, "the engine cannot read the log to its end; check whether the node's disk is full")
	}
	return err
}

func (o *output) read(ctx context.Context, options *api.LogSubscriptionOptions, take func([]api.LogMessage) error) error {
	request := &api.SubscribeLogsRequest{Selector: &api.LogSelector{ServiceIDs: []string{o.jobID}}, Options: options}
	for reply, err := range o.logs(ctx, request) {
		if err != nil {
			return err
		}
		for _, notice := range reply.Notices {
			o.env.Notef("%s", notice)
		}
		if err := take(reply.Messages); err != nil {
			return err
		}
	}
	return nil
}

func (o *output) print(messages []api.LogMessage) error {
	for _, m := range o.position.New(messages) {
		to, shown := &o.stdout, m
		if m.Stream == api.LogStreamStderr {
			to = &o.stderr
			if text, summary := supervised.CutSummary(string(m.Data), o.jobID); summary != nil {
				shown.Data, o.summary = []byte(text), summary
			}
		}

		o.writeErr = to.print(&shown)
		if o.writeErr != nil {
			return o.writeErr
		}
		o.last = &m
	}
	return nil
}

// checkSummary fails unless as much was printed as the supervisor has counted. An engine drops what it cannot write to the log.
func (o *output) checkSummary() error {
	const hint = "check whether the node's disk is full; with -i, the output bypasses the log"
	if o.summary == nil {
		return errkind.New(errkind.Refused, "the node's log lacks its end").WithHint(hint)
	}

	if o.stdout.mayLackNewline && o.stdout.total+1 == o.summary.Stdout {
		if err := o.stdout.print(&api.LogMessage{}); err != nil {
			return err
		}
	}
	if o.stdout.total != o.summary.Stdout || o.stderr.total != o.summary.Stderr {
		return errkind.New(errkind.Refused, "the node's log has %d of %d bytes",
			o.stdout.total+o.stderr.total, o.summary.Stdout+o.summary.Stderr).WithHint(hint)
	}
	return nil
}

// stream is the standard output or the standard error of the command.
//
// Before Engine 23, the last part of a long line lacks its newline. That part is the first one that is not full. Only at the end
// of the output can it have had no newline, so the stream puts the newline back as soon as anything follows, or the summary shows it.
type stream struct {
	to         io.Writer
	isTerminal bool
	total      int64 // the bytes of the command that were printed

	isInLongLine   bool // the last message was a full part
	mayLackNewline bool // the last message has ended a long line without a newline
}

func (s *stream) print(m *api.LogMessage) error {
	text := string(m.Data)
	if s.isInLongLine && text == "" { // only a newline can have caused an empty part
		text = "\n"
	}

	s.total += int64(len(text))

	line, hasEnded := strings.CutSuffix(text, "\n")
	if s.isTerminal {
		text = cli.CleanKeepingColours(strings.TrimSuffix(line, "\r"))
		if hasEnded {
			text += "\n"
		}
	}
	if s.mayLackNewline {
		text = "\n" + text
		s.total++
	}

	isCut := logtail.IsCut(m)
	s.mayLackNewline = s.isInLongLine && !isCut && !hasEnded
	s.isInLongLine = isCut

	_, err := io.WriteString(s.to, text)
	return err
}
