package engines

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"holdfast/test/testcluster"
)

// TestDemo runs scripts/demo on a machine with an engine. Its containers survive the loss of the leader, and the engine is at last as it was.
func TestDemo(t *testing.T) {
	t.Parallel()
	machine := testcluster.NewMachines(t, 1)[0]
	e := newEngine(t, machine)
	root, bin := filepath.Join("..", ".."), testcluster.Binaries(t)
	images := e.must("images", "--quiet")
	demo := exec.CommandContext(testcluster.Context(t, 4*testcluster.Timeout), "ip", "netns", "exec", machine.Namespace(), filepath.Join(root, "scripts", "demo"), bin)
	demo.Env = append(os.Environ(), "TMPDIR="+testcluster.ShortDir(t), "DOCKER_HOST=unix://"+e.dir+"/docker.sock")
	out, err := demo.CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	for _, want := range []string{"ENGINE VERSION", "This page comes from a container", "The same 4 containers run"} {
		if !strings.Contains(string(out), want) {
			t.Errorf("the demo does not say %q:\n%s", want, out)
		}
	}
	if state := e.must("info", "--format", "{{.Swarm.LocalNodeState}}"); state != "inactive" || e.containers() != "" || e.must("images", "--quiet") != images {
		t.Errorf("the engine is %s in a swarm, with the containers %q and other images", state, e.containers())
	}
}
