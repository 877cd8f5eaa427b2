package testcluster

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"holdfast/internal/testsupport/prereq"
)

const namespacesRemedy = "run the tests as root"

// Machine is a network namespace with an address of its own. Programs that run in it see nothing of the real network.
type Machine struct {
	Program string // path of the managerd that Start runs; empty for that of this tree
	// MountsOf is a running process, such as an engine, in whose mount namespace Start, StartCtl and Shell run their programs. It may be nil.
	MountsOf *Process

	t    testing.TB
	name string // of the namespace
	port string // of the switch
	sw   string // the switch's namespace
	IP   string
}

// network is a switch, to which machines are connected.
type network struct {
	t        testing.TB
	ns       string // the switch's namespace
	machines int
}

// NewMachines returns machines that can reach each other, and removes them when the test ends. Network namespaces are a
// prerequisite of the test.
func NewMachines(t testing.TB, n int) []*Machine {
	t.Helper()
	net, err := newNetwork(t)
	prereq.Need(t, err, namespacesRemedy)
	var all []*Machine
	for range n {
		all = append(all, net.add())
	}
	return all
}

// newNetwork fails where namespaces cannot be made.
func newNetwork(t testing.TB) (*network, error) {
	t.Helper()
	if _, err := exec.LookPath("ip"); err != nil || os.Geteuid() != 0 {
		return nil, errors.New("network namespaces need root and the command ip")
	}
	n := &network{t: t, ns: fmt.Sprintf("hf%d%s", os.Getpid(), strings.ToLower(rand.Text()[:10]))}
	if err := ip("netns", "add", n.ns); err != nil {
		return nil, fmt.Errorf("this machine has no network namespaces: %w", err)
	}
	t.Cleanup(func() { check(t, ip("netns", "del", n.ns)) })
	n.in(n.ns, "link", "add", "br0", "type", "bridge")
	n.in(n.ns, "addr", "add", "10.77.0.254/24", "dev", "br0")
	n.in(n.ns, "link", "set", "br0", "up")
	return n, nil
}

// in runs ip in a namespace.
func (n *network) in(ns string, args ...string) {
	n.t.Helper()
	if err := ip(append([]string{"-n", ns}, args...)...); err != nil {
		n.t.Fatal(err)
	}
}

// add connects another machine.
func (n *network) add() *Machine {
	n.t.Helper()
	n.machines++
	m := &Machine{
		t: n.t, name: fmt.Sprintf("%s-%d", n.ns, n.machines), port: fmt.Sprint("port", n.machines), sw: n.ns,
		IP: fmt.Sprint("10.77.0.", n.machines),
	}
	if err := ip("netns", "add", m.name); err != nil {
		n.t.Fatal(err)
	}
	n.t.Cleanup(func() { check(n.t, ip("netns", "del", m.name)) })
	n.in(n.ns, "link", "add", m.port, "type", "veth", "peer", "name", "eth0", "netns", m.name)
	n.in(n.ns, "link", "set", m.port, "master", "br0", "up")
	n.in(m.name, "addr", "add", m.IP+"/24", "dev", "eth0")
	n.in(m.name, "link", "set", "eth0", "up")
	n.in(m.name, "link", "set", "lo", "up")
	n.in(m.name, "route", "add", "default", "via", "10.77.0.254")
	return m
}

func ip(args ...string) error {
	if out, err := exec.Command("ip", args...).CombinedOutput(); err != nil {
		return fmt.Errorf("ip %s: %w: %s", strings.Join(args, " "), err, out)
	}
	return nil
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Error(err)
	}
}

// Connect plugs the machine's cable in, or pulls it out.
func (m *Machine) Connect(connected bool) {
	m.t.Helper()
	state := "down"
	if connected {
		state = "up"
	}
	if err := ip("-n", m.sw, "link", "set", m.port, state); err != nil {
		m.t.Fatal(err)
	}
}

// AddPublicNetwork gives the machine a second address, and moves the default route there. As behind a firewall, no other machine
// reaches that address.
func (m *Machine) AddPublicNetwork() {
	m.t.Helper()
	for _, args := range [][]string{
		{"link", "add", "public", "type", "veth", "peer", "name", "uplink"},
		{"addr", "add", strings.Replace(m.IP, "10.77.0.", "198.51.100.", 1) + "/24", "dev", "public"},
		{"link", "set", "public", "up"},
		{"link", "set", "uplink", "up"},
		{"route", "replace", "default", "via", "198.51.100.254"},
	} {
		if err := ip(append([]string{"-n", m.name}, args...)...); err != nil {
			m.t.Fatal(err)
		}
	}
}

// Namespace returns the name of the machine's network namespace.
func (m *Machine) Namespace() string { return m.name }

// Start starts managerd on the machine.
func (m *Machine) Start(args ...string) *Process {
	m.t.Helper()
	return m.startProgram(cmp.Or(m.Program, program(m.t, "managerd")), m.name, args...)
}

func (m *Machine) startProgram(path, name string, args ...string) *Process {
	m.t.Helper()
	command := m.enter(append([]string{path}, args...)...)
	return StartProgram(m.t, command[0], name, command[1:]...)
}

// enter returns a command line that runs the given one on the machine.
func (m *Machine) enter(command ...string) []string {
	if m.MountsOf == nil {
		return append([]string{"ip", "netns", "exec", m.name}, command...)
	}
	return append([]string{"nsenter", "--net=/run/netns/" + m.name, fmt.Sprintf("--mount=/proc/%d/ns/mnt", m.MountsOf.PID())}, command...)
}

// StartCtl starts ctl on the machine, for commands that run until they are interrupted.
func (m *Machine) StartCtl(args ...string) *Process {
	m.t.Helper()
	return m.startProgram(program(m.t, "ctl"), "ctl", args...)
}

// Shell runs a shell command on the machine, in a folder, with ctl in its path.
func (m *Machine) Shell(dir, command string) Result {
	m.t.Helper()
	const in = `PATH=$1:$PATH; cd "$2"; eval "$3"`
	line := m.enter("bash", "-c", in, "bash", filepath.Dir(program(m.t, "ctl")), dir, command)
	return run(m.t, "", line[0], line[1:]...)
}

// Ctl runs ctl on the machine.
func (m *Machine) Ctl(args ...string) Result {
	m.t.Helper()
	return run(m.t, "", "ip", append([]string{"netns", "exec", m.name, program(m.t, "ctl")}, args...)...)
}
