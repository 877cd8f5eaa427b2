package engines

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"holdfast/internal/testsupport/prereq"
	"holdfast/test/testcluster"
)

// TestRebalance evens out two services after an engine has joined, and then drains another one, while a client asks for one of them all the
// time, as a load balancer does. Each engine has its port once.
func TestRebalance(t *testing.T) {
	prereq.Long(t)
	t.Parallel()
	machines := testcluster.NewMachines(t, 4)
	var engines []*engine
	for _, machine := range machines[1:] {
		engines = append(engines, newEngine(t, machine))
	}
	m := newManagers(t, machines[:1])
	image := engines[0].image()
	engines[0].copyImage(image, engines[1])
	engines[0].copyImage(image, engines[2])
	token := strings.TrimSpace(m.ctl("cluster", "token", "worker", "-q"))
	join := func(e *engine) { e.must("swarm", "join", "--token", token, machines[0].IP+":2377") }
	join(engines[0])
	join(engines[1])
	m.ctl("network", "create", "back")
	m.ctl("service", "create", "--name", "web", "--replicas", "2", "--network", "back", "--endpoint-mode", "dnsrr",
		"--publish", "mode=host,published=8081,target=8080", "--update-monitor", "100ms", image, "web")
	m.ctl("service", "create", "--name", "rest", "--replicas", "4", "--network", "back", "--endpoint-mode", "dnsrr", "--update-monitor", "100ms", image, "rest")

	client := []string{"run", "--detach", "--network", "host", image, "poll"}
	for _, machine := range machines[1:] {
		client = append(client, "http://"+machine.IP+":8081")
	}
	asks := engines[2].must(client...)
	runs := func(what string, want ...int) {
		t.Helper()
		testcluster.Wait(t, what, func(context.Context) error {
			for i, e := range engines {
				tasks, err := e.docker("ps", "--quiet", "--filter", "label=com.docker.swarm.task.id")
				if err != nil || len(strings.Fields(tasks)) != want[i] {
					return fmt.Errorf("engine %d has the tasks %q, %w, want %d\n%s", i, tasks, err, want[i], m.ctl("task", "ls"))
				}
			}
			return nil
		})
	}
	runs("three tasks on each engine", 3, 3, 0)
	join(engines[2])
	m.ctl("node", "activate", engines[2].node()) // it is known then
	if says := m.ctl("service", "rebalance", "web", "rest"); strings.Count(says, " moves from ") != 2 {
		t.Errorf("rebalance says %q", says)
	}
	runs("two tasks on each engine", 2, 2, 2)
	m.ctl("node", "drain", engines[0].node())
	if tasks := engines[0].must("ps", "--quiet", "--filter", "label=com.docker.swarm.task.id"); tasks != "" {
		t.Errorf("after it was drained, the engine has %s", tasks)
	}
	runs("three tasks on each of the others", 0, 3, 3)

	engines[2].must("stop", asks)
	answers, failures := 0, ""
	if log := engines[2].must("logs", asks); regexp.MustCompile(`\d+ answers`).MatchString(log) {
		_, err := fmt.Sscan(log[strings.LastIndex(log, "\n")+1:], &answers)
		failures = fmt.Sprint(log[:max(0, strings.LastIndex(log, "\n"))], err)
	}
	if answers < 50 || strings.Contains(failures, "nobody") {
		t.Errorf("the client has got %d answers: %s", answers, failures)
	}
}
