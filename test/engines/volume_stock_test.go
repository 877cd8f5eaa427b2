package engines

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	dockerswarm "github.com/moby/moby/api/types/swarm"

	"holdfast/test/testcluster"
)

// This test records what a stock swarm asks of the plugins, including the faults that Holdfast avoids.
func TestPluginsInStockSwarm(t *testing.T) {
	onlyInSoak(t)
	machines := testcluster.NewMachines(t, 2)
	s, p := newPluginSite(t, machines)
	s.dir = s.engines[0].dir
	s.docker("swarm init --advertise-addr " + machines[0].IP)
	s.join(machines[0], s.engines[1:])

	// Swarm attaches to the new node while the old one unmounts. Holding up the old node decides that race.
	release := p.hold("unpublish")
	moveVolume(s, p, s.engines[1], s.engines[0], func() {
		p.await("refused attach data worker1")
		release()
	})
	want := []string{
		"create data",
		"attach data worker2",
		"stage data worker2",
		"publish data worker2",
		"refused attach data worker1: the volume is attached to worker2",
		"unpublish data worker2",
		"detach data worker2 while staged",
		"attach data worker1",
		"stage data worker1",
		"publish data worker1",
		"unpublish data worker1",
		"detach data worker1 while staged",
		"delete data",
	}
	if diff := cmp.Diff(want, p.steps()); diff != "" {
		t.Errorf("the driver's log differs (-want +got):\n%s", diff)
	}

	s.docker("node update --availability active " + s.engines[1].node())
	readDriverSecret(s, p, s.engines[1])
}

// Only a manager in the engine's mount namespace may reach its plugins, or tests could not tell which manager has called one.
func TestPluginSocketsBelongToOneEngine(t *testing.T) {
	onlyInSoak(t)
	p := newPlugins(t)
	e := newEngine(t, testcluster.NewMachines(t, 1)[0])
	p.installVault(e)
	find := "test -S /run/docker/plugins/" + e.must("plugin", "inspect", "--format", "{{.ID}}", "vault") + "/vault.sock"
	if r := e.machine.Shell("/", find); r.Code != 1 {
		t.Errorf("outside the engine's mount namespace: %+v", r)
	}
	e.shareMounts()
	if r := e.machine.Shell("/", find); r.Code != 0 {
		t.Errorf("inside the engine's mount namespace: %+v", r)
	}
}

// moveVolume lets a task write to the new volume "data" on one engine, drains that engine, and checks that the task's successor finds the
// data on the other one. Then it removes the service and the volume. It calls draining right after the drain command. The cluster must
// have no other engine that can run the task.
func moveVolume(s *site, p *plugins, from, to *engine, draining func()) {
	s.t.Helper()
	s.docker("node update --availability pause " + to.node())
	s.docker("volume create --driver csi:latest --scope single --sharing none --type mount data")
	// The scenario does not cover a task that waits for the creation of its volume.
	testcluster.Wait(s.t, "the volume", func(ctx context.Context) error {
		var v struct {
			ClusterVolume struct{ Info struct{ VolumeID string } }
		}
		if err := s.get(ctx, "/volumes/data", &v); err != nil || v.ClusterVolume.Info.VolumeID != "" {
			return err
		}
		return errors.New("it is not created yet")
	})
	s.create("writer", "--hostname {{.Node.Hostname}} --mount type=cluster,source=data,target=/data app:1 visit /data/visitors")
	awaitTaskOutput(s, "writer", from, from.hostname())

	s.docker("node update --availability active " + to.node())
	s.docker("node update --availability drain " + from.node())
	draining()
	awaitTaskOutput(s, "writer", to, from.hostname()+"\n"+to.hostname())

	s.docker("service rm writer")
	p.await("detach data " + to.hostname())
	// The manager refuses until it has stored the driver's reply.
	testcluster.Wait(s.t, "the removal of the volume", func(context.Context) error {
		_, err := (&engine{dir: s.dir}).docker("volume", "rm", "data")
		return err
	})
	p.await("delete data")
}

// readDriverSecret checks that the value of the new secret "key" reaches a task of the new service "reader" on an engine.
func readDriverSecret(s *site, p *plugins, on *engine) {
	s.t.Helper()
	s.docker("secret create --driver vault:latest --label value=sesame key")
	s.create("reader", "--constraint node.id=="+on.node()+" --secret key app:1 open")
	task := awaitTaskOutput(s, "reader", on, "open sesame <nil>")
	if want := "secret key reader.1." + task; !slices.Contains(p.log(), want) {
		s.t.Errorf("the provider has not logged %q", want)
	}
}

// awaitTaskOutput waits until a task of a service runs on an engine and has printed exactly the given text. It returns the task's ID.
func awaitTaskOutput(s *site, service string, on *engine, want string) (id string) {
	s.t.Helper()
	node := on.node()
	testcluster.Wait(s.t, "a task of "+service+" on "+on.hostname(), func(ctx context.Context) error {
		tasks, err := s.tasks(ctx, service)
		if err != nil {
			return err
		}
		var states []string
		for _, task := range tasks {
			if task.NodeID != node || task.Status.State != dockerswarm.TaskStateRunning {
				states = append(states, fmt.Sprintf("%s (%s)", task.Status.State, task.Status.Err))
				continue
			}
			id = task.ID
			got, err := (&engine{dir: s.dir}).docker("service", "logs", "--raw", id)
			if err == nil && got != want {
				err = fmt.Errorf("it has printed %q, want %q", got, want)
			}
			return err
		}
		return fmt.Errorf("the tasks are: %s", strings.Join(states, ", "))
	})
	return id
}
