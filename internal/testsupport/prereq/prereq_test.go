package prereq

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"testing"
)

// observed is a test whose end is recorded instead of reported.
type observed struct {
	testing.TB
	outcome string
}

func (o *observed) Name() string          { return "TestIt" }
func (o *observed) SkipNow()              { o.outcome = "skipped"; runtime.Goexit() }
func (o *observed) Fatalf(string, ...any) { o.outcome = "failed"; runtime.Goexit() }

func TestOutcomes(t *testing.T) {
	missing := errors.New("no\ndisk")
	present := func(t testing.TB) { Need(t, nil, "add one") }
	need := func(t testing.TB) { Need(t, missing, "add one") }
	part := func(t testing.TB) { Have(t, "a part", missing, "add one") }
	program := func(t testing.TB) { Program(t, "no-such-program", "install it") }
	optional := func(t testing.TB) { Optional(t, "ask for it") }
	for _, c := range []struct {
		name, ci      string
		test          func(testing.TB)
		outcome, list string
	}{
		{"present", "true", present, "passed", ""},
		{"missing", "", need, "skipped", "missing\tno disk; add one\tprereq.TestIt\n"},
		{"missing in CI", "true", need, "failed", ""},
		{"part", "", part, "passed", "missing\tno disk; add one\tprereq.TestIt (a part)\n"},
		{"part in CI", "1", part, "failed", ""},
		{"program in CI", "1", program, "failed", ""},
		{"optional in CI", "1", optional, "skipped", "optional\task for it\tprereq.TestIt\n"},
	} {
		t.Run(c.name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "list")
			t.Setenv(listVariable, path)
			t.Setenv("CI", c.ci)
			o := &observed{TB: t, outcome: "passed"}
			var group sync.WaitGroup
			group.Go(func() { c.test(o) })
			group.Wait()
			list, err := os.ReadFile(path)
			if err != nil && !errors.Is(err, fs.ErrNotExist) {
				t.Fatal(err)
			}
			if o.outcome != c.outcome || string(list) != c.list {
				t.Errorf("%s with the list %q, want %s with %q", o.outcome, list, c.outcome, c.list)
			}
		})
	}
}
