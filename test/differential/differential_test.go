package differential

import (
	"cmp"
	"flag"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	"holdfast/test/differential/world"
)

var (
	seeds  = flag.Int("seeds", 0, "the number of drawn scenarios (default 100, or 500 with HOLDFAST_SOAK)")
	trace  = flag.Bool("trace-tasks", false, "log each script, and each change of a task on both sides")
	sample = flag.Int("sample", 0, "play both sides this many more times, and fail if ours varies or SwarmKit rarely matches")
)

// plays is how often SwarmKit may play a scenario until it matches. With -sample, at least one play in rarely must match. A scenario at
// that limit fails by chance once in 10^12 runs.
const (
	plays  = 100
	rarely = 4
)

// scripts returns the written scenarios.
func scripts(t *testing.T) (all []*scenario) {
	files, err := filepath.Glob("testdata/*.txt")
	if err != nil || len(files) == 0 {
		t.Fatalf("found no scripts: %v", err)
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for script := range strings.SplitSeq(string(text), "\n\n") {
			s, err := parse(script)
			if err != nil {
				t.Fatalf("%s: %v", file, err)
			}
			all = append(all, s)
		}
	}
	return all
}

// TestExpectations checks the lines "expect" of the scripts, which needs no SwarmKit.
func TestExpectations(t *testing.T) {
	for _, s := range scripts(t) {
		t.Run(s.title, func(t *testing.T) {
			for i, seen := range playOurs(t, s).Periods {
				for service, expected := range s.periods[i].expect {
					for aspect, want := range expected {
						if got, ok := seen[service][aspect]; !ok || !same(aspect, got, want) {
							t.Errorf("period %d, %s: %s is [%s], want [%s]", i+1, service, aspect, got, want)
						}
					}
				}
			}
		})
	}
}

func TestScripts(t *testing.T) {
	o := newOracle(t)
	for _, s := range scripts(t) {
		t.Run(s.title, func(t *testing.T) {
			o.judge(t, s, slices.DeleteFunc(differences(), func(d difference) bool { return !slices.Contains(s.differs, d.name) }))
		})
	}
}

func TestSeeds(t *testing.T) {
	o, n := newOracle(t), 100
	if os.Getenv("HOLDFAST_SOAK") != "" {
		n = 500
	}
	var played, equal int
	for seed := range cmp.Or(*seeds, n) {
		t.Run(strconv.Itoa(seed), func(t *testing.T) {
			s, err := parse(draw(seed))
			if err != nil {
				t.Fatal(err)
			}
			played++
			if v := o.judge(t, s, differences()); len(v.faults)+len(v.excused) == 0 {
				equal++
			}
		})
	}
	t.Logf("%d of %d seeds show no difference at all", equal, played)
}

// judge fails the test unless our outcome matches one of SwarmKit's. It returns the verdict for the closest one.
func (o oracle) judge(t *testing.T, s *scenario, allowed []difference) verdict {
	ours, swarm := playOurs(t, s), o.play(t, s)
	best := compare(s, ours, swarm, allowed)
	for i := 1; i < plays && len(best.faults) > 0; i++ {
		other := o.play(t, s)
		if v := compare(s, ours, other, allowed); len(v.faults) < len(best.faults) {
			best, swarm = v, other
		}
	}
	if len(best.faults) > 0 {
		t.Errorf("\n%s", strings.Join(best.faults, "\n"))
	} else if *sample > 0 {
		o.checkSteady(t, s, ours, allowed)
	}
	if t.Failed() || *trace {
		t.Logf("\n%s", s.text)
	}
	for _, text := range best.excused {
		t.Log("intended:", text)
	}
	if *trace {
		t.Logf("\nHoldfast:\n%s\nSwarmKit:\n%s", strings.Join(ours.Trace, "\n"), strings.Join(swarm.Trace, "\n"))
	}
	return best
}

// checkSteady fails if a scenario passes only by luck.
func (o oracle) checkSteady(t *testing.T, s *scenario, ours world.Result, allowed []difference) {
	var misses [][]string
	for range *sample {
		if again := playOurs(t, s); !reflect.DeepEqual(again.Periods, ours.Periods) {
			t.Errorf("Holdfast has two outcomes:\n%v\n%v", ours.Periods, again.Periods)
			return
		}
		if v := compare(s, ours, o.play(t, s), allowed); len(v.faults) > 0 {
			misses = append(misses, v.faults)
		}
	}
	if len(misses) > 0 {
		t.Logf("%d of %d plays of SwarmKit do not match, such as: %s", len(misses), *sample, strings.Join(misses[0], "; "))
	}
	if (*sample-len(misses))*rarely < *sample {
		t.Error("SwarmKit matches too rarely")
	}
}
