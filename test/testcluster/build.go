package testcluster

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"holdfast/internal/testsupport/prereq"
)

const (
	// binVariable names a directory in which scripts/test-binaries has built all binaries already.
	binVariable = "HOLDFAST_BIN"
	// raceVariable enables the race detector in the programs, whatever the tests are built with.
	raceVariable = "HOLDFAST_RACE"
	// soakVariable sets the duration of tests that look for rare faults.
	soakVariable = "HOLDFAST_SOAK"
	// wideVariable adds the older releases and the long matrices, without the other effects of soakVariable.
	wideVariable = "HOLDFAST_WIDE"
)

// programs is the folder of the binaries that Run has built.
var programs string //nolint:gochecknoglobals // built once for all tests of a binary

// Run builds the programs, runs the tests of m, and removes the programs. It returns the exit code for
// TestMain.
func Run(m *testing.M) int { return RunWith(m) }

// RunWith is like Run, for tests that need more of the binaries of scripts/test-binaries.
func RunWith(m interface{ Run() int }, more ...string) int {
	// Some tests start ctl with the environment of this process. It must not ask real registries either.
	if err := os.Setenv("CTL_RESOLVE_IMAGE", "never"); err != nil {
		fmt.Fprintln(os.Stderr, "testcluster:", err)
		return 1
	}

	programs = os.Getenv(binVariable)
	if programs != "" {
		return m.Run()
	}
	dir, err := build(more)
	if err != nil {
		fmt.Fprintln(os.Stderr, "testcluster:", err)
		return 1
	}
	programs = dir
	code := m.Run()
	if err := os.RemoveAll(dir); err != nil {
		fmt.Fprintln(os.Stderr, "testcluster:", err)
		return 1
	}
	return code
}

// Soak returns how long a test that looks for rare faults should run, or 0 for its short form.
func Soak(t testing.TB) time.Duration {
	t.Helper()
	text := os.Getenv(soakVariable)
	if text == "" {
		return 0
	}
	d, err := time.ParseDuration(text)
	if err != nil {
		t.Fatalf("%s: %v", soakVariable, err)
	}
	return d
}

// OnlyInSoak skips a test unless make soak runs it.
func OnlyInSoak(t testing.TB) {
	t.Helper()
	if Soak(t) == 0 {
		prereq.Optional(t, "make soak runs this")
	}
}

// Wide reports whether the tests include the older releases and the long matrices, as they do in make soak.
func Wide() bool { return os.Getenv(wideVariable) != "" || os.Getenv(soakVariable) != "" }

// OnlyIfWide skips a test unless Wide is true.
func OnlyIfWide(t testing.TB) {
	t.Helper()
	if !Wide() {
		prereq.Optional(t, "make soak runs this, and so does "+wideVariable+"=1")
	}
}

// build builds the programs into a new temporary folder.
func build(more []string) (dir string, err error) {
	root, err := moduleRoot()
	if err != nil {
		return "", err
	}
	if err := statSources(root); err != nil {
		return "", err
	}
	if dir, err = os.MkdirTemp("", "hfbin"); err != nil {
		return "", err
	}
	cmd := exec.Command(filepath.Join(root, "scripts", "test-binaries"), append([]string{dir}, more...)...)
	if raceDetector {
		cmd.Env = append(os.Environ(), raceVariable+"=1")
	}
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", errors.Join(fmt.Errorf("build programs: %w\n%s", err, out), os.RemoveAll(dir))
	}
	return dir, nil
}

// moduleRoot returns the nearest folder with a go.mod, from the working folder upwards.
func moduleRoot() (string, error) {
	dir, err := os.Getwd()
	if err != nil {
		return "", err
	}
	for {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			return dir, nil
		}
		parent := filepath.Dir(dir)
		if parent == dir {
			return "", errors.New("no go.mod above the test")
		}
		dir = parent
	}
}

// statSources stats every source file, so that go test does not reuse a cached result after a change. The
// test cache tracks the files that a test opens or stats, but not those that the compiler started by the test
// reads.
func statSources(root string) error {
	return filepath.WalkDir(root, func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && name != root && (strings.HasPrefix(d.Name(), ".") || d.Name() == "bin" || d.Name() == "testdata"):
			return filepath.SkipDir
		case strings.HasSuffix(name, "_test.go"):
			return nil
		case strings.HasSuffix(name, ".go") || strings.HasPrefix(d.Name(), "go."):
			_, err := os.Stat(name)
			return err
		}
		return nil
	})
}

// Binaries returns the directory of the binaries that Run has built.
func Binaries(t testing.TB) string {
	t.Helper()
	if programs == "" {
		t.Fatal("testcluster.Run was not called: call it in the package's TestMain")
	}
	return programs
}

// program returns the path of a program that Run has built.
func program(t testing.TB, name string) string {
	t.Helper()
	return filepath.Join(Binaries(t), name)
}
