package engines

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"holdfast/internal/testsupport/prereq"
	"holdfast/test/testcluster"
)

// TestOverlay runs a service on each of two engines. Their containers reach each other by name only if the engines have found each
// other through the managers.
func TestOverlay(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name     string
		managers int
		engines  [2]int // their machines; the managers have the first ones
		through  int    // the manager that the engines know
	}{
		{"on machines of their own", 1, [2]int{1, 2}, 0},
		{"one on the machine of a manager that has the port", 2, [2]int{0, 2}, 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			if c.managers == 1 {
				prereq.Long(t) // TestCluster does the same
			}
			machines := testcluster.NewMachines(t, 3)
			m := newManagers(t, machines[:c.managers])
			m.ctl("network", "create", "back")
			token := strings.TrimSpace(m.ctl("cluster", "token", "worker", "-q"))
			var engines []*engine
			for i, machine := range c.engines {
				e := newEngine(t, machines[machine])
				e.must("swarm", "join", "--token", token, machines[c.through].IP+":2377")
				node := e.must("info", "--format", "{{.Swarm.NodeID}}")
				m.ctl("service", "create", "--name", fmt.Sprint("web", i), "--network", "back", "--constraint", "node.id=="+node, e.image(), "this", "is", fmt.Sprint(i))
				engines = append(engines, e)
			}
			for i, e := range engines {
				url, want := fmt.Sprintf("http://tasks.web%d:8080", 1-i), fmt.Sprint("this is ", 1-i)
				testcluster.Wait(t, fmt.Sprintf("an answer of %s in a container of engine %d", url, i), func(context.Context) error {
					says, err := e.docker("exec", e.containers(), "/app", "get", url)
					if err == nil && says != want {
						err = fmt.Errorf("it says %q", says)
					}
					if err != nil {
						err = fmt.Errorf("%w\n%s", err, m.ctl("service", "why", fmt.Sprint("web", i)))
					}
					return err
				})
			}
		})
	}
}
