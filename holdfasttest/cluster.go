package holdfasttest

import (
	"fmt"
	"testing"
	"time"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/manager"
)

// Cluster is a cluster of three managers, which have the numbers 0 to 2. With only one manager, a test never sees a follower that lags, or
// a write that a failover interrupts.
type Cluster struct {
	t        testing.TB
	configs  [3]manager.Config
	managers [3]*manager.Running
}

// NewCluster starts a new cluster of three managers, and stops them when the test ends. It returns when all three vote.
func NewCluster(t testing.TB) *Cluster {
	t.Helper()
	c := &Cluster{t: t}
	c.configs[0] = manager.Config{StateDir: Dir(t), Hostname: "manager0"}
	c.Start(0)

	clusters, err := c.Client(0).Objects().List(t.Context(), &holdfast.ListRequest{Kind: holdfast.Kind_KIND_CLUSTER})
	if err != nil {
		t.Fatalf("read the cluster: %v", err)
	}
	token := clusters.Objects[0].GetCluster().RootCA.JoinTokens.Manager
	for i := 1; i < len(c.configs); i++ {
		c.configs[i] = manager.Config{StateDir: Dir(t), Hostname: fmt.Sprint("manager", i), Join: c.managers[0].Remote, Token: token}
		c.Start(i)
		c.await("the new manager to vote", func() bool { return c.member(i).GetRole() == "voter" })
	}
	return c
}

// Client returns a new client of the managers with some numbers, or of all three if there are none.
func (c *Cluster) Client(numbers ...int) *client.Client {
	c.t.Helper()
	if len(numbers) == 0 {
		return Connect(c.t, c.managers[:]...)
	}

	var managers []*manager.Running
	for _, i := range numbers {
		managers = append(managers, c.managers[i])
	}
	return Connect(c.t, managers...)
}

// Stop stops a manager. The other two go on.
func (c *Cluster) Stop(number int) {
	c.t.Helper()
	if err := c.managers[number].Stop(); err != nil {
		c.t.Fatalf("manager %d has failed: %v", number, err)
	}
}

// Start starts a manager again after Stop, and waits until it serves. Another manager must be running.
func (c *Cluster) Start(number int) {
	c.t.Helper()
	c.managers[number] = Start(c.t, c.configs[number])
}

// Leader returns the number of the manager that leads. It waits for an election to end.
func (c *Cluster) Leader() int {
	c.t.Helper()
	number := 0
	c.await("a leader", func() bool {
		number = (number + 1) % len(c.managers)
		return c.member(number).GetLeader()
	})
	return number
}

// member returns what a manager says about itself, or nil if it is stopped or does not answer.
func (c *Cluster) member(number int) *holdfast.Member {
	m := c.managers[number]
	select {
	case <-m.Done():
		return nil
	default:
	}

	asking := c.Client(number)
	defer asking.Close() //nolint:errcheck // it has only read
	reply, _ := asking.Cluster().Members(c.t.Context(), &holdfast.MembersRequest{})
	for _, member := range reply.GetMembers() {
		if member.NodeID == m.NodeID {
			return member
		}
	}
	return nil
}

func (c *Cluster) await(what string, isDone func() bool) {
	c.t.Helper()
	const pause = 10 * time.Millisecond
	for began := time.Now(); !isDone(); time.Sleep(pause) {
		if time.Since(began) > startLimit {
			c.t.Fatalf("waited in vain for %s", what)
		}
	}
}
