package engines

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"holdfast/internal/testsupport/prereq"
	"holdfast/test/testcluster"
)

// TestLogs reads what containers print through another manager than the one that their engine is connected to.
func TestLogs(t *testing.T) {
	prereq.Long(t)
	t.Parallel()
	machines := testcluster.NewMachines(t, 4)
	e := newEngine(t, machines[3])
	m := newManagers(t, machines[:3])
	image := e.image()
	e.must("swarm", "join", "--token", strings.TrimSpace(m.ctl("cluster", "token", "worker", "-q")), machines[1].IP+":2377")
	m.ctl("service", "create", "--name", "web", "--replicas", "3", image, "first")
	logs := func(flags ...string) testcluster.Result {
		return machines[2].Ctl(append([]string{"--socket", m.sockets[2], "service", "logs"}, flags...)...)
	}
	testcluster.Wait(t, "the lines of three containers", func(context.Context) error {
		if r := logs("web"); r.Code != 0 || strings.Count(r.Out, "\n") != 3 {
			return fmt.Errorf("%+v", r)
		}
		return nil
	})
	host := regexp.QuoteMeta(e.must("info", "--format", "{{.Name}}"))
	line := regexp.MustCompile(`(?m)^web\.[123]\.[0-9a-z]{12}@` + host + `    \| first .*no such file or directory$`)
	if r := logs("web"); len(line.FindAllString(r.Out, -1)) != 3 {
		t.Errorf("the lines are not %v:\n%+v", line, r)
	}
	if r := logs("-n", "0", "web"); r.Code != 0 || r.Out != "" {
		t.Errorf("without lines: %+v", r)
	}

	follow := machines[1].StartCtl("--socket", m.sockets[1]+","+m.sockets[2], "service", "logs", "-f", "--raw", "web")
	follows := func(what string, lines map[string]int) {
		t.Helper()
		testcluster.Wait(t, what, func(context.Context) error {
			out := follow.Stdout()
			for begin, want := range lines {
				if n := strings.Count(out, begin+" "); n != want {
					return fmt.Errorf("%d lines begin with %s, want %d:\n%s%s", n, begin, want, out, follow.Stderr())
				}
			}
			return nil
		})
	}
	follows("the first lines", map[string]int{"first": 3})
	m.ctl("service", "update", "--args", "second", "web")
	follows("the lines of later containers", map[string]int{"first": 3, "second": 3})
	if lines := slices.Collect(strings.Lines(logs("-t", "web").Out)); len(lines) != 6 || !slices.IsSorted(lines) {
		t.Errorf("the lines are not in the order of their times: %q", lines)
	}
	if err := m.processes[1].Signal(syscall.SIGKILL); err != nil { // both the engine and ctl must go to another one
		t.Fatal(err)
	}
	m.ctl("service", "update", "--args", "third", "web")
	follows("the lines after the manager was lost", map[string]int{"first": 3, "second": 3, "third": 3})
	if err := follow.Signal(syscall.SIGINT); err != nil {
		t.Fatal(err)
	}
	if code, err := follow.WaitExit(within); code != 0 || err != nil {
		t.Errorf("after an interrupt, ctl ends with %d, %v: %s", code, err, follow.Stderr())
	}
}
