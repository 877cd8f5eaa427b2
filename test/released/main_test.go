package released

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"holdfast/test/testcluster"
)

func TestMain(m *testing.M) { os.Exit(testcluster.RunWith(m, "releases")) }

func TestScripts(t *testing.T) {
	testcluster.ForEachRelease(t, func(t *testing.T, release testcluster.Release) {
		if !release.IsLast {
			testcluster.OnlyInSoak(t)
		}
		files, err := filepath.Glob(filepath.Join(release.Scripts(t), "*.txtar"))
		if err != nil || len(files) == 0 {
			t.Fatalf("found no scripts: %v", err)
		}
		for _, file := range files {
			t.Run(strings.TrimSuffix(filepath.Base(file), ".txtar"), func(t *testing.T) {
				t.Parallel()
				compareRuns(t, release, readScript(t, file))
			})
		}
	})
}

func compareRuns(t *testing.T, release testcluster.Release, s *script) {
	old, current := startManager(t, release.Program(t)), startManager(t, "")
	skipRevisions(current)
	known := schemaOf(t, old)
	before := s.run(t, release.Ctl(t), old, known)
	allowed := differencesIn(release.Number, s.name)
	now := s.withoutObsoleteLines(allowed).run(t, filepath.Join(testcluster.Binaries(t), "ctl"), current, known)

	// If the set-up were broken, all commands would fail alike in both runs, and nothing would differ.
	for _, r := range before {
		if !r.command.expects(r.code) && !cannotBeSetUp(s.name, r.command.text) {
			t.Errorf("line %d: %s: the release itself exits with %d:\n%s", r.command.line, r.command.text, r.code, r.stderr)
		}
	}

	found := compare(before, now)
	for _, f := range found {
		if !slices.ContainsFunc(allowed, func(d difference) bool { return d.covers(f) }) {
			t.Errorf("line %d: %s\n%s is %s, but was %s", f.command.line, f.command.text, f.what, f.now, f.before)
		}
	}
	for _, d := range allowed {
		if !slices.ContainsFunc(found, d.covers) {
			t.Errorf("an allowed difference does not occur: %s", d.corrects)
		}
	}
}
