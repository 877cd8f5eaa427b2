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
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/internal/testsupport/prereq"
	"holdfast/test/testcluster"
)

// managers are three managers on machines of their own, and a client of all of them.
type managers struct {
	t         testing.TB
	machines  []*testcluster.Machine
	processes []*testcluster.Process
	flags     [][]string // of each manager, to start it again
	sockets   []string
	client    *client.Client
}

func newManagers(t *testing.T, machines []*testcluster.Machine, initFlags ...string) *managers {
	t.Helper()
	return newManagersWith(t, machines, nil, initFlags...)
}

// newManagersWith gives some of the managers, by their index, more flags.
func newManagersWith(t testing.TB, machines []*testcluster.Machine, more map[int][]string, initFlags ...string) *managers {
	t.Helper()
	m := &managers{t: t, machines: machines}
	dir := testcluster.ShortDir(t)
	at := func(i int) string { return filepath.Join(dir, fmt.Sprint("m", i)) }
	if code, err := machines[0].Start(append([]string{"init", "--state-dir", at(0)}, initFlags...)...).WaitExit(within); code != 0 || err != nil {
		t.Fatalf("init: exit code %d, %v", code, err)
	}
	var join []string
	for i, machine := range machines {
		socket := "unix://" + at(i) + ".sock"
		flags := append([]string{"--state-dir", at(i), "--listen-control-api", socket, "--hostname", fmt.Sprint("m", i)}, more[i]...)
		m.processes = append(m.processes, machine.Start(append(flags, join...)...))
		m.flags = append(m.flags, flags)
		m.sockets = append(m.sockets, socket)
		if i == 0 {
			testcluster.Wait(t, "a token", func(context.Context) error {
				r := machine.Ctl("--socket", socket, "cluster", "token", "manager", "-q")
				join = []string{"--join-addr", machine.IP + ":2377", "--join-token", strings.TrimSpace(r.Out)}
				if r.Code != 0 {
					return fmt.Errorf("%+v", r)
				}
				return nil
			})
		}
	}
	c, err := client.New(client.Options{Endpoints: m.sockets})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := c.Close(); err != nil {
			t.Error(err)
		}
	})
	m.client = c
	testcluster.Wait(t, "three voters", func(context.Context) error {
		if r := m.ctl("member", "ls", "-o", "json"); strings.Count(r, `"voter"`) != len(machines) {
			return fmt.Errorf("%s", r)
		}
		return nil
	})
	return m
}

func (m *managers) ctl(args ...string) string {
	m.t.Helper()
	return m.machines[0].Ctl(append([]string{"--socket", strings.Join(m.sockets, ",")}, args...)...).Out
}

// leader returns the index of the leader.
func (m *managers) leader() (i int) {
	m.t.Helper()
	testcluster.Wait(m.t, "a leader", func(ctx context.Context) error {
		r, err := m.client.Cluster().Members(ctx, &holdfast.MembersRequest{})
		for _, member := range r.GetMembers() {
			if member.Leader {
				i = slices.IndexFunc(m.machines, func(o *testcluster.Machine) bool { return strings.HasPrefix(member.Addr, o.IP+":") })
				return nil
			}
		}
		return errors.Join(err, errors.New("none leads"))
	})
	return i
}

// killLeader kills the leader, calls the functions, and starts it again.
func (m *managers) killLeader(meanwhile ...func()) {
	m.t.Helper()
	i := m.leader()
	if err := m.processes[i].Signal(syscall.SIGKILL); err != nil {
		m.t.Fatal(err)
	}
	if _, err := m.processes[i].WaitExit(within); err != nil {
		m.t.Fatal(err)
	}
	for _, f := range meanwhile {
		f()
	}
	m.processes[i] = m.machines[i].Start(m.flags[i]...)
}

// assign gives a node a task of a service, as a controller does, and returns the task's ID.
func (m *managers) assign(ctx context.Context, s *api.Service, slot uint64, node string) string {
	m.t.Helper()
	o := &holdfast.Object{}
	o.SetValue(&api.Task{
		ServiceID: s.ID, Slot: slot, NodeID: node, Spec: s.Spec.Task, ServiceAnnotations: s.Spec.Annotations,
		DesiredState: api.TaskState_RUNNING, Status: api.TaskStatus{State: api.TaskState_ASSIGNED},
	})
	r, err := m.client.Objects().Txn(ctx, &holdfast.TxnRequest{Operations: []*holdfast.Operation{{Op: &holdfast.Operation_Create{Create: o}}}})
	if err != nil {
		m.t.Fatal(err)
	}
	return r.Objects[0].GetTask().ID
}

// becomes waits until a task has a state.
func (m *managers) becomes(task string, state api.TaskState) *api.Task {
	m.t.Helper()
	var now *api.Task
	testcluster.Wait(m.t, fmt.Sprintf("task %s to be %v", task, state), func(ctx context.Context) error {
		r, err := m.client.Control().GetTask(ctx, &api.GetTaskRequest{TaskID: task})
		if now = r.GetTask(); err == nil && now.Status.State != state {
			err = fmt.Errorf("it is %v", now.Status)
		}
		return err
	})
	return now
}

// TestEngine lets a stock engine join, and gives it tasks as a controller outside of the managers does. The containers run on when the leader is killed, and when the manager is that
// the engine talks to.
func TestEngine(t *testing.T) {
	t.Parallel()
	machines := testcluster.NewMachines(t, 4)
	e := newEngine(t, machines[3])
	m := newManagers(t, machines[:3], "--no-controllers")
	image := e.image()
	token := strings.TrimSpace(m.ctl("cluster", "token", "worker", "-q"))
	if out := e.must("swarm", "join", "--token", token, machines[1].IP+":2377"); !strings.Contains(out, "joined a swarm as a worker") {
		t.Errorf("docker swarm join says %q", out)
	}
	node := e.must("info", "--format", "{{.Swarm.NodeID}}")
	ctx := testcluster.Context(t, testcluster.Timeout)
	n, err := m.client.Control().GetNode(ctx, &api.GetNodeRequest{NodeID: node})
	if err != nil || n.Node.Status.State != api.NodeStatus_READY || n.Node.Status.Addr != machines[3].IP || n.Node.Description.GetHostname() == "" {
		t.Fatalf("the node is %v, %v", n, err)
	}
	secret, err := m.client.Control().CreateSecret(ctx, &api.CreateSecretRequest{Spec: &api.SecretSpec{Annotations: api.Annotations{Name: "key"}, Data: []byte("hidden")}})
	if err != nil {
		t.Fatal(err)
	}
	made, err := m.client.Control().CreateService(ctx, &api.CreateServiceRequest{Spec: &api.ServiceSpec{
		Annotations: api.Annotations{Name: "web"}, Mode: &api.ServiceSpec_Replicated{Replicated: &api.ReplicatedService{Replicas: 2}},
		Task: api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: &api.ContainerSpec{
			Image: image, Args: []string{"says"}, Secrets: []*api.SecretReference{{
				SecretID: secret.Secret.ID, SecretName: "key", Target: &api.SecretReference_File{File: &api.FileTarget{Name: "key", UID: "0", GID: "0", Mode: 0o444}},
			}},
		}}},
	}})
	if err != nil {
		t.Fatal(err)
	}
	first := m.assign(ctx, made.Service, 1, node)
	running := m.becomes(first, api.TaskState_RUNNING)
	containers := e.containers()
	if id := running.Status.GetContainer().GetContainerID(); id == "" || id != containers {
		t.Errorf("the task runs in %q, and the engine has %q", id, containers)
	}
	if log := e.must("logs", containers); !strings.Contains(log, "says hidden <nil>") {
		t.Errorf("the container says %q", log)
	}
	for i, killed := range m.processes[:2] { // the leader, and then the manager that the engine knows from the start
		if err := killed.Signal(syscall.SIGKILL); err != nil {
			t.Fatal(err)
		}
		if i == 0 {
			second := m.assign(ctx, made.Service, 2, node)
			m.becomes(second, api.TaskState_RUNNING)
		}
	}
	if now := e.containers(); !strings.Contains(now, containers) {
		t.Errorf("container %s is gone; there are %s", containers, now)
	}
}

// TestService runs a service as a user does: three containers, more of them, another version, none. Commands return when the tasks run.
func TestService(t *testing.T) {
	prereq.Long(t)
	t.Parallel()
	machines := testcluster.NewMachines(t, 4)
	e := newEngine(t, machines[3])
	m := newManagers(t, machines[:3])
	image, socket := e.image(), "unix://"+e.dir+"/docker.sock"
	check := func(n int, args string) error {
		out, err := e.docker("ps", "--no-trunc", "--format", "{{.Command}}")
		if err == nil && (strings.Count(out, args) != n || len(strings.Fields(out)) < n) {
			err = fmt.Errorf("there are not %d containers with the arguments %q:\n%s\n%s", n, args, out, m.ctl("service", "why", "web"))
		}
		return err
	}
	running := func(n int, args string) {
		t.Helper()
		testcluster.Wait(t, "containers", func(context.Context) error { return check(n, args) })
	}
	m.ctl("service", "create", "--name", "web", "--replicas", "3", image, "first")
	testcluster.Wait(t, "a reason", func(context.Context) error {
		if why := m.ctl("service", "why", "web"); !strings.Contains(why, "no Docker Engine has joined") {
			return fmt.Errorf("why says %q", why)
		}
		return nil
	})
	if id := strings.TrimSpace(m.ctl("node", "join-engine", "--host", socket)); id == "" || id != e.must("info", "--format", "{{.Swarm.NodeID}}") {
		t.Errorf("join-engine printed %q", id)
	}
	running(3, "first")
	m.ctl("service", "scale", "web=5")
	if err := check(5, "first"); err != nil {
		t.Error(err)
	}
	if err := m.processes[0].Signal(syscall.SIGKILL); err != nil { // it leads, and the engine knows it
		t.Fatal(err)
	}
	m.machines = m.machines[1:]
	m.ctl("service", "scale", "web=2")
	running(2, "first") // those that were too many may take a moment to end
	m.ctl("service", "update", "--args", "second", "web")
	if err := check(2, "second"); err != nil {
		t.Error(err)
	}
	ends := m.machines[0].Ctl("--socket", strings.Join(m.sockets, ","), "service", "create", "--name", "ends", "--restart-condition", "none", image, "exit")
	if ends.Code != 1 || !strings.Contains(ends.Err, ".1 has failed with exit code 3") {
		t.Errorf("a service whose container ends at once: %+v", ends)
	}
	m.ctl("service", "rm", "web")
	running(0, "second")
	if id := m.ctl("node", "leave-engine", "--host", socket); strings.Contains(m.ctl("node", "ls"), strings.TrimSpace(id)) {
		t.Errorf("node %q is still there", id)
	}
}
