package engines

import (
	"fmt"
	"math"
	"strings"
	"testing"

	dockerswarm "github.com/moby/moby/api/types/swarm"

	"holdfast/internal/testsupport/prereq"
	"holdfast/test/testcluster"
)

// An engine sends a port's packets to a new load balancer a moment before that has its first task.
const lostAtASwitch = 1

// serve starts the service web with a task on each engine, and checks that each node's ports and the virtual IP reach both.
func serve(t *testing.T) (m *mesh, outside, inside *sender) {
	m = newMesh(t)
	m.create("web", "--replicas 2 --network back --publish 80:8080 --publish 80:8080/udp --update-order start-first --update-monitor 1s "+
		"--rollback-order start-first --rollback-monitor 1s --update-failure-action rollback --env VERSION=v1 app:1 serve")
	m.settle("")
	outside, inside = m.fromOutside("tcp/80", "udp/80"), m.fromContainer("tcp/web:8080", "udp/web:8080")
	outside.reaches("v1")
	inside.reaches("v1")
	return m, outside, inside
}

// TestTraffic sends packets through the ingress network, a virtual IP and an encrypted network, also while the ports change.
func TestTraffic(t *testing.T) {
	prereq.Long(t)
	t.Parallel()
	if !needIPVS(t) {
		return
	}
	m, outside, inside := serve(t)
	for _, e := range m.engines {
		if r := e.machine.Shell(e.dir, "ip -s xfrm state"); !encrypts(r.Out) {
			t.Errorf("%s has encrypted no packets: %+v", e.machine.IP, r)
		}
		if r := e.machine.Shell(e.dir, "cat /proc/net/udp"); !strings.Contains(r.Out, fmt.Sprintf(":%04X ", dataPathPort())) {
			t.Errorf("%s does not listen at the data path port: %+v", e.machine.IP, r)
		}
	}
	m.update("--publish-add 81:8081", dockerswarm.UpdateStateCompleted)
	outside.loses(lostAtASwitch, "v1", "a change of ports")
	inside.loses(0, "v1", "a change of ports")
	m.fromOutside("tcp/81").reaches("v1")
}

// encrypts reports whether the output of ip -s xfrm state shows ESP with packets.
func encrypts(states string) bool {
	_, rest, _ := strings.Cut(states, "proto esp")
	for _, counters := range strings.Split(rest, "lifetime current:")[1:] {
		var bytes int
		if _, err := fmt.Sscanf(strings.TrimSpace(counters), "%d(bytes)", &bytes); err == nil && bytes > 0 {
			return true
		}
	}
	return false
}

// TestTrafficThroughChanges counts requests while a service is updated, rolled back and drained.
func TestTrafficThroughChanges(t *testing.T) {
	if testcluster.Soak(t) == 0 {
		prereq.Optional(t, "make soak runs this")
	}
	t.Parallel()
	if !needIPVS(t) {
		return
	}
	m, outside, inside := serve(t)
	loseNone := func(version, during string) {
		t.Helper()
		outside.loses(0, version, during)
		inside.loses(0, version, during)
	}
	m.update("--env-add VERSION=v2", dockerswarm.UpdateStateCompleted)
	loseNone("v2", "a rolling update")

	m.update("--env-add VERSION=v3", dockerswarm.UpdateStateCompleted)
	m.update("--rollback", dockerswarm.UpdateStateRollbackCompleted)
	loseNone("v2", "another one, and its rollback")

	m.update("--entrypoint /missing --network-rm back --publish-add 81:8081", dockerswarm.UpdateStateRollbackCompleted)
	loseNone("v2", "an update that fails, and its rollback")

	drained := m.engines[1].node()
	m.docker("node update --availability drain " + drained)
	m.settle(drained)
	loseNone("v2", "a drain")
	m.docker("node update --availability active " + drained)

	m.update("--update-order stop-first --publish-rm 8080 --publish-add 80:8081", dockerswarm.UpdateStateCompleted)
	outside.stop()
	m.fromOutside("tcp/80").reaches("v2")
	inside.loses(0, "v2", "a stop-first change of ports, with two replicas")

	m.update("--publish-rm 8081 --publish-rm 8080/udp --endpoint-mode dnsrr", dockerswarm.UpdateStateCompleted)
	m.update("--endpoint-mode vip", dockerswarm.UpdateStateCompleted)
	inside.loses(math.MaxInt, "v2", "two changes of the endpoint mode")
}
