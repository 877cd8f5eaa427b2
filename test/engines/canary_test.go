package engines

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"holdfast/internal/testsupport/prereq"
	"holdfast/test/testcluster"
)

const stackWithCanary = `
services:
  web:
    image: app:1
    command: [%s]
    deploy:
      replicas: 3
      labels: {holdfast.canary: "1"}
      update_config: {monitor: 2s, failure_action: rollback}
`

// canaryCluster has three managers and two engines, which run the stack shop.
type canaryCluster struct {
	*site
	managers *managers
}

// TestCanaries promotes one canary and aborts another. Each time, the leader is lost while the update is held.
func TestCanaries(t *testing.T) {
	prereq.Long(t)
	t.Parallel()
	machines := testcluster.NewMachines(t, 5)
	c := &canaryCluster{site: newSite(t, machines[:2])}
	c.managers = newManagersWith(t, machines[2:], c.managerFlags())
	c.join(machines[2], c.engines)
	c.deploy("one")
	c.awaitVersions("one one one")

	c.wantOutput(c.deploy("two"), "release 2 stays pending", "ctl stack promote shop")
	c.wantOutput(c.ctl(0, "service ls"), "canary")
	c.wantOutput(c.docker("service inspect --format {{.UpdateStatus.State}}:{{.UpdateStatus.Message}} shop_web"), "paused:update held")
	c.managers.killLeader(func() {
		c.crash("one")
		c.awaitVersions("one one two")
		c.wantOutput(c.ctl(0, "service why shop_web"), "ctl service promote shop_web")
		c.wantOutput(c.ctl(6, "service resume shop_web"), "ctl service promote shop_web")
		c.ctl(0, "stack promote shop")
	})
	c.awaitVersions("two two two")
	c.wantOutput(c.ctl(0, "stack history shop"), "deployed")
	c.ctl(6, "stack promote shop")

	c.wantOutput(c.ctl(0, "service update --args three shop_web"), "ctl service promote shop_web")
	c.awaitVersions("three two two")
	c.managers.killLeader(func() { c.ctl(0, "service rollback shop_web") })
	c.awaitVersions("two two two")

	// A canary that fails while it is held triggers the failure action.
	c.ctl(0, "service update --args four shop_web")
	c.crash("four")
	c.awaitVersions("two two two")
	c.wantOutput(c.ctl(6, "service rollback shop_web"), "service shop_web: does not have a previous spec")
}

// ctl runs ctl, checks its exit code, and returns all that it has printed.
func (c *canaryCluster) ctl(code int, args string) string {
	c.t.Helper()
	r := c.managers.machines[0].Ctl(strings.Fields("--socket " + strings.Join(c.managers.sockets, ",") + " " + args)...)
	if r.Code != code {
		c.t.Fatalf("ctl %s: %+v", args, r)
	}
	c.t.Logf("ctl %s\n%s%s", args, r.Out, r.Err)
	return r.Out + r.Err
}

func (c *canaryCluster) deploy(version string) string {
	c.t.Helper()
	file := filepath.Join(c.dir, "shop.yml")
	if err := os.WriteFile(file, fmt.Appendf(nil, stackWithCanary, version), 0o600); err != nil {
		c.t.Fatal(err)
	}
	return c.ctl(0, "stack deploy --resolve-image never -c "+file+" shop")
}

func (c *canaryCluster) wantOutput(output string, texts ...string) {
	c.t.Helper()
	for _, text := range texts {
		if !strings.Contains(output, text) {
			c.t.Errorf("%q is missing in\n%s", text, output)
		}
	}
}

// versions returns the argument of each running container on an engine, by the container's ID.
func versions(e *engine) map[string]string {
	found := map[string]string{}
	for line := range strings.Lines(e.must("ps", "--no-trunc", "--format", "{{.ID}} {{.Command}}")) {
		words := strings.Fields(strings.ReplaceAll(line, `"`, ""))
		found[words[0]] = words[len(words)-1]
	}
	return found
}

func (c *canaryCluster) awaitVersions(want string) {
	c.t.Helper()
	testcluster.Wait(c.t, "the versions "+want, func(context.Context) error {
		var all []string
		for _, e := range c.engines {
			for _, version := range versions(e) {
				all = append(all, version)
			}
		}
		slices.Sort(all)
		if got := strings.Join(all, " "); got != want {
			return fmt.Errorf("they are %s", got)
		}
		return nil
	})
}

// crash kills one container with a version.
func (c *canaryCluster) crash(version string) {
	c.t.Helper()
	for _, e := range c.engines {
		for id, runs := range versions(e) {
			if runs == version {
				e.must("kill", id)
				return
			}
		}
	}
	c.t.Fatalf("no container has the version %s", version)
}
