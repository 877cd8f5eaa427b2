package engines

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"holdfast/internal/testsupport/prereq"
	"holdfast/test/testcluster"
)

// host is a machine with an engine and Holdfast, on which commands run with all default paths. The test stands in for its systemd.
type host struct {
	*engine
	t    *testing.T
	name string
	ip   string // it may differ from that of the machine, which names the host
	root string // has the host's /var/lib and /run
	home string // the working directory, which all hosts share

	manager *testcluster.Process // nil if the unit is stopped
	enabled bool
}

// enterHost runs its last argument with the hostname, the directories and the programs of a host. iptables is the one that the engine uses.
const enterHost = `hostname "$1"; mount --bind "$2/lib" /var/lib; mount --bind "$2/run" /run; cd "$3"; export PATH=$4:$PATH ENGINE=$5
	unset DOCKER_HOST; export MANAGERD_PLUGIN_ENGINE=
	iptables() { local all; mapfile -d '' all <"/proc/$(cat "$ENGINE/pid")/environ"; env "${all[@]}" iptables "$@"; }
	eval "$6"`

func newHost(t *testing.T, machine *testcluster.Machine, home string) *host {
	t.Helper()
	h := &host{engine: newEngine(t, machine), t: t, ip: machine.IP, root: testcluster.ShortDir(t), home: home}
	h.name = h.hostname()
	h.must("tag", h.image(), "app:1")
	at := func(name string) string { return filepath.Join(h.root, name) }
	if err := errors.Join(os.Mkdir(at("lib"), 0o700), os.Mkdir(at("run"), 0o700), os.Symlink(h.dir+"/data", at("lib/docker")),
		os.Symlink(h.dir+"/exec", at("run/docker")), os.Symlink(h.dir+"/docker.sock", at("run/docker.sock")),
		os.Symlink(h.dir+"/pid", at("run/docker.pid"))); err != nil {
		t.Fatal(err)
	}
	return h
}

// spawn starts a shell command.
func (h *host) spawn(command string) *testcluster.Process {
	h.t.Helper()
	return testcluster.StartProgram(h.t, "nsenter", h.name+": "+command, "--net=/run/netns/"+h.machine.Namespace(),
		"unshare", "--mount", "--uts", "bash", "-ec", enterHost, "bash", h.name, h.root, h.home, testcluster.Binaries(h.t), h.dir, command)
}

// try runs a shell command. With answers, the command gets a terminal, on which those are typed.
func (h *host) try(command string, answers ...string) (string, error) {
	h.t.Helper()
	if len(answers) > 0 {
		prereq.Program(h.t, "script", "install util-linux")
		command = fmt.Sprintf(`printf '%%s\n' %s | script -qec %q /dev/null`, strings.Join(answers, " "), command)
	}
	r := h.machine.Shell(h.home, fmt.Sprintf(`unshare --mount --uts bash -ec %s bash %s %s %s %s %s %s`,
		quote(enterHost), h.name, h.root, h.home, testcluster.Binaries(h.t), h.dir, quote(command)))
	out := strings.ReplaceAll(r.Out, "\r", "")
	if r.Code != 0 {
		return out, fmt.Errorf("%s$ %s: exit code %d: %s%s", h.name, command, r.Code, out, r.Err)
	}
	return out, nil
}

func quote(text string) string { return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'" }

// run runs lines of commands, and returns their output. Only the first command gets the answers.
func (h *host) run(lines string, answers ...string) (printed string) {
	h.t.Helper()
	for line := range strings.Lines(lines) {
		line = strings.TrimSpace(line)
		h.t.Logf("%s$ %s", h.name, line)
		if strings.HasPrefix(line, "systemctl ") {
			for command := range strings.SplitSeq(line, ";") {
				h.systemctl(strings.Fields(command)[1:])
			}
			continue
		}
		out, err := h.try(line, answers...)
		if err != nil {
			h.t.Fatal(err)
		}
		printed, answers = printed+out, nil
	}
	return printed
}

// prints waits until a command succeeds, and prints a text.
func (h *host) prints(command, want string) {
	h.t.Helper()
	if err := testcluster.Poll(testcluster.Context(h.t, 3*within), command, func(context.Context) error {
		out, err := h.try(command)
		if err == nil && strings.TrimSpace(out) != want {
			err = fmt.Errorf("%s prints %q, want %q", h.name, out, want)
		}
		return err
	}); err != nil {
		h.t.Fatal(err)
	}
}

// systemctl does what that program does with the units of Holdfast and Docker.
func (h *host) systemctl(args []string) {
	h.t.Helper()
	switch verb, unit := args[0], args[len(args)-1]; {
	case unit == "holdfast-follow" && verb == "disable":
	case unit == "docker" && verb == "stop":
		h.stop(syscall.SIGTERM)
	case unit == "docker" && verb == "start":
		h.start()
	case unit == "holdfast":
		h.controlManager(strings.Join(args[:len(args)-1], " "))
	default:
		h.t.Fatalf("the test does not know systemctl %v", args)
	}
}

// controlManager carries out a command of systemctl for the unit holdfast.
func (h *host) controlManager(command string) {
	h.t.Helper()
	command, noBlock := strings.CutSuffix(command, " --no-block")
	switch command {
	case "disable --now":
		h.enabled = false
		fallthrough
	case "stop":
		h.stopManager()
		return
	case "restart":
		h.stopManager()
	case "enable --now":
		h.enabled = true
	case "start":
	default:
		h.t.Fatalf("the test does not know systemctl %s", command)
	}
	if h.manager == nil {
		h.manager = h.spawn("exec managerd")
	}
	if !noBlock {
		h.says("managerd: ready")
	}
}

// says waits until the manager has printed or logged a text.
func (h *host) says(text string) {
	h.t.Helper()
	if err := testcluster.Poll(testcluster.Context(h.t, 2*within), text, func(context.Context) error {
		exited := h.manager.Exited()
		if strings.Contains(h.manager.Stdout()+h.manager.Stderr(), text) {
			return nil
		}
		if exited {
			h.t.Fatalf("the manager on %s has exited", h.name)
		}
		return errors.New("the manager has not said it")
	}); err != nil {
		h.t.Fatal(err)
	}
}

func (h *host) stopManager() {
	h.t.Helper()
	if h.manager == nil {
		return
	}
	if err := h.manager.Signal(syscall.SIGTERM); err != nil {
		h.t.Fatalf("the manager on %s has exited by itself: %v", h.name, err)
	}
	if code, err := h.manager.WaitExit(within); code != 0 || err != nil {
		h.t.Fatalf("the manager on %s stops with the exit code %d: %v", h.name, code, err)
	}
	h.manager = nil
}

// move gives the host another address, and returns the former one.
func (h *host) move() (former string) {
	h.t.Helper()
	former, h.ip = h.ip, h.ip+"0"
	h.run("ip addr flush dev eth0; ip addr add " + h.ip + "/24 dev eth0; ip route add default via 10.77.0.254")
	return former
}
