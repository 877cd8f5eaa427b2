package watchcmd_test

import (
	"regexp"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/api"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/root"
	"holdfast/cmd/ctl/internal/testsupport/simcluster"
	"holdfast/holdfasttest"
	"holdfast/internal/cli"
	"holdfast/manager"
)

func behavior(c *simcluster.Container) simcluster.Behavior {
	if c.Image == "crashes:1" {
		return simcluster.Behavior{Exit: api.TaskState_FAILED, Lifetime: time.Second, Error: "task: non-zero exit (37)"}
	}
	return simcluster.Behavior{}
}

// night is a cluster in which one service has been crashing for ten minutes, and an engine was lost.
type night struct {
	*simcluster.Cluster
	t *testing.T
}

func play(t *testing.T, story func(night)) {
	synctest.Test(t, func(t *testing.T) {
		n := night{simcluster.New(t, simcluster.Config{Engines: []string{"n1", "n2"}, Behavior: behavior}), t}
		time.Sleep(time.Minute)
		n.ctl(0, "service create -d --name fine --constraint node.hostname==n1 web:1")
		n.ctl(0, "service create -d --name crash --constraint node.hostname==n1 --restart-max-delay 5s crashes:1")
		n.Locked(func() { n.Engine("n2").CutOff = true })
		time.Sleep(10 * time.Minute)
		story(n)
	})
}

func (n night) ctl(code int, line string) string {
	n.t.Helper()
	r := n.Ctl(simcluster.Command{Line: line, Patience: time.Minute})
	if r.Code != code {
		n.t.Fatalf("%s: %+v", line, r)
	}
	return r.Output
}

func (n night) onTerminal(line string) string {
	n.t.Helper()
	screen := &cli.Frame{Width: 200, Height: 50}
	ctl := root.New(&command.Env{
		Streams: cli.Streams{In: strings.NewReader(""), Out: screen, Err: screen}, Clock: time.Now, Dial: n.Manager.Dial,
		Environ: []string{"CTL_SOCKET=unix:///nonexistent/control.sock", "NO_COLOR=1"},
	})
	ctl.SetArgs(strings.Fields(line))
	if err := ctl.ExecuteContext(n.t.Context()); err != nil {
		n.t.Fatalf("%s: %v", line, err)
	}
	return screen.String()
}

func (n night) want(got string, patterns ...string) {
	n.t.Helper()
	for _, pattern := range patterns {
		text, isUnwanted := strings.CutPrefix(pattern, "!")
		if regexp.MustCompile(text).MatchString(got) == isUnwanted {
			n.t.Errorf("want %s in:\n%s", pattern, got)
		}
	}
}

func TestRepeatsAreFolded(t *testing.T) {
	play(t, func(n night) {
		all := n.onTerminal("watch --from 12h --until now")
		n.want(all, `(?m)^\w{3} \d\d \d\d:\d\d:\d\d  service fine +created`, `task fine.1 +running on n1`, "!Waiting for changes")

		const sentence = `task crash.1 +failed (\d+) times, until \d\d:\d\d, on n1 \(crashes:1\): exit code 37`
		folded := regexp.MustCompile(sentence).FindStringSubmatch(all)
		rows := strings.Count(n.ctl(0, "watch --from 12h --until now --problems tasks -o name"), "\n")
		if folded == nil || folded[1] != strconv.Itoa(rows) || rows < 20 || strings.Count(all, "\n") > 12 {
			t.Errorf("a pipe has %d failures, and a terminal:\n%s", rows, all)
		}
	})
}

func TestProblems(t *testing.T) {
	play(t, func(n night) {
		n.want(n.onTerminal("watch --from 12h --until now --problems"), "crash.1 +failed", "node n2 +is down", "!fine", "!running")
		n.want(n.ctl(0, "watch --from 12h --until now --problems -o wide"), `crash.*failed.*T\d\d:\d\d:\d\dZ +exit code 37`, "!fine")
		n.want(n.ctl(0, "watch --from 12h --until now --problems -o json"), `"kind":"node"`, `!"previous"`)
	})
}

func TestEnd(t *testing.T) {
	play(t, func(n night) {
		n.ctl(0, "service create -d --name late web:1")
		time.Sleep(time.Second)
		n.want(n.ctl(0, "watch --from 12h --until 5m services -o name"), "fine", "!late")
		n.want(n.ctl(0, "watch --from 5m --until now services -o name"), "late", "!fine")
		for _, refused := range []string{"--until now", "--from 1 --until 99999999", "--from 1 --until 2999-01-01", "--from 1 --until soon"} {
			n.want(n.ctl(2, "watch "+refused), "--until")
		}
	})
}

func TestCompactedStart(t *testing.T) {
	m := holdfasttest.Start(t, manager.Config{})
	ctl := func(wantsSuccess bool, line string) string {
		t.Helper()
		var out strings.Builder
		cmd := root.New(&command.Env{
			Streams: cli.Streams{In: strings.NewReader(""), Out: &out, Err: &out}, Clock: time.Now,
			Environ: []string{"CTL_SOCKET=unix://" + m.Control, "CTL_RESOLVE_IMAGE=never"},
		})
		cmd.SetArgs(strings.Fields(line))
		if err := cmd.ExecuteContext(t.Context()); (err == nil) != wantsSuccess {
			t.Fatalf("%s: %v\n%s", line, err, &out)
		}
		return out.String()
	}

	const lastNight = "watch --from 12h --until now services -o name"
	ctl(true, "service create -d --replicas 0 --name old web:1")
	night{t: t}.want(ctl(true, lastNight), "old", "!warning")
	ctl(true, "cluster compact")
	ctl(true, "service create -d --replicas 0 --name overnight web:1")
	night{t: t}.want(ctl(true, lastNight), "(?m)^overnight$", "no longer all kept")

	// A program that continues from a position must notice the gap.
	ctl(false, "watch --after 12h --until now")
	ctl(false, "watch --from 1 --until now")
}
