package engines

import (
	"cmp"
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/wire/clusterformat"
	"holdfast/manager/state/store"
	"holdfast/test/testcluster"
)

// upgrade is a cluster whose managers are replaced.
type upgrade struct {
	*site
	from     testcluster.Release
	managers *managers
	probes   int
}

// TestUpgradeKeepsContainers goes from each release to this tree while the format is held, back, forward again, and to the new format. The
// services are in states that the two treat differently.
func TestUpgradeKeepsContainers(t *testing.T) {
	t.Parallel()
	testcluster.ForEachRelease(t, upgradeKeepsContainers)
}

func upgradeKeepsContainers(t *testing.T, from testcluster.Release) {
	release := from.Program(t)
	present := filepath.Join(testcluster.Binaries(t), "managerd")
	machines := testcluster.NewMachines(t, 5)
	for _, m := range machines[2:] {
		m.Program = release
	}
	u := &upgrade{site: newSite(t, machines[:2]), from: from}
	u.managers = newManagersWith(t, machines[2:], u.managerFlags())
	u.join(machines[2], u.engines)
	u.releasedCtl("cluster update --hold-format")
	u.populate()
	before := u.started()
	same := func(when string) {
		t.Helper()
		if now := u.started(); now != before {
			t.Fatalf("%s, the containers are\n%s\nand were\n%s", when, now, before)
		}
	}
	unchanged := func(when string) {
		t.Helper()
		u.probe()
		same(when)
	}

	for _, program := range []string{present, release, present} {
		u.replace(0, program)
		u.replace(1, program)
		u.probe() // the cluster does not stop halfway
		u.replace(2, program)

		if awaitsUpgrade := program == present && from.Format < clusterformat.Oldest; awaitsUpgrade {
			u.checkWaiting()
			same("while the cluster awaits its upgrade")
			continue
		}
		u.releasedCtl("node drain --detach worker2")
		unchanged("with " + filepath.Base(program))
		u.checkFormatHeld()
	}

	u.ctl("cluster update --hold-format=false")
	testcluster.Wait(t, "the new format", func(ctx context.Context) error {
		r, err := u.managers.client.Cluster().Status(ctx, &holdfast.StatusRequest{})
		if err == nil && r.Format != store.Format {
			err = fmt.Errorf("it is %d", r.Format)
		}
		return err
	})
	u.docker("node update --label-add rack=1 worker2")
	unchanged("in the new format")
	u.managers.killLeader()
	u.awaitAPI()
	unchanged("after an election in the new format")
	u.checkNoNodeWasDown()

	u.docker("service update --detach --update-delay 0s --update-monitor 1s rolling")
	u.ctl("node drain --force worker2")
	if left := u.engines[1].containers(); left != "" {
		t.Errorf("after a forced drain, these run: %s", left)
	}
	u.await("rolling", observation{4, 2, "2 running/running, 2 shutdown/shutdown", "completed"})
}

// checkFormatHeld checks that nothing is stored which the last release could not read.
func (u *upgrade) checkFormatHeld() {
	u.t.Helper()
	ctx := testcluster.Context(u.t, within)
	for _, table := range store.Tables() {
		for o, err := range u.managers.client.List(ctx, table.Kind(), holdfast.Selector{}) {
			if isUnknownToTheRelease := errkind.Is(err, errkind.Invalid); isUnknownToTheRelease {
				break
			}
			if err = cmp.Or(err, clusterformat.Check(clusterformat.Oldest, o)); err != nil {
				u.t.Fatalf("while the format is held, %v: %v", o, err)
			}
		}
	}
}

// checkWaiting checks that the cluster refuses writes. It keeps trying for longer than a node may be silent.
func (u *upgrade) checkWaiting() {
	u.t.Helper()
	const longerThanSilence = 35 * time.Second
	ticks := time.Tick(longerThanSilence / 7)
	for range 7 {
		if r := u.try("service rm pinned"); r.Code == 0 || !strings.Contains(r.Err, "which --hold-format prevents") {
			u.t.Fatalf("a write while the cluster awaits its upgrade: %+v", r)
		}
		<-ticks
	}
}

// checkNoNodeWasDown checks the history of the engines' nodes.
func (u *upgrade) checkNoNodeWasDown() {
	u.t.Helper()
	ctx, c := testcluster.Context(u.t, within), u.managers.client
	for n, err := range c.Nodes(ctx, nil) {
		if err != nil {
			u.t.Fatal(err)
		}
		for v, err := range c.History(ctx, &holdfast.HistoryRequest{Kind: holdfast.Kind_KIND_NODE, ID: n.ID}) {
			if err != nil || (n.ManagerStatus == nil && v.Object.GetNode().GetStatus().State == api.NodeStatus_DOWN) {
				u.t.Fatalf("in the history of node %s: %v, %v", n.ID, v, err)
			}
		}
	}
}

// populate creates the services, and waits until they are at rest.
func (u *upgrade) populate() {
	u.docker("node update --label-add role=db worker1")
	const kept = "--container-label kept "
	running := map[string]string{
		"pinned":   "--constraint node.hostname==worker2",
		"by-label": "--constraint node.labels.role==db",
		"by-role":  "--constraint node.role==db",
		"labelled": onSteady + "--label holdfast.replace-after=never --label holdfast.start-deadline=1ms --label holdfast.sticky=true",
	}
	drain := func() { u.docker("node update --availability drain worker2") }
	ended, done, working := "1 running/failed", "1 running/complete", "1 running/running"
	if u.from.Format >= 2 {
		// Such a release reads the labels, evicts after a drain through Docker's API, and gives ended tasks SwarmKit's desired states.
		// It takes only manager and worker as a role.
		delete(running, "by-role")
		running["labelled"] = onSteady + "--label holdfast.replace-after=never --label holdfast.sticky=true"
		drain = func() { u.releasedCtl("node drain --detach worker2") }
		ended, done, working = "1 shutdown/failed", "1 complete/complete", "1 complete/running"
	}
	for name, flags := range running {
		u.create(name, kept+flags+" app:1")
	}
	u.create("rolling", kept+onSteady+"--replicas 2 --update-delay 1h app:1")
	u.create("ended", kept+onSteady+"--restart-condition none app:1 false")
	u.create("done-job", kept+onSteady+"--mode replicated-job app:1 true")
	u.create("long-job", kept+onSteady+"--mode replicated-job app:1")
	for name := range running {
		u.await(name, allRun(1))
	}
	drain()
	updated(2, "--args second")(u.site, "rolling")
	u.await("rolling", observation{3, 2, "2 running/running, 1 shutdown/shutdown", "updating"})
	u.await("ended", observation{1, 1, ended, ""})
	u.await("done-job", observation{1, 1, done, ""})
	u.await("long-job", observation{1, 1, working, ""})
}

// started lists the containers of these services that run or have run.
func (u *upgrade) started() string {
	var all []string
	for _, e := range u.engines {
		out := e.must("ps", "--all", "-f", "label=kept", "-f", "status=running", "-f", "status=exited", "--format", "{{.Names}}:{{.State}}")
		all = append(all, strings.Fields(out)...)
	}
	slices.Sort(all)
	return strings.Join(all, "\n")
}

// probe lets a new task fail and restart. Then the leader has been at work, and has had reason to store the state of a slot.
func (u *upgrade) probe() {
	u.probes++
	name := fmt.Sprint("probe-", u.probes)
	u.create(name, "--restart-delay 1s --restart-max-attempts 1 app:1 false")
	u.await(name, observation{2, 1, "1 running/failed, 1 shutdown/failed", ""}, observation{2, 1, "2 shutdown/failed", ""})
}

// replace restarts a manager with another program.
func (u *upgrade) replace(i int, program string) {
	m := u.managers
	if err := m.processes[i].Signal(syscall.SIGTERM); err != nil {
		u.t.Fatal(err)
	}
	if code, err := m.processes[i].WaitExit(within); code != 0 || err != nil {
		u.t.Fatalf("exit code %d, %v", code, err)
	}
	m.machines[i].Program = program
	m.processes[i] = m.machines[i].Start(m.flags[i]...)
	testcluster.Wait(u.t, "the ready line", func(context.Context) error {
		if out := m.processes[i].Stdout(); !strings.Contains(out, "ready") {
			return fmt.Errorf("the manager has printed %q", out)
		}
		return nil
	})
}

func (u *upgrade) try(args string) testcluster.Result {
	return u.managers.machines[0].Ctl(strings.Fields("--socket " + strings.Join(u.managers.sockets, ",") + " " + args)...)
}

func (u *upgrade) ctl(args string) {
	u.t.Helper()
	if r := u.try(args); r.Code != 0 {
		u.t.Fatalf("ctl %s: %+v", args, r)
	}
}

// releasedCtl runs a command with the ctl of the release.
func (u *upgrade) releasedCtl(args string) {
	u.t.Helper()
	all := strings.Fields("--socket " + strings.Join(u.managers.sockets, ",") + " " + args)
	if out, err := exec.CommandContext(u.t.Context(), u.from.Ctl(u.t), all...).CombinedOutput(); err != nil {
		u.t.Fatalf("ctl %s of release %s: %v: %s", args, u.from.Number, err, out)
	}
}
