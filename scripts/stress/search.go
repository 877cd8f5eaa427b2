package main

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
)

// search is one way to provoke rare failures. The package comment describes them.
type search string

const (
	searchLoad   search = "load"
	searchDelays search = "delays"
	searchIDs    search = "ids"
)

// The files in added/ read these variables. The programs that a test starts inherit them.
const (
	delaysVariable = "HOLDFAST_STRESS_DELAYS"
	wordsVariable  = "HOLDFAST_STRESS_WORDS"
)

// selection is what the user has chosen. The zero value selects all tests and searches, with random seeds and words.
type selection struct {
	search  search
	pattern string // selects tests, as go test -run does
	seed    int64
	words   []string
}

func (s selection) validate() error {
	if s.search != "" && !slices.Contains(selection{}.searches(), s.search) {
		return fmt.Errorf("there is no search %q; choose one of %q", s.search, selection{}.searches())
	}
	for _, word := range s.words {
		if !isWord(word) {
			return fmt.Errorf("the word %q must consist of %d to %d lower-case letters or digits", word, shortestWord, longestWord)
		}
	}
	if _, err := s.topLevelPattern(); err != nil {
		return fmt.Errorf("the pattern for tests: %w", err)
	}
	return nil
}

// searches returns the searches that take turns.
func (s selection) searches() []search {
	if s.search != "" {
		return []search{s.search}
	}
	return []search{searchIDs, searchDelays, searchLoad}
}

func (s selection) topLevelPattern() (*regexp.Regexp, error) {
	top, _, _ := strings.Cut(s.pattern, "/")
	return regexp.Compile(top)
}

// trial is one run of a test binary. Its selection leaves nothing open, so that the user can repeat it.
type trial struct {
	pkg testPackage
	selection
}

// trials returns the runs with which a search covers a package once.
func (s selection) trials(p testPackage, chosen search) []trial {
	newTrial := func(pattern string, words []string) trial {
		return trial{p, selection{search: chosen, pattern: pattern, seed: cmp.Or(s.seed, rand.Int64()), words: words}}
	}
	switch {
	case chosen != searchIDs:
		return []trial{newTrial(s.pattern, nil)}
	case len(s.words) > 0:
		return []trial{newTrial(s.pattern, s.words)}
	}
	var trials []trial
	for _, v := range p.vocabularies {
		if pattern, selected := s.narrow(v.tests); selected {
			t := newTrial(pattern, nil)
			t.words = v.draw(rand.New(rand.NewPCG(uint64(t.seed), 0)))
			trials = append(trials, t)
		}
	}
	if len(trials) == 0 { // every package runs at least once
		return []trial{newTrial(s.pattern, nil)}
	}
	return trials
}

// narrow returns the pattern for those of the tests that the user has selected, and reports whether there are any. An empty list stands for
// all tests.
func (s selection) narrow(tests []string) (pattern string, selected bool) {
	if len(tests) == 0 {
		return s.pattern, true
	}
	top, _ := s.topLevelPattern() // validate has checked it
	tests = slices.DeleteFunc(slices.Clone(tests), func(test string) bool { return !top.MatchString(test) })
	pattern = `^(` + strings.Join(tests, "|") + `)\b` // make would expand a dollar sign
	if _, subtests, found := strings.Cut(s.pattern, "/"); found {
		pattern += "/" + subtests
	}
	return pattern, len(tests) > 0
}

func (t trial) arguments() []string {
	return []string{"-test.short", "-test.parallel=4", "-test.paniconexit0", "-test.run=" + t.pattern, fmt.Sprint("-test.shuffle=", t.seed)}
}

// environment returns the variables that switch the trial's search on, and the others off.
func (t trial) environment() []string {
	delays := ""
	if t.search == searchDelays {
		delays = fmt.Sprint(t.seed)
	}
	procs := 1 << (t.seed & 3)
	return []string{fmt.Sprint("GOMAXPROCS=", procs), delaysVariable + "=" + delays, wordsVariable + "=" + strings.Join(t.words, ",")}
}

// command returns the shell command that repeats the trial.
func (t trial) command() string {
	command := fmt.Sprintf("make stress PACKAGES=%s SEARCH=%s SEED=%d", t.pkg.path, t.search, t.seed)
	if len(t.words) > 0 {
		command += " WORDS=" + strings.Join(t.words, ",")
	}
	if t.pattern != "" {
		command += " RUN='" + strings.NewReplacer("$", "$$", "'", `'\''`).Replace(t.pattern) + "'"
	}
	return command
}
