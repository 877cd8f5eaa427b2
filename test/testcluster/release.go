package testcluster

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"holdfast/internal/testsupport/prereq"
)

// Release is a release from which managers can be upgraded one at a time.
type Release struct {
	Number string
	Format uint32 // its newest cluster format
	IsLast bool   // it is the newest release
	isOld  bool   // scripts/test-binaries builds it only if Wide is true
}

// releases returns the releases that docs/operate/upgrade.md lists for a rolling upgrade, the newest first.
// The tests need RunWith(m, "releases").
func releases(t testing.TB) (all []Release) {
	t.Helper()
	list, err := os.ReadFile(program(t, "releases.txt"))
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(list)) {
		r := Release{IsLast: len(all) == 0}
		if _, err := fmt.Sscan(line, &r.Number, new(string), &r.Format, &r.isOld); err != nil {
			t.Fatalf("the release %q: %v", line, err)
		}
		all = append(all, r)
	}
	if len(all) == 0 {
		t.Fatal("docs/operate/upgrade.md lists no release for a rolling upgrade")
	}
	return all
}

// ForEachRelease runs a parallel subtest for each release. It is a long test, since each release must be compiled. The older
// releases run only if Wide is true.
func ForEachRelease(t *testing.T, test func(*testing.T, Release)) {
	t.Helper()
	prereq.Long(t)
	for _, r := range releases(t) {
		t.Run(r.Number, func(t *testing.T) {
			if r.isOld {
				OnlyIfWide(t)
			}
			t.Parallel()
			test(t, r)
		})
	}
}

// Program returns the path of the release's managerd. The test needs a clone that has the release's commit.
func (r Release) Program(t testing.TB) string {
	t.Helper()
	return r.file(t, "managerd")
}

// Ctl is like Program, for the release's ctl.
func (r Release) Ctl(t testing.TB) string {
	t.Helper()
	return r.file(t, "ctl")
}

func (r Release) file(t testing.TB, name string) string {
	t.Helper()
	path, missing := program(t, name+"-"+r.Number), error(nil)
	if _, err := os.Stat(path); err != nil {
		missing = fmt.Errorf("git cannot read the commit of release %s", r.Number)
	}
	prereq.Need(t, missing, "use a clone of your own with the whole history (git fetch --unshallow)")
	return path
}
