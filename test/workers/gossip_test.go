package workers_test

import (
	"context"
	"net"
	"testing"

	"holdfast/test/testcluster"
	"holdfast/test/workers"
)

// An engine that connects through loopback gets the port for gossip from every manager of its machine, not only from the one that it
// talks to. Without the port, Engine 28 starts no container on an overlay network.
func TestAllLocalManagersLeaveGossipPort(t *testing.T) {
	f := &fleet{Cluster: testcluster.Empty(t), t: t}
	ports := []string{testcluster.ReservePort(t), testcluster.ReservePort(t)}
	connect := func(port string) error {
		conn, err := net.Dial("tcp", port)
		if err != nil {
			return err
		}
		return conn.Close()
	}
	for _, port := range ports {
		m := f.Add()
		m.Args = []string{"--listen-gossip", port}
		m.Start()
		testcluster.Wait(t, m.Name+" to take the port", func(context.Context) error { return connect(port) })
	}
	f.join(1)
	f.wait("sessions", 1, func(w *workers.Worker) int { return min(1, w.Sessions()) })
	for i, port := range ports {
		if connect(port) == nil {
			t.Errorf("%s still has the port", f.Members[i].Name)
		}
	}
}
