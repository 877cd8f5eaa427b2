package stacks_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"holdfast/internal/testsupport/prereq"
	"holdfast/test/testcluster"
)

const (
	largeConfigs = 12
	largeConfig  = 500 << 10 // bytes of each; 6 MB together
)

// large is a stack whose configs do not fit into one request.
type large struct {
	*session
	content [largeConfigs][]byte // contents of the configs' files
	file    string
}

// newLarge writes the files of the stack. Their data is random, so it cannot be compressed.
func newLarge(s *session) *large {
	s.t.Helper()
	l := &large{session: s}
	random := rand.NewChaCha8([32]byte{1})
	var names []string
	var configs strings.Builder
	for i := range l.content {
		l.content[i] = make([]byte, largeConfig)
		random.Read(l.content[i]) //nolint:errcheck // never fails
		name := largeName(i)
		s.write(name, string(l.content[i]))
		names = append(names, name)
		fmt.Fprintf(&configs, "  %s: {file: %[1]s}\n", name)
	}
	l.file = s.write("large.yml", fmt.Sprintf("services: {web: {image: 'web:1', configs: [%s]}}\nconfigs:\n%s",
		strings.Join(names, ", "), &configs))
	return l
}

// largeName returns the name of a config and its file.
func largeName(i int) string { return fmt.Sprintf("c%02d", i) }

// change changes a byte of one config.
func (l *large) change() {
	l.t.Helper()
	const i = 7
	l.content[i] = slices.Clone(l.content[i])
	l.content[i][largeConfig/2]++
	l.write(largeName(i), string(l.content[i]))
}

// wantConfigs checks the data of the service's configs, and how many configs exist in total.
func (l *large) wantConfigs(want [largeConfigs][]byte, configs int) {
	l.t.Helper()
	given := l.container("large_web").Configs
	if len(given) != len(want) {
		l.t.Fatalf("the service has %d configs, want %d", len(given), len(want))
	}
	for i, r := range given {
		if name := largeName(i); r.GetFile().GetName() != name || !bytes.Equal(l.data(r), want[i]) {
			l.t.Errorf("%s has the wrong data or position: %v", name, r)
		}
	}
	if n := len(ofKind("config", l.objects())); n != configs {
		l.t.Errorf("there are %d configs, want %d", n, configs)
	}
}

// TestLargeRelease runs a stack of 6 MB through several releases and kills the leader in the middle of each.
// ctl stores the configs with two requests before it deploys them.
func TestLargeRelease(t *testing.T) {
	prereq.Long(t)
	t.Parallel()
	c := testcluster.New(t, 3)
	l := newLarge(newSession(t, c))
	deploy := []string{"stack", "deploy", "-c", l.file, "large"}
	first := l.content
	runWithKill := func(k leaderKill, args ...string) (out string) {
		t.Helper()
		lead := l.killLeaderDuring(k, func() { out = l.run(0, args...).Out })
		lead.Start()
		c.CheckSame()
		return out
	}

	secondPart := leaderKill{after: testcluster.Timeout / 4, entries: 2, viaFollower: true}
	l.says(runWithKill(secondPart, deploy...), "service large_web created  ", "\nrelease 1\n")
	l.wantConfigs(first, largeConfigs)
	l.unchanged("the same files again", func() {
		r := l.run(0, deploy...)
		l.says(r.Err, "nothing to change\n")
		l.says(r.Out, "release 1\n")
	})

	l.change()
	l.says(runWithKill(writeMidway(), deploy...), "service large_web updated  ", "\nrelease 2\n")
	l.wantConfigs(l.content, largeConfigs+1) // release 1 still refers to the old one
	l.says(l.run(1, "stack", "diff", "large", "--from", "1").Out, "config large_c07 ", "service large_web ")

	l.says(runWithKill(writeAnswerLost(), "stack", "rollback", "--expect-revision", "2", "large"), "service large_web updated  ", "\nrelease 3\n")
	l.wantConfigs(first, largeConfigs+1)
	l.wantHistory("large", "1 superseded, 2 superseded, 3 pending of 1")
	// Configs that were stored for a release count as created by it, like the service and its network. The config that
	// loses its name to another one counts as updated.
	history := l.run(0, "stack", "history", "large").Out
	l.says(history, fmt.Sprintf("  %d created\n", largeConfigs+2), "  1 created, 2 updated\n", "  3 updated (rollback to 1)\n")

	runWithKill(writeInFlight(), "stack", "rm", "large")
	l.nothingLeft()
}
