package week

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
)

// law is one of those in the package's documentation.
type law struct {
	// play tells a story, and judges it. A law that compares two stories returns the specs at the end instead, and is played again with
	// twin set.
	play func(s *story, twin bool) specs
	// twins says how the two stories differ, or is "" if there is only one.
	twins string
}

func laws() []law {
	return []law{
		{play: rollbackRestoresTheStack},
		{play: doorsAreEqual, twins: "edits through Docker's API end in other specs than edits through ctl"},
		{play: stopsLeaveNoTrace, twins: "a stop and a start have changed the result"},
		{play: secondRollbackChangesNothing},
		{play: dryRunsTellTheTruth},
		{play: onlyCompletedRunsOpenGates},
	}
}

func rollbackRestoresTheStack(s *story, _ bool) specs {
	s.start(false)
	s.history(nil)
	want := s.specs()
	s.exercised[1] = s.idleServices(want) == "" // the law is also checked while a good edit is still being rolled out
	unfinished, proven := s.unfinishedUpdates(), comparableSpecs(s.withContents(provenSpec))
	s.failAndRollBack(s.oneIn(2))
	got := s.specs()
	for _, name := range unfinished { // a service's own rollback returns to the last spec that was fully rolled out
		if s.hasRolledItselfBack(name) {
			want[name] = got[name]
		}
	}
	s.allowProvenSpecs(want, proven, got)
	s.allowUsedMounts(want, got)
	if diff := s.differences(want, got); diff != "" {
		s.violate(1, "the stack is not as it was", diff)
	} else {
		s.violate(1, "the stack does not run as it did", s.idleServices(got))
	}
	return nil
}

func doorsAreEqual(s *story, twin bool) specs {
	if s.forcedDoor = throughCtl; twin {
		s.forcedDoor = throughDocker
	}
	s.start(false)
	s.history(nil)
	s.failAndRollBack(s.oneIn(2))
	s.exercised[2] = true
	return s.specs()
}

func stopsLeaveNoTrace(s *story, twin bool) specs {
	s.start(false)
	s.history(func() { s.interrupt(!twin) })
	if s.oneIn(4) {
		s.rollBackStack()
		s.wait(quiet)
	} else {
		s.failAndRollBack(s.oneIn(2))
	}
	s.exercised[3] = twin
	return s.specs()
}

func secondRollbackChangesNothing(s *story, _ bool) specs {
	s.start(false)
	s.history(nil)
	s.failAndRollBack(true)
	want := s.specs()
	s.exercised[4] = s.idleServices(want) == ""
	s.rollBackStack()
	s.wait(quiet)
	s.violate(4, "the rollback after an automatic rollback has changed the stack", s.differences(want, s.specs()))
	return nil
}

func dryRunsTellTheTruth(s *story, _ bool) specs {
	s.start(false)
	s.history(nil)
	s.checksDryRuns = true
	if s.oneIn(4) {
		s.rollBackStack()
	} else {
		s.failAndRollBack(false)
	}
	if s.oneIn(3) {
		s.compareServiceRollback("shop_" + pick(s, "db", "web"))
	}
	return nil
}

func onlyCompletedRunsOpenGates(s *story, _ bool) specs {
	s.start(true)
	oldImage := s.stack.job
	s.history(nil)
	s.step()
	line, file := s.spoil(failingMigration)
	s.succeed(line+" -d", file)
	s.wait(pick(s, s.drawDelay(), quiet)) // the migration fails after ten seconds
	s.exercised[6] = s.specs()["shop_web"].Task.GetContainer().Image == s.stack.services["web"].image
	for range 1 + s.random.IntN(3) {
		s.step()
		s.meddle(oldImage)
		s.wait(s.drawDelay())
	}
	s.wait(quiet)
	return nil
}

// tellStory plays a law in a new cluster. It returns the story, and the result of the law.
func tellStory(t *testing.T, seed uint64, l law, twin bool) (s *story, end specs) {
	synctest.Test(t, func(t *testing.T) {
		s = newStory(t, seed)
		if upgrades := seed/uint64(len(laws()))%3 == 1; upgrades {
			s.stepsToUpgrade = 1 + s.random.IntN(5)
		}
		end = l.play(s, twin)
		s.checkGates()
	})
	return s, end
}

// checkLaw checks a law with a seed, and reports whether its precondition has held.
func checkLaw(t *testing.T, seed uint64, number int) bool {
	l := laws()[number-1]
	s, want := tellStory(t, seed, l, false)
	transcript := s.told()
	if l.twins != "" {
		twin, got := tellStory(t, seed, l, true)
		twin.violate(number, l.twins, twin.differences(want, got))
		twin.violations = append(twin.violations, s.violations...)
		s, transcript = twin, transcript+"\n\nThe second story:\n"+twin.told()
	}
	if len(s.violations) > 0 {
		t.Errorf("%s\n\n%s", strings.Join(s.violations, "\n"), transcript)
	}
	return s.exercised[number]
}

func TestLaws(t *testing.T) {
	first, last := seeds(t)
	count := uint64(len(laws()))
	played, exercised := make([]atomic.Int64, count), make([]atomic.Int64, count)
	t.Cleanup(func() {
		for i := range count {
			t.Logf("law %d: its precondition has held in %d of %d seeds", i+1, exercised[i].Load(), played[i].Load())
			if played[i].Load() > 1 && exercised[i].Load() == 0 { // a single seed may miss it
				t.Errorf("no seed has exercised law %d", i+1)
			}
		}
	})
	for seed := first; seed <= last; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			i := seed % count
			played[i].Add(1)
			if checkLaw(t, seed, int(i)+1) { //nolint:gosec // below 6
				exercised[i].Add(1)
			}
		})
	}
}
