package testcluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/internal/testsupport/prereq"
)

// maxSocket is the size of a unix socket's path in the kernel, with the final zero byte.
const maxSocket = 108

// Cluster is a cluster of managers that run as processes.
type Cluster struct {
	Members []*Member

	t       testing.TB
	dir     string
	network *network // nil: all managers use the loopback address
}

// Member is one manager with its files. Its process may be running or not.
type Member struct {
	Name     string
	StateDir string
	Socket   string // path
	Remote   string // HOST:PORT, kept across restarts
	NodeID   string // set each time the manager becomes ready
	// Args are additional flags for the next start.
	Args []string
	// Program is the managerd binary to start; empty: the one built from this tree.
	Program string
	// Process is the current process, or the last one if it has ended.
	Process *Process

	cluster *Cluster
	machine *Machine // may be nil
	paused  bool
	client  *client.Client
	noRetry *client.Client
}

// New starts a cluster of n managers and waits until all are ready.
func New(t testing.TB, n int) *Cluster {
	t.Helper()
	c := Empty(t)
	for range n {
		m := c.Add()
		m.Start()
	}
	return c
}

// NewNetwork is like New, but each manager has an address of its own on a network, where the system allows that.
func NewNetwork(t testing.TB, n int) *Cluster {
	t.Helper()
	c := Empty(t)
	var err error
	c.network, err = newNetwork(t)
	prereq.Have(t, "an address for each manager", err, namespacesRemedy)
	for range n {
		c.Add().Start()
	}
	return c
}

// Empty returns a cluster without managers.
func Empty(t testing.TB) *Cluster {
	t.Helper()
	return &Cluster{t: t, dir: ShortDir(t)}
}

// ShortDir creates a temporary folder whose path is short enough for unix sockets.
func ShortDir(t testing.TB) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "hf")
	if err == nil && len(dir) > maxSocket/2 {
		os.Remove(dir) //nolint:errcheck,gosec // an empty folder does no harm
		dir, err = os.MkdirTemp("/tmp", "hf")
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := os.RemoveAll(dir); err != nil {
			t.Error(err)
		}
	})
	return dir
}

// Add adds a manager without starting it. When it is started, it joins the running members; the first one
// creates the cluster.
func (c *Cluster) Add() *Member {
	c.t.Helper()
	name := fmt.Sprint("m", len(c.Members)+1)
	m := &Member{
		Name: name, cluster: c, StateDir: filepath.Join(c.dir, name), Socket: filepath.Join(c.dir, name+".sock"),
	}
	if c.network != nil {
		m.machine = c.network.add()
		m.Remote = m.machine.IP + ":2377"
	} else {
		m.Remote = ReservePort(c.t)
	}
	m.client = c.connect(client.Options{Endpoints: []string{m.Endpoint()}})
	m.noRetry = c.connect(client.Options{Endpoints: []string{m.Endpoint()}, RetryFor: 1})
	c.Members = append(c.Members, m)
	return m
}

func (c *Cluster) connect(o client.Options) *client.Client {
	c.t.Helper()
	cl, err := client.New(o)
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() {
		if err := cl.Close(); err != nil {
			c.t.Error(err)
		}
	})
	return cl
}

// Client returns a client of the given members, or of all members if none is given.
func (c *Cluster) Client(members ...*Member) *client.Client {
	c.t.Helper()
	if len(members) == 0 {
		members = c.Members
	}
	var endpoints []string
	for _, m := range members {
		endpoints = append(endpoints, m.Endpoint())
	}
	return c.connect(client.Options{Endpoints: endpoints})
}

// Running returns the members whose process is running and not paused.
func (c *Cluster) Running() []*Member {
	var all []*Member
	for _, m := range c.Members {
		if m.Running() {
			all = append(all, m)
		}
	}
	return all
}

// Leader waits until a running member is the leader, and returns it.
func (c *Cluster) Leader() *Member {
	c.t.Helper()
	var lead *Member
	Wait(c.t, "a leader", func(ctx context.Context) error {
		var errs []error
		for _, m := range c.Running() {
			st, err := m.NoRetryClient().Cluster().Status(ctx, &holdfast.StatusRequest{})
			if err != nil {
				errs = append(errs, err)
				continue
			}
			lead = c.leaderOf(st)
			if lead != nil {
				return nil
			}
		}
		return errors.Join(append(errs, errors.New("there is no leader"))...)
	})
	return lead
}

func (c *Cluster) leaderOf(st *holdfast.StatusResponse) *Member {
	for _, p := range st.Members {
		for _, m := range c.Members {
			if p.RaftID == st.Leader && p.NodeID == m.NodeID && m.Running() {
				return m
			}
		}
	}
	return nil
}

// Followers returns the running members except the leader.
func (c *Cluster) Followers() []*Member {
	c.t.Helper()
	lead := c.Leader()
	var all []*Member
	for _, m := range c.Running() {
		if m != lead {
			all = append(all, m)
		}
	}
	return all
}

// Cluster returns the cluster of the member.
func (m *Member) Cluster() *Cluster { return m.cluster }

// Endpoint returns the address of the member's control socket, for clients.
func (m *Member) Endpoint() string { return "unix://" + m.Socket }

// Client returns a client of this member only. It retries until the call's context ends.
func (m *Member) Client() *client.Client { return m.client }

// NoRetryClient returns a client of this member only. It makes one attempt per call.
func (m *Member) NoRetryClient() *client.Client { return m.noRetry }

// Running reports whether the member's process is running and not paused.
func (m *Member) Running() bool { return m.Process != nil && !m.Process.Exited() && !m.paused }

// Flags returns the flags that every start of the member has.
func (m *Member) Flags() []string {
	return append([]string{
		"--state-dir", m.StateDir, "--hostname", m.Name,
		"--listen-control-api", m.Endpoint(), "--listen-remote-api", m.Remote,
	}, m.Args...)
}

// JoinFlags returns the flags for a new manager to join the cluster through a running member.
func (c *Cluster) JoinFlags() []string {
	c.t.Helper()
	through := c.Running()[0]
	return []string{"--join-addr", through.Remote, "--join-token", c.Token()}
}

// Token returns the join token for managers.
func (c *Cluster) Token() string {
	c.t.Helper()
	token := c.Ctl("cluster", "token", "manager", "-q")
	if token.Code != 0 {
		c.t.Fatalf("ctl cluster token: %+v", token)
	}
	return strings.TrimSpace(token.Out)
}

// Start starts the member and waits until it is ready. A member without state joins the running members, or
// creates the cluster if none is running.
func (m *Member) Start() {
	m.cluster.t.Helper()
	m.Launch()
	m.WaitReady()
}

// Init creates a cluster with this member as its first one. flags are added to those of managerd init.
func (m *Member) Init(flags ...string) {
	m.cluster.t.Helper()
	managerd := cmp.Or(m.Program, program(m.cluster.t, "managerd"))
	cmd := exec.Command(managerd, append([]string{"init", "--state-dir", m.StateDir, "--advertise-remote-api", m.Remote}, flags...)...)
	cmd.Env = environment()
	if out, err := cmd.CombinedOutput(); err != nil {
		m.cluster.t.Fatalf("managerd init: %v\n%s", err, out)
	}
}

// Launch is like Start, but does not wait until the member is ready.
func (m *Member) Launch() {
	m.cluster.t.Helper()
	args := m.Flags()
	if _, err := os.Stat(filepath.Join(m.StateDir, "raft")); err != nil {
		if len(m.cluster.Running()) > 0 {
			args = append(args, m.cluster.JoinFlags()...)
		} else {
			m.Init()
		}
	}
	if m.Program == "" {
		m.Program = program(m.cluster.t, "managerd")
	}
	if m.machine != nil {
		m.Process = m.machine.startProgram(m.Program, m.Name, args...)
		return
	}
	m.Process = StartProgram(m.cluster.t, m.Program, m.Name, args...)
}

// WaitReady waits for the member's ready line.
func (m *Member) WaitReady() {
	m.cluster.t.Helper()
	line, err := m.Process.waitReady(Timeout)
	if err != nil {
		m.cluster.t.Fatal(err)
	}
	parts := regexp.MustCompile(`^managerd: ready node=(\S+) control=unix://(\S+) remote=(\S+)$`).FindStringSubmatch(line)
	if parts == nil || parts[2] != m.Socket || parts[3] != m.Remote {
		m.cluster.t.Fatalf("%s printed %q instead of its ready line", m.Name, line)
	}
	m.NodeID = parts[1]
}
