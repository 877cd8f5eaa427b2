package supervisor

import (
	"io"
	"net"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/wire/supervised"
)

// TestMain lets the test's program stand in for the supervisor.
func TestMain(m *testing.M) {
	if os.Args[0] == supervised.Path {
		os.Exit(Run(os.Args[1:]))
	}
	m.Run()
}

func TestLogged(t *testing.T) {
	long := strings.Repeat(" ", maxSharedLine+1)
	for name, test := range map[string]struct {
		command        []string
		code           int
		stdout, stderr string
	}{
		"both outputs":                   {[]string{"sh", "-c", "echo a; printf b >&2; exit 3"}, 3, "a\n", "b"},
		"more than a pipe holds":         {[]string{"printf", "%300000s"}, 0, strings.Repeat(" ", 300000), ""},
		"a long line before the summary": {[]string{"sh", "-c", `printf %s "$0" >&2`, long}, 0, "", long + "\n"},
		"a process that keeps the pipe":  {[]string{"sh", "-c", "exec 3<&0; cat <&3 & echo a"}, 0, "a\n", ""},
		"the supervisor's own output":    {[]string{"sh", "-c", "echo a >/proc/$PPID/fd/1"}, 0, "a\n", ""},
		"the supervisor's variable":      {[]string{"sh", "-c", "echo $" + supervised.Variable}, 0, "\n", ""},
		"a signal for the container":     {[]string{"sh", "-c", "kill $PPID; exec cat"}, 143, "", ""},
		"a missing program": {
			[]string{"absent"}, 127, "", "error: exec: \"absent\": executable file not found in $PATH\n",
		},
	} {
		t.Run(name, func(t *testing.T) {
			var stdout, stderr strings.Builder
			cmd := &exec.Cmd{
				Path: "/proc/self/exe", Args: append([]string{supervised.Path, "--"}, test.command...), Stdout: &stdout, Stderr: &stderr,
				Env: append(os.Environ(), supervised.Variable+"="+supervised.Logged+":job"),
			}
			if _, err := cmd.StdinPipe(); err != nil { // it stays open until the supervisor has ended
				t.Fatal(err)
			}
			err := cmd.Run()

			summary := supervised.Summary{Stdout: int64(len(test.stdout)), Stderr: int64(len(test.stderr))}
			if cmd.ProcessState.ExitCode() != test.code || stdout.String() != test.stdout || stderr.String() != test.stderr+summary.Line("job") {
				t.Errorf("got %v, %.100q and %.200q", err, &stdout, &stderr)
			}
		})
	}
}

func TestLifetimeOfAnAttachedCommand(t *testing.T) {
	const never = 24 * time.Hour
	for name, test := range map[string]struct {
		isAbsent, ignoresSignals bool
		callerFor, runsFor       time.Duration
		stopAt                   time.Duration
		code                     int // -1 for a failure of the supervisor
		took                     time.Duration
	}{
		"it ends by itself":               {callerFor: never, runsFor: time.Hour, code: 7, took: time.Hour},
		"it ends soon after its caller":   {callerFor: time.Hour, runsFor: time.Hour + time.Second, code: 7, took: time.Hour + time.Second},
		"it loses its caller":             {callerFor: time.Hour, runsFor: never, code: -1, took: time.Hour + time.Minute},
		"it then ignores the signal":      {ignoresSignals: true, runsFor: never, code: -1, took: time.Minute + abandonedGrace},
		"its caller never comes":          {isAbsent: true, code: -1, took: time.Minute},
		"it is stopped":                   {runsFor: never, stopAt: time.Second, code: 0, took: time.Second},
		"it is stopped before it started": {isAbsent: true, stopAt: time.Second, code: -1, took: time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				signals := make(chan os.Signal, never/supervised.Heartbeat+1)
				for at := supervised.Heartbeat; at <= min(test.callerFor, test.took); at += supervised.Heartbeat {
					time.AfterFunc(at, func() { signals <- heartbeatSignal })
				}
				if test.stopAt > 0 {
					time.AfterFunc(test.stopAt, func() { signals <- syscall.SIGTERM })
				}

				near, far := net.Pipe()
				defer near.Close()
				joined := make(chan io.ReadWriter, 1)
				if !test.isAbsent {
					joined <- near
					go playCommand(far, test.runsFor, test.ignoresSignals)
				}

				began := time.Now()
				code, err := supervise(joined, signals, func() {})
				if err != nil {
					code = -1
				}
				if took := time.Since(began); code != test.code || took != test.took {
					t.Errorf("got %d and %v after %v", code, err, took)
				}
			})
		})
	}
}

// playCommand exits with 7 after some time, or with 0 after a signal.
func playCommand(conn net.Conn, runsFor time.Duration, ignoresSignals bool) {
	defer conn.Close()
	conn.SetReadDeadline(time.Now().Add(runsFor)) //nolint:errcheck,gosec // the pipe is open

	_, err := conn.Read(make([]byte, 1))
	for ignoresSignals && err == nil {
		_, err = conn.Read(make([]byte, 1))
	}
	code := byte(0)
	if err != nil {
		code = 7
	}
	conn.Write([]byte{code}) //nolint:errcheck,gosec // the supervisor may have ended
}
