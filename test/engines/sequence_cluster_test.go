package engines

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"

	"holdfast/test/testcluster"
)

// daemon is a managerd of a sequence.
type daemon struct {
	host        int
	dir, socket string
	process     *testcluster.Process
	stopped     bool // by the test
	spent       bool // the cluster was handed back offline from its directory
	witness     bool // it was running when the cluster was handed back online
}

func (d *daemon) runs() bool { return d != nil && !d.stopped }

// reachable returns the managers that run and are not cut off.
func (s *sequence) reachable() []*daemon {
	return slices.DeleteFunc(slices.Clone(s.members), func(d *daemon) bool { return !d.runs() || d.host == s.cut })
}

// aimCtl makes ctl talk to the given managers.
func (s *sequence) aimCtl(daemons ...*daemon) {
	var sockets []string
	for _, d := range daemons {
		sockets = append(sockets, d.socket)
	}
	s.write("sockets", strings.Join(sockets, ","))
}

// launch starts a plain managerd. It names no address of its own, because the operator of the guide does not.
func (s *sequence) launch(d *daemon, more ...string) {
	d.socket, d.stopped = "unix://"+d.dir+".control", false
	d.process = s.machines[d.host].Start(append(more, "--state-dir", d.dir, "--hostname", hostName(d.host),
		"--listen-remote-api", ":2378", "--listen-control-api", d.socket)...)
	s.process = d.process
}

func (s *sequence) stop(signal syscall.Signal, daemons ...*daemon) {
	s.t.Helper()
	for _, d := range daemons {
		if !d.runs() {
			continue
		}
		if d.process.Exited() {
			s.t.Fatalf("managerd on %s has exited by itself: %s", hostName(d.host), d.process.Stderr())
		}
		s.process, d.stopped = d.process, true
		s.end(signal)
	}
}

// stepClocks sets the clocks of one manager or of all ahead or back, begins an update meanwhile, and corrects them.
func (s *sequence) stepClocks() {
	// Docker's root CA is valid from five minutes before the swarm was created. With an earlier time, no connection could be made.
	offset, wrong := oneOf(s, "2h", "-4m", "744h"), oneOf(s, s.reachable(), s.reachable()[:1])
	s.t.Logf("  %d by %s", len(wrong), offset)
	set := func(offset string) {
		for _, d := range wrong {
			if err := os.WriteFile(d.dir+".clock", []byte(offset), 0o600); err != nil {
				s.t.Fatal(err)
			}
		}
	}
	set(offset)
	s.eventually(`ctl cluster status 2>&1`, `its clock`)
	s.eventually(`docker service update --detach --force `+pulse, pulse)
	for host := range spareHost {
		s.planned = append(s.planned, place{hostName(host), pulse})
	}
	set("0s")
}

// addManagers adds one or two, so that clusters of three are not rare.
func (s *sequence) addManagers() {
	for range min(oneOf(s, 1, 2, 2), 3-len(s.members)) {
		free := slices.DeleteFunc([]int{changingHost, workerHost, spareHost}, func(host int) bool {
			return slices.ContainsFunc(s.members, func(d *daemon) bool { return d.host == host })
		})
		d := &daemon{host: oneOf(s, free...), dir: s.path(s.newName("added"))}
		s.t.Logf("  on %s", hostName(d.host))
		s.do(`ctl cluster token manager | grep -o -e '--join-addr.*' | tee join`, `--join-token`)
		s.launch(d, strings.Fields(s.shell(`cat join`).Out)...)
		s.says(leads)
		s.members = append(s.members, d)
		s.eventually(`ctl member ls | grep -c voter`, fmt.Sprintf(`^%d$`, len(s.members)))
	}
	s.aimCtl(s.members...)
}

func (s *sequence) loseManager() {
	d := oneOf(s, s.reachable()...)
	s.t.Logf("  on %s", hostName(d.host))
	s.stop(syscall.SIGKILL, d)
	s.aimCtl(s.reachable()...)
}

func (s *sequence) changeRole() {
	s.promoted = !s.promoted
	s.plan(changingHost, "shop_proxy")
	s.plan(changingHost, "shop_app")
	verb, role := "demote", "^active false$"
	if s.promoted {
		verb, role = "promote", "^active true$"
	}
	s.eventually(`docker node `+verb+` worker2`, ``)
	s.eventually(`on worker2 docker info --format '{{.Swarm.LocalNodeState}} {{.Swarm.ControlAvailable}}'`, role)
}

// cutLink may last until the host counts as down. Then both sides replace its containers.
func (s *sequence) cutLink() {
	s.cut = oneOf(s, changingHost, changingHost, workerHost)
	s.t.Logf("  of %s", hostName(s.cut))
	s.machines[s.cut].Connect(false)
	s.plan(s.cut, "")
	if s.holdfastLeads() {
		s.aimCtl(s.reachable()...)
	}
}

func (s *sequence) heal() {
	if s.cut != noHost {
		s.machines[s.cut].Connect(true)
		s.cut = noHost
	}
	for _, d := range s.members {
		if !d.runs() {
			s.launch(d)
		}
	}
	if s.holdfastLeads() {
		s.aimCtl(s.members...)
	}
}

// restore puts a copy of the swarm's directory back, and so undoes a service that a follower has seen. A second manager would keep the
// later state, so it is demoted first.
func (s *sequence) restore() {
	if s.promoted {
		s.changeRole()
		s.check()
	}
	e := s.engines[managerHost]
	e.signal(syscall.SIGSTOP) // the copy is then as consistent as a disk after a crash
	copied := s.try(step{works, `rm -rf copy; cp -a ` + e.dir + `/data/swarm copy`, `^$`})
	if e.signal(syscall.SIGCONT); copied != nil {
		s.t.Fatal(copied)
	}
	s.do(`docker service create --detach --no-resolve-image --name undone --constraint node.hostname==worker1 app:1`, anID)
	s.eventually(`running undone`, `^/app$`)
	if s.follower != nil {
		s.eventually(`ctl service ls`, `undone`)
	}
	s.plan(managerHost, "")
	e.stop(syscall.SIGTERM)
	s.do(`rm -r `+e.dir+`/data/swarm; cp -a copy `+e.dir+`/data/swarm`, `^$`)
	e.start()
	// An engine that is forced while it still sets up its overlay networks can deadlock. A container in one shows that it has finished.
	s.eventually(`docker ps --quiet --filter name=^web`, `^\w+$`)
	s.eventually(`docker swarm init --force-new-cluster --advertise-addr `+e.machine.IP, `is now a manager`)
	s.eventually(`docker service ls --quiet --filter name=undone`, `^$`)
	if e.hasLostNetworks() { // forcing a swarm has the same race as unlocking it
		s.t.Logf("%s has lost its overlay networks in docker swarm init --force-new-cluster, and is restarted", e.hostname())
		e.stop(syscall.SIGTERM)
		e.start()
	}
	s.settle()
}

// TestClockStepsUnderEngines draws only steps of the clocks, with one manager and with several.
func TestClockStepsUnderEngines(t *testing.T) {
	onlyInSoak(t)
	s := newSequence(t, 1)
	step, add := s.stepClocks, s.addManagers
	for _, do := range []func(){s.takeOver, step, step, add, add, step, step, step} {
		do()
		s.check()
	}
}
