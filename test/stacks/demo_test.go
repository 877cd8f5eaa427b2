package stacks_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"holdfast/test/testcluster"
)

// TestDemo runs scripts/demo and checks that it succeeds and leaves no files behind.
func TestDemo(t *testing.T) {
	t.Parallel()
	root := filepath.Join("..", "..")
	bin, temp := testcluster.Binaries(t), testcluster.ShortDir(t)
	demo := exec.CommandContext(testcluster.Context(t, 2*testcluster.Timeout), filepath.Join(root, "scripts", "demo"), bin)
	demo.Env = append(os.Environ(), "TMPDIR="+temp, "MANAGERD_HOSTNAME=nobody", "CTL_SOCKET=unix:///nowhere")
	demo.Env = append(demo.Env, "DOCKER_HOST=unix:///nowhere") // leave the machine's own engine alone
	out, err := demo.CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	if n := strings.Count(string(out), "Everything is the same."); n != 2 {
		t.Errorf("%d managers had the same state as before, want 2:\n%s", n, out)
	}
	left, err := os.ReadDir(temp)
	if err != nil {
		t.Fatal(err)
	}
	if len(left) > 0 {
		t.Errorf("the demo left %v", left)
	}
}
