package engines

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"holdfast/internal/testsupport/prereq"
	"holdfast/test/testcluster"
)

// dependent is a Compose file whose services start one after the other: a database that is healthy after some time, a migration, and a server.
const dependent = `
services:
  db:
    image: %[1]s
    command: [after, 3s, db]
    network_mode: bridge
    healthcheck: {test: [CMD, /app, get, "http://127.0.0.1:8080"], interval: 300ms, timeout: 5s, retries: 100}
  migrate:
    image: %[1]s
    command: [after, 1s, "true"]
    network_mode: bridge
    depends_on: {db: {condition: service_healthy}}
  web:
    image: %[1]s
    command: [web]
    network_mode: bridge
    depends_on: {db: {condition: service_healthy}, migrate: {condition: service_completed_successfully}}
`

// TestDependencies starts a stack whose services depend on each other, and looks at when the engine has started their containers.
func TestDependencies(t *testing.T) {
	prereq.Long(t)
	t.Parallel()
	machines := testcluster.NewMachines(t, 2)
	e := newEngine(t, machines[1])
	m := newManagers(t, machines[:1])
	file := filepath.Join(t.TempDir(), "stack.yml")
	if err := os.WriteFile(file, fmt.Appendf(nil, dependent, e.image()), 0o600); err != nil {
		t.Fatal(err)
	}
	m.ctl("node", "join-engine", "--host", "unix://"+e.dir+"/docker.sock")
	m.ctl("stack", "deploy", "--detach", "-c", file, "demo")
	testcluster.Wait(t, "a reason", func(context.Context) error {
		why := m.ctl("service", "why", "demo_web")
		if !strings.Contains(why, "demo_web.1 is ready, waiting until the service demo_db is healthy") {
			return fmt.Errorf("why says %s", why)
		}
		return nil
	})
	deploy := m.machines[0].Ctl("--socket", strings.Join(m.sockets, ","), "stack", "deploy", "-c", file, "demo") // it changes nothing, and waits
	if deploy.Code != 0 {
		t.Errorf("stack deploy: %+v", deploy)
	}
	started := func(service, field string) time.Time {
		t.Helper()
		id := e.must("ps", "--all", "--quiet", "--filter", "label=com.docker.swarm.service.name=demo_"+service)
		at, err := time.Parse(time.RFC3339Nano, e.must("inspect", "--format", "{{.State."+field+"}}", id))
		if err != nil {
			t.Fatal(err)
		}
		return at
	}
	db, migration, migrated, web := started("db", "StartedAt"), started("migrate", "StartedAt"), started("migrate", "FinishedAt"), started("web", "StartedAt")
	if migration.Sub(db) < 3*time.Second || web.Before(migrated) {
		t.Errorf("the database starts at %v, the migration at %v, its end is at %v, and the server starts at %v", db, migration, migrated, web)
	}
}
