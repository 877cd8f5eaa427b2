package engines

import (
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	dockerswarm "github.com/moby/moby/api/types/swarm"

	"holdfast/test/testcluster"
)

// dataPathPort returns a port that is not the default, so that all traffic shows that engines take it.
func dataPathPort() int {
	if defaultEngine() == oldestEngine { // it encrypts only at the default port: https://github.com/moby/moby/issues/45635
		return 4789
	}
	return 7789
}

// mesh is two engines with the encrypted network back, and a manager whose machine is also the client of published ports. Everything here
// polls slowly and runs few programs, since the machine may be emulated.
type mesh struct {
	*site
	client *testcluster.Machine
}

func newMesh(t *testing.T) *mesh {
	machines := testcluster.NewMachines(t, 3)
	m := &mesh{newSite(t, machines[:2]), machines[2]}
	newManagersWith(t, machines[2:], m.managerFlags(), "--data-path-port", fmt.Sprint(dataPathPort()))
	m.join(m.client, m.engines)
	m.docker("network create --driver overlay --attachable --opt encrypted back")
	return m
}

// until waits until try returns nil.
func (m *mesh) until(what string, try func(context.Context) error) {
	m.t.Helper()
	ctx := testcluster.Context(m.t, 3*within)
	for err := try(ctx); err != nil; err = try(ctx) {
		if ctx.Err() != nil {
			m.t.Fatalf("waiting for %s: %v\n%s", what, err, m.docker("service ps --no-trunc web"))
		}
		time.Sleep(500 * time.Millisecond)
	}
}

// update changes the service web, and waits until its update has a state and no task is left to stop.
func (m *mesh) update(flags string, want dockerswarm.UpdateState) {
	m.t.Helper()
	m.docker("service update --detach " + flags + " web")
	m.until("the update", func(ctx context.Context) error {
		var s dockerswarm.Service
		if err := m.get(ctx, "/services/web", &s); err != nil || s.UpdateStatus == nil || s.UpdateStatus.State != want {
			return fmt.Errorf("it is %+v, %w", s.UpdateStatus, err)
		}
		return nil
	})
	m.settle("")
}

// settle waits until two tasks of web run, and all others have ended. None may be on the node that is named.
func (m *mesh) settle(drained string) {
	m.t.Helper()
	m.until("two tasks", func(ctx context.Context) error {
		tasks, err := m.tasks(ctx, "web")
		tasks = slices.DeleteFunc(tasks, func(t dockerswarm.Task) bool { return t.Status.State != dockerswarm.TaskStateRunning })
		leaves := func(t dockerswarm.Task) bool {
			return t.DesiredState != dockerswarm.TaskStateRunning || t.NodeID == drained
		}
		if len(tasks) != 2 || slices.ContainsFunc(tasks, leaves) {
			return fmt.Errorf("%d run, %w", len(tasks), err)
		}
		return nil
	})
}

// sender is a program that sends requests all the time.
type sender struct {
	*testcluster.Process
	mesh    *mesh
	targets []string
	read    int // bytes of its output
}

// fromOutside sends to ports such as udp/80, at every engine.
func (m *mesh) fromOutside(ports ...string) *sender {
	s := &sender{mesh: m}
	for _, e := range m.engines {
		for _, port := range ports {
			s.targets = append(s.targets, strings.Replace(port, "/", "/"+e.machine.IP+":", 1))
		}
	}
	app := filepath.Join(testcluster.Binaries(m.t), "app")
	args := append([]string{"netns", "exec", m.client.Namespace(), app, "send"}, s.targets...)
	s.Process = testcluster.StartProgram(m.t, "ip", "sender", args...)
	return s
}

// fromContainer sends from a container in the network back.
func (m *mesh) fromContainer(targets ...string) *sender {
	run := []string{"--host", "unix://" + m.engines[0].dir + "/docker.sock", "run", "--rm", "--network", "back", "app:1", "send"}
	return &sender{Process: testcluster.StartProgram(m.t, "docker", "sender", append(run, targets...)...), mesh: m, targets: targets}
}

func (s *sender) stop() {
	if err := s.Signal(syscall.SIGTERM); err != nil {
		s.mesh.t.Error(err)
	}
}

// outcomes returns the lines that were printed since it was called last.
func (s *sender) outcomes() []string {
	text := s.Stdout()[s.read:]
	text = text[:strings.LastIndex(text, "\n")+1]
	s.read += len(text)
	return slices.Collect(strings.Lines(text))
}

// reaches waits until the last requests to each target were all answered, by two tasks of a version. It returns what became of all requests
// since it was called last.
func (s *sender) reaches(version string) (sent int, lost []string) {
	s.mesh.t.Helper()
	const last = 10
	answers := map[string][]string{}
	s.mesh.until("answers of "+version, func(context.Context) error {
		for _, line := range s.outcomes() {
			target, answer, _ := strings.Cut(strings.TrimSpace(line), " ")
			if sent++; strings.HasPrefix(answer, "lost") {
				lost = append(lost, line)
			}
			answers[target] = append(answers[target], answer)
		}
		for _, target := range s.targets {
			recent := map[string]bool{}
			for _, answer := range answers[target][max(0, len(answers[target])-last):] {
				recent[answer] = true
			}
			tasks := slices.Collect(maps.Keys(recent))
			bothNew := len(tasks) == 2 && strings.HasPrefix(tasks[0], version+"@") && strings.HasPrefix(tasks[1], version+"@")
			if len(answers[target]) < last || !bothNew {
				return fmt.Errorf("%s gets %q", target, tasks)
			}
		}
		return nil
	})
	return sent, lost
}

// loses is like reaches, and fails the test if more requests to one target were lost than allowed.
func (s *sender) loses(most int, version, during string) {
	s.mesh.t.Helper()
	sent, lost := s.reaches(version)
	s.mesh.t.Logf("%s: %d of %d requests to %v were lost", during, len(lost), sent, s.targets)
	counts := map[string]int{}
	for _, line := range lost {
		counts[strings.Fields(line)[0]]++
	}
	if len(lost) > 0 && slices.Max(slices.Collect(maps.Values(counts))) > most {
		s.mesh.t.Errorf("%s: at most %d may be lost at each target:\n%s", during, most, strings.Join(lost, ""))
	}
}
