package faults

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"holdfast/test/testcluster"
)

// TestNetwork does what the README says for three machines: each has an address of its own, and nothing is configured
// but a token. A person on a fourth machine works through a leader's death and a pulled cable.
func TestNetwork(t *testing.T) {
	t.Parallel()
	machines := testcluster.NewMachines(t, 4)
	dir := t.TempDir()
	local := func(i int) []string {
		at := filepath.Join(dir, fmt.Sprint("m", i+1))
		return []string{"--state-dir", at, "--listen-control-api", "unix://" + at + ".sock", "--hostname", fmt.Sprint("m", i+1)}
	}
	socket := "unix://" + filepath.Join(dir, "m1.sock")
	if code, err := machines[0].Start("init", "--state-dir", filepath.Join(dir, "m1")).WaitExit(testcluster.Timeout); code != 0 || err != nil {
		t.Fatalf("init: exit code %d, %v", code, err)
	}
	managers := []*testcluster.Process{machines[0].Start(local(0)...)}
	var join []string // the command that ctl prints
	testcluster.Wait(t, "a join command", func(context.Context) error {
		r := machines[0].Ctl("--socket", socket, "cluster", "token", "manager")
		_, command, found := strings.Cut(r.Out, "    managerd ")
		command, _, _ = strings.Cut(command, "\n")
		if join = strings.Fields(command); !found {
			return fmt.Errorf("%+v", r)
		}
		return nil
	})
	for i := 1; i < 3; i++ {
		managers = append(managers, machines[i].Start(append(local(i), join...)...))
	}
	certificate := filepath.Join(dir, "jane.pem")
	if r := machines[0].Ctl("--socket", socket, "cluster", "client-cert", "--file", certificate, "jane"); r.Code != 0 {
		t.Fatalf("%+v", r)
	}
	var addrs []string
	for _, m := range machines[:3] {
		addrs = append(addrs, m.IP+":2377")
	}
	remote := func(args ...string) testcluster.Result {
		return machines[3].Ctl(append([]string{"--addr", strings.Join(addrs, ","), "--cert", certificate}, args...)...)
	}
	members := func(want string, n int) {
		t.Helper()
		testcluster.Wait(t, fmt.Sprintf("%d members that are %s", n, want), func(context.Context) error {
			r := remote("member", "ls", "-o", "json")
			if strings.Count(r.Out, want) != n {
				return fmt.Errorf("%+v", r)
			}
			return nil
		})
	}
	members(`"role": "voter"`, 3)
	write := func(name string) {
		t.Helper()
		if r := remote("service", "create", "--name", name, "nginx"); r.Code != 0 {
			t.Errorf("%+v", r)
		}
	}
	write("first")
	machines[1].Connect(false)
	members(`"reachable": true`, 2)
	write("second")
	machines[1].Connect(true)
	members(`"reachable": true`, 3)
	if err := managers[0].Signal(syscall.SIGKILL); err != nil { // it leads
		t.Fatal(err)
	}
	write("third")
	for _, name := range []string{"first", "second", "third"} {
		if r := remote("service", "history", name); r.Code != 0 || !strings.Contains(r.Out, "jane") {
			t.Errorf("%+v", r)
		}
	}
}
