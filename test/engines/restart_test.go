package engines

import (
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"holdfast/internal/testsupport/prereq"
	"holdfast/test/testcluster"
)

// TestEngineRestarts stops and kills an engine. Its tasks must run again without using an attempt, except for a completed job and a task
// with the restart condition none.
func TestEngineRestarts(t *testing.T) {
	prereq.Long(t)
	t.Parallel()
	machines := testcluster.NewMachines(t, 2)
	s := newSite(t, machines[:1])
	newManagersWith(t, machines[1:], s.managerFlags())
	s.awaitAPI()
	// However slowly the engine restarts, its node must not count as down. That would give each task a successor for another reason.
	s.docker("swarm update --dispatcher-heartbeat 1m")
	s.join(machines[1], s.engines)
	s.create("web", "--replicas 3 --restart-condition on-failure --restart-max-attempts 1 app:1")
	s.create("once", "--restart-condition none app:1")
	s.create("job", "--mode replicated-job app:1 true")
	s.await("web", allRun(3))
	s.await("once", allRun(1))
	s.await("job", observation{1, 1, "1 complete/complete", ""})
	e := s.engines[0]
	e.stop(syscall.SIGTERM) // this removes the containers, so their starts no longer count
	e.start()
	s.await("web", observation{3, 3, "3 running/running, 3 shutdown/orphaned", ""})

	// The first message of the next session has more than 64 MiB.
	file, flags := filepath.Join(t.TempDir(), "data"), [2]string{}
	if err := os.WriteFile(file, make([]byte, 1_000_000), 0o600); err != nil {
		t.Fatal(err)
	}
	for i := range 68 {
		flags[i%2] += fmt.Sprint(" --config c", i)
		s.docker(fmt.Sprint("config create c", i, " ", file))
	}
	e.stop(syscall.SIGKILL)
	s.create("even", flags[0]+" app:1")
	s.create("odd", flags[1]+" app:1")
	e.start()
	s.await("web", observation{6, 3, "3 running/running, 6 shutdown/orphaned", ""})
	s.await("even", allRun(1))
	s.await("odd", allRun(1))
	s.await("job", observation{0, 0, "1 complete/complete", ""})
	s.await("once", observation{0, 0, "1 shutdown/orphaned", ""})
}
