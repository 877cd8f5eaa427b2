package placement

import (
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"holdfast/internal/testsupport/prereq"
	"holdfast/test/sim/planted"
	"holdfast/test/testcluster"
)

// mutant is a deliberate fault in the product: the text old becomes now. The simulation must find it.
type mutant struct{ name, file, old, now string }

// always and never return mutants that force a condition.
func always(name, file, condition string) mutant {
	return mutant{name, "internal/manager/" + file, condition, "(MUTANT || " + condition + ")"}
}

func never(name, file, condition string) mutant {
	return mutant{name, "internal/manager/" + file, condition, "(!MUTANT && (" + condition + "))"}
}

func mutants() []mutant {
	const c, r, p, d = "orchestrator/", "orchestrator/reconcile/", "orchestrator/placement/", "engines/dispatcher/"
	return []mutant{
		always("a slot gets two tasks", c+"plan.go", `version <= revision`),
		never("a plan for an earlier spec is written", c+"plan.go", `store.Services.Version(now.tx, p.id) != p.version()`),
		never("changes of tasks are missed", c+"concerned.go", `t.ServiceID != ""`),
		never("a delay never ends", c+"agenda.go", `!r.Next.IsZero()`),
		never("a removed service is not waited for", c+"view.go", `in.Service.Spec.NodeLoss.GetWait()`),

		never("a new task does not wait for the old one", r+"start.go", `!g.clock.passed(g.clock.killedBy(other))`),
		never("a successor may start on the lost node", r+"start.go", `!task.Assigned(t.Task)`),
		never("the restart delay is ignored", r+"start.go", `!g.clock.passed(store.Time(t.SlotState.NextStart))`),
		never("a task leaves before its successor is prepared", r+"start.go", `s.current.Status.State < api.TaskState_READY`),
		never("an update stops a task before it prepares the next", r+"turns.go", `!takesBack && !changesNetworks`),
		never("a rejected task is replaced at once", r+"decide.go", `!d.clock.passed(store.Time(t.SlotState.NextStart))`),
		always("attempts are not counted", r+"restart.go", `t.SlotState.Attempts < policy.MaxAttempts`),
		never("what is done is done again", r+"restart.go", `condition == api.RestartPolicy_ON_FAILURE`),
		never("a job without restarts runs twice", r+"restart.go", `s.isJob() && t.restartCondition() == api.RestartPolicy_NONE`),
		always("an ended task stays desired", r+"edit.go", `e.spec.isJob() && task.Complete(t.Task)`),
		always("the tasks of lost nodes stay", r+"outage.go", `o.spec.isGlobal() || o.homes.isAtHome(t)`),
		always("start-first wins over never", r+"rollout.go", `!spec.exclusive()`),
		always("an old task ends before the new one runs", r+"handover.go", `successor.runs() || successor.hasDoneItsWork()`),
		always("a restart spreads a held update", r+"template.go", `!ts.rollout.withholdsSpec`),
		never("scaling spreads a held update", r+"template.go", `ts.rollout.withholdsSpec && ts.rolledOut() != nil`),
		never("an old task waits for a failed dependency", r+"start.go", `t.outdated || g.rollout.rollback || g.hasStarted()`),
		never("an update has too many canaries", r+"rollout.go", `awaitsPromotion && !r.returns`),
		always("an update is never completed", r+"judge.go", `!found.done()`),
		always("an update is completed with nothing running", r+"survey.go", `s.steps[stepWorking] > 0`),
		always("nothing is evened out", r+"rebalance.go", `!r.clock.passed(settled)`),
		always("all tasks leave a drained node at once", r+"drain.go", `room > 0`),
		never("a run begins before the last one has ended", r+"job.go", `!isDown(t.node) || j.spec.exclusive()`),
		never("a run never ends", r+"reconcile.go", `outcome != api.JobRun_RUNNING`),
		{"a service starts before those that it depends on", "internal/manager/" + r + "start.go", `case need.Why != "":
		return`, `case !MUTANT && need.Why != "":
		return`},

		never("a plan for an earlier state of the nodes is written", p+"write.go", `stale[d.host]`),
		never("host ports are not compared", p+"filter.go", `taken[a.resource] > 0`),
		never("reservations are not compared", p+"filter.go", `a.n > h.capacity[a.resource]-taken[a.resource]`),
		always("a GPU is given twice", p+"resources.go", `h.held[u.resource] == 0`),
		always("tasks move to and fro", p+"balance.go", `bySpread(to, from) < 0`),

		never("a task gets a node that still has a removed network", p+"filter.go", `h.clashes(d)`),
		never("the virtual IP of a task is given out", "rules/allocator/doc.go", `len(a.tasksWith(kinds.FieldEndpoint, value)) > 0`),
		never("other ports keep the virtual IP", "rules/allocator/endpoint.go", `n.Spec.Ingress`),
		always("a rollback gets another endpoint", "rules/allocator/endpoint.go", `e.service.ID == ""`),
		never("two services answer at one port", "rules/allocator/task.go", `task.Live(t)`),

		always("an older report wins", d+"leader.go", `earlier.State <= later.State`),
		never("silent nodes stay ready", d+"liveness.go", `now.Sub(s.since) >= missedBeats*s.period`),
	}
}

// localDataMutants returns the faults that the simulation with a local volume must find.
func localDataMutants() []mutant {
	const r = "orchestrator/reconcile/"
	return []mutant{
		never("a task goes to any node", "orchestrator/placement/queue.go", `t.Slot != 0`),
		never("a new service does not find its copies", "rules/copies/finder.go", `len(own) > 0`),
		never("a successor joins the only writer", r+"writers.go", `task.IsPerSlot(m)`),
		never("a task starts beside one of a removed service", "rules/copies/guard.go", `t.ServiceID != ""`),
	}
}

// volumeMutants returns the faults that the simulation with cluster volumes must find.
func volumeMutants() []mutant {
	const v = "orchestrator/volumes/"
	return []mutant{
		{
			"a restore trusts the stored attachments", "internal/manager/rules/volume.go",
			"	if !ManagesVolumes(tx) {\n		return nil, nil", "	if MUTANT || !ManagesVolumes(tx) {\n		return nil, nil",
		},
		{
			"a restore forgets nodes without an attachment",
			"internal/model/clustervolume/restored.go", `info != nil &&`, `!MUTANT && info != nil &&`,
		},
		never("a restore does not wait for unknown containers", v+"doubt.go", `w.connectedFor(n.ID) < w.stopTime(v)`),
		never("a machine that joins again keeps its old mount", v+"doubt.go", `!isInUse`),
		always("a lost attachment is not repeated", v+"doubt.go", `t.Status.State != api.TaskState_PREPARING`),
		always("a task waits for a node that the driver refuses", v+"refusal.go", `!isAnswer`),
	}
}

// TestMutants builds this test with all mutants in the product, and there looks for seeds that catch each of them. Except in a soak,
// it only checks that the mutants still fit the source.
func TestMutants(t *testing.T) {
	if planted.InProduct {
		for _, m := range localDataMutants() {
			t.Run(m.name, func(t *testing.T) { m.run(t, simulateLocalData) })
		}
		for _, m := range mutants() {
			t.Run(m.name, func(t *testing.T) { m.run(t, simulate) }) // a test keeps its stores until it ends
		}
		for _, m := range volumeMutants() {
			t.Run(m.name, func(t *testing.T) { m.run(t, simulateVolumes) })
		}
		return
	}
	source := testcluster.NewOverlay(t)
	for _, m := range slices.Concat(mutants(), localDataMutants(), volumeMutants()) {
		now := strings.ReplaceAll(m.now, "MUTANT", fmt.Sprintf("planted.Has(%q)", m.name))
		if err := source.Edit(testcluster.Edit{File: m.file, Old: m.old, New: now}); err != nil {
			t.Errorf("mutant %q no longer fits the source; adapt it: %v", m.name, err)
		}
	}
	if err := source.Plant(); err != nil {
		t.Error(err)
	}
	if t.Failed() {
		return
	}
	if testcluster.Soak(t) == 0 {
		prereq.Optional(t, "make mutants runs these")
	}
	program := filepath.Join(t.TempDir(), "placement.test")
	source.Go(t, "test", "-c", "-o", program, "./test/placement")
	cmd := exec.Command(program, "-test.run=^TestMutants$", "-test.v")
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	if err := cmd.Run(); err != nil {
		t.Errorf("the simulation with mutants: %v", err)
	}
}

// run looks for a seed that fails with the mutant, and not without it.
func (m mutant) run(t *testing.T, simulate func(*testing.T, uint64) string) {
	const most = 400
	for seed := range uint64(most) {
		planted.Plant(m.name)
		failed := simulate(t, seed)
		planted.Plant("")
		if failed == "" {
			continue
		}
		if sound := simulate(t, seed); sound != "" {
			t.Fatalf("seed %d fails without a mutant: %s", seed, sound)
		}
		failed, _, _ = strings.Cut(failed, "\n")
		t.Logf("%s: caught with seed %d: %s", m.name, seed, failed)
		return
	}
	t.Errorf("%s: not caught by %d seeds", m.name, most)
}

func simulate(t *testing.T, seed uint64) (failed string) {
	return run(t, steps, rand.New(rand.NewPCG(seed, 0)).IntN) //nolint:gosec // the same numbers each time
}

func simulateLocalData(t *testing.T, seed uint64) (failed string) {
	return runLocalData(t, rand.New(rand.NewPCG(seed, 0)).IntN) //nolint:gosec // the same numbers each time
}

func simulateVolumes(t *testing.T, seed uint64) (failed string) {
	return runVolumes(t, rand.New(rand.NewPCG(seed, 0)).IntN) //nolint:gosec // the same numbers each time
}
