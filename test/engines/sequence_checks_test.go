package engines

import (
	"cmp"
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"holdfast/test/testcluster"
)

// pulse is the service that runs on each host. Once its update has arrived there, so has all that the step before did to that host.
const pulse = "shop_pulse"

// steadyServices run all the time, and are seldom updated, so that they go through the steps with different pasts.
var steadyServices = []string{"web", "shop_proxy", "shop_app", "shop_db"}

// place is where containers run. In a plan, an empty service stands for all.
type place struct{ host, service string }

type container struct {
	place
	id, image string
	running   bool
}

// check tests what must hold after each step.
func (s *sequence) check() {
	s.t.Helper()
	if s.isSound() {
		s.eventually(`timeout 5 docker node update --label-add checked=`+s.newName("at")+` worker1`, `^worker1$`)
	}
	s.checkWriters()
	if !s.isSound() {
		s.compare(s.allContainers())
		return
	}
	s.checkNothingLost()
	s.updateImages(pulse)
	s.compare(s.settle())
	s.checkWork()
	s.compare(s.settle())
}

// checkWriters tries a write at the socket of every managerd and every manager engine. A manager engine forwards writes to Holdfast, so its
// answer does not show which side has stored the write. If the engine has stored it, checkNothingLost later reports the write as lost.
func (s *sequence) checkWriters(more ...*daemon) {
	s.t.Helper()
	type attempt struct {
		command []string
		name    string
		allowed bool
		err     error
	}
	var attempts []*attempt
	add := func(host int, allowed bool, command ...string) {
		name := s.newName("write")
		command = slices.Concat([]string{"netns", "exec", s.machines[host].Namespace()}, command,
			[]string{"config", "create", name, s.path("stack.yml")})
		attempts = append(attempts, &attempt{command: command, name: name, allowed: allowed && s.hasQuorum() && host != s.cut})
	}
	for host, e := range s.managerEngines() {
		add(host, true, "docker", "--host", "unix://"+e.dir+"/docker.sock")
	}
	for _, d := range slices.Concat(s.members, more, []*daemon{s.follower}) {
		if d.runs() {
			add(d.host, slices.Contains(s.members, d), filepath.Join(testcluster.Binaries(s.t), "ctl"), "--socket", d.socket)
		}
	}
	// A write without a leader waits. One that is given up here says nothing, and proves nothing against either side.
	ctx, cancel := context.WithTimeout(s.t.Context(), 3*time.Second)
	defer cancel()
	var group sync.WaitGroup
	for _, a := range attempts {
		group.Go(func() { a.err = exec.CommandContext(ctx, "ip", a.command...).Run() })
	}
	group.Wait()
	for _, a := range attempts {
		if a.err != nil {
			continue
		}
		if s.acknowledged = append(s.acknowledged, a.name); !a.allowed {
			s.t.Fatalf("a write was accepted by a manager that must not lead (%s): ip %s", s, strings.Join(a.command, " "))
		}
	}
}

// checkNothingLost checks that each manager of the leading side takes writes, and has all that anybody has ever acknowledged.
func (s *sequence) checkNothingLost() {
	s.t.Helper()
	var clients []string
	for host := range s.managerEngines() {
		clients = append(clients, "on "+hostName(host)+" timeout 5 docker")
	}
	for _, d := range s.reachable() {
		clients = append(clients, "timeout 5 ctl --socket "+d.socket)
	}
	for _, client := range clients {
		s.await("a write with "+client, func() error {
			name := s.newName("write")
			err := s.try(step{works, client + ` config create ` + name + ` stack.yml`, ``})
			if err == nil {
				s.acknowledged = append(s.acknowledged, name)
			}
			return err
		})
	}
	s.write("acknowledged", strings.Join(s.acknowledged, "\n")+"\n")
	for _, client := range clients {
		s.eventually(client+` config ls --format '{{.Name}}' | sort | comm -13 - <(sort acknowledged)`, `^$`)
	}
	if s.follower != nil {
		s.eventually(`for kind in service config; do
			diff <(docker $kind ls --format '{{.Name}}' | sort) <(ctl $kind ls --format '{{.Name}}' | sort); done`, `^$`)
	}
}

// checkWork checks that the leading side scales, finds a secret by its name, replaces a killed container, and updates an older service.
func (s *sequence) checkWork() {
	s.t.Helper()
	host := s.random.IntN(len(s.engines))
	s.plan(host, pulse)
	killed := s.known[slices.IndexFunc(s.known, func(c container) bool { return c.running && c.place == place{hostName(host), pulse} })]
	s.engines[host].must("kill", killed.id)

	for host := range s.engines {
		s.plan(host, "idle")
	}
	s.do(`docker secret inspect --format '{{.Spec.Name}}' key`, `^key$`)
	s.update(`--secret-rm key --secret-add key --replicas 1 idle`)
	s.eventually(`for w in worker{1,2,3}; do on $w docker ps -q --filter name=^idle | on $w xargs -r -n1 docker logs; done`,
		`^later hidden <nil>$`)
	s.update(`--replicas 0 idle`)
	if s.random.IntN(3) == 0 {
		s.updateImages(oneOf(s, steadyServices...))
	}
}

// update repeats an update that has collided with a write of the orchestrator, as an operator would.
func (s *sequence) update(arguments string) {
	s.t.Helper()
	s.await("an update", func() error {
		err := s.try(step{works, `docker service update --detach --no-resolve-image ` + arguments, ``})
		if err != nil && !strings.Contains(err.Error(), "out of sequence") {
			s.t.Fatal(err)
		}
		return err
	})
}

// updateImages gives services their other image, and waits until only that one runs.
func (s *sequence) updateImages(services ...string) {
	s.t.Helper()
	for _, service := range services {
		s.images[service] = map[string]string{"app:1": "app:2", "app:2": "app:1"}[s.imageOf(service)]
		s.update(`--image ` + s.images[service] + ` ` + service)
		for host := range s.engines {
			s.plan(host, service)
		}
	}
	s.settle()
	// The errors of the tasks say why an update has not completed.
	names := strings.Join(services, " ")
	s.eventually(`states=$(docker service inspect --format '{{.UpdateStatus.State}}' `+names+` | sort -u); echo "$states"; `+
		`[ "$states" = completed ] || docker service ps --no-trunc --format '{{if .Error}}{{.Name}} {{.Node}} {{.Error}}{{end}}' `+names+
		` | sort -u`, `^completed$`)
}

func (s *sequence) imageOf(service string) string { return cmp.Or(s.images[service], "app:1") }

// settle waits until each host runs just the containers that its role asks for, and returns all containers.
func (s *sequence) settle() (all []container) {
	s.t.Helper()
	var want []string
	for host := range s.engines {
		services := []string{"web", pulse, "shop_app"}
		if host < len(s.managerEngines()) {
			services[2] = "shop_proxy"
		}
		if host == workerHost {
			services = append(services, "shop_db", "lasting")
		}
		for _, service := range services {
			want = append(want, hostName(host)+" "+service+" "+s.imageOf(service))
		}
	}
	slices.Sort(want)
	s.await("the right containers", func() error {
		all = s.allContainers()
		var got []string
		for _, c := range all {
			if c.running {
				got = append(got, c.host+" "+c.service+" "+c.image)
			}
		}
		if slices.Sort(got); !slices.Equal(got, want) {
			return fmt.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
		}
		return nil
	})
	return all
}

// allContainers includes those that have ended, so that a job which runs again is noticed.
func (s *sequence) allContainers() (all []container) {
	s.t.Helper()
	const format = `{{.ID}} {{.State}} {{.Image}} {{.Label "com.docker.swarm.service.name"}}`
	for host, e := range s.engines {
		for line := range strings.Lines(e.must("ps", "--all", "--format", format)) {
			f := strings.Fields(line)
			if len(f) != 4 {
				s.t.Fatalf("%s has a container of no service: %s", hostName(host), line)
			}
			if f[1] != "created" {
				all = append(all, container{place{hostName(host), f[3]}, f[0], f[2], f[1] == "running"})
			}
		}
	}
	return all
}

// plan allows containers to stop and start until the next comparison in a sound cluster.
func (s *sequence) plan(host int, service string) {
	s.planned = append(s.planned, place{hostName(host), service})
}

// compare fails if a container has stopped or started against the plan. Those that had ended before may have been removed.
func (s *sequence) compare(now []container) {
	s.t.Helper()
	unplanned := func(c container) bool {
		return c.service == "done" || !slices.Contains(s.planned, c.place) && !slices.Contains(s.planned, place{host: c.host})
	}
	for _, c := range s.known {
		if c.running && !slices.Contains(now, c) && unplanned(c) {
			s.t.Errorf("the container %s of %s on %s has stopped", c.id, c.service, c.host)
		}
	}
	for _, c := range now {
		if !slices.ContainsFunc(s.known, func(k container) bool { return k.id == c.id }) && unplanned(c) {
			s.t.Errorf("the container %s of %s on %s has started", c.id, c.service, c.host)
		}
	}
	if s.t.Failed() {
		s.t.Fatalf("the plan was %v, and the tasks are\n%s", s.planned, s.shell(`timeout 5 docker node ps worker{1,2,3}`).Out)
	}
	if s.known = now; s.isSound() {
		s.planned = nil
	}
}
