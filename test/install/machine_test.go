package install

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"holdfast/internal/testsupport/prereq"
	"holdfast/test/testcluster"
)

// patience limits each command on a machine, and each wait for it.
const patience = 3 * time.Minute

// initScript runs as PID 1 of new namespaces, and hands over to the systemd in the directory $1. The kernel's settings are read-only
// there, except for those of its own network. No disk is visible, and the capabilities that reach beyond a namespace are dropped.
const initScript = `
mount --make-rprivate /
mount --bind "$1" "$1"; cd "$1"
mount -t proc proc proc
for name in sys sysrq-trigger; do if [ -e proc/$name ]; then mount --bind -o ro proc/$name proc/$name; fi; done
mount -t proc proc mnt; mount --bind mnt/sys/net proc/sys/net; umount mnt
mount -t sysfs -o ro sysfs sys
mount -t cgroup2 cgroup2 sys/fs/cgroup
mount -t tmpfs -o mode=755 tmpfs dev
cp -a /dev/{null,zero,full,random,urandom,tty} dev/
mkdir dev/pts; mount -t devpts -o newinstance,ptmxmode=666 devpts dev/pts; ln -s pts/ptmx dev/ptmx
pivot_root . mnt; cd /
export PATH=/usr/sbin:/usr/bin; hash -r
umount --lazy /mnt
exec setpriv --bounding-set=-sys_module,-sys_time,-sys_rawio,-syslog,-mac_admin,-audit_control,-audit_read,-bpf \
	env -i container=holdfast-test /lib/systemd/systemd --unit=multi-user.target`

// engineSettings let the machine's engine run without kernel modules and D-Bus, on any file system.
const engineSettings = `{"iptables": false, "storage-driver": "vfs", "exec-opts": ["native.cgroupdriver=cgroupfs"]}`

// machine is a Debian system in a temporary directory, with systemd as PID 1 of its own namespaces. Its only network is loopback.
type machine struct {
	t       *testing.T
	root    string
	systemd *exec.Cmd // nil while the machine is off
	cgroup  string
}

func newMachine(t *testing.T) *machine {
	t.Helper()
	if os.Geteuid() != 0 {
		prereq.Need(t, errors.New("namespaces need root"), "run the tests as root")
	}
	bootstrap := prereq.Program(t, "debian-root", "make soak unpacks it where there is apt-get")
	m := &machine{t: t, root: filepath.Join(t.TempDir(), "root")}
	cmd := exec.CommandContext(t.Context(), "unshare", "--mount", "--net", "--uts", "--ipc", "--pid", "--kill-child", "--mount-proc",
		bootstrap, m.root)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("debian-root: %v\n%s", err, out)
	}
	shell(t, m.root, "mkdir -p etc/docker; echo '"+engineSettings+"' >etc/docker/daemon.json")
	t.Cleanup(func() {
		if m.systemd == nil {
			return
		}
		if t.Failed() {
			out, err := m.try("systemctl list-jobs; systemctl --failed; journalctl --no-pager --lines 80")
			t.Logf("the state of the machine (%v):\n%s", err, out)
		}
		m.cutPower()
	})
	return m
}

// newCgroup creates a cgroup below that of the test. systemd sees it as the root, and so manages no other process.
func newCgroup(t *testing.T) string {
	t.Helper()
	find := func(file, pattern string) string {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		found := regexp.MustCompile(pattern).FindSubmatch(text)
		if found == nil {
			prereq.Need(t, errors.New("cgroup v2 is not mounted"), "use a machine that has it")
		}
		return string(found[1])
	}
	own := filepath.Join(find("/proc/self/mounts", `(?m)^\S+ (\S+) cgroup2 `), find("/proc/self/cgroup", `(?m)^0::(.*)$`))
	dir, err := os.MkdirTemp(own, "holdfast-test-") //nolint:usetesting // it is a cgroup
	prereq.Need(t, err, "use a machine where root can create cgroups")
	return dir
}

// boot starts the machine, and waits until the boot has finished.
func (m *machine) boot() {
	m.t.Helper()
	m.cgroup = newCgroup(m.t)
	cgroup, err := os.Open(m.cgroup)
	if err != nil {
		m.t.Fatal(err)
	}
	defer cgroup.Close()
	cmd := exec.Command("bash", "-ec", initScript, "bash", m.root)
	cmd.Stderr = m.t.Output()
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags: syscall.CLONE_NEWNS | syscall.CLONE_NEWPID | syscall.CLONE_NEWNET | syscall.CLONE_NEWUTS | syscall.CLONE_NEWIPC |
			syscall.CLONE_NEWCGROUP,
		UseCgroupFD: true, CgroupFD: int(cgroup.Fd()), Setsid: true, Pdeathsig: syscall.SIGKILL,
	}
	if err := cmd.Start(); err != nil {
		m.t.Fatal(errors.Join(err, os.Remove(m.cgroup)))
	}
	m.systemd = cmd
	m.await(`systemctl is-system-running | grep -xE 'running|degraded'; systemctl is-active multi-user.target`)
}

// reboot shuts the machine down cleanly, and boots it again.
func (m *machine) reboot() {
	m.t.Helper()
	const sigPoweroff = syscall.Signal(34 + 4) // SIGRTMIN+4
	systemd := m.systemd.Process
	if err := systemd.Signal(sigPoweroff); err != nil {
		m.t.Fatal(err)
	}

	limit := time.AfterFunc(patience, func() { _ = systemd.Kill() })
	m.awaitOff()
	if !limit.Stop() {
		m.t.Fatal("the shutdown has not finished")
	}
	m.boot()
}

// cutPower kills PID 1, which ends all processes of the machine.
func (m *machine) cutPower() {
	m.t.Helper()
	if err := m.systemd.Process.Kill(); err != nil {
		m.t.Error(err)
	}
	m.awaitOff()
}

// awaitOff waits until PID 1 has ended, and removes the machine's cgroups.
func (m *machine) awaitOff() {
	m.t.Helper()
	m.systemd.Wait() //nolint:errcheck,gosec // a signal ends it, also after a clean shutdown
	m.systemd = nil
	var dirs []string
	err := filepath.WalkDir(m.cgroup, func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.IsDir() {
			dirs = append(dirs, path)
		}
		return err
	})
	for _, dir := range slices.Backward(dirs) {
		err = errors.Join(err, os.Remove(dir))
	}
	if err != nil {
		m.t.Error(err)
	}
}

// try runs a shell script on the machine, as root. The script ends at the first command that fails.
func (m *machine) try(script string) (string, error) {
	pid := strconv.Itoa(m.systemd.Process.Pid)
	// Until initScript has handed over, the namespace may still show the files of the host.
	if name, err := os.ReadFile("/proc/" + pid + "/comm"); err != nil || string(name) != "systemd\n" {
		return "", errors.Join(errors.New("systemd does not run"), err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, "nsenter", "--target", pid, "--mount", "--pid", "--net", "--uts", "--ipc", "--cgroup",
		"/bin/bash", "-exc", script)
	cmd.Env = []string{"PATH=/usr/sbin:/usr/bin", "HOME=/root", "DEBIAN_FRONTEND=noninteractive", "CTL_RESOLVE_IMAGE=never"}
	cmd.WaitDelay = time.Second
	var trace strings.Builder
	cmd.Stderr = &trace
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%w\n%s%s", err, &trace, out)
	}
	return string(out), err
}

// run runs a script that must succeed and print each of the given texts. It returns the output.
func (m *machine) run(script string, want ...string) string {
	m.t.Helper()
	out, err := m.try(script)
	if err != nil {
		m.t.Fatal(err)
	}
	for _, text := range want {
		if !strings.Contains(out, text) {
			m.t.Fatalf("%q is missing in the output of %s:\n%s", text, script, out)
		}
	}
	return out
}

// await repeats a script until it succeeds.
func (m *machine) await(script string) {
	m.t.Helper()
	err := testcluster.Poll(testcluster.Context(m.t, patience), script, func(context.Context) error {
		_, err := m.try(script)
		return err
	})
	if err != nil {
		m.t.Fatal(err)
	}
}
