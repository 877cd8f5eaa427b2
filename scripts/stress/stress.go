package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"sync"
	"syscall"
	"time"
)

// minTurn is how long a package is repeated before the next one has its turn. Otherwise a fast package would run as rarely as a slow one.
const minTurn = time.Second

type options struct {
	selection
	duration time.Duration
	timeout  time.Duration // of one run
	workers  int
	busy     int    // the number of busy loops of each worker in the search load
	logs     string // the directory for the output of failed runs
	out      io.Writer
}

// turn is the time in which one search has one package.
type turn struct {
	pkg    testPackage
	search search
}

// session counts the runs and failures of all workers.
type session struct {
	options
	mu       sync.Mutex
	runs     map[search]int
	failures map[string]int // by package, test and search
}

// stress runs the packages in rounds until the time is over, and prints the failures. It returns an error unless all runs passed.
func stress(ctx context.Context, o options, packages []testPackage) error {
	s := &session{options: o, runs: map[search]int{}, failures: map[string]int{}}
	turns := make(chan turn)
	var workers sync.WaitGroup
	for range o.workers {
		workers.Go(func() {
			for t := range turns {
				s.takeTurn(ctx, t)
			}
		})
	}
	began, searches := time.Now(), o.searches()
	timeLeft := func() bool { return time.Since(began) < o.duration }
	for round := 1; ctx.Err() == nil && (round == 1 || timeLeft()); round++ {
		s.printf("round %d (at %.0f s)\n", round, time.Since(began).Seconds())
		for _, i := range rand.Perm(len(packages)) {
			if round == 1 || timeLeft() {
				// Each round has all searches, and each package has the next search in the next round.
				turns <- turn{packages[i], searches[(i+round-1)%len(searches)]}
			}
		}
	}
	close(turns)
	workers.Wait()

	for _, search := range searches {
		s.printf("%s: %d runs\n", search, s.runs[search])
	}
	s.printf("%d packages in %v\n", len(packages), time.Since(began).Round(time.Second))
	for _, name := range slices.Sorted(maps.Keys(s.failures)) {
		s.printf("%4d × %s\n", s.failures[name], name)
	}
	switch {
	case len(s.failures) > 0:
		return fmt.Errorf("the tests above failed; their output is in %s", o.logs)
	case ctx.Err() != nil:
		return errors.New("interrupted")
	}
	return nil
}

func (s *session) takeTurn(ctx context.Context, t turn) {
	ctx, stopLoops := context.WithCancel(ctx)
	defer stopLoops()
	if t.search == searchLoad {
		for range s.busy {
			go spin(ctx)
		}
	}
	end := time.Now().Add(min(minTurn, s.duration))
	for ctx.Err() == nil {
		for _, trial := range s.trials(t.pkg, t.search) {
			s.runOnce(ctx, trial)
		}
		if !time.Now().Before(end) {
			return
		}
	}
}

// spin occupies one processor until ctx ends. It is a thread of this process, so it cannot outlive it.
func spin(ctx context.Context) {
	for ctx.Err() == nil {
		continue
	}
}

func (s *session) runOnce(ctx context.Context, t trial) {
	cmd := exec.CommandContext(ctx, t.pkg.binary, append(t.arguments(), fmt.Sprint("-test.timeout=", s.timeout))...)
	cmd.Dir, cmd.Env = t.pkg.dir, append(os.Environ(), t.environment()...)
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.WaitDelay = time.Minute
	output, err := cmd.CombinedOutput()
	if ctx.Err() != nil { // an interrupted run has not failed
		return
	}
	s.mu.Lock()
	s.runs[t.search]++
	s.mu.Unlock()
	if err != nil {
		s.recordFailure(t, fmt.Sprintf("%s\n%s%v\n", t.command(), output, err))
	}
}

// recordFailure counts the tests that failed in a run, and saves its log.
func (s *session) recordFailure(t trial, log string) {
	tests := failedTests(log)
	file := filepath.Join(s.logs, fmt.Sprintf("%s-%s-%d.log", filepath.Base(t.pkg.path), t.search, rand.Uint32()))
	s.mu.Lock()
	for _, test := range tests {
		s.failures[fmt.Sprintf("%s %s (%s)", t.pkg.path, test, t.search)]++
	}
	s.mu.Unlock()
	if err := os.WriteFile(file, []byte(log), 0o600); err != nil {
		file = err.Error()
	}
	for _, test := range tests {
		s.printf("=== FAIL: %s %s (%s)\n", t.pkg.path, test, file) // as gotestsum prints it, for scripts/test-report
	}
}

// failedTests returns the top-level tests that a failed run names. A crash in another goroutine names none.
func failedTests(log string) (tests []string) {
	for _, match := range regexp.MustCompile(`(?m)^--- FAIL: (\S+)`).FindAllStringSubmatch(log, -1) {
		tests = append(tests, match[1])
	}
	if len(tests) == 0 {
		return []string{"(crash-or-timeout)"}
	}
	return tests
}

func (s *session) printf(format string, args ...any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	fmt.Fprintf(s.out, format, args...) //nolint:errcheck // there is no other place to report it
}
