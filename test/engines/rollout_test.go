package engines

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"holdfast/api"
	"holdfast/client"
	"holdfast/internal/testsupport/prereq"
	"holdfast/test/testcluster"
)

// web is a service that loses no request: its new tasks start before old ones end, and get requests once they are healthy.
const web = `
services:
  web:
    image: %s
    command: [one]
    networks: [back]
    secrets: [key]
    healthcheck: {test: [CMD, /app, get, "http://127.0.0.1:8080"], interval: 1s, timeout: 5s, retries: 300}
    volumes: ["%s:/signals"]
    deploy:
      replicas: 3
      endpoint_mode: dnsrr
      update_config: {order: start-first, monitor: 2s, failure_action: rollback}
      rollback_config: {order: start-first}
networks: {back: {name: back, attachable: true}}
secrets: {key: {name: key, external: true}}
`

// TestRollouts changes a service on three engines while a client goes on asking it. No request may fail, since new tasks start before old
// ones end. Then the machine of a task is cut off for a while.
func TestRollouts(t *testing.T) {
	prereq.Long(t)
	t.Parallel()
	machines := testcluster.NewMachines(t, 6)
	engines := []*engine{newEngine(t, machines[3]), newEngine(t, machines[4]), newEngine(t, machines[5])}
	m := newManagers(t, machines[:3])
	image := engines[0].image()
	token := strings.TrimSpace(m.ctl("cluster", "token", "worker", "-q"))
	for i, e := range engines {
		if i > 0 {
			engines[0].copyImage(image, e)
		}
		e.must("swarm", "join", "--token", token, machines[i].IP+":2377")
	}
	dir, signals := t.TempDir(), t.TempDir()
	key := filepath.Join(dir, "key")
	write := func(path, text string) {
		t.Helper()
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write(key, "first")
	write(filepath.Join(dir, "web.yml"), fmt.Sprintf(web, image, signals))
	must := func(args ...string) {
		t.Helper()
		if r := m.machines[0].Ctl(append([]string{"--socket", strings.Join(m.sockets, ",")}, args...)...); r.Code != 0 {
			t.Fatalf("ctl %s: %+v", strings.Join(args, " "), r)
		}
	}
	must("secret", "create", "key", key)
	must("stack", "deploy", "-c", filepath.Join(dir, "web.yml"), "shop")
	engines[0].must("run", "--detach", "--name", "client", "--network", "back", image, "ask", "web")

	// says waits until all containers of the service say something, when they start.
	says := func(when, text string, on ...*engine) {
		t.Helper()
		testcluster.Wait(t, when, func(context.Context) error {
			n := 0
			for _, e := range on {
				for _, id := range webContainers([]*engine{e}) {
					log, err := e.docker("logs", id)
					if err != nil || !strings.Contains(log, text) {
						return fmt.Errorf("a container says %q, %w\n%s", log, err, m.ctl("service", "why", "shop_web"))
					}
					n++
				}
			}
			if n != 3 {
				return fmt.Errorf("there are %d containers\n%s", n, m.ctl("service", "ps", "shop_web"))
			}
			return nil
		})
	}
	says("created", "one first", engines...)
	must("service", "update", "--args", "two", "shop_web")
	says("updated", "two first", engines...)

	broken := m.machines[0].Ctl("--socket", strings.Join(m.sockets, ","), "service", "update", "--args", "exit", "shop_web")
	if broken.Code != 1 || !strings.Contains(broken.Err, "its update was rolled back") {
		t.Errorf("an update to a version that ends at once: %+v", broken)
	}
	says("rolled back", "two first", engines...)

	write(key, "second")
	must("secret", "rotate", "key", key)
	says("with another secret", "two second", engines...)
	must("service", "rollback", "shop_web")
	says("with the earlier secret", "two first", engines...)

	must("node", "update", "--availability", "drain", engines[1].node())
	says("without a node that is drained", "two first", engines[0], engines[2])
	m.awaitRunning(3, engines[0], engines[2])
	// The old container must be gone, too. Otherwise it would later be taken for a successor on that node.
	says("without the container on the drained node", "two first", engines...)
	asked := engines[0].must("logs", "--timestamps", "client")
	var failed []string
	for line := range strings.Lines(asked) {
		if strings.Contains(line, "failed") {
			failed = append(failed, line)
		}
	}
	if n := strings.Count(asked, "two"); len(failed) > 0 || n < 100 {
		t.Errorf("%d requests had an answer of the new version, and these failed:\n%s", n, strings.Join(failed, ""))
	}

	must("node", "update", "--availability", "active", engines[1].node())
	// Two nodes have the three tasks, so one of them has at least two. When it returns, exactly one of their successors is not healthy.
	cutOff, others := engines[2], engines[:2]
	if len(webContainers(engines[2:])) < 2 {
		cutOff, others = engines[0], engines[1:]
	}
	old := webContainers([]*engine{cutOff})
	write(filepath.Join(signals, "stall"), "")
	cutOff.machine.Connect(false)
	says("without a node that is cut off", "two first", others...)
	m.awaitRunning(2, others...)
	healthy := webContainers(others, "--filter", "health=healthy")
	cutOff.machine.Connect(true)
	says("with all nodes again", "two first", engines...)
	m.awaitRunning(3, engines...)
	// The node has returned in time for the task whose successor is not healthy, and too late for the others.
	if now := webContainers([]*engine{cutOff}); len(now) != 1 || !slices.Contains(old, now[0]) {
		t.Errorf("the machine that was cut off had the containers %v and now has %v, want one of them", old, now)
	}
	if now := webContainers(others); !slices.Equal(now, healthy) {
		t.Errorf("the machines that took over had the healthy containers %v and now have %v", healthy, now)
	}
}

// webContainers returns the sorted IDs of the running containers of the service shop_web. The flags are for docker ps.
func webContainers(on []*engine, flags ...string) (ids []string) {
	args := append([]string{"ps", "--quiet", "--filter", "label=com.docker.swarm.service.name=shop_web"}, flags...)
	for _, e := range on {
		ids = append(ids, strings.Fields(e.must(args...))...)
	}
	slices.Sort(ids)
	return ids
}

// awaitRunning waits until n tasks on some engines are running, and are meant to.
func (m *managers) awaitRunning(n int, on ...*engine) {
	m.t.Helper()
	filters := &api.ListTasksRequest_Filters{DesiredStates: []api.TaskState{api.TaskState_RUNNING}}
	for _, e := range on {
		filters.NodeIDs = append(filters.NodeIDs, e.node())
	}
	testcluster.Wait(m.t, "running tasks", func(ctx context.Context) error {
		tasks, err := client.Collect(m.client.Tasks(ctx, filters))
		tasks = slices.DeleteFunc(tasks, func(t *api.Task) bool { return t.ServiceID == "" || t.Status.State != api.TaskState_RUNNING })
		if err == nil && len(tasks) != n {
			err = fmt.Errorf("%d tasks are running, want %d", len(tasks), n)
		}
		return err
	})
}
