package engines

import (
	"strings"
	"testing"

	"holdfast/internal/testsupport/prereq"
	"holdfast/test/testcluster"
)

// A single machine needs no runbook when its address changes: neither with a restart, nor without one.
func TestOneMachineFollowsItsAddress(t *testing.T) {
	testcluster.OnlyIfWide(t)
	t.Parallel()
	l := newLayout(t, 1, 0)
	h := l.managers[0]
	l.install("managerd init --advertise-remote-api " + l.addr(h))
	node := h.node()

	l.shutDown()
	h.run("ip addr flush dev eth0")
	h.run("systemctl start --no-block holdfast")
	h.says("this machine has no default route")
	h.move()
	h.run("systemctl start holdfast\nsystemctl start docker")
	l.runs(1)

	h.move()
	h.prints("docker service update -d --no-resolve-image --container-label-add v=2 web", "web")
	l.runs(2)
	h.prints("docker node inspect --format '{{.ID}} {{.ManagerStatus.Addr}}' self", node+" "+h.ip+":2378")

	h.run("ip addr add " + h.machine.IP + "/24 dev eth0")
	h.prints("ctl member ls | grep -o '[0-9.]*:2377'", h.machine.IP+":2377")
}

func TestLoopbackClusterGetsASecondMachine(t *testing.T) {
	prereq.Long(t)
	t.Parallel()
	l := newLayout(t, 1, 0)
	h := l.managers[0]
	h.run("docker swarm init --advertise-addr 127.0.0.1")
	l.deploy()
	printed := l.takeOver()
	h.stopManager()
	h.run(advice(t, printed, "systemctl"))

	join := fill(advice(t, h.run("ctl cluster token worker"), "docker swarm join"), "127.0.0.1", h.ip)
	if _, err := l.newHost().try(join); err == nil || !strings.Contains(err.Error(), "Change the address of a machine") {
		t.Fatalf("another machine joins: %v", err)
	}
	l.changeAddresses(map[*host]string{h: "127.0.0.1"})
	l.stillWorks()
}
