package faults

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"holdfast/client"
	"holdfast/client/typed"
	"holdfast/internal/testsupport/prereq"
	"holdfast/test/testcluster"
)

const leaderExample = "../../examples/leader/"

type paintedWidget struct {
	Color   string `json:"color"`
	Painted string `json:"-" holdfast:"status"`
}

// startBehindProxy starts three managers, and HAProxy with the example's configuration. It returns the address of the proxy.
func startBehindProxy(t *testing.T, c *testcluster.Cluster) string {
	t.Helper()
	haproxy := prereq.Program(t, "haproxy", "run the tests with make, on Debian")
	port := func(addr string) string { return addr[strings.LastIndex(addr, ":")+1:] }

	front := testcluster.ReservePort(t)
	replacements := []string{"bind :8377", "bind " + front}
	for i := range 3 {
		m, api, metrics := c.Add(), testcluster.ReservePort(t), testcluster.ReservePort(t)
		m.Args = []string{"--listen-http-api", "tcp://" + api, "--listen-metrics", metrics}
		m.Start()
		replacements = append(replacements, fmt.Sprintf("192.0.2.1%d:8377 port 9090", i), api+" port "+port(metrics))
	}

	example, err := os.ReadFile(leaderExample + "haproxy.cfg")
	config, path := strings.NewReplacer(replacements...).Replace(string(example)), filepath.Join(t.TempDir(), "haproxy.cfg")
	if err := errors.Join(err, os.WriteFile(path, []byte(config), 0o600)); err != nil || strings.Contains(config, ":8377 ") {
		t.Fatalf("the configuration is not on loopback: %v\n%s", err, config)
	}
	testcluster.StartProgram(t, haproxy, "haproxy", "-db", "-n", "100", "-f", path)
	return net.JoinHostPort("localhost", port(front))
}

// paintInGo competes with the example until the returned function is called.
func paintInGo(t *testing.T, conn *client.Client, widgets *typed.Table[paintedWidget]) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		_ = typed.Lead(ctx, conn, "painter", 10*time.Second, func(ctx context.Context) error { // it ends only with its context
			for _, err := range widgets.Follow(ctx, "", "") {
				if err != nil {
					return err
				}
				_ = testcluster.Poll(ctx, "a write", func(ctx context.Context) error { // as above
					return widgets.Update(ctx, "door", func(w *typed.Item[paintedWidget]) error {
						w.Value.Painted = w.Value.Color
						return nil
					})
				})
			}
			return ctx.Err()
		})
	})

	return func() {
		cancel()
		running.Wait()
	}
}

// The example in Python and a Go program share an election while managers are killed. Only the one that leads ever writes.
func TestElectionAcrossLanguages(t *testing.T) {
	t.Parallel()
	python := prereq.Program(t, "python3", "run the tests with make, on a machine that has micromamba")
	c, certs, ctx := testcluster.Empty(t), t.TempDir(), testcluster.Context(t, 5*time.Minute)
	proxy := startBehindProxy(t, c)
	issued := c.Ctl("cluster", "client-cert", "--write-kind", "widget", "--write-kind", "leader/painter", "--docker-dir", certs, "python")
	if issued.Code != 0 {
		t.Fatal(issued)
	}

	conn := c.Client()
	widgets := openTable[paintedWidget](t, conn, "widget")
	repaint := func(color string) {
		testcluster.Wait(t, "the color "+color, func(ctx context.Context) error {
			w, err := widgets.Get(ctx, "door")
			switch {
			case err != nil || w.Value.Color != color:
				w = typed.Item[paintedWidget]{Name: "door", Value: paintedWidget{Color: color}}
				return errors.Join(errors.New("it is not set"), widgets.Put(ctx, w))
			case w.Value.Painted != color:
				return errors.New("it is not painted")
			}
			return nil
		})
	}
	repaintWithoutLeader := func(color string) {
		leader := c.Leader()
		leader.Kill()
		repaint(color)
		leader.Start()
	}

	example := testcluster.StartProgram(t, python, "leader.py", leaderExample+"leader.py", certs, proxy)
	repaint("red")
	stopGo := paintInGo(t, conn, widgets)
	defer stopGo()
	repaintWithoutLeader("green")

	// The example is suspended until it is deposed, and does not know that when it wakes up.
	err := example.Signal(syscall.SIGSTOP)
	repaint("blue")
	if err := errors.Join(err, example.Signal(syscall.SIGCONT)); err != nil {
		t.Fatal(err)
	}
	repaintWithoutLeader("black")
	stopGo()
	repaint("white")

	writers := map[bool]bool{}
	for change, err := range widgets.History(ctx, "door") {
		if isNewColor := change.Value.Painted != change.Value.Color; err == nil && isNewColor {
			continue
		}
		leader, errLeader := typed.LeaderOf[int](client.ReadAt(ctx, change.Revision), conn, "painter")
		byPython := change.Actor == "python"
		if err := errors.Join(err, errLeader); err != nil || byPython != (leader.Value != 0) {
			t.Errorf("%s has painted %s while %+v led: %v", change.Actor, change.Value.Painted, leader, err)
		}
		writers[byPython] = true
	}
	if len(writers) != 2 {
		t.Errorf("not both have led: %v", writers)
	}
}
