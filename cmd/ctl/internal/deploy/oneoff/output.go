package oneoff

import (
	"context"
	"io"
	"strings"
	"sync"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/internal/terminal/cli"
)

// overlapSeconds is how much of the log is read again. The lines of the two streams are not exactly in the order of their times.
const overlapSeconds = 10

// output prints the log of a job, each line once.
//
// An engine does not say when a followed log has ended. So output follows the log while the task runs, and then reads the rest without
// following. The streams and newest belong to the following goroutine until that has stopped.
type output struct {
	env   *command.Env
	logs  LogReader
	jobID string

	stdout, stderr stream
	newest         *types.Timestamp // of the last message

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

// follow starts to print in the background. Further calls do nothing.
func (o *output) follow(ctx context.Context) {
	if o.cancel != nil {
		return
	}

	ctx, o.cancel = context.WithCancel(ctx)
	o.following.Go(func() {
		if err := o.read(ctx, &api.LogSubscriptionOptions{Follow: true}); err != nil && ctx.Err() == nil {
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

// finish prints the rest of the log, after the task has ended.
func (o *output) finish(ctx context.Context) error {
	o.stopFollowing()
	o.stdout.rewind()
	o.stderr.rewind()

	options := &api.LogSubscriptionOptions{}
	if o.newest != nil {
		options.Since = &types.Timestamp{Seconds: o.newest.Seconds - overlapSeconds}
	}
	return o.read(ctx, options)
}

func (o *output) read(ctx context.Context, options *api.LogSubscriptionOptions) error {
	request := &api.SubscribeLogsRequest{Selector: &api.LogSelector{ServiceIDs: []string{o.jobID}}, Options: options}
	for reply, err := range o.logs(ctx, request) {
		if err != nil {
			return err
		}
		for _, notice := range reply.Notices {
			o.env.Notef("%s", notice)
		}

		for i := range reply.Messages {
			m, to := &reply.Messages[i], &o.stdout
			if m.Stream == api.LogStreamStderr {
				to = &o.stderr
			}
			if err := to.print(m); err != nil {
				return err
			}
			o.newest = m.Timestamp
		}
	}
	return nil
}

// stream is the standard output or the standard error of the command.
type stream struct {
	to         io.Writer
	isTerminal bool

	// The parts of a long line have the same time, so a position in the log is a time and a count.
	last    *types.Timestamp
	printed int // the number of messages with that time
	toSkip  int // how many of these are still to arrive a second time
}

// rewind makes the stream skip what it has printed.
func (s *stream) rewind() { s.toSkip = s.printed }

func (s *stream) print(m *api.LogMessage) error {
	order := m.Timestamp.Compare(s.last)
	if s.toSkip > 0 && order <= 0 {
		if order == 0 {
			s.toSkip--
		}
		return nil
	}

	text := string(m.Data)
	if s.isTerminal {
		line, hasEnded := strings.CutSuffix(text, "\n")
		text = cli.CleanKeepingColours(strings.TrimSuffix(line, "\r"))
		if hasEnded {
			text += "\n"
		}
	}
	if _, err := io.WriteString(s.to, text); err != nil {
		return err
	}

	if order != 0 {
		s.last = m.Timestamp
		s.printed, s.toSkip = 0, 0
	}
	s.printed++
	return nil
}
