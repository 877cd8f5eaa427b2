package install

import (
	"fmt"
	"path/filepath"
	"runtime"
	"testing"

	"filippo.io/age"

	"holdfast/internal/testsupport/prereq"
	"holdfast/test/testcluster"
)

const mainPID = "systemctl show --property MainPID --value holdfast"

// TestPackageUnderSystemd takes the .deb through its life on a machine with a real systemd. Each step builds on the one before.
func TestPackageUnderSystemd(t *testing.T) {
	if testcluster.Soak(t) == 0 {
		prereq.Optional(t, "make soak runs it")
	}
	m := newMachine(t)
	dist := filepath.Join(testcluster.Binaries(t), "dist")
	shell(t, checkout(t), fmt.Sprintf(`[ -d '%[1]s' ] || make dist DIST='%[1]s' PLATFORMS=linux/%[2]s
		cp '%[1]s'/*.deb '%[3]s/root/holdfast.deb'`, dist, runtime.GOARCH, m.root))
	m.boot()
	for _, step := range []struct {
		name string
		run  func(*machine)
	}{
		{"install and start", installAndStart},
		{"ctl without sudo", ctlWithoutSudo},
		{"reload", reload},
		{"backups outside the sandbox", backupsOutsideSandbox},
		{"a boot with a late manager", lateManager},
		{"a clean reboot", cleanReboot},
		{"a manager that is ordered after Docker", managerAfterDocker},
		{"a locked boot", lockedBoot},
		{"upgrade", upgrade},
		{"purge", purge},
	} {
		t.Log(step.name)
		step.run(m)
	}
}

func installAndStart(m *machine) {
	key, err := age.GenerateX25519Identity()
	if err != nil {
		m.t.Fatal(err)
	}
	m.run(`dpkg --install /root/holdfast.deb; stat -c 'mode %a' /var/backups/holdfast; systemctl is-active holdfast || true`,
		"mode 700\n", "inactive\n")
	// Use the examples in the file as they are.
	m.run(`sed -i -E 's/^#(MANAGERD_(BACKUP_DIR|AUDIT_LOG)=)/\1/' /etc/default/holdfast
		printf '%s\n' MANAGERD_ADVERTISE_REMOTE_API=127.0.0.1:2377 MANAGERD_BACKUP_KEY=`+key.Recipient().String()+` >>/etc/default/holdfast
		managerd init --advertise-remote-api 127.0.0.1:2377
		systemctl enable --now holdfast; systemctl status holdfast; echo data | ctl config create first -`, "Serving at 127.0.0.1:2377")
	m.await(`ls /var/backups/holdfast/holdfast-*.backup`)
}

func ctlWithoutSudo(m *machine) {
	m.run(`HOME=/nonexistent setpriv --reuid nobody --regid nogroup --clear-groups ctl service ls 2>&1 || echo "exit code $?"`,
		"permission denied", "sudo", "exit code 4\n")
}

// rotate rotates the audit log with the package's configuration, and waits until the manager has opened a new one.
func rotate(m *machine) {
	m.run(`logrotate --force /etc/logrotate.d/holdfast; test -s /var/log/holdfast/audit.log.1`)
	m.await(`test -e /var/log/holdfast/audit.log`)
}

func reload(m *machine) {
	pid := m.run(mainPID)
	m.run(`mv /var/log/holdfast/audit.log /root; systemctl reload holdfast`)
	m.await(`test -e /var/log/holdfast/audit.log`)
	m.run(`echo data | ctl config create reloaded -; grep CreateConfig /var/log/holdfast/audit.log`)
	rotate(m)
	m.run(`echo data | ctl config create rotated -; grep CreateConfig /var/log/holdfast/audit.log`)
	wantPID(m, pid)
}

func wantPID(m *machine, want string) {
	m.t.Helper()
	if got := m.run(mainPID); got != want {
		m.t.Fatalf("the manager's PID changed from %q to %q", want, got)
	}
}

func backupsOutsideSandbox(m *machine) {
	m.run(`mkdir /backup; echo MANAGERD_BACKUP_DIR=/backup >>/etc/default/holdfast; systemctl restart holdfast`)
	m.await(`ctl cluster status 2>&1 | grep 'cannot write to /backup: read-only file system'
		journalctl --unit holdfast | grep 'cannot write to /backup'`)
	m.run(`sed -i '$d' /etc/default/holdfast; systemctl restart holdfast`)
}

// lateManager checks that a standalone container on an overlay network returns, although the manager starts later than an engine waits.
func lateManager(m *machine) {
	const running = `docker inspect --format 'running: {{.State.Running}}' proxy`
	m.run(`systemctl start docker; ctl node join-engine --manager
		tar -ch /usr/bin/sleep $(ldd /usr/bin/sleep | grep -o '/[^ ]*') | docker import - sleep
		docker network create --driver overlay --attachable front
		docker run --detach --name proxy --restart always --stop-signal KILL --network front sleep /usr/bin/sleep infinity
		mkdir /etc/systemd/system/holdfast.service.d
		printf '[Service]\nExecStartPre=/bin/sleep 30\n' >/etc/systemd/system/holdfast.service.d/late.conf`)
	m.cutPower()
	m.boot()
	m.run(`rm -r /etc/systemd/system/holdfast.service.d; systemctl daemon-reload; `+running, "running: true")
	m.run(`docker rm --force proxy`)
}

// cleanReboot checks that the manager does not outlive an engine that stops slowly. It would declare the node down, and move its tasks.
func cleanReboot(m *machine) {
	// As PID 1, sleep ignores SIGTERM.
	m.run(`docker run --detach --name slow --stop-timeout 30 --network none sleep /usr/bin/sleep infinity
		for unit in holdfast docker; do
			mkdir /run/systemd/system/$unit.service.d
			printf '[Service]\nExecStopPost=+/bin/touch /var/backups/%s.stopped\n' $unit >/run/systemd/system/$unit.service.d/stop.conf
		done; systemctl daemon-reload`)
	m.reboot()

	m.run(`cd /var/backups; test $(($(stat -c %Y docker.stopped) - $(stat -c %Y holdfast.stopped))) -ge 15; docker rm slow`)
	// A target that is not stopped would survive a soft reboot, which the systemd of this machine is too old to perform.
	m.run(`journalctl --unit holdfast-boot.target`, "Stopped target")
	m.await(`docker node ls`)
	m.run(`ctl node leave-engine --yes`)
}

// managerAfterDocker checks that an operator's opposite order makes no cycle, and that Docker does not wait for the manager then.
func managerAfterDocker(m *machine) {
	m.run(`mkdir /etc/systemd/system/holdfast.service.d
		printf '[Unit]\nAfter=docker.service\n' >/etc/systemd/system/holdfast.service.d/after.conf`)
	m.reboot()

	m.run(`for unit in docker holdfast holdfast-boot.service holdfast-boot.target; do systemctl is-active $unit; done
		systemctl show --property ExecStart holdfast-boot.service`, "status=0")
	m.run(`rm -r /etc/systemd/system/holdfast.service.d; systemctl daemon-reload`)
}

func lockedBoot(m *machine) {
	m.run(`ctl cluster update --autolock >/dev/null; ctl cluster unlock-key -q >/root/unlock-key`)
	m.run(`timeout 60 sh -c 'until grep -q "locked.: true" /var/lib/holdfast/data-keys.json; do sleep 0.1; done'; systemctl stop holdfast`)
	m.cutPower()
	m.boot()
	m.run(`systemctl is-active docker; systemctl status holdfast`, "active (running)", "ctl cluster unlock")
	const unlock = `ctl cluster unlock </root/unlock-key`
	m.run(unlock)
	m.await(`systemctl status holdfast | grep 'Serving at'`)

	// After the boot, a restart must wait for as long as the manager is locked, which is twice the limit of a boot here.
	m.run(`timeout 20 systemctl restart holdfast || echo "exit code $?"; systemctl is-active holdfast || true`,
		"exit code 124\n", "activating\n")
	// Docker must not wait for that restart.
	m.run(`timeout 60 systemctl restart docker; systemctl is-active holdfast || true`, "activating\n")
	m.await(`test -S /run/holdfast/control.sock`)
	rotate(m)
	m.run(unlock + `; systemctl start holdfast; ctl cluster update --autolock=false`)
}

func upgrade(m *machine) {
	pid := m.run(mainPID)
	m.run(`cd /root; dpkg-deb --raw-extract holdfast.deb next; sed -i 's/^Version: .*/Version: 99.0.0/' next/DEBIAN/control
		dpkg-deb -Znone --build next next.deb; dpkg --install next.deb; dpkg-query --show holdfast
		needrestart -r a -l 2>&1`, "holdfast\t99.0.0", "deferred", "holdfast.service")
	wantPID(m, pid)

	// Without the override, needrestart does restart the manager.
	m.run(`mv /etc/needrestart/conf.d/holdfast.conf /root; needrestart -r a -l; mv /root/holdfast.conf /etc/needrestart/conf.d`)
	if m.run(mainPID) == pid {
		m.t.Fatal("needrestart ignores the manager even without the override, so this test proves nothing")
	}
	m.run(`systemctl start holdfast; ctl config ls`, "first", "rotated")
}

func purge(m *machine) {
	const backups = `sha256sum /var/backups/holdfast/*.backup`
	before := m.run(backups)
	m.run(`dpkg --purge holdfast; systemctl is-active holdfast || true`,
		"/var/backups/holdfast was kept", "/var/lib/holdfast was kept", "inactive\n")
	m.run(`test -d /var/lib/holdfast/raft
		for file in /usr/bin/managerd /etc/default/holdfast /etc/logrotate.d/holdfast /etc/needrestart/conf.d/holdfast.conf; do
			test ! -e $file
		done; `+backups, before)
}
