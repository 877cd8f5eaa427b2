package engines

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"holdfast/internal/testsupport/prereq"
	"holdfast/test/testcluster"
)

// example is a code block of a page: commands, or a file whose name is in the first line.
type example struct {
	file  string
	lines []string
}

// examplesOf returns the code blocks of a page.
func examplesOf(t *testing.T, page string) (all []example) {
	t.Helper()
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	for _, block := range regexp.MustCompile("(?s)```\\w+\n(?:# (\\S+)\n)?(.*?)```").FindAllStringSubmatch(string(text), -1) {
		all = append(all, example{file: block[1], lines: slices.Collect(strings.Lines(block[2]))})
	}
	return all
}

// TestExamples runs the commands of docs/deploy/services.md on three engines, in their order. Those with the
// comment "exit code 1" must fail.
func TestExamples(t *testing.T) {
	prereq.Long(t)
	t.Parallel()
	machines := testcluster.NewMachines(t, 4)
	engines := []*engine{newEngine(t, machines[0]), newEngine(t, machines[1]), newEngine(t, machines[2])}
	m := newManagers(t, machines[3:])
	token := strings.TrimSpace(m.ctl("cluster", "token", "worker", "-q"))
	image := engines[0].image()
	for i, e := range engines {
		if i > 0 {
			engines[0].copyImage(image, e)
		}
		for _, name := range []string{"nginx:1.28", "nginx:1.29", "redis:8", "busybox"} {
			e.must("tag", image, name)
		}
		e.must("swarm", "join", "--token", token, machines[3].IP+":2377")
	}
	dir := t.TempDir()
	for _, x := range examplesOf(t, filepath.Join("..", "..", "docs", "deploy", "services.md")) {
		if x.file != "" {
			if err := os.WriteFile(filepath.Join(dir, x.file), []byte(strings.Join(x.lines, "")), 0o600); err != nil {
				t.Fatal(err)
			}
			continue
		}
		for _, line := range x.lines {
			want := 0
			if strings.Contains(line, "# exit code 1") {
				want = 1
			}
			r := machines[3].Shell(dir, "export CTL_SOCKET="+strings.Join(m.sockets, ",")+"; "+line)
			t.Logf("$ %s%s%s", line, r.Out, r.Err)
			if r.Code != want {
				t.Fatalf("exit code %d, want %d", r.Code, want)
			}
		}
	}
}
