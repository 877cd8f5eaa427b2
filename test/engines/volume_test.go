package engines

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"

	"holdfast/internal/testsupport/prereq"
	"holdfast/test/testcluster"
)

// volumeSite is a cluster with two engines and three managers. Only the last manager shares its machine with an engine, and so has the
// plugins. The first one leads, and serves Docker's API.
type volumeSite struct {
	*site
	*managers
	plugins *plugins
}

func newVolumeSite(t *testing.T) volumeSite {
	t.Helper()
	prereq.Long(t)
	t.Parallel()
	machines := testcluster.NewMachines(t, 4)
	s, p := newPluginSite(t, machines[:2])
	s.dir = testcluster.ShortDir(t)
	s.engines[0].shareMounts()
	flags := s.managerFlags()
	flags[2] = []string{"--plugin-engine", "unix://" + s.engines[0].dir + "/docker.sock"}
	m := newManagersWith(t, []*testcluster.Machine{machines[2], machines[3], machines[0]}, flags)
	s.awaitAPI()
	token := s.docker("swarm join-token -q worker")
	s.engines[0].must("swarm", "join", "--listen-addr", "0.0.0.0:2400", "--token", token, machines[2].IP+":2377")
	s.join(machines[2], s.engines[1:])
	return volumeSite{s, m, p}
}

// says waits until the output of ctl has a text.
func (s volumeSite) says(command, text string) {
	s.site.t.Helper()
	testcluster.Wait(s.site.t, "ctl "+command, func(context.Context) error {
		if out := s.ctl(strings.Fields(command)...); !strings.Contains(out, text) {
			return fmt.Errorf("it lacks %q: %s", text, out)
		}
		return nil
	})
}

// TestClusterVolume runs the scenario of TestPluginsInStockSwarm. docs/reference/differences.md lists the differences between the two logs.
func TestClusterVolume(t *testing.T) {
	s := newVolumeSite(t)
	release := s.plugins.hold("unpublish")
	moveVolume(s.site, s.plugins, s.engines[1], s.engines[0], func() {
		s.says("service why writer", "waiting for node worker2 to unmount the volume data")
		release()
	})
	want := []string{"create data"}
	for _, node := range []string{"worker2", "worker1"} {
		for verb := range strings.FieldsSeq("attach stage publish unpublish unstage detach") {
			want = append(want, verb+" data "+node)
		}
	}
	if diff := cmp.Diff(append(want, "delete data"), s.plugins.steps()); diff != "" {
		t.Errorf("the driver's log differs (-want +got):\n%s", diff)
	}
	s.docker("node update --availability active " + s.engines[1].node())
	readDriverSecret(s.site, s.plugins, s.engines[1])
	s.checkSecretDrivers()
}

// checkSecretDrivers expects the service "reader" of readDriverSecret.
func (s volumeSite) checkSecretDrivers() {
	t, on := s.site.t, "--constraint node.id=="+s.engines[1].node()
	for name, label := range map[string]string{"slow": "wait=go", "sealed": "fail=sealed-vault", "own": "unique=true"} {
		s.docker("secret create --driver vault --label " + label + " " + name)
		s.create(name, on+" --restart-delay 1h --secret source="+name+",target=key app:1 open")
	}
	s.says("service why slow", "waiting for the secret slow from the driver vault")
	s.says("service ps --no-trunc sealed", "cannot get the secret sealed from the driver vault: sealed-vault")
	s.says("service logs own", "open own own.1.") // it starts on the same node while the other request is open
	s.plugins.touch("go")
	s.says("service logs slow", "open slow <nil>")
	s.docker("service rm sealed")

	// A new session repeats the tasks, but asks for none of their secrets.
	count := func() int {
		return len(slices.DeleteFunc(s.plugins.log(), func(line string) bool { return !strings.HasPrefix(line, "secret key ") }))
	}
	before := count()
	for i := range s.processes {
		s.restart(i)
	}
	s.awaitAPI()
	s.create("later", on+" --secret source=own,target=key app:1 open")
	s.says("service logs later", "open own later.1.")
	if now := count(); now != before {
		t.Errorf("the driver got %d requests for a task that runs", now-before)
	}
	for _, p := range s.processes {
		if strings.Contains(p.Stderr(), "own later.1.") {
			t.Error("a manager has logged the value of a secret")
		}
	}
}

func (m *managers) restart(i int) {
	m.t.Helper()
	if err := m.processes[i].Signal(syscall.SIGTERM); err != nil {
		m.t.Fatal(err)
	}
	if _, err := m.processes[i].WaitExit(within); err != nil {
		m.t.Fatal(err)
	}
	m.processes[i] = m.machines[i].Start(m.flags[i]...)
}

// A volume stays with a lost node until somebody removes that node. Faults of the driver show in its own words.
func TestClusterVolumeOfALostNode(t *testing.T) {
	testcluster.OnlyIfWide(t)
	s := newVolumeSite(t)
	first, lost := s.engines[0], s.engines[1]
	for name, flags := range map[string]string{"full": "--driver csi --opt fail=out-of-disks", "absent": "--driver other"} {
		s.docker("volume create --type mount " + flags + " " + name)
		s.create(name, "--mount type=cluster,source="+name+",target=/data app:1")
	}
	s.says("service why full", "volume full is pending creation: out-of-disks")
	s.says("service why absent", "no manager can reach the plugin other:latest")
	s.docker("service rm full absent")
	s.docker("volume rm full absent")

	if _, err := (&engine{dir: s.dir}).shell("printf sesame | docker secret create login -"); err != nil {
		t.Fatal(err)
	}
	s.docker("node update --availability pause " + first.node())
	s.docker("volume create --driver csi --type mount --opt password=sesame --secret password=login data")
	s.create("writer", "--hostname {{.Node.Hostname}} --mount type=cluster,source=data,target=/data app:1 visit /data/visitors")
	awaitTaskOutput(s.site, "writer", lost, "worker2")
	s.docker("node update --availability active " + first.node())

	lost.machine.Connect(false)
	s.says("service why writer", "the volume data is attached to node worker2, which is down")
	s.killLeader()
	s.awaitAPI()
	if slices.ContainsFunc(s.plugins.log(), func(line string) bool { return strings.Contains(line, "detach") }) {
		t.Error("the volume was detached from a node that may still write")
	}
	s.ctl("node", "rm", lost.node())
	awaitTaskOutput(s.site, "writer", first, "worker2\nworker1")
	lost.machine.Connect(true)
}

// A task keeps its container and its volume through a takeover and a hand-back, and its volume can move in between.
func TestMigrateWithPlugins(t *testing.T) {
	testcluster.OnlyIfWide(t)
	if defaultEngine() == oldestEngine {
		prereq.Optional(t, "this engine has no cluster volumes")
	}
	t.Parallel()
	p := newPlugins(t)
	m := newMigration(t, defaultEngine())
	s := &site{t: t, dir: m.engines[0].dir, engines: m.engines}
	for _, e := range m.engines {
		p.installCSI(e)
		p.installVault(e)
	}
	m.run([]step{
		{soon, `docker node inspect worker1 worker2 | grep -c '"PluginName": "csi:latest"'`, `^2$`},
		{works, `docker volume create --driver csi:latest --type mount data`, `^data$`},
		{soon, `docker volume ls --cluster`, `data .*created`},
	})
	s.docker("secret create --driver vault:latest --label value=sesame provided")
	s.create("reader", "--constraint node.hostname==worker2 --secret source=provided,target=key app:1 open")
	awaitTaskOutput(s, "reader", m.engines[1], "open sesame <nil>")
	s.create("writer", "--hostname {{.Node.Hostname}} --constraint node.hostname==worker2 --mount type=cluster,source=data,target=/data "+
		"app:1 visit /data/visitors")
	awaitTaskOutput(s, "writer", m.engines[1], "worker2")
	m.containers = m.started()

	m.managerd("managerd take-over")
	m.says("is a volume whose driver cannot be called from this machine")
	if code := m.exits(); code == 0 {
		t.Fatal("the takeover has not refused")
	}
	m.engines[0].shareMounts()
	m.managerd("managerd take-over", "--plugin-engine", "unix://"+m.engines[0].dir+"/docker.sock")
	m.says(leads)
	m.unchanged()
	m.run([]step{{soon, `docker volume ls --cluster`, `data .*in use`}})

	s.docker("service update --detach --constraint-rm node.hostname==worker2 --constraint-add node.hostname==worker1 writer")
	awaitTaskOutput(s, "writer", m.engines[0], "worker2\nworker1")
	m.run([]step{{soon, `docker service inspect --format '{{.UpdateStatus.State}}' writer`, `^completed$`}})
	m.containers = m.started()
	m.handBack()
	m.end(syscall.SIGTERM)
	m.unchanged()
	m.run([]step{{works, `docker service update --force reader`, `converged$`}, {soon, `docker volume ls --cluster`, `data .*in use`}})
}
