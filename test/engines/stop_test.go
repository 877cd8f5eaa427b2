package engines

import (
	"strings"
	"testing"

	"holdfast/internal/testsupport/prereq"
	"holdfast/test/testcluster"
)

// TestStopDuringUpdates stops a stack at a canary and in the middle of an update, and loses the leader while it is stopped.
func TestStopDuringUpdates(t *testing.T) {
	prereq.Long(t)
	t.Parallel()
	machines := testcluster.NewMachines(t, 5)
	c := &canaryCluster{site: newSite(t, machines[:2])}
	c.managers = newManagersWith(t, machines[2:], c.managerFlags())
	c.join(machines[2], c.engines)
	c.deploy("one")
	c.wantOutput(c.deploy("two"), "release 2 stays pending")

	c.ctl(0, "stack stop shop")
	c.awaitVersions("")
	c.wantOutput(c.docker("service ps --no-trunc shop_web"), "the service is stopped")
	c.wantOutput(c.docker("service inspect --format {{.Spec.Labels}} shop_web"), "holdfast.stopped:true")
	c.managers.killLeader(func() {
		c.wantOutput(c.ctl(0, "service why shop_web"), "shop_web: stopped", "ctl service start shop_web")
		c.wantOutput(c.ctl(0, "stack start shop"), "ctl service promote shop_web")
	})
	c.awaitVersions("one one two")
	c.ctl(0, "stack promote shop")

	// The delay keeps the update at its first slot. The next leader must finish the stop.
	c.ctl(0, "service update --detach --label-rm holdfast.canary --update-delay 1h --args three shop_web")
	c.awaitVersions("three two two")
	c.ctl(0, "service stop --detach shop_web")
	c.managers.killLeader(func() { c.awaitVersions("") })
	c.ctl(0, "service start --detach shop_web")
	c.awaitVersions("three two two")
	c.ctl(0, "service update --update-delay 0s shop_web")
	c.awaitVersions("three three three")

	c.ctl(0, "stack stop shop")
	c.docker("service update --detach --label-rm holdfast.stopped shop_web")
	c.awaitVersions("three three three")
}

// TestStoppedDatabase works on the volume of a stopped service, which must not start meanwhile.
func TestStoppedDatabase(t *testing.T) {
	prereq.Long(t)
	t.Parallel()
	s := newAwkwardSite(t, 1)

	s.expect("ctl service stop db", 0, "db is stopping")
	s.expect("ctl service run db -- true", 0, "")
	s.expect("ctl volume save data >data.tar", 0, "copied the volume data")
	s.expect("ctl service move db --to "+s.hosts[1], 0, "db stays stopped")
	s.expect("ctl volume rm --node "+s.hosts[0]+" data; ctl node drain --move-data "+s.hosts[1], 0, "db stays stopped")
	s.expect("ctl node activate "+s.hosts[1], 0, "")
	s.expect("docker service update --env-add A=b db", 1, "the service is stopped")
	if running := append(s.containersOfDB(0), s.containersOfDB(1)...); len(running) > 0 {
		t.Errorf("these containers run: %v", running)
	}

	s.expect("ctl service start db", 0, "db is starting")
	s.runsOn(0)
	s.wantFiles(0, "data")

	// Only the engine knows this volume.
	const load = `docker import -c 'ENTRYPOINT ["/app"]' -c 'VOLUME /lib' -`
	image, err := s.engines[0].shell(`tar -c -C ` + testcluster.Binaries(t) + ` app | ` + load)
	if err != nil {
		t.Fatal(err)
	}
	s.expect("ctl service create --name cache --constraint node.hostname=="+s.hosts[0]+" "+strings.TrimSpace(image)+" idle", 0, "")
	s.expect("ctl service stop cache", 2, "cache has an anonymous volume at /lib")
	s.expect("ctl service stop --yes cache", 0, "cache is stopping")
}
