package engines

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"holdfast/api"
	"holdfast/internal/manager/swarm/follow/swarmdir"
	"holdfast/internal/testsupport/prereq"
	"holdfast/test/testcluster"
)

func names[T api.StoreObject](list []T) string {
	var all []string
	for _, o := range list {
		all = append(all, o.Annotated().Name)
	}
	slices.Sort(all)
	return strings.Join(all, " ")
}

func (e *engine) names(noun string) string {
	e.t.Helper()
	all := strings.Fields(e.must(noun, "ls", "--format", "{{.Name}}"))
	slices.Sort(all)
	return strings.Join(all, " ")
}

// A manager's directory is read beside the engine that uses it. An engine on another machine starts from what was read, and goes on alone.
func TestSwarmMovesToAnotherMachine(t *testing.T) {
	t.Parallel()
	prereq.Long(t)
	machines := testcluster.NewMachines(t, 3)
	old := newEngine(t, machines[0])
	image := old.image()
	next, worker := newEngine(t, machines[1]), newEngine(t, machines[2])
	old.copyImage(image, next)
	next.stop(syscall.SIGTERM)

	old.must("swarm", "init", "--advertise-addr", machines[0].IP, "--dispatcher-heartbeat", "1s")
	old.must("network", "create", "--driver", "overlay", "back")
	hidden := filepath.Join("testdata", "app", "main.go")
	old.must("secret", "create", "password", hidden)
	old.must("config", "create", "settings", hidden)
	create := func(name string, args ...string) {
		old.must(append([]string{"service", "create", "--detach", "--restart-delay", "0s", "--name", name}, append(args, image, "wait")...)...)
	}
	create("web", "--replicas", "2", "--network", "back", "--secret", "password")
	create("agent", "--mode", "global", "--constraint", "node.role==manager")
	runs := func(e *engine, n int) {
		t.Helper()
		testcluster.Wait(t, fmt.Sprint(n, " containers"), func(context.Context) error {
			if all := strings.Fields(e.containers()); len(all) != n {
				return fmt.Errorf("%d run\n%s", len(all), e.must("service", "ps", "web", "agent"))
			}
			return nil
		})
	}
	runs(old, 3)
	same := func(s *swarmdir.State, e *engine) {
		t.Helper()
		for noun, read := range map[string]string{
			"service": names(s.Store.Services), "secret": names(s.Store.Secrets), "config": names(s.Store.Configs),
		} {
			if shown := e.names(noun); read != shown {
				t.Errorf("%ss: %s; docker shows %s", noun, read, shown)
			}
		}
	}
	dir := filepath.Join(old.dir, "data")
	state, err := swarmdir.Read(dir, "")
	if err != nil {
		t.Fatal(err)
	}
	same(state, old)
	old.must("swarm", "update", "--autolock")
	testcluster.Wait(t, "the lock", func(context.Context) error {
		if _, err := swarmdir.Read(dir, ""); !errors.Is(err, swarmdir.ErrLocked) {
			return fmt.Errorf("reading without a key: %w", err)
		}
		return nil
	})
	key := old.must("swarm", "unlock-key", "--quiet")
	if state, err = swarmdir.Read(dir, key); err != nil {
		t.Fatal(err)
	}
	same(state, old)
	old.stop(syscall.SIGTERM)

	exportSwarm(t, state.Store, machines[1], filepath.Join(next.dir, "data", "swarm"))
	next.start()
	same(state, next)
	runs(next, 3) // once the old machine is known to be down
	next.must("node", "rm", state.NodeID)
	testcluster.Wait(t, "the manager to learn that the containers run", func(context.Context) error {
		if replicas := next.must("service", "ls", "--format", "{{.Name}} {{.Replicas}}"); replicas != "agent 1/1\nweb 2/2" {
			return fmt.Errorf("services: %s", replicas)
		}
		return nil
	})
	if now := next.must("swarm", "unlock-key", "--quiet"); now != key {
		t.Error("the unlock key is another one")
	}
	worker.must("swarm", "join", "--token", next.must("swarm", "join-token", "--quiet", "worker"), machines[1].IP+":2377")
	nodes := strings.Fields(next.must("node", "ls", "--format", "{{.Status}}/{{.ManagerStatus}}"))
	if slices.Sort(nodes); !slices.Equal(nodes, []string{"Ready/", "Ready/Leader"}) {
		t.Errorf("nodes: %v", nodes)
	}
}
