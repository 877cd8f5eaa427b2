package week

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"holdfast/internal/prereq"
	"holdfast/test/sim/planted"
	"holdfast/test/testcluster"
)

// mutant is a fault that the product once had: a condition is forced to be true or false. The simulation must find it.
type mutant struct {
	name            string
	kind            kind // of the runs that can show it
	file, condition string
	value           bool
}

func mutants() []mutant {
	const r, s, rules = "manager/controllers/internal/reconcile/", "manager/stackapi/", "manager/rules/"
	return []mutant{
		{"the abort of a release goes to an unpromoted one", stack, s + "rollback.go", `!r.NeverPromoted`, true},
		{"a rollback goes to an unpromoted version", replicated, "internal/verdict/wayback.go", `o.GetNeverPromoted()`, false},
		{"a second rollback spreads the aborted canary", replicated, rules + "service_rollback.go", `versionrecord.AwaitsPromotion(tx, old)`, false},
		{"a rollback takes scaling back", replicated, "manager/objectapi/restore.go", `now.Spec.GetReplicated() != nil`, false},
		{"stable has the failing tasks", replicated, "internal/verdict/wayback.go", `servicespec.SameTasksAndPorts(&other, spec)`, false},
		{"a promotion needs no evidence", replicated, r + "canary.go", `j.confirmed != nil`, false},
		{"a failed canary is forgotten", replicated, r + "canary.go", `len(s.FailedCanary) > 0`, false},
		{"a slot without a node is the canary", replicated, r + "survey.go", `!task.Assigned(one.current.Task)`, false},
		{"a constraint evicts all global tasks", global, r + "global.go", `t == nil || !t.outdated`, true},
		{"a rotation skips a service that was rolled back", replicated, rules + "rotate.go", `!hadTheName(k.table.Name(o))`, false},
		{"an abort undoes a rotation", replicated, rules + "rotate.go", `len(s.Rotations) == 0`, true},
		{"the abort of a release undoes a rotation", stack, s + "promotion.go", `!d.keepsRotations`, true},
		{"a release waits for those that wait for its database", stack, s + "trial.go", `!s.waitsFor(late)`, true},
		{"the canary stage hides a crashing service", stack, "cmd/ctl/internal/rollout/waiter.go", `!now.Before(canaryStage)`, true},
		{"a recorded release is a conflict", stack, s + "release.go", `!ignoresRecorded`, true},
		{"an automatic rollback stops a migration", stack, s + "runs.go", `jobs.Runs(s)`, false},
		{"a retry starts a migration over", stack, s + "retry.go", `jobs.Runs(s)`, false},
		{"start-first loses the good task", replicated, r + "handover.go", `h.isOnProbation(successor)`, false},
		{"a due time runs twice", scheduled, r + "schedule.go", `due.Equal(r.DueAt)`, false},
		{"removing a schedule runs the job", scheduled, rules + "job.go", `old.Spec.Schedule != nil`, false},
		{"a deployment resumes a schedule", scheduled, rules + "service_update.go", `byHand && schedule != nil`, false},
		{"a run without tasks succeeds", scheduled, r + "job.go", `j.spec.Schedule != nil`, false},
		{"a lost node stops a schedule", scheduled, r + "job.go", `isDue(j.service, j.clock)`, false},
	}
}

// TestMutants builds this test with all mutants in the product, and there looks for seeds that catch each of them. Except in a soak,
// it only checks that the mutants still fit the source.
func TestMutants(t *testing.T) {
	if planted.InProduct {
		for _, m := range mutants() {
			t.Run(m.name, m.run)
		}
		return
	}
	source := testcluster.NewOverlay(t)
	for _, m := range mutants() {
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
	source.Go(t, "test", "-c", "-o", program, "./cmd/ctl/internal/week")
	cmd := exec.Command(program, "-test.run=^TestMutants$", "-test.v")
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	if err := cmd.Run(); err != nil {
		t.Errorf("the simulation with mutants: %v", err)
	}
}

// run looks for a seed that fails with the mutant, and not without it.
func (m mutant) run(t *testing.T) {
	const most = 1000
	for seed := range uint64(most) {
		s, steps := draw(seed)
		if s.kind != m.kind {
			continue
		}
		planted.Plant(m.name)
		failure, _ := play(t, s, steps)
		planted.Plant("")
		if failure == "" {
			continue
		}
		if sound, _ := play(t, s, steps); sound != "" {
			t.Fatalf("seed %d fails without a mutant: %s", seed, sound)
		}
		t.Logf("%s: caught with seed %d: %s", m.name, seed, failure)
		return
	}
	t.Errorf("not caught by %d seeds", most)
}
