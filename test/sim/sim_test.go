package sim

import (
	"bufio"
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"testing"
	"testing/cryptotest"
	"time"

	"holdfast/test/testcluster"
)

// setting returns an integer setting from the environment, or def. The settings are:
//
//	HOLDFAST_SIM_SEED=7      run only this seed
//	HOLDFAST_SIM_TRACE=1000  trace lines that a failure shows
//	HOLDFAST_SIM_COUNT=100   number of seeds to run, from 1 on; 40 by default
//	HOLDFAST_SIM_TIME=5m     continue with random seeds until this time has passed
//	HOLDFAST_SIM_PART=1/2    run the first of two parts, to share the work between two processes
func setting(name string, def int) int {
	if n, err := strconv.Atoi(os.Getenv(name)); err == nil {
		return n
	}
	return def
}

// run runs a seed as a subtest, because raft's random source belongs to the process.
func run(t *testing.T, o Options) (res Result) {
	t.Run(fmt.Sprint("seed ", o.Seed), func(t *testing.T) {
		cryptotest.SetGlobalRandom(t, o.Seed)
		res = Run(o)
	})
	return res
}

// checkSeed runs a seed that must not fail. A failing seed is run again, to get its trace.
func checkSeed(t *testing.T, seed uint64, all *Stats) {
	res := run(t, Options{Seed: seed})
	all.Add(res.Stats)
	if res.Failure == nil {
		return
	}
	all.Failures++
	again := run(t, Options{Seed: seed, Keep: setting("HOLDFAST_SIM_TRACE", 60)})
	if again.Failure == nil {
		t.Errorf("seed %d failed, but not when it was run again: %v", seed, res.Failure)
		return
	}
	t.Errorf("seed %d: %v\nto run it alone: HOLDFAST_SIM_SEED=%d HOLDFAST_SIM_TRACE=1000 go test -run TestSeeds ./test/sim",
		seed, again.Failure, seed)
}

// seedsOfPastFailures reads the seeds that once failed.
func seedsOfPastFailures(t *testing.T) []uint64 {
	f, err := os.Open("testdata/seeds")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close() //nolint:errcheck // opened for reading
	var seeds []uint64
	for s := bufio.NewScanner(f); s.Scan(); {
		number, _, _ := strings.Cut(s.Text(), " ")
		seed, err := strconv.ParseUint(number, 10, 64)
		if err != nil {
			t.Fatalf("testdata/seeds: %v", err)
		}
		seeds = append(seeds, seed)
	}
	return seeds
}

// TestSeeds runs the seeds that once failed, then the seeds from 1 on, and then random ones if
// HOLDFAST_SIM_TIME is set.
func TestSeeds(t *testing.T) {
	part, parts := 1, 1
	if p := os.Getenv("HOLDFAST_SIM_PART"); p != "" {
		if n, err := fmt.Sscanf(p, "%d/%d", &part, &parts); n != 2 {
			t.Fatalf("HOLDFAST_SIM_PART: %v", err)
		}
	}
	began := time.Now()
	limit, err := time.ParseDuration(os.Getenv("HOLDFAST_SIM_TIME"))
	if err != nil {
		limit = 0
	}
	var all Stats
	seeds := seedsOfPastFailures(t)
	for seed := range setting("HOLDFAST_SIM_COUNT", 40) {
		seeds = append(seeds, uint64(seed+1)) //nolint:gosec // small
	}
	if seed := setting("HOLDFAST_SIM_SEED", 0); seed != 0 {
		seeds = []uint64{uint64(seed)} //nolint:gosec // printed from a uint64
	}
	for i, seed := range seeds {
		if i%parts == part-1 {
			checkSeed(t, seed, &all)
		}
	}
	for time.Since(began) < limit {
		seed := rand.Uint64N(1 << 40)
		fmt.Printf("sim: random seed %d\n", seed)
		checkSeed(t, seed, &all)
	}
	fmt.Println(all)
	for _, c := range all.counts() {
		if c.count == 0 && all.Seeds > 10 {
			t.Errorf("never seen: %s", c.what)
		}
	}
}

// TestSeedReplays checks that two runs of a seed are identical.
func TestSeedReplays(t *testing.T) {
	testcluster.OnlyInSoak(t) // it tests the simulator, and not the product
	for seed := uint64(1); seed <= 20; seed++ {
		first := run(t, Options{Seed: seed})
		second := run(t, Options{Seed: seed})
		if first.Trace != second.Trace || first.Stats != second.Stats {
			t.Errorf("two runs of seed %d differ: %+v, %+v", seed, first.Stats, second.Stats)
		}
	}
}
