package sim

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/internal/testsupport/prereq"
	"holdfast/test/sim/planted"
	"holdfast/test/testcluster"
)

const (
	maxMutantSeeds = 400 // a mutant that survives this many seeds fails the test

	// mutantsVariable has the names of the mutants to run, separated by commas; empty: all.
	mutantsVariable = "HOLDFAST_MUTANTS"
)

// mutant is a deliberate fault in the product, which the simulator must find. All mutants are compiled into
// one build, and their code asks at run time whether it is active.
type mutant struct {
	name  string
	wrong string
	// seed is the lowest seed that is known to catch the mutant. It is tried first to save time. After a
	// change of the simulator or the product, another seed may be needed, which the test then finds.
	seed  uint64
	edits []testcluster.Edit
}

// TestMutants builds the simulator with all mutants in the product, and runs seeds with each mutant until a
// check fails. The same seed must pass without the mutant.
func TestMutants(t *testing.T) {
	all := slices.Concat(raftMutants, storageMutants, storeMutants, callMutants)
	chosen := choose(t, all)
	if !planted.InProduct {
		runMutated(t, all, chosen)
		if len(chosen) < len(all) {
			t.Run("others", func(t *testing.T) { prereq.Optional(t, "make mutants runs these") })
		}
		return
	}
	caught := 0
	for _, m := range chosen {
		if f, seed := m.run(t); f != nil {
			caught++
			fmt.Printf("mutant %-28s caught with seed %3d by: %s\n", m.name, seed, f.Check)
		} else {
			t.Errorf("%s (%s): not caught by %d seeds", m.name, m.wrong, maxMutantSeeds)
		}
	}
	fmt.Printf("mutants: %d/%d caught\n", caught, len(chosen))
}

// choose returns the mutants to run.
func choose(t *testing.T, all []mutant) []mutant {
	only := os.Getenv(mutantsVariable)
	if only == "" {
		return all
	}
	var chosen []mutant
	for name := range strings.SplitSeq(only, ",") {
		i := slices.IndexFunc(all, func(m mutant) bool { return m.name == name })
		if i < 0 {
			t.Fatalf("%s: there is no mutant %q", mutantsVariable, name)
		}
		chosen = append(chosen, all[i])
	}
	return chosen
}

// mutated returns the source tree with all mutants in the product.
func mutated(t *testing.T, all []mutant) *testcluster.Overlay {
	source := testcluster.NewOverlay(t)
	for _, m := range all {
		if err := source.Edit(m.edits...); err != nil {
			t.Errorf("mutant %s no longer fits the source; adapt its edits: %v", m.name, err)
		}
	}
	if err := source.Plant(); err != nil {
		t.Error(err)
	}
	if t.Failed() {
		t.FailNow()
	}
	return source
}

// runMutated builds the simulator with all mutants, and runs TestMutants there for the chosen ones.
func runMutated(t *testing.T, all, chosen []mutant) {
	program := filepath.Join(t.TempDir(), "sim.test")
	source := mutated(t, all)
	testcluster.OnlyInSoak(t) // the other suites only check that the mutants fit the source
	source.Go(t, "test", "-c", "-o", program, "./test/sim")
	names := make([]string, len(chosen))
	for i, m := range chosen {
		names[i] = m.name
	}
	timeout := time.Duration(0)
	if deadline, ok := t.Deadline(); ok {
		timeout = time.Until(deadline)
	}
	cmd := exec.Command(program, "-test.run=^TestMutants$", "-test.timeout="+timeout.String())
	cmd.Env = append(os.Environ(), mutantsVariable+"="+strings.Join(names, ","))
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	if err := cmd.Run(); err != nil {
		t.Errorf("the simulator with mutants: %v", err)
	}
}

// run runs seeds with the mutant until one fails, and returns the failure and the seed.
func (m mutant) run(t *testing.T) (*Failure, uint64) {
	seeds := []uint64{m.seed}
	for seed := range uint64(maxMutantSeeds) {
		seeds = append(seeds, seed+1)
	}
	for _, seed := range seeds {
		planted.Plant(m.name)
		res := run(t, Options{Seed: seed})
		planted.Plant("")
		if res.Failure == nil {
			continue
		}
		if sound := run(t, Options{Seed: seed}); sound.Failure != nil {
			t.Fatalf("seed %d fails without a mutant: %v", seed, sound.Failure)
		}
		return res.Failure, seed
	}
	return nil, 0
}
