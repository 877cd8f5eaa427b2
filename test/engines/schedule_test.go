package engines

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"holdfast/internal/testsupport/prereq"
	"holdfast/test/testcluster"
)

// TestSchedule lets two jobs run each minute. One of them fails, and is tried twice each time.
func TestSchedule(t *testing.T) {
	prereq.Long(t)
	t.Parallel()
	machines := testcluster.NewMachines(t, 2)
	e, m := newEngine(t, machines[1]), newManagers(t, machines[:1])
	image := e.image()
	e.must("swarm", "join", "--token", strings.TrimSpace(m.ctl("cluster", "token", "worker", "-q")), machines[0].IP+":2377")
	create := func(name string, args ...string) {
		r := machines[0].Ctl(append([]string{"--socket", m.sockets[0], "service", "create", "--name", name, "--schedule", "* * * * *"}, args...)...)
		if r.Code != 0 || !strings.Contains(r.Err, name+": the next run is due at ") {
			t.Errorf("%+v", r)
		}
	}
	create("good", "--mode", "replicated-job", image, "true")
	create("bad", "--mode", "global-job", "--restart-max-attempts", "1", "--restart-delay", "1s", image, "exit")
	time.Sleep(time.Until(time.Now().Truncate(time.Minute).Add(time.Minute)))
	for service, want := range map[string]string{
		"good": `\n1 .*:00Z .*:00Z .* complete`, "bad": `\n1 .*:00Z .*:00Z .* failed +the task on .* has failed 2 times: task: non-zero exit \(3\)`,
	} {
		testcluster.Wait(t, "the first run", func(context.Context) error {
			if runs := m.ctl("service", "runs", service); !regexp.MustCompile(want).MatchString(runs) {
				return fmt.Errorf("%s has the runs\n%s", service, runs)
			}
			return nil
		})
	}
	m.ctl("service", "update", "--schedule-suspend", "--force", "good") // this waits until the run has ended
	why := m.ctl("service", "why", "good")
	if !strings.Contains(why, "the last run completed") || !strings.Contains(why, "the schedule is suspended") {
		t.Errorf("after a run by hand: %s", why)
	}
}
