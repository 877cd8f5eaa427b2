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
	duration time.Duration
	pattern  string // selects tests, as go test -run does
	workers  int
	logs     string // the directory for the output of failed runs
	out      io.Writer
}

// session counts the runs and failures of all workers.
type session struct {
	options
	mu       sync.Mutex
	runs     int
	failures map[string]int // by package and test
}

// stress runs the packages in rounds until the time is over, and prints the failures. It returns an error unless all runs passed.
func stress(ctx context.Context, o options, packages []testPackage) error {
	s := &session{options: o, failures: map[string]int{}}
	turns := make(chan testPackage)
	var workers sync.WaitGroup
	for range o.workers {
		workers.Go(func() {
			for p := range turns {
				s.takeTurn(ctx, p)
			}
		})
	}
	began := time.Now()
	timeLeft := func() bool { return time.Since(began) < o.duration }
	for round := 1; ctx.Err() == nil && (round == 1 || timeLeft()); round++ {
		s.printf("round %d (at %.0f s)\n", round, time.Since(began).Seconds())
		for _, i := range rand.Perm(len(packages)) {
			if round == 1 || timeLeft() {
				turns <- packages[i]
			}
		}
	}
	close(turns)
	workers.Wait()

	s.printf("%d runs of %d packages in %v\n", s.runs, len(packages), time.Since(began).Round(time.Second))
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

func (s *session) takeTurn(ctx context.Context, p testPackage) {
	end := time.Now().Add(min(minTurn, s.duration))
	for ctx.Err() == nil {
		s.runOnce(ctx, p)
		if !time.Now().Before(end) {
			return
		}
	}
}

func (s *session) runOnce(ctx context.Context, p testPackage) {
	procs, seed := 1<<rand.IntN(4), rand.Int64()
	cmd := exec.CommandContext(ctx, p.binary, "-test.short", "-test.parallel=4", "-test.timeout=30m", "-test.paniconexit0",
		"-test.run="+s.pattern, fmt.Sprint("-test.shuffle=", seed))
	cmd.Dir, cmd.Env = p.dir, append(os.Environ(), fmt.Sprint("GOMAXPROCS=", procs))
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.WaitDelay = time.Minute
	output, err := cmd.CombinedOutput()
	if ctx.Err() != nil { // an interrupted run has not failed
		return
	}
	s.mu.Lock()
	s.runs++
	s.mu.Unlock()
	if err != nil {
		command := fmt.Sprintf("GOMAXPROCS=%d go test -short -parallel 4 -shuffle %d -run '%s' %s", procs, seed, s.pattern, p.path)
		s.recordFailure(p, fmt.Sprintf("%s\n%s%v\n", command, output, err))
	}
}

// recordFailure counts the tests that failed in a run, and saves its log.
func (s *session) recordFailure(p testPackage, log string) {
	tests := failedTests(log)
	file := filepath.Join(s.logs, fmt.Sprintf("%s-%d.log", filepath.Base(p.path), rand.Uint32()))
	s.mu.Lock()
	for _, test := range tests {
		s.failures[p.path+" "+test]++
	}
	s.mu.Unlock()
	if err := os.WriteFile(file, []byte(log), 0o600); err != nil {
		file = err.Error()
	}
	for _, test := range tests {
		s.printf("=== FAIL: %s %s (%s)\n", p.path, test, file) // as gotestsum prints it, for scripts/test-report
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
