package engines

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"holdfast/test/testcluster"
)

// stack is a Compose file with what stacks usually need.
const stack = `
services:
  web:
    image: %[1]s
    command: [web]
    networks: [back]
    ports: [{target: 8080, published: 8081, mode: host}]
    secrets: [key]
    healthcheck: {test: [CMD, /app, get, "http://127.0.0.1:8080"], interval: 1s, timeout: 5s, retries: 10}
    deploy: {replicas: 2, endpoint_mode: dnsrr}
  agent:
    image: %[1]s
    command: [agent]
    networks: [back]
    deploy: {mode: global, endpoint_mode: dnsrr}
networks: {back: {}}
secrets: {key: {file: key}}
`

// TestCluster runs a stack on three engines while one is drained, one is killed, and the leader is lost each time. Containers on the third
// one are not touched.
func TestCluster(t *testing.T) {
	t.Parallel()
	machines := testcluster.NewMachines(t, 6)
	engines := []*engine{newEngine(t, machines[3]), newEngine(t, machines[4]), newEngine(t, machines[5])}
	m := newManagers(t, machines[:3])
	image := engines[0].image()
	token := strings.TrimSpace(m.ctl("cluster", "token", "worker", "-q"))
	var nodes []string
	for i, e := range engines {
		if i > 0 {
			engines[0].copyImage(image, e)
		}
		e.must("swarm", "join", "--token", token, machines[i].IP+":2377")
		nodes = append(nodes, e.must("info", "--format", "{{.Swarm.NodeID}}"))
	}
	runs := func(what string, web, agent int, on ...*engine) {
		t.Helper()
		testcluster.Wait(t, what, func(context.Context) error {
			all := ""
			for _, e := range on {
				out, err := e.docker("ps", "--no-trunc", "--format", "{{.Command}} {{.Status}}")
				if err != nil {
					return err
				}
				all += out + "\n"
			}
			if strings.Count(all, "/app web") != web || strings.Count(all, "(healthy)") != web || strings.Count(all, "/app agent") != agent {
				return fmt.Errorf("there are\n%s%s%s", all, m.ctl("service", "why", "demo_web"), m.ctl("service", "why", "demo_agent"))
			}
			return nil
		})
	}
	dir := t.TempDir()
	for name, text := range map[string]string{"stack.yml": fmt.Sprintf(stack, image), "key": "hidden"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	m.ctl("stack", "deploy", "--detach", "-c", filepath.Join(dir, "stack.yml"), "demo")
	m.killLeader()
	runs("the stack", 2, 3, engines...)
	for _, e := range engines {
		// Engines learn the addresses of each other's containers by gossip, which takes longer just after a peer has died.
		testcluster.Wait(t, "another container to reach the service", func(context.Context) error {
			out, err := e.docker("exec", strings.Fields(e.containers())[0], "/app", "get", "http://web:8080")
			if err == nil && out != "web" {
				err = fmt.Errorf("it gets %q", out)
			}
			return err
		})
	}
	m.ctl("network", "create", "--attachable", "open")
	engines[0].must("run", "--detach", "--name", "box", "--network", "open", image, "in", "the", "box")
	testcluster.Wait(t, "containers that are not tasks to reach each other", func(context.Context) error {
		out, err := engines[1].docker("run", "--rm", "--network", "open", image, "get", "http://box:8080")
		if err == nil && out != "in the box" {
			err = fmt.Errorf("it gets %q", out)
		}
		return err
	})
	engines[0].must("rm", "--force", "box")
	untouched := engines[2].containers()

	m.ctl("node", "update", "--availability", "drain", nodes[0])
	m.killLeader()
	runs("the stack on two engines", 2, 2, engines[1:]...)
	m.ctl("node", "update", "--availability", "active", nodes[0])
	runs("the stack on all engines again", 2, 3, engines...)

	engines[1].stop(syscall.SIGKILL)
	m.killLeader()
	runs("the stack without the engine that was killed", 2, 2, engines[0], engines[2])
	engines[1].start()
	runs("the stack with the engine that was killed", 2, 3, engines...)
	for id := range strings.FieldsSeq(untouched) {
		if now := engines[2].containers(); !strings.Contains(now, id) {
			t.Errorf("container %s of the third engine was replaced; there are %s", id, now)
		}
	}
}
