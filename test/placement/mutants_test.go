package placement

import (
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"holdfast/internal/prereq"
	"holdfast/test/sim/planted"
	"holdfast/test/testcluster"
)

// mutant is a deliberate fault in the product: the text old becomes now. The simulation must find it.
type mutant struct{ name, file, old, now string }

func mutants() []mutant {
	const controllers, reports = "manager/controllers/", "manager/dispatcher/leader.go"
	return []mutant{
		{"a task that has changed is overwritten", controllers + "doc.go", `!= e.old.Meta.Version.Index:`, `!= e.old.Meta.Version.Index && !MUTANT:`},
		{"a place gets two tasks", controllers + "doc.go", `if slices.ContainsFunc(others,`, `if !MUTANT && slices.ContainsFunc(others,`},
		{"a plan for an earlier version of the service is written", controllers + "plan.go", `if p.service != nil && store`, `if !MUTANT && p.service != nil && store`},
		{"a plan for an earlier state of the nodes is written", controllers + "scheduler.go", `h.refuses(t) != "" {
		return errStale`, `!MUTANT && h.refuses(t) != "" {
		return errStale`},
		{"host ports are not compared", controllers + "scheduler.go", `if slices.ContainsFunc(hostPorts(t)`, `if !MUTANT && slices.ContainsFunc(hostPorts(t)`},
		{"a task waits with ports that it does not get", controllers + "scheduler.go", `if s == nil || s.Spec.Endpoint == nil {`, `if MUTANT || s == nil || s.Spec.Endpoint == nil {`},
		{"reservations are not compared", controllers + "scheduler.go", `if n > 0 && h.reserved`, `if !MUTANT && n > 0 && h.reserved`},
		{"a new task does not wait for the old one", controllers + "restart.go", `if !ended(old) && old.Status`, `if !MUTANT && !ended(old) && old.Status`},
		{"what is done is done again", controllers + "restart.go", `case lost && (!ended(t) ||`, `case lost && (MUTANT || !ended(t) ||`},
		{"the tasks of lost nodes stay", controllers + "lost.go", `case !isDown(n) || p.spec`, `case MUTANT || !isDown(n) || p.spec`},
		{"a service that allows one container gets two", controllers + "restart.go", `if p.spec.NodeLoss.GetWait() {`, `if !MUTANT && p.spec.NodeLoss.GetWait() {`},
		{"changes of tasks are missed", controllers + "services.go", `if o.ServiceID != "" {`, `if o.ServiceID != "" && !MUTANT {`},
		{"a delay never ends", controllers + "services.go", `if delete(s.due, id); !p.again.IsZero() {`, `if delete(s.due, id); !p.again.IsZero() && !MUTANT {`},
		{"an update is never completed", controllers + "rollout.go", `	case c.old > 0 || c.busy > 0:`, `	case c.old > 0 || c.busy > 0 || MUTANT:`},
		{"a service starts before those that it depends on", controllers + "restart.go", `if !p.hold(t) &&`, `if (MUTANT || !p.hold(t)) &&`},
		{"what a service depends on is not followed", controllers + "services.go", `range dependents {`, `range dependents {
			if MUTANT {
				continue
			}`},
		{"an old task ends before the new one runs", controllers + "successor.go", `return !isDown(n) && !follows`, `return !MUTANT && !isDown(n) && !follows`},
		{"a task moves before its successor runs", controllers + "successor.go", `	case old.Moves:
		return !follows`, `	case old.Moves:
		return !MUTANT && !follows`},
		{"tasks move to and fro", controllers + "rebalance.go", `return compare(h, from) < 0 }`, `return compare(h, from) < 0 || MUTANT && h != from && compare(h, from) == 0 }`},
		{"nothing is evened out", controllers + "rebalance.go", `	case next != nil:`, `	case next != nil && !MUTANT:`},
		{"all tasks leave a drained node at once", controllers + "drain.go", `if p.exits <= 0 {`, `if !MUTANT && p.exits <= 0 {`},
		{"a task leaves before its successor is prepared", controllers + "drain.go", `if t.Status.State == api.TaskState_READY && (`, `if (MUTANT || t.Status.State == api.TaskState_READY) && (`},
		{"a run begins before the last one has ended", controllers + "job.go", `&& !p.ending() {`, `&& (MUTANT || !p.ending()) {`},
		{"each missed run is made up for", controllers + "job.go", `s.NextRun = rules.NextRun(&s.Spec, p.now)`, `if s.NextRun == nil || !MUTANT {
		s.NextRun = rules.NextRun(&s.Spec, p.now)
	} else {
		s.NextRun = rules.NextRun(&s.Spec, store.Time(s.NextRun))
	}`},
		{"a run never ends", controllers + "job.go", `outcome != api.JobRun_RUNNING {`, `outcome != api.JobRun_RUNNING && !MUTANT {`},
		{"an older report wins", reports, `r.Status.State < old.Status.State ||`, `r.Status.State < old.Status.State && !MUTANT ||`},
		{"the description of a new node is lost", reports, `if n.Description == nil && (old == nil ||`, `if (n.Description == nil || MUTANT) && (old == nil ||`},
		{"silent nodes stay ready", reports, `if left <= 0 {`, `if !MUTANT && left <= 0 {`},
	}
}

// TestMutants builds this test with all mutants in the product, and there looks for seeds that catch each of them. Except in a soak,
// it only checks that the mutants still fit the source.
func TestMutants(t *testing.T) {
	if planted.InProduct {
		for _, m := range mutants() {
			m.run(t)
		}
		return
	}
	source := testcluster.NewOverlay(t)
	for _, m := range mutants() {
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
func (m mutant) run(t *testing.T) {
	const most = 150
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
