package engines

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"holdfast/test/testcluster"
)

// shop is a Compose file that docker itself deploys. Its tasks run only on workers, so that managers can be killed.
const shop = `
version: "3.8"
services:
  web:
    image: %s
    command: [%s]
    networks: [back]
    secrets: [key]
    configs: [settings]
    deploy: {replicas: 2, endpoint_mode: dnsrr, placement: {constraints: [node.role==worker]}, update_config: {order: start-first}}
networks: {back: {}}
secrets: {key: {file: key}}
configs: {settings: {file: key}}
`

// swarm is a swarm of stock engines. The first ones are its managers.
type swarm struct {
	t        *testing.T
	machines []*testcluster.Machine // of the engines, and two more
	engines  []*engine
	nodes    []string // their IDs
	managers int
	dir      string
	image    string
}

func newSwarm(t *testing.T, managers, workers int) *swarm {
	t.Helper()
	s := &swarm{t: t, managers: managers, machines: testcluster.NewMachines(t, managers+workers+2), dir: t.TempDir()}
	for i, machine := range s.machines[:managers+workers] {
		s.engines = append(s.engines, newEngine(t, machine))
		if i == 0 {
			s.engines[0].must("swarm", "init", "--advertise-addr", machine.IP)
			s.image = s.engines[0].image()
			s.nodes = append(s.nodes, s.engines[0].node())
			continue
		}
		role := "worker"
		if i < managers {
			role = "manager"
		} else {
			s.engines[0].copyImage(s.image, s.engines[i])
		}
		s.engines[i].must("swarm", "join", "--advertise-addr", machine.IP, "--token", s.token(role), s.machines[0].IP+":2377")
		s.nodes = append(s.nodes, s.engines[i].node())
	}
	if err := os.WriteFile(filepath.Join(s.dir, "key"), []byte("hidden"), 0o600); err != nil {
		t.Fatal(err)
	}
	return s
}

func (s *swarm) token(role string) string {
	s.t.Helper()
	return s.engines[0].must("swarm", "join-token", "--quiet", role)
}

func (s *swarm) names(noun string) string {
	s.t.Helper()
	all := strings.Fields(s.must(noun, "ls", "--format", "{{.Name}}"))
	slices.Sort(all)
	return strings.Join(all, " ")
}

// must runs a command on a manager that is there.
func (s *swarm) must(args ...string) (out string) {
	s.t.Helper()
	testcluster.Wait(s.t, "a manager of the swarm", func(context.Context) error {
		var errs []error
		for _, e := range s.engines[:s.managers] {
			if e.stopped {
				continue
			}
			var err error
			if out, err = e.docker(args...); err == nil {
				return nil
			}
			errs = append(errs, err)
		}
		return errors.Join(errs...)
	})
	return out
}

// deploy deploys the stack, whose containers say the given word, and waits for them.
func (s *swarm) deploy(says string) {
	s.t.Helper()
	file := filepath.Join(s.dir, "shop.yml")
	if err := os.WriteFile(file, fmt.Appendf(nil, shop, s.image, says), 0o600); err != nil {
		s.t.Fatal(err)
	}
	s.must("stack", "deploy", "--resolve-image", "never", "-c", file, "shop")
	s.runs(says)
}

// runs waits until both containers of the stack say a word, and there are no others.
func (s *swarm) runs(says string) {
	s.t.Helper()
	testcluster.Wait(s.t, "containers that say "+says, func(context.Context) error {
		all := ""
		for _, e := range s.engines[s.managers:] {
			out, err := e.docker("ps", "--no-trunc", "--format", "{{.Command}}")
			if err != nil {
				return err
			}
			all += out + "\n"
		}
		if strings.Count(all, "/app "+says) != 2 || strings.Count(all, "/app") != 2 {
			return fmt.Errorf("there are\n%s%s", all, s.must("service", "ps", "--no-trunc", "shop_web"))
		}
		return nil
	})
}

// startFrom starts an engine of another swarm, which has everything that a backup has.
func (s *swarm) startFrom(backup string) {
	s.t.Helper()
	machine := s.machines[len(s.machines)-1]
	e := newEngine(s.t, machine)
	e.stop(syscall.SIGTERM)
	p := machine.Start("export-swarm", "--passphrase-file", filepath.Join(s.dir, "key"), "--advertise-addr", machine.IP,
		backup, filepath.Join(e.dir, "data", "swarm"))
	if code, err := p.WaitExit(within); code != 0 || err != nil {
		s.t.Fatalf("export-swarm: exit code %d, %v", code, err)
	}
	e.start()
	testcluster.Wait(s.t, "a manager that has started from the backup", func(context.Context) error {
		for _, noun := range []string{"service", "secret", "config"} {
			if there, here := e.names(noun), s.names(noun); there != here {
				return fmt.Errorf("%ss: %s; the swarm has %s", noun, there, here)
			}
		}
		return nil
	})
}

// containers returns the containers on the workers, and when they were started.
func (s *swarm) containers() string {
	s.t.Helper()
	all := ""
	for _, e := range s.engines[s.managers:] {
		inspect := []string{"inspect", "--format", "{{.Id}} {{.State.StartedAt}} {{.RestartCount}}"}
		all += e.must(append(inspect, strings.Fields(e.containers())...)...) + "\n"
	}
	return all
}

// killLeader kills the engine that leads the swarm, waits for another leader, and starts the engine again.
func (s *swarm) killLeader() {
	s.t.Helper()
	leader := func() int {
		id := s.must("node", "ls", "--filter", "role=manager", "--format", `{{if eq .ManagerStatus "Leader"}}{{.ID}}{{end}}`)
		return slices.Index(s.nodes, strings.TrimSpace(id))
	}
	was := leader()
	if was < 0 {
		s.t.Fatal("no engine leads the swarm")
	}
	e := s.engines[was]
	e.stop(syscall.SIGKILL)
	testcluster.Wait(s.t, "another leader", func(context.Context) error {
		if now := leader(); now < 0 || now == was {
			return fmt.Errorf("engine %d leads", now)
		}
		return nil
	})
	e.start()
}
