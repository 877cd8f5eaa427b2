package engines

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"holdfast/internal/prereq"
	"holdfast/test/testcluster"
)

// example is a code block of a page: commands, or a file whose name is in the first line.
type example struct {
	file  string
	lines []string
}

// examplesOf returns the indented code blocks of a page. An empty line ends a block.
func examplesOf(t *testing.T, page string) (all []example) {
	t.Helper()
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	inside := false
	for line := range strings.Lines(string(text)) {
		code, indented := strings.CutPrefix(line, "    ")
		switch {
		case !indented:
			inside = false
		case !inside:
			inside = true
			name, isFile := strings.CutPrefix(code, "# ")
			if all = append(all, example{}); isFile {
				all[len(all)-1].file = strings.TrimSpace(name)
				continue
			}
			fallthrough
		default:
			last := &all[len(all)-1]
			last.lines = append(last.lines, code)
		}
	}
	return all
}

// TestExamples runs the commands of docs/services.md on three engines, in their order. Those with the comment "exit code 1" must fail.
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
		for _, name := range []string{"nginx:1.28", "nginx:1.29", "postgres:18", "busybox"} {
			e.must("tag", image, name)
		}
		e.must("swarm", "join", "--token", token, machines[3].IP+":2377")
	}
	dir := t.TempDir()
	for _, x := range examplesOf(t, filepath.Join("..", "..", "docs", "services.md")) {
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
