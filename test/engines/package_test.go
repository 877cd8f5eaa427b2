package engines

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"time"

	"holdfast/internal/testsupport/prereq"
	"holdfast/test/testcluster"
)

// unpackDeb returns a directory with the content of the .deb.
func unpackDeb(t *testing.T) string {
	t.Helper()
	prereq.Program(t, "dpkg-deb", "use Debian")
	dist, root := filepath.Join(testcluster.Binaries(t), "dist"), testcluster.ShortDir(t)
	const script = `[ -d "$1" ] || make -C ../.. dist DIST="$1" PLATFORMS=linux/"$3"
		cd "$1"; sha256sum --check SHA256SUMS; ls *.rpm *.tar.gz; dpkg-deb --extract *.deb "$2"
		dpkg-deb --info *.deb conffiles | grep -x /etc/default/holdfast
		test -d "$2/var/backups/holdfast"; test ! -e "$2/var/lib" # so that removing the package keeps the state`
	if out, err := exec.CommandContext(t.Context(), "bash", "-ec", script, "bash", dist, root, runtime.GOARCH).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return root
}

// TestPackage uses the .deb outside the checkout.
func TestPackage(t *testing.T) {
	prereq.Long(t)
	t.Parallel()
	root := unpackDeb(t)
	t.Run("units", func(t *testing.T) { verifyUnits(t, root) })
	t.Run("README", func(t *testing.T) { runReadme(t, root) })
}

func verifyUnits(t *testing.T, root string) {
	t.Helper()
	prereq.Program(t, "systemd-analyze", "make test-full unpacks it where there is apt-get")
	// The units name programs under /usr/bin, where this machine has none.
	const script = `mkdir units; for unit in usr/lib/systemd/system/*; do sed "s,=/usr/bin/,=$PWD/usr/bin/," "$unit" >"units/${unit##*/}"; done
		systemd-analyze verify --man=no --recursive-errors=no units/*`
	cmd := exec.CommandContext(t.Context(), "bash", "-ec", script)
	cmd.Dir = root
	if out, err := cmd.CombinedOutput(); err != nil || strings.Contains(string(out), "holdfast") {
		t.Errorf("%v: %s", err, out)
	}
}

// installed is a machine with an engine and the package. Variables stand in for the directories and sockets that are the default.
type installed struct {
	t         *testing.T
	machine   *testcluster.Machine
	root, dir string
	variables string
}

func install(t *testing.T, root string, machine *testcluster.Machine) *installed {
	t.Helper()
	e := newEngine(t, machine)
	image := e.image()
	for _, name := range []string{"nginx:1.28", "nginx:1.29"} {
		e.must("tag", image, name)
	}
	dir := testcluster.ShortDir(t)
	return &installed{t: t, machine: machine, root: root, dir: dir, variables: fmt.Sprintf(`export PATH=%s/usr/bin:$PATH HOME=%[2]s \
		MANAGERD_STATE_DIR=%[2]s/state MANAGERD_LISTEN_CONTROL_API=unix://%[2]s/control CTL_SOCKET=unix://%[2]s/control \
		DOCKER_HOST=unix://%[3]s/docker.sock; `, root, dir, e.dir)}
}

// run runs a command of the manual, as root, and returns its output.
func (i *installed) run(command string) string {
	i.t.Helper()
	command = strings.TrimSpace(strings.TrimPrefix(command, "sudo "))
	if command == "systemctl enable --now holdfast" {
		i.startUnit()
		return ""
	}
	r := i.machine.Shell(i.dir, i.variables+command)
	i.t.Logf("$ %s\n%s%s", command, r.Out, r.Err)
	if differs := strings.Contains(command, " diff ") && r.Code == 1; r.Code != 0 && !differs {
		i.t.Fatalf("exit code %d", r.Code)
	}
	return r.Out
}

// startUnit does what systemd does: it starts the unit's command with the unit's one capability, and waits until that says it is ready.
func (i *installed) startUnit() {
	i.t.Helper()
	unit, err := os.ReadFile(filepath.Join(i.root, "usr/lib/systemd/system/holdfast.service"))
	if err != nil {
		i.t.Fatal(err)
	}
	socket := filepath.Join(i.dir, "notify")
	notify, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: socket})
	if err != nil {
		i.t.Fatal(err)
	}
	i.t.Cleanup(func() { notify.Close() }) //nolint:errcheck,gosec // nothing was written
	command := regexp.MustCompile(`ExecStart=(.*)`).FindStringSubmatch(string(unit))[1]
	testcluster.StartProgram(i.t, "ip", "holdfast.service", "netns", "exec", i.machine.Namespace(), "bash", "-c",
		i.variables+"NOTIFY_SOCKET="+socket+" exec setpriv --no-new-privs --bounding-set=-all,+chown "+i.root+command)
	if err := notify.SetReadDeadline(time.Now().Add(within)); err != nil {
		i.t.Fatal(err)
	}
	for message := make([]byte, 1024); !strings.HasPrefix(string(message), "READY=1\n"); {
		if _, err := notify.Read(message); err != nil {
			i.t.Fatalf("the manager has not said that it is ready: %v", err)
		}
	}
}

// runReadme runs the README's commands for operators, and lets another machine join with what they print.
func runReadme(t *testing.T, root string) {
	t.Helper()
	machines := testcluster.NewMachines(t, 2)
	first, second := install(t, root, machines[0]), install(t, root, machines[1])
	readme, err := os.ReadFile("../../README.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(readme), "\n## Run containers\n")
	section, _, _ = strings.Cut(section, "\n```text\n") // the output of another cluster follows the commands
	printed := ""
	for _, found := range regexp.MustCompile(`(?m)^\$ ([^#\n]*).*\n((?:[^$`+"`"+`].*\n)*)`).FindAllStringSubmatch(section, -1) {
		printed = first.run(found[1])
		if shown, _, _ := strings.Cut(found[2], " "); shown != "" && !strings.Contains(printed, shown) {
			t.Errorf("the README shows\n%s", found[2])
		}
	}
	_, commands, ok := strings.Cut(printed, "\n    echo ")
	if !ok {
		t.Fatal("the README's last command does not say how another machine joins")
	}
	commands, _, _ = strings.Cut(commands, "\n\n")
	for line := range strings.Lines("echo " + commands) {
		second.run(line)
	}
	second.run(`ctl cluster client-cert Zoë; unset CTL_SOCKET
		ctl context create --addr ` + machines[1].IP + `:2377 --cert Zoë.pem café; ctl service update -d --label-add a=b web
		ctl service history web | grep Zoë; ctl context rm café`)
	testcluster.Wait(t, "two managers with their engines", func(context.Context) error {
		const ask = `ctl member ls | grep -c voter; docker node ls --format '{{.Status}}'`
		if r := second.machine.Shell(second.dir, second.variables+ask); r.Out != "2\nReady\nReady\n" {
			return errors.New(r.Out + r.Err)
		}
		return nil
	})
}
