package engines

import (
	"strings"
	"testing"

	"holdfast/internal/testsupport/prereq"
	"holdfast/test/testcluster"
)

func TestTakeOverBehindFirewall(t *testing.T) {
	testcluster.OnlyIfWide(t)
	t.Parallel()
	l := newLayout(t, 2, 1).swarm()
	leader, other, worker := l.managers[0], l.managers[1], l.workers[0]
	leader.run("docker service create -d --no-resolve-image --name db --replicas 3 --stop-signal KILL --container-label v=1 app:1")
	for _, h := range l.hosts() {
		h.prints("docker ps -q | wc -l", "2")
		h.run("iptables -A INPUT -i eth0 -p tcp --dport 2378 -j DROP")
	}
	before := l.containers()
	if _, err := other.try(takeOver); err == nil || !strings.Contains(err.Error(), "open TCP port 2378") {
		t.Fatalf("a takeover on a machine that the leader cannot reach: %v", err)
	}

	l.takeOver()
	leader.prints("ctl cluster status 2>&1 | grep -o 'held: .*2378'",
		"held: "+other.name+", "+worker.name+"; check that no firewall blocks TCP connections to "+l.addr(leader))
	leader.prints("ctl service ps db -q | wc -l", "3")
	if printed := leader.run("ctl cluster hand-back --yes"); strings.Contains(printed, "rejoin") {
		t.Errorf("the hand-back has printed:\n%s", printed)
	}
	leader.stopManager()
	l.unchangedSince(before)
}

// The managers and the engines lock themselves only with a key that a person has got, although a manager engine asks for the key, too.
func TestAutolockWithManagerEngine(t *testing.T) {
	prereq.Long(t)
	t.Parallel()
	l := oneMachine(t)
	h := l.managers[0]
	const pending = "ctl cluster status -o json | grep -o 'unlockKeyPending.*'"
	h.run("ctl cluster update --autolock -q")
	l.shutDown()
	l.boot()
	h.prints("docker info --format '{{.Swarm.LocalNodeState}}'", "active")
	h.prints(pending, `unlockKeyPending": "unlocked"`)
	h.prints("docker swarm unlock-key -q | cut -c1-6", "SWMKEY")
	h.prints(pending, `unlockKeyPending": ""`)
}

// An engine that stops right after a change of the unlock key comes back as that change says.
func TestEngineHasTheUnlockKeyAtOnce(t *testing.T) {
	prereq.Long(t)
	t.Parallel()
	l := oneMachine(t)
	h := l.managers[0]
	keyFile := h.engine.dir + "/data/swarm/certificates/swarm-node.key"
	// The file has the version of the cluster object from which its key is.
	const header = "grep -E 'ENCRYPTED|kek-version' "

	for _, c := range []struct {
		command  string
		isLocked bool
	}{
		{"docker swarm update --autolock", true},
		{"docker swarm unlock-key --rotate", true},
		{"docker swarm update --autolock=false", false},
		{"ctl cluster update --autolock", true},
		{"ctl cluster unlock-key --rotate", true},
		{"ctl cluster update --autolock=false", false},
	} {
		before := h.run(header + keyFile)
		after := h.run(c.command + " >/dev/null && " + header + keyFile)
		if after == before || strings.Contains(after, "ENCRYPTED") != c.isLocked {
			t.Errorf("after %s, the engine's key file has %q; before, it had %q", c.command, after, before)
		}
		h.prints("ctl cluster status -o json | grep -o 'unlockKeyPending.*'", `unlockKeyPending": ""`)
	}
}

func TestHandBackKeepsTheKeyInForce(t *testing.T) {
	prereq.Long(t)
	t.Parallel()
	h := oneMachine(t).managers[0]
	h.run("ctl cluster update --autolock -q")
	if plan := h.run("ctl cluster hand-back --yes"); !strings.Contains(plan, "autolock is turned off") {
		t.Errorf("the hand-back has printed:\n%s", plan)
	}
	h.prints("ctl cluster status -o json | grep -o 'unlockKeyPending.*'", `unlockKeyPending": ""`)
	if printed, err := h.try("ctl cluster unlock-key"); err == nil || strings.Contains(printed, "SWMKEY") {
		t.Errorf("ctl prints a key that Docker does not use: %v", err)
	}
}

func TestLastManagerEngineIsDemotedOnlyWithConsent(t *testing.T) {
	prereq.Long(t)
	t.Parallel()
	h := oneMachine(t).managers[0]
	const role = "ctl node inspect --format '{{.Spec.Role}}' "
	if _, err := h.try("ctl node demote "+h.name, "n"); err == nil {
		t.Error("the command succeeds although it was declined")
	}
	h.prints("ctl node demote "+h.name+" 2>&1 | grep -c 'add --yes=last-manager'", "1")
	h.prints(role+h.name, "manager")
	h.run("ctl node update --yes=last-manager --role worker " + h.name)
	h.prints(role+h.name, "worker")
}
