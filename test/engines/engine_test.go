package engines

import (
	"bytes"
	"cmp"
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"holdfast/internal/testsupport/prereq"
	"holdfast/test/testcluster"
)

func TestMain(m *testing.M) {
	if dir := os.Getenv(engineDir); dir != "" {
		if err := useEngineIn(dir); err != nil {
			fmt.Fprintf(os.Stderr, "%s: %v\n", engineDir, err)
			os.Exit(2)
		}
	}
	os.Exit(testcluster.RunWith(suite{m}, "app", "web", "plugin", "releases"))
}

type suite struct{ *testing.M }

// Run gives one thread to each program that a test starts. Dozens of them share the processors, and their idle threads would take much of
// the time. They also collect garbage less often. Benchmarks and make soak leave the programs as they are.
func (s suite) Run() int {
	flag.Parse()
	if !isFaithful() {
		os.Setenv("GOMAXPROCS", "1") //nolint:errcheck,gosec // the name is valid
		os.Setenv("GOGC", "400")     //nolint:errcheck,gosec // the name is valid
	}
	return s.M.Run()
}

// isFaithful reports whether the programs run with their default settings, whatever that costs.
func isFaithful() bool {
	return os.Getenv("HOLDFAST_SOAK") != "" || flag.Lookup("test.bench").Value.String() != ""
}

// engineDir is the variable that names a directory with the programs of an engine.
const engineDir = "HOLDFAST_ENGINE_DIR"

// useEngineIn puts a directory first in PATH, where the tests look for dockerd, and dockerd for its helpers. All programs must be there,
// because a missing one would be taken from another engine without notice.
func useEngineIn(dir string) error {
	if !filepath.IsAbs(dir) {
		return fmt.Errorf("%s is not an absolute path", dir)
	}
	for _, name := range []string{"dockerd", "containerd", "containerd-shim-runc-v2", "runc", "docker-proxy", "docker-init"} {
		if _, err := exec.LookPath(filepath.Join(dir, name)); err != nil {
			return err
		}
	}
	return os.Setenv("PATH", dir+":"+os.Getenv("PATH")+":/usr/sbin") // dockerd needs iptables
}

// engine is a Docker Engine on a machine.
type engine struct {
	t       testing.TB
	machine *testcluster.Machine
	dir     string
	dockerd string   // path of the program
	flags   []string // for dockerd
	process *testcluster.Process
	stopped bool // by the test; an engine that exits by itself fails the test
}

const engineRemedy = "make test unpacks one where there is apt-get; elsewhere, install Docker"

// newEngine starts an engine, and stops it when the test ends.
func newEngine(t testing.TB, machine *testcluster.Machine) *engine {
	t.Helper()
	return newEngineOf(t, machine, defaultEngine())
}

// oldestEngine is the program of the oldest engine that is tested.
const oldestEngine = "dockerd-20.10"

func defaultEngine() string { return cmp.Or(os.Getenv("HOLDFAST_DOCKERD"), "dockerd") }

func newEngineOf(t testing.TB, machine *testcluster.Machine, program string, flags ...string) *engine {
	t.Helper()
	dockerd := prereq.Program(t, program, engineRemedy)
	prereq.Program(t, "docker", engineRemedy)
	e := &engine{t: t, machine: machine, dir: testcluster.ShortDir(t), dockerd: dockerd, flags: flags}
	e.start()
	return e
}

// start starts the engine with a hostname such as worker1, also after it was stopped.
func (e *engine) start() {
	e.t.Helper()
	e.launch()
	e.await()
}

func (e *engine) launch() {
	e.t.Helper()
	if e.process != nil {
		e.removeTunnels()
	}
	args := []string{"--net=/run/netns/" + e.machine.Namespace(), "unshare", "--mount", "--uts"}
	command := append([]string{"../../scripts/engine", e.dir, e.hostname(), e.dockerd}, e.flags...)
	if !isFaithful() {
		// A sixth of the tests' time would go into iptables. Only the load balancers, which need IPVS, depend on the engine's rules.
		command = append(command, "--ip6tables=false", fmt.Sprint("--iptables=", hasIPVS()))
	}
	e.process = testcluster.StartProgram(e.t, "nsenter", "dockerd", append(args, command...)...)
	if e.machine.MountsOf != nil {
		e.shareMounts()
	}
	e.stopped = false
	// After each start, so that it runs before StartProgram's clean-up kills the process, which would leave the containers running.
	e.t.Cleanup(e.shutDown)
}

// removeTunnels does what a restart of the machine's kernel would do. An engine that exits while it removes an overlay network leaves the
// network's interface behind, and then rejects each task: "error creating vxlan interface: file exists".
func (e *engine) removeTunnels() {
	e.t.Helper()
	const remove = `ip -brief link show type vxlan | while read -r name _; do ip link delete "${name%@*}"; done`
	if out, err := exec.Command("nsenter", "--net=/run/netns/"+e.machine.Namespace(), "sh", "-ec", remove).CombinedOutput(); err != nil {
		e.t.Fatalf("%s: %v: %s", remove, err, out)
	}
}

func (e *engine) hostname() string {
	return "worker" + e.machine.IP[strings.LastIndex(e.machine.IP, ".")+1:]
}

// shareMounts lets the managers that start on the engine's machine from now on reach its plugins. The engine must run when they start.
func (e *engine) shareMounts() { e.machine.MountsOf = e.process }

func (e *engine) await() {
	e.t.Helper()
	testcluster.Wait(e.t, "the engine", func(context.Context) error {
		e.checkAlive()
		_, err := e.docker("version")
		return err
	})
}

func (e *engine) checkAlive() {
	e.t.Helper()
	if e.process.Exited() {
		e.t.Fatalf("dockerd on %s has exited by itself", e.machine.IP)
	}
}

// stop ends the engine with a signal, and waits until it has exited.
func (e *engine) stop(signal syscall.Signal) {
	e.t.Helper()
	e.stopped = true
	e.checkAlive()
	e.signal(signal)
	if _, err := e.process.WaitExit(within); err != nil {
		e.t.Fatal(err)
	}
}

func (e *engine) signal(signal syscall.Signal) {
	e.t.Helper()
	if err := e.process.Signal(signal); err != nil {
		e.t.Fatal(err)
	}
}

func (e *engine) shutDown() {
	if !e.stopped {
		e.docker("swarm", "leave", "--force") //nolint:errcheck // it may not have joined; this stops the containers
		e.stop(syscall.SIGTERM)
	}
}

// unlock runs a function that unlocks the engine. If the engine has lost its overlay networks in that, it is restarted and unlocked
// again, as the runbook says. The race is the engine's own: docker swarm unlock lets the network controller leave the swarm in the
// background, and join it again at once. The controller can leave last, and then no longer passes a new network on to the managers.
func (e *engine) unlock(unlock func()) {
	e.t.Helper()
	for range 3 {
		unlock()
		if !e.hasLostNetworks() {
			return
		}
		e.t.Logf("%s has lost its overlay networks in docker swarm unlock, and is restarted", e.hostname())
		e.stop(syscall.SIGTERM)
		e.start()
	}
	e.t.Fatalf("%s loses its overlay networks each time that it is unlocked", e.hostname())
}

// hasLostNetworks reports whether the network controller of a manager engine has left the swarm. With --scope, each version of the engine
// then fails with the words that the runbook quotes.
func (e *engine) hasLostNetworks() bool {
	_, err := e.shell("docker network rm $(docker network create --driver overlay --scope swarm probe-" + e.hostname() + ")")
	return err != nil && strings.Contains(err.Error(), "swarm is not active")
}

// docker runs a command of the docker CLI, and returns its output.
func (e *engine) docker(args ...string) (string, error) {
	cmd := exec.Command("docker", append([]string{"--host", "unix://" + e.dir + "/docker.sock"}, args...)...)
	out, err := cmd.CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("docker %s: %w: %s", strings.Join(args, " "), err, out)
	}
	return strings.TrimSpace(string(out)), nil
}

// shell runs a shell command in which docker means this engine's.
func (e *engine) shell(command string) (string, error) {
	cmd := exec.Command("bash", "-c", "set -o pipefail; "+command)
	cmd.Env = append(os.Environ(), "DOCKER_HOST=unix://"+e.dir+"/docker.sock")
	out, err := cmd.CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("%s: %w: %s", command, err, out)
	}
	return strings.TrimSpace(string(out)), nil
}

// node returns the ID of the engine's node in its swarm.
func (e *engine) node() string {
	e.t.Helper()
	return e.must("info", "--format", "{{.Swarm.NodeID}}")
}

func (e *engine) must(args ...string) string {
	e.t.Helper()
	out, err := e.docker(args...)
	if err != nil {
		e.t.Fatal(err)
	}
	return out
}

// image builds an image without a registry, and returns its ID. An engine asks no registry for an ID.
func (e *engine) image() string {
	e.t.Helper()
	archive, err := exec.Command("tar", "-c", "-C", testcluster.Binaries(e.t), "app").Output()
	if err != nil {
		e.t.Fatal(err)
	}
	load := exec.Command("docker", "--host", "unix://"+e.dir+"/docker.sock", "import", "--change", `ENTRYPOINT ["/app"]`, "-")
	load.Stdin = bytes.NewReader(archive)
	out, err := load.Output()
	if err != nil {
		e.t.Fatal(err)
	}
	return strings.TrimSpace(string(out))
}

// copyImage gives an image to another engine.
func (e *engine) copyImage(id string, to *engine) {
	e.t.Helper()
	const pipe = `set -o pipefail; docker --host "unix://$1/docker.sock" save "$3" | docker --host "unix://$2/docker.sock" load`
	if out, err := exec.Command("bash", "-c", pipe, "bash", e.dir, to.dir, id).CombinedOutput(); err != nil {
		e.t.Fatalf("%v: %s", err, out)
	}
}

// containers returns the IDs of the running containers.
func (e *engine) containers() string {
	e.t.Helper()
	return e.must("ps", "--quiet", "--no-trunc")
}

// within is how long a step of an engine may take on a busy machine.
const within = time.Minute
