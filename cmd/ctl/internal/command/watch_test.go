package command_test

import (
	"bytes"
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/spf13/cobra"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/testsupport/commandtest"
	"holdfast/errkind"
	"holdfast/internal/cli"
)

// server is a server whose watchers never get an event. If it is silent, they do not even start.
type server struct {
	holdfast.UnimplementedWatchServer
	silent bool
}

func (s server) Watch(stream holdfast.Watch_WatchServer) error {
	if !s.silent {
		if err := stream.Send(&holdfast.WatchResponse{
			WatcherID: 1, Revision: 7, Message: &holdfast.WatchResponse_Created{Created: &holdfast.WatcherCreated{}},
		}); err != nil {
			return err
		}
	}
	<-stream.Context().Done()
	return nil
}

// TestWatchEnds checks that an interrupt and the end of --timeout are not failures, but that a watch that could not
// start by then is one.
func TestWatchEnds(t *testing.T) {
	for name, c := range map[string]struct {
		silent    bool
		interrupt bool
		broken    error
		kind      errkind.Kind
		fails     bool
	}{
		"interrupted":                     {interrupt: true},
		"interrupted before start":        {interrupt: true, silent: true},
		"timeout":                         {},
		"timeout before start":            {silent: true, fails: true, kind: errkind.DeadlineReached},
		"output fails":                    {broken: errkind.New(errkind.Limit, "disk full"), fails: true, kind: errkind.Limit},
		"an error that looks like an end": {broken: errkind.New(errkind.Canceled, "odd"), fails: true, kind: errkind.Canceled},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
				defer cancel()
				if c.interrupt {
					time.AfterFunc(time.Minute, cancel)
				}
				var errs bytes.Buffer
				env := &command.Env{Streams: cli.Streams{Err: &errs}}
				err := command.Watch(ctx, env, commandtest.Serve(t, server{silent: c.silent}), client.WatchOptions{},
					func(client.Event) error { return c.broken })
				if c.fails != (err != nil) || c.fails && !errkind.Is(err, c.kind) {
					t.Errorf("got %v", err)
				}
				if errs.Len() > 0 {
					t.Errorf("told %q", errs.String())
				}
			})
		})
	}
}

// TestTimeouts checks that the default timeout does not apply to commands that run until they are interrupted.
func TestTimeouts(t *testing.T) {
	for _, c := range []struct {
		args        []string
		long, limit bool
	}{
		{nil, false, true},
		{nil, true, false},
		{[]string{"--timeout", "1m"}, true, true},
		{[]string{"--timeout", "0"}, true, false},
		{[]string{"--timeout", "0"}, false, false},
	} {
		env := &command.Env{}
		limited := false
		do := func(ctx context.Context, _ *client.Client, _ []string) error {
			_, limited = ctx.Deadline()
			return nil
		}
		cmd := &cobra.Command{RunE: env.Run(do)}
		if c.long {
			cmd.RunE = env.RunLong(do)
		}
		env.AddFlags(cmd.Flags())
		cmd.SetArgs(append([]string{}, c.args...))
		if err := cmd.ExecuteContext(t.Context()); err != nil {
			t.Fatal(err)
		}
		if limited != c.limit {
			t.Errorf("%s, long %v: limited %v", strings.Join(c.args, " "), c.long, limited)
		}
	}
}
