package faults

import (
	"context"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"holdfast/api/holdfast"
	"holdfast/internal/testsupport/prereq"
	"holdfast/test/testcluster"
)

const (
	soakWriters  = 32
	soakFaults   = 4    // per round
	soakServices = 5000 // services per round, roughly
)

// TestSoak injects random faults one after another while services are created, for as long as HOLDFAST_SOAK
// says. After each round it checks all services and removes them.
func TestSoak(t *testing.T) {
	long := testcluster.Soak(t)
	if long == 0 {
		prereq.Optional(t, "make soak runs this")
	}
	seed := uint64(time.Now().UnixNano())
	t.Logf("seed %d", seed)
	random := rand.New(rand.NewPCG(seed, 0))
	c := testcluster.NewNetwork(t, 3)
	c.Snapshot(200) // frequent snapshots
	began := time.Now()
	for round := 0; time.Since(began) < long && !t.Failed(); round++ {
		soakRound(t, c, random, round)
	}
}

func soakRound(t *testing.T, c *testcluster.Cluster, random *rand.Rand, round int) {
	t.Helper()
	w := newWriter(c)
	stop := w.start(t, fmt.Sprint("r", round), soakWriters)
	done := ""
	for n := 0; n < soakFaults && w.acknowledged() < soakServices; n++ {
		w.wait(t, w.acknowledged()+100)
		done += " " + soakFault(c, random)
	}
	stop()
	content := c.CheckSame()
	if others := checkServices(t, content, w.services()); others > w.unknown() {
		t.Errorf("%d unacknowledged services, but only %d unknown outcomes", others, w.unknown())
	}
	t.Logf("round %d: %d services, %d unknown;%s", round, len(content.Services), w.unknown(), done)
	for len(content.Services) > 0 {
		removeSome(t, c, content)
	}
}

// soakFault injects a random fault into one member or all, and returns its description.
func soakFault(c *testcluster.Cluster, random *rand.Rand) string {
	m := c.Members[random.IntN(len(c.Members))]
	if random.IntN(2) == 0 {
		m = c.Leader()
	}
	switch what := random.IntN(4); what {
	case 0:
		m.Kill()
		m.Start()
		return "kill " + m.Name
	case 1:
		m.Stop()
		m.Start()
		return "stop " + m.Name
	case 2:
		m.Pause()
		c.Leader()
		m.Resume()
		return "pause " + m.Name
	default:
		for _, m := range c.Members {
			m.Kill()
		}
		for _, i := range random.Perm(len(c.Members)) {
			c.Members[i].Launch()
		}
		for _, m := range c.Members {
			m.WaitReady()
		}
		return "kill all"
	}
}

// removeSome removes as many services as fit into one transaction.
func removeSome(t *testing.T, c *testcluster.Cluster, content *testcluster.Content) {
	t.Helper()
	const most = 512
	r := &holdfast.TxnRequest{}
	for _, s := range content.Services[:min(most, len(content.Services))] {
		r.Operations = append(r.Operations, &holdfast.Operation{Op: &holdfast.Operation_Remove{
			Remove: &holdfast.Remove{Kind: holdfast.Kind_KIND_SERVICE, ID: s.ID},
		}})
	}
	content.Services = content.Services[len(r.Operations):]
	cl := c.Client()
	testcluster.Wait(t, "services removed", func(ctx context.Context) error {
		_, err := cl.Objects().Txn(ctx, r)
		return err
	})
}
