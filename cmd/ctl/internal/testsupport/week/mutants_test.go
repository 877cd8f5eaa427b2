package week

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"holdfast/internal/testsupport/prereq"
	"holdfast/test/sim/planted"
	"holdfast/test/testcluster"
)

// mutant is a fault that the product once had: a condition is forced to be true or false. The simulation must find it.
type mutant struct {
	name            string
	setting         setting
	script          string // that shows it
	file, condition string
	value           bool
}

func mutants() []mutant {
	const r, s, rules = "internal/manager/orchestrator/reconcile/", "internal/manager/handlers/stackapi/", "internal/manager/rules/"
	var (
		plain       = setting{kind: replicated, failureAction: "pause"}
		canary      = setting{kind: replicated, failureAction: "pause", canary: 1}
		timer       = setting{kind: replicated, failureAction: "pause", canary: 1, promoteAfter: time.Minute}
		eagerTimer  = setting{kind: replicated, failureAction: "pause", canary: 1, promoteAfter: time.Minute, startFirst: true}
		crowded     = setting{kind: replicated, failureAction: "pause", canary: 1, onePerNode: true}
		startFirst  = setting{kind: replicated, failureAction: "pause", startFirst: true}
		everywhere  = setting{kind: global, failureAction: "pause", canary: 1}
		stacks      = setting{kind: stack, failureAction: "pause"}
		stackCanary = setting{kind: stack, failureAction: "pause", canary: 1}
		tolerant    = setting{kind: stack, failureAction: "pause", canary: 1, othersAction: "continue"}
		database    = setting{kind: stack, failureAction: "pause", hasVolume: true}
		full        = setting{kind: replicated, failureAction: "rollback", onePerNode: true}
		rollsBack   = setting{kind: stack, failureAction: "rollback"}
		schedule    = setting{kind: scheduled}
	)
	return []mutant{
		{
			"the abort of a release goes to an unpromoted one", stackCanary, "deploy deploy rollback",
			s + "lineage.go", `!l.hasWorked(base)`, false,
		},
		{
			"a rollback goes to an unpromoted version", canary, "deploy deploy promote rollback",
			"internal/model/orchestration/verdict/wayback.go", `o.GetNeverPromoted()`, false,
		},
		{
			"a second rollback spreads the aborted canary", canary, "deploy rollback rollback:docker",
			rules + "service_rollback.go", `versionrecord.AwaitsPromotion(tx, old)`, false,
		},
		{
			"a rollback takes scaling back", plain, "deploy scale:4 rollback",
			"internal/manager/handlers/objectapi/restore.go", `now.Spec.GetReplicated() != nil`, false,
		},
		{
			"stable has the failing tasks", plain, "deploy:late wait:3s wait:3s deploy:crash rollback wait:2m30s rollback:stable",
			"internal/model/orchestration/verdict/wayback.go", `servicespec.SameTasksAndPorts(&other, spec)`, false,
		},
		{
			"a promotion needs no evidence", eagerTimer, "deploy:late outage:1m30s",
			r + "clock.go", `c.confirmed == nil`, true,
		},
		{
			"a failed canary is forgotten", timer, "deploy:once wait:20s again wait:2m30s",
			"internal/model/orchestration/progress/progress.go", `len(s.FailedCanary) > 0`, false,
		},
		{
			"a slot without a node is the canary", crowded, "deploy:-d",
			r + "survey.go", `!task.Assigned(one.current.Task)`, false,
		},
		{
			"a constraint evicts all global tasks", everywhere, "deploy:nowhere:-d",
			r + "global.go", `t == nil || !t.outdated`, true,
		},
		{
			"a rotation skips a service that was rolled back", plain, "rotate rollback rotate",
			rules + "rotate.go", `!hadTheName(k.table.Name(o))`, false,
		},
		{
			"an abort undoes a rotation", canary, "deploy rotate rollback",
			rules + "rotate.go", `len(s.Rotations) == 0`, true,
		},
		{
			"the abort of a release undoes a rotation", stackCanary, "deploy rotate rollback",
			s + "takeback.go", `w.changes == nil`, true,
		},
		{
			"a release waits for those that wait for its database", tolerant, "deploy:db:unhealthy-crash:migrate",
			s + "trial.go", `!s.waitsFor(late)`, true,
		},
		{
			"the canary stage hides a crashing service", stackCanary, "deploy:added",
			"cmd/ctl/internal/deploy/rollout/canary.go", `!v.Converged`, false,
		},
		{
			"a recorded release is a conflict", stacks, "deploy:docker:slowly",
			s + "releases.go", `!ignoresRecorded`, true,
		},
		{
			"an automatic rollback stops a migration", stacks, "deploy:worker:migrate:--atomic",
			s + "runs.go", `servicespec.JobRuns(s)`, false,
		},
		{
			"a retry starts a migration over", stacks, "deploy:worker:migrate again",
			s + "retry.go", `servicespec.JobRuns(s)`, false,
		},
		{
			"a rollback takes nothing back", stacks, "deploy rotate:file rollback",
			s + "way.go", `d.isEmpty(r, w.changes)`, false,
		},
		{
			"an abort leaves the canaries of a rotation", stackCanary, "rotate:file rollback",
			s + "step.go", `!deploys(name)`, true,
		},
		{
			"a rollback returns to a volume that was left", database, "move wait:20s deploy:worker rollback",
			s + "takeback.go", `w.changes == nil`, true,
		},
		{
			"a renamed database starts empty", database, "drain:n1 rename:-d",
			"internal/manager/rules/copies/finder.go", `len(chosen) == 1`, false,
		},
		{
			"the rollback of a job releases what waits for it", stacks, "deploy:migrate:broken rollback:service:job",
			rules + "job_dependents.go", `skipped == nil`, true,
		},
		{
			"scaling brings the previous image back", plain, "scale:1 deploy:stumble wait:20s stop",
			"internal/model/orchestration/verdict/judge.go", `progress.HasFailed(status) && hasRecovered`, false,
		},
		{
			"an automatic rollback skips what has served", full, "deploy:-d wait:2m30s deploy:crash:-d",
			"internal/model/orchestration/verdict/evidence.go", `task.Unplaced(t)`, false,
		},
		{
			"an outage counts as the monitor period", startFirst, "scale:1 deploy:crash:-d wait:1s outage:1m30s wait:20s",
			r + "clock.go", `c.awaitsNews(t)`, false,
		},
		{
			"a crash that is reported late is no failure", startFirst, "scale:1 deploy:crash:-d wait:1s outage:1m30s wait:20s",
			r + "trial.go", `r.clock.wasUnheard(t)`, false,
		},
		{
			"a quick failure leaves no release", rollsBack, "deploy:crash:docker",
			s + "record.go", `progress.WasRolledBack(o)`, false,
		},
		{
			"scaling to zero promotes", canary, "deploy:-d stop",
			r + "canary.go", `found.slots == 0`, false,
		},
		{
			"an abort undoes the second rotation", canary, "rotate deploy rotate rollback:docker",
			rules + "rotate.go", `present.id == id`, false,
		},
		{
			"start-first loses the good task", startFirst, "deploy:crash",
			r + "handover.go", `h.isOnProbation(successor, incumbent)`, false,
		},
		{
			"a due time runs twice", schedule, "wait:2m30s clock",
			r + "schedule.go", `due.Equal(r.DueAt)`, false,
		},
		{
			"removing a schedule runs the job", schedule, "schedule:remove",
			rules + "job.go", `old.Spec.Schedule != nil`, false,
		},
		{
			"a deployment resumes a schedule", schedule, "schedule:suspend schedule:deploy wait:2m30s",
			rules + "service_update.go", `byHand && schedule != nil`, false,
		},
		{
			"a run without tasks succeeds", schedule, "schedule:empty",
			r + "job.go", `j.spec.Schedule != nil`, false,
		},
		{
			"a lost node stops a schedule", schedule, "wait:20s wait:20s wait:3s wait:3s wait:3s wait:3s lose:n1:4m0s",
			r + "job.go", `isDue(j.service, j.clock)`, false,
		},
	}
}

// secondGuards returns the further conditions of the mutants whose fault the product prevents in two ways.
func secondGuards() []mutant {
	return []mutant{
		{
			name: "a rollback goes to an unpromoted version", file: "internal/model/orchestration/verdict/wayback.go",
			condition: `servicespec.SameTasksAndPorts(&earlier.Spec, &s.Spec)`, value: true, // it need not be stable
		},
		{
			name: "scaling to zero promotes", file: "internal/manager/orchestrator/reconcile/judge.go",
			condition: `progress.WantsNoTasks(j.service)`, value: false,
		},
		{
			name: "a rollback takes nothing back", file: "internal/manager/handlers/stackapi/takeback.go",
			condition: `d.release == deployed`, value: false,
		},
	}
}

// TestMutants builds this test with all mutants in the product, and there plays the script of each. Except in a soak,
// it only checks that the mutants still fit the source.
func TestMutants(t *testing.T) {
	if planted.InProduct {
		for _, m := range mutants() {
			t.Run(m.name, m.run)
		}
		return
	}
	source := testcluster.NewOverlay(t)
	for _, m := range append(mutants(), secondGuards()...) {
		forced := fmt.Sprintf("(!planted.Has(%q) && (%s))", m.name, m.condition)
		if m.value {
			forced = fmt.Sprintf("(planted.Has(%q) || %s)", m.name, m.condition)
		}
		if err := source.Edit(testcluster.Edit{File: m.file, Old: m.condition, New: forced}); err != nil {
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
	program := filepath.Join(t.TempDir(), "week.test")
	source.Go(t, "test", "-c", "-o", program, "./cmd/ctl/internal/testsupport/week")
	cmd := exec.Command(program, "-test.run=^TestMutants$", "-test.v")
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	if err := cmd.Run(); err != nil {
		t.Errorf("the simulation with mutants: %v", err)
	}
}

// run checks that the model notices the mutant.
func (m mutant) run(t *testing.T) {
	planted.Plant(m.name)
	defer planted.Plant("")
	failure, transcript := play(t, m.setting, script(m.script))
	if failure == "" {
		t.Fatalf("not caught:\n%s", transcript)
	}
	t.Logf("%s: %s", m.name, failure)
}

// The scripts pass without their mutants.
func TestScripts(t *testing.T) {
	for _, m := range mutants() {
		t.Run(m.name, func(t *testing.T) {
			t.Parallel()
			if failure, transcript := play(t, m.setting, script(m.script)); failure != "" {
				t.Errorf("%s\n%s", failure, transcript)
			}
		})
	}
}
