package faults

import (
	"context"
	"fmt"
	"testing"

	"holdfast/api/holdfast"
	"holdfast/test/testcluster"
)

// TestManagersMove restarts managers at new addresses, so that the membership that each has stored is wrong.
// Those that contact a manager that stayed are answered at their new address. If all have moved, --join-addr
// says where one of the others is.
func TestManagersMove(t *testing.T) {
	for _, c := range []struct {
		name  string
		moved int
	}{{"two of three", 2}, {"all", 3}} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			cluster := testcluster.New(t, 3)
			if r := cluster.Ctl("service", "create", "--name", "web", "nginx"); r.Code != 0 {
				t.Fatalf("%+v", r)
			}
			for _, m := range cluster.Members {
				m.Stop()
			}
			for _, m := range cluster.Members[:c.moved] {
				m.Remote = testcluster.ReservePort(t)
			}
			if c.moved == 3 {
				for _, m := range cluster.Members[1:] {
					m.Args = []string{"--join-addr", cluster.Members[0].Remote}
				}
			}
			for _, m := range cluster.Members {
				m.Launch()
			}
			for _, m := range cluster.Members {
				m.WaitReady()
			}
			cluster.CheckSame()
			if r := cluster.Ctl("service", "ls", "-o", "name"); r.Code != 0 || r.Out != "web\n" {
				t.Errorf("%+v", r)
			}
			testcluster.Wait(t, "the new addresses in the membership", addressesKnown(cluster))
		})
	}
}

// addressesKnown returns a check that the membership has the current address of each manager.
func addressesKnown(c *testcluster.Cluster) func(context.Context) error {
	return func(ctx context.Context) error {
		r, err := c.Leader().Client().Cluster().Members(ctx, &holdfast.MembersRequest{})
		if err != nil {
			return err
		}
		for _, p := range r.Members {
			for _, m := range c.Members {
				if p.NodeID == m.NodeID && p.Addr != m.Remote {
					return fmt.Errorf("%s is at %s, but the membership has %s", m.Name, m.Remote, p.Addr)
				}
			}
		}
		return nil
	}
}

// Managers that have all moved have no leader, until one of them learns where another is.
func TestUpdateMemberWithoutLeader(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t, 2)
	for _, m := range c.Members {
		m.Stop()
	}
	for _, m := range c.Members {
		m.Remote = testcluster.ReservePort(t)
		m.Launch()
	}
	update := func(addr string) testcluster.Result {
		return testcluster.Ctl(t, "--socket", c.Members[0].Endpoint(), "member", "update", "--addr", addr, "m2")
	}
	testcluster.Wait(t, "both managers to answer", func(context.Context) error {
		if got := update(c.Members[1].Remote); got.Code != 0 {
			return fmt.Errorf("%+v", got)
		}
		return nil
	})
	for _, wrong := range []string{c.Members[0].Remote, testcluster.ReservePort(t), "nowhere"} {
		if got := update(wrong); got.Code == 0 {
			t.Errorf("m2 is moved to %s: %+v", wrong, got)
		}
	}
	testcluster.Wait(t, "the new addresses in the membership", addressesKnown(c))
}
