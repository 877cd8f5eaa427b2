package placement

import (
	"flag"
	"testing"
	"time"

	"pgregory.net/rapid"

	"holdfast/api"
	"holdfast/internal/testsupport/prereq"
	"holdfast/test/testcluster"
)

const steps = 200 // events of one run, before everything recovers

func TestPlacement(t *testing.T) {
	explore(t, func(t testing.TB, pick func(int) int) string { return run(t, steps, pick) })
}

// runScope cleans up when a run ends. The test would keep the stores of all its runs, which take gigabytes in a soak.
type runScope struct {
	testing.TB
	run *rapid.T
}

func (o runScope) Cleanup(f func()) { o.run.Cleanup(f) }

// explore makes random decisions. If a run fails, it looks for simpler decisions that also fail. Only a soak draws new seeds, so that
// other runs fail because of a change, and not by chance.
func explore(t *testing.T, simulate func(t testing.TB, pick func(n int) int) (failed string)) {
	t.Helper()
	if seed := flag.Lookup("rapid.seed").Value; testcluster.Soak(t) == 0 && seed.String() == "0" {
		if err := seed.Set("1"); err != nil {
			t.Fatal(err)
		}
	}
	// rapid tries 100 cases by default, and a fifth of them with -short.
	if checks := flag.Lookup("rapid.checks"); !testcluster.Wide() && !prereq.Short(t) && checks.Value.String() == checks.DefValue {
		if err := checks.Value.Set("20"); err != nil {
			t.Fatal(err)
		}
	}
	for soak, began := testcluster.Soak(t), time.Now(); ; {
		rapid.Check(t, func(rt *rapid.T) {
			if failed := simulate(runScope{t, rt}, func(n int) int { return rapid.IntRange(0, n-1).Draw(rt, "pick") }); failed != "" {
				rt.Fatal(failed)
			}
		})
		if time.Since(began) >= soak {
			return
		}
	}
}

// The store refuses to give an address twice. If it did not, the simulation would notice.
func TestAddressTakenTwice(t *testing.T) {
	on := func(addr string) []*api.NetworkAttachment {
		return []*api.NetworkAttachment{{Network: &api.Network{ID: "n"}, Addresses: []string{addr}}}
	}
	service := func(id, addr string, port uint32) *api.Service {
		return &api.Service{ID: id, Endpoint: &api.Endpoint{
			VirtualIPs: []*api.Endpoint_VirtualIP{{NetworkID: "n", Addr: addr}}, Ports: []*api.PortConfig{{PublishedPort: port}},
		}}
	}
	for name, c := range map[string]struct {
		task, node string
		service    *api.Service
		wrong      bool
	}{
		"all differ":           {"10.0.0.2/24", "10.0.0.3/24", service("b", "10.0.0.4/24", 81), false},
		"a task and a node":    {"10.0.0.3/24", "10.0.0.3/24", service("b", "10.0.0.4/24", 81), true},
		"a task and a service": {"10.0.0.2/24", "10.0.0.3/24", service("b", "10.0.0.2/24", 81), true},
		"the ports of two":     {"10.0.0.2/24", "10.0.0.3/24", service("b", "10.0.0.4/24", 80), true},
		"the addresses of two": {"10.0.0.2/24", "10.0.0.3/24", service("b", "10.0.0.1/24", 81), true},
	} {
		found := twice([]*api.Task{{ID: "t", Networks: on(c.task)}}, []*api.Node{{ID: "m", Attachments: on(c.node)}},
			[]*api.Service{service("a", "10.0.0.1/24", 80), c.service})
		if (found != "") != c.wrong {
			t.Errorf("%s: %q", name, found)
		}
	}
}
