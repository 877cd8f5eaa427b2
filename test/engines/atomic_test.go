package engines

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"holdfast/internal/testsupport/prereq"
	"holdfast/test/testcluster"
)

// A release whose containers end at once fails, and the stack goes back to the one before.
func TestAtomic(t *testing.T) {
	prereq.Long(t)
	t.Parallel()
	machines := testcluster.NewMachines(t, 2)
	m, e := newManagers(t, machines[:1]), newEngine(t, machines[1])
	e.must("swarm", "join", "--token", strings.TrimSpace(m.ctl("cluster", "token", "worker", "-q")), machines[0].IP+":2377")
	image, file := e.image(), filepath.Join(t.TempDir(), "shop.yml")
	deploy := func(command string, flags ...string) testcluster.Result {
		text := fmt.Sprintf("services: {web: {image: %q, command: [%s], deploy: {replicas: 2, endpoint_mode: dnsrr}}}\n", image, command)
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		r := machines[0].Ctl(append([]string{"--socket", m.sockets[0], "stack", "deploy", "-c", file, "shop"}, flags...)...)
		t.Logf("exit code %d\n%s%s", r.Code, r.Out, r.Err)
		return r
	}
	if r := deploy("web"); r.Code != 0 {
		t.Fatal("the first release has failed")
	}
	const reason = "release 2 has failed: service shop_web: its update was paused: task: non-zero exit (3)"
	if r := deploy("exit", "--atomic"); r.Code != 1 || !strings.Contains(r.Err, reason) || !strings.Contains(r.Err, "as release 3") {
		t.Errorf("the second release: %+v", r)
	}
	if out := e.must("ps", "--no-trunc", "--format", "{{.Command}}"); strings.Count(out, "/app web") != 2 {
		t.Errorf("these containers run:\n%s", out)
	}
	t.Log("\n" + m.ctl("stack", "history", "shop") + m.ctl("stack", "ps", "shop"))
}
