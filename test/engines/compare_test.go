package engines

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	dockerswarm "github.com/moby/moby/api/types/swarm"

	"holdfast/internal/testsupport/prereq"
	"holdfast/test/testcluster"
)

// scenario is the life of one service. Each comes to rest, so its outcome does not depend on the speed of the machine.
type scenario struct {
	name, create string
	then         func(s *site, service string) // may be nil
	want         observation
	or           []observation // other outcomes of a race
	stock        []observation // what a stock swarm may do instead, where Holdfast differs on purpose
}

const (
	onSteady = "--constraint node.hostname==worker1 " // the other nodes are drained or cut off
	slowStop = "--stop-signal SIGWINCH --stop-grace-period 8s "
)

func restartScenarios() []scenario {
	const thrice = onSteady + "--restart-delay 3s --restart-max-attempts 2 "
	return []scenario{
		{name: "rejected", create: thrice + "127.0.0.1:1/missing:1", then: paced, want: observation{0, 0, "3 shutdown/rejected", ""}},
		{name: "exit-0", create: thrice + "app:1 true", then: paced, want: observation{3, 1, "3 shutdown/complete", ""}},
		{name: "max-attempts", create: thrice + "app:1 false", then: paced, want: observation{3, 1, "3 shutdown/failed", ""}},
		{name: "restart-none", create: onSteady + "--restart-condition none app:1 false", want: observation{1, 1, "1 shutdown/failed", ""}},
		{
			name: "job", create: onSteady + "--mode replicated-job --replicas 3 --max-concurrent 1 app:1 true",
			want: observation{3, 1, "3 complete/complete", ""},
		},
	}
}

func updateScenarios() []scenario {
	const replaced = "1 running/running, 1 shutdown/shutdown"
	// Without an update delay, a stock swarm may begin with the second slot before it sees the first one fail.
	const pair = onSteady + "--replicas 2 --restart-condition none --update-delay 3s --update-failure-action "
	works, breaks := updated(1, "--args second"), updated(2, "--entrypoint /missing")
	return []scenario{
		{name: "stop-first", create: onSteady + slowStop + "app:1", then: works, want: observation{2, 1, replaced, "completed"}},
		{
			name: "host-port", create: onSteady + "--publish mode=host,published=8089,target=8080 app:1", then: works,
			want: observation{2, 1, replaced, "completed"},
		},
		{ // here, the old task stops only when the new one is prepared
			name: "missing-image", create: onSteady + "--restart-condition none app:1",
			then:  updated(1, "--no-resolve-image --image 127.0.0.1:1/missing:1"),
			want:  observation{1, 1, "1 running/running, 1 shutdown/rejected", "paused"},
			stock: []observation{{1, 1, "1 shutdown/rejected, 1 shutdown/shutdown", "paused"}},
		},
		{
			name: "start-first", create: onSteady + "--update-order start-first app:1", then: works,
			want: observation{2, 2, replaced, "completed"},
		},
		{
			name: "pause", create: pair + "pause app:1", then: breaks,
			want: observation{2, 2, "1 running/running, 1 shutdown/failed, 1 shutdown/shutdown", "paused"},
		},
		{
			name: "rollback", create: pair + "rollback app:1", then: breaks,
			want: observation{3, 2, "2 running/running, 1 shutdown/failed, 1 shutdown/shutdown", "rollback_completed"},
		},
		{ // here, completed means that new tasks run
			name: "continue", create: pair + "continue app:1", then: breaks,
			want:  observation{2, 2, "2 shutdown/failed, 2 shutdown/shutdown", "updating"},
			stock: []observation{{2, 2, "2 shutdown/failed, 2 shutdown/shutdown", "completed"}},
		},
	}
}

func nodeScenarios() []scenario {
	const replaced = "1 running/running, 1 shutdown/shutdown"
	return []scenario{
		{
			name: "drain", create: "--constraint node.hostname==worker2 app:1", then: drainSecond,
			want: observation{1, 1, "1 running/pending, 1 shutdown/shutdown", ""},
		},
		{ // here, the task is kept; a stock swarm replaces it, and does not wait until it has stopped
			name: "link-cut", create: "--constraint node.hostname==worker3 --restart-delay 1s " + slowStop + "app:1", then: cutThird,
			want: allRun(1), or: []observation{{1, 1, replaced, ""}}, // a successor that never ran may be left as history
			stock: []observation{{2, 2, replaced, ""}, {2, 1, replaced, ""}},
		},
	}
}

// paced checks that the third task has waited for a restart delay. The second one is created at once.
func paced(s *site, service string) {
	testcluster.Wait(s.t, "three tasks", func(ctx context.Context) error {
		time.Sleep(time.Second)
		tasks, err := s.tasks(ctx, service)
		if err != nil || len(tasks) < 3 {
			return errors.Join(err, fmt.Errorf("there are %d", len(tasks)))
		}
		if took := tasks[2].CreatedAt.Sub(tasks[0].CreatedAt); took < 3*time.Second {
			s.t.Errorf("three tasks were created within %v", took)
		}
		return nil
	})
}

func updated(replicas int, flags string) func(*site, string) {
	return func(s *site, service string) {
		s.await(service, allRun(replicas))
		s.docker("service update --detach " + flags + " " + service)
	}
}

func drainSecond(s *site, service string) {
	s.await(service, allRun(1))
	s.docker("node update --availability drain worker2")
}

func cutThird(s *site, service string) {
	s.await(service, allRun(1))
	becomes := func(want dockerswarm.NodeState) {
		testcluster.Wait(s.t, "the node to be "+string(want), func(ctx context.Context) error {
			var n dockerswarm.Node
			if err := s.get(ctx, "/nodes/worker3", &n); err != nil || n.Status.State == want {
				return err
			}
			return fmt.Errorf("it is %s", n.Status.State)
		})
	}
	s.engines[2].machine.Connect(false)
	becomes(dockerswarm.NodeStateDown)
	time.Sleep(2 * time.Second) // longer than the restart delay
	s.engines[2].machine.Connect(true)
	becomes(dockerswarm.NodeStateReady)
}

// TestBesideStockSwarm plays the same scenarios in a stock swarm and in Holdfast. It checks on real engines what
// test/differential finds with simulated ones. Each scenario says what it expects of both, so only make soak starts the stock swarm.
func TestBesideStockSwarm(t *testing.T) {
	prereq.Long(t)
	t.Parallel()
	sites := map[string]*site{"holdfast": newHoldfastSite(t, 3)}
	if testcluster.Soak(t) > 0 {
		sites["stock"] = newStockSite(t, 3)
	}
	var playing sync.WaitGroup // t.Parallel would run only as many as there are processors
	for kind, shared := range sites {
		for _, c := range slices.Concat(restartScenarios(), updateScenarios(), nodeScenarios()) {
			want := append([]observation{c.want}, c.or...)
			if kind == "stock" && c.stock != nil {
				want = c.stock
			}
			playing.Go(func() {
				t.Run(c.name+"/"+kind, func(t *testing.T) { c.play(&site{t, shared.dir, shared.engines}, want) })
			})
		}
	}
	playing.Wait()
}

func (c scenario) play(s *site, want []observation) {
	s.create(c.name, c.create)
	if c.then != nil {
		c.then(s, c.name)
	}
	s.await(c.name, want...)
	time.Sleep(6 * time.Second) // it must stay so for longer than the delays and the monitor period
	s.await(c.name, want...)
}
