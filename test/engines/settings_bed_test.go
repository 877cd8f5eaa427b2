package engines

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"holdfast/test/testcluster"
)

// bed is a cluster on which the settings are tried.
type bed struct {
	site     *site
	managers *managers
	version  int // the major version of the engines
	minor    int
}

// newBed starts a manager and three engines. The image app:2 differs from app:1 by the file /seed/which.
func newBed(t *testing.T) *bed {
	t.Helper()
	machines := testcluster.NewMachines(t, 4)
	s, seed := &site{t: t, dir: testcluster.ShortDir(t)}, t.TempDir()
	writeWhich(t, filepath.Join(seed, "seed"))
	for i, resource := range []string{"gpu=2", "fpga=4", "tpu=1"} {
		e := newEngineOf(t, machines[i], defaultEngine(), "--node-generic-resource", resource)
		e.must("tag", e.image(), "app:1")
		const load = `tar -c -C %q app -C %q seed | docker import --change 'ENTRYPOINT ["/app"]' - app:2`
		if _, err := e.shell(fmt.Sprintf(load, testcluster.Binaries(t), seed)); err != nil {
			t.Fatal(err)
		}
		s.engines = append(s.engines, e)
	}
	m := newManagersWith(t, machines[3:], s.managerFlags())
	s.join(machines[3], s.engines)
	return bedOf(t, s, m)
}

// newPluginBed starts a manager and an engine with a CSI driver, on one machine.
func newPluginBed(t *testing.T) *bed {
	t.Helper()
	machines := testcluster.NewMachines(t, 1)
	s, _ := newPluginSite(t, machines)
	s.dir = testcluster.ShortDir(t)
	e, flags := s.engines[0], s.managerFlags()
	e.shareMounts()
	flags[0] = append(flags[0], "--plugin-engine", "unix://"+e.dir+"/docker.sock")
	m := newManagersWith(t, machines, flags)
	s.awaitAPI()
	e.must("swarm", "join", "--listen-addr", "0.0.0.0:2400", "--token", s.docker("swarm join-token -q worker"), machines[0].IP+":2377")
	return bedOf(t, s, m)
}

func bedOf(t *testing.T, s *site, m *managers) *bed {
	t.Helper()
	b := &bed{site: s, managers: m}
	if _, err := fmt.Sscanf(s.engines[0].must("version", "--format", "{{.Server.Version}}"), "%d.%d", &b.version, &b.minor); err != nil {
		t.Fatal(err)
	}
	return b
}

// writeWhich makes a directory whose file "which" has the directory's name.
func writeWhich(t *testing.T, dir string) string {
	t.Helper()
	if err := errors.Join(os.MkdirAll(dir, 0o755), os.WriteFile(dir+"/which", []byte(filepath.Base(dir)), 0o644)); err != nil {
		t.Fatal(err)
	}
	return dir
}
