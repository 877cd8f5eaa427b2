package main

import (
	"context"
	"errors"
	"net"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/root"
	"holdfast/internal/cli"
	"holdfast/test/managertest"
)

type dialFunc = func(context.Context, string) (net.Conn, error)

// flakyLink is a way to a manager that can be cut, which is how a failover looks to a client.
type flakyLink struct {
	next dialFunc

	mu    sync.Mutex
	isCut bool
	conns []net.Conn
}

func (l *flakyLink) dial(ctx context.Context, endpoint string) (net.Conn, error) {
	conn, err := l.next(ctx, endpoint)
	if err != nil {
		return nil, err
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	if l.isCut {
		return nil, errors.Join(errors.New("the link is cut"), conn.Close())
	}
	l.conns = append(l.conns, conn)
	return conn, nil
}

func (l *flakyLink) setCut(isCut bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.isCut = isCut
	for _, conn := range l.conns {
		_ = conn.Close()
	}
	l.conns = nil
}

func TestResourceWaitMissesNothingWhileDisconnected(t *testing.T) {
	const (
		manifest = "{kind: widget, name: a, value: 1}"
		apply    = "apply -f -"
	)
	for _, c := range []struct {
		name, condition string
		meanwhile       []string
		want            int
	}{
		{"a value that was there for a moment counts", "value=2", []string{`patch widget/a -p {"value":2}`, apply}, cli.ExitOK},
		{"a namesake does not hide the deletion", "delete", []string{"rm widget/a", apply}, cli.ExitOK},
		{"a namesake's value does not count", "value=2", []string{"rm widget/a", apply, `patch widget/a -p {"value":2}`}, cli.ExitNotFound},
		{"another value does not count", "value=2", []string{`patch widget/a -p {"value":3}`}, cli.ExitNoAnswer},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := managertest.New(t)
				ctl := func(dial dialFunc, line string) error {
					streams := cli.Streams{In: strings.NewReader(manifest), Out: t.Output(), Err: t.Output()}
					environ := []string{"CTL_SOCKET=unix:///nonexistent/m"}
					cmd := root.New(&command.Env{Streams: streams, Clock: time.Now, Dial: dial, Environ: environ})
					cmd.SetArgs(strings.Fields("resource " + line))
					return cmd.ExecuteContext(t.Context())
				}
				change := func(lines ...string) {
					for _, line := range lines {
						if err := ctl(m.Dial, line); err != nil {
							t.Fatalf("%s: %v", line, err)
						}
					}
				}
				change(apply)

				link, done := &flakyLink{next: m.Dial}, make(chan error, 1)
				go func() { done <- ctl(link.dial, "wait widget/a --timeout 5m --for "+c.condition) }()
				time.Sleep(time.Second)

				link.setCut(true)
				change(c.meanwhile...)
				time.Sleep(time.Minute)
				link.setCut(false)

				if err := <-done; cli.ExitCode(err) != c.want {
					t.Errorf("exit code %d (%v), want %d", cli.ExitCode(err), err, c.want)
				}
			})
		})
	}
}
