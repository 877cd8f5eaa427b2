package engines

import (
	"context"
	"fmt"
	"iter"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/encoding/clusterformat"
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

// TestUpgradeKeepsContainers goes from each release to this tree, back, forward again, and to the new format. The services are in
// states that the two treat differently.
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
	u.ctl("cluster update --hold-format")
	u.populate()
	before := u.started()
	unchanged := func(when string) {
		t.Helper()
		u.probe()
		if now := u.started(); now != before {
			t.Fatalf("%s, the containers are\n%s\nand were\n%s", when, now, before)
		}
	}
	for _, program := range []string{present, release, present} {
		for i := range u.managers.machines {
			u.replace(i, program)
		}
		u.ctl("node drain --detach worker2")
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
	if len(u.fieldsOfFormat2()) == 0 || len(u.newerThan(2)) == 0 {
		t.Error("nothing uses format 2, or nothing uses format 3")
	}

	u.docker("service update --detach --update-delay 0s --update-monitor 1s rolling")
	u.ctl("node drain --force worker2")
	if left := u.engines[1].containers(); left != "" {
		t.Errorf("after a forced drain, these run: %s", left)
	}
	u.await("rolling", observation{4, 2, "2 running/running, 2 shutdown/shutdown", "completed"})
}

// checkFormatHeld checks that nothing is stored which the release could not read.
func (u *upgrade) checkFormatHeld() {
	u.t.Helper()
	if found := u.newerThan(u.from.Format); len(found) > 0 {
		u.t.Fatalf("while the format is held, these use a newer one: %v", found)
	}
	if u.from.Format >= store.FormatSlots {
		return
	}
	if r := u.try("node drain --force worker2"); r.Code == 0 || !strings.Contains(r.Err, "need cluster format 2") {
		u.t.Fatalf("a forced drain in format 1: %+v", r)
	}
	if found := u.fieldsOfFormat2(); len(found) > 0 {
		u.t.Fatalf("while the format is held, these use format 2: %v", found)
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
	if u.from.Format >= store.FormatSlots {
		// Such a release reads the labels, evicts after a drain through Docker's API, and gives ended tasks SwarmKit's desired states.
		// It takes only manager and worker as a role.
		delete(running, "by-role")
		running["labelled"] = onSteady + "--label holdfast.replace-after=never --label holdfast.sticky=true"
		drain = func() { u.ctl("node drain --detach worker2") }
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

// fieldsOfFormat2 returns the objects that have something of format 2.
func (u *upgrade) fieldsOfFormat2() []any {
	ctx, c := testcluster.Context(u.t, within), u.managers.client
	return slices.Concat(
		matching(u.t, c.Nodes(ctx, nil), func(n *api.Node) bool {
			return n.Spec.Drain != nil || n.Status.Since != nil || n.Status.HeartbeatPeriod != nil
		}),
		matching(u.t, c.Services(ctx, nil), func(s *api.Service) bool {
			return s.Spec.Sticky || len(s.Homes) > 0 || s.UpdateStatus.GetProgress() != nil || s.UpdateStatus.GetPausedByUser()
		}),
		matching(u.t, c.Tasks(ctx, nil), func(t *api.Task) bool {
			return t.SlotState != nil || t.AssignedAt != nil || t.DesiredState == api.TaskState_COMPLETE
		}),
	)
}

// newerThan returns the objects that have a field which a format lacks.
func (u *upgrade) newerThan(format uint32) []any {
	ctx, c, newer := testcluster.Context(u.t, within), u.managers.client, clusterformat.NewerThan(format)
	var found []any
	for _, table := range store.Tables() {
		found = append(found, matching(u.t, c.List(ctx, table.Kind(), holdfast.Selector{}), func(o *holdfast.Object) bool {
			_, isNewer := newer.FirstSetIn(o)
			return isNewer
		})...)
	}
	return found
}

func matching[T any](t *testing.T, list iter.Seq2[T, error], matches func(T) bool) (found []any) {
	t.Helper()
	for o, err := range list {
		if err != nil {
			t.Fatal(err)
		}
		if matches(o) {
			found = append(found, o)
		}
	}
	return found
}
