package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"holdfast/internal/testsupport/prereq"
)

func compileOne(t *testing.T, patches []patch, dir string) testPackage {
	t.Helper()
	packages, err := compile(t.Context(), t.TempDir(), patches, []string{dir})
	if err != nil {
		t.Fatal(err)
	}
	return packages[0]
}

// control checks that a search finds a planted test, and that plain repetition does not. It returns the first line of the failure's log.
func control(t *testing.T, planted testPackage, chosen search, pattern, test string) (command string) {
	t.Helper()
	plain := exec.CommandContext(t.Context(), planted.binary, "-test.count=200", "-test.run="+pattern)
	plain.Env = append(os.Environ(), delaysVariable+"=", wordsVariable+"=")
	if output, err := plain.CombinedOutput(); err != nil {
		t.Fatalf("plain repetition finds the fault: %v\n%s", err, output)
	}

	// A seed makes at least one of 64 sites slow, and a slow site delays every other time. So this many runs do not miss the race.
	const runs = 3000
	var out strings.Builder
	o := options{selection: selection{search: chosen, pattern: pattern}, timeout: time.Minute, workers: 1, logs: t.TempDir(), out: &out}
	for range runs {
		if stress(t.Context(), o, []testPackage{planted}) != nil {
			break
		}
	}
	logs, err := filepath.Glob(filepath.Join(o.logs, "*.log"))
	if err != nil || len(logs) != 1 || !strings.Contains(out.String(), "=== FAIL: "+planted.path+" "+test+" ") {
		t.Fatalf("the search %s does not find %s; the logs are %v, %v", chosen, test, logs, err)
	}
	log, err := os.ReadFile(logs[0])
	if err != nil {
		t.Fatal(err)
	}
	command, _, _ = strings.Cut(string(log), "\n")
	return command
}

func TestControlsOfIDsAndLoad(t *testing.T) {
	prereq.Long(t)
	planted := compileOne(t, idPatches(), "./testdata/planted")
	if command := control(t, planted, searchIDs, "TestWord", "TestWord"); !strings.Contains(command, " WORDS=cafe ") {
		t.Errorf("the log does not name the word: %s", command)
	}
	control(t, planted, searchLoad, "TestOrder", "TestOrderSecond")
}

func TestControlOfDelays(t *testing.T) {
	if os.Getenv("HOLDFAST_SOAK") == "" {
		prereq.Optional(t, "it compiles Go's runtime; make soak runs this")
	}
	control(t, compileOne(t, allPatches(), "./testdata/planted"), searchDelays, "TestRace", "TestRace")
}

func TestSpelledIDsAreWellFormed(t *testing.T) {
	prereq.Long(t)
	cmd := exec.CommandContext(t.Context(), compileOne(t, idPatches(), "./testdata/ids").binary)
	cmd.Env = append(os.Environ(), wordsVariable+"=db,web,zzzz,f5lw")
	if output, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, output)
	}
}
