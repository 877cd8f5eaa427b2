package engines

import (
	"errors"
	"slices"
	"strings"
	"syscall"
	"time"

	"holdfast/test/testcluster"
)

const handBackQuestion = `Hand the cluster back to Docker\?`

// retire stops the managers after a hand-back. The next takeover needs an empty directory.
func (s *sequence) retire(output string) {
	s.t.Helper()
	if !strings.Contains(output, handedBack) || strings.Contains(output, "would stop") || strings.Contains(output, "must leave the swarm") {
		s.t.Fatalf("want a hand-back that stops no container and misses no worker, got:\n%s", output)
	}
	s.former, s.members = s.members, nil
	for _, d := range s.former {
		d.witness = d.runs()
	}
	s.checkWriters(s.former...)
	s.stop(syscall.SIGTERM, s.former...)
	s.stateDir = s.path(s.newName("state"))
	s.changes++
}

func (s *sequence) handBackOnline() {
	r := s.shell(`ctl cluster hand-back --yes`)
	s.retire(r.Out + r.Err)
}

// handBackOffline uses the directory of any manager. One that lags is refused, and then the operator tries the next, as the hint says.
func (s *sequence) handBackOffline() {
	s.stop(oneOf(s, syscall.SIGTERM, syscall.SIGKILL), s.members...)
	from := s.random.IntN(len(s.members))
	for _, d := range slices.Concat(s.members[from:], s.members[:from]) {
		s.t.Logf("  on %s", hostName(d.host))
		s.process = s.machines[d.host].Start("hand-back", "--yes", "--state-dir", d.dir)
		if d.spent = s.exits() == 0; d.spent || !strings.Contains(s.process.Stderr(), "older than") {
			break
		}
	}
	s.retire(s.process.Stdout() + s.process.Stderr())
}

func (s *sequence) declineOnline() {
	s.decline(managerHost, handBackQuestion, `ctl cluster hand-back`)
}

// declineOffline adds --force, so that the question is also asked about a directory that lags.
func (s *sequence) declineOffline() {
	d := oneOf(s, s.members...)
	s.stop(syscall.SIGTERM, s.members...)
	s.decline(d.host, handBackQuestion, `managerd hand-back --force --state-dir `+d.dir)
	s.checkWriters()
	s.heal()
}

// announceHandBack starts a hand-back, and returns in the second between its announcement and its commit.
func (s *sequence) announceHandBack() *testcluster.Process {
	s.t.Helper()
	announcements := func() (n int) {
		for _, d := range s.members {
			n += strings.Count(d.process.Stderr(), logAnnouncing)
		}
		return n
	}
	before := announcements()
	ctl := s.at.StartCtl("--socket", oneOf(s, s.reachable()...).socket, "cluster", "hand-back", "--yes")
	for end := time.Now().Add(within); announcements() == before; time.Sleep(time.Millisecond) {
		if ctl.Exited() || time.Now().After(end) {
			s.t.Fatalf("the hand-back was not announced: %s%s", ctl.Stdout(), ctl.Stderr())
		}
	}
	return ctl
}

// abandonHandBack ends ctl, and leaves the rest to the cluster.
func (s *sequence) abandonHandBack() {
	s.process = s.announceHandBack()
	s.end(oneOf(s, syscall.SIGINT, syscall.SIGKILL))
	var late bool
	s.await("the hand-back to end or to commit", func() error {
		r := s.shell(`ctl config create ` + s.newName("write") + ` stack.yml`)
		if late = strings.Contains(r.Err, "handed back"); r.Code != 0 && !late {
			return errors.New(r.Err)
		}
		return nil
	})
	if late {
		s.t.Log("  the signal came too late, so the hand-back is finished")
		s.handBackOnline()
	}
}

// stallHandBack freezes the manager engines, so that a hand-back commits and cannot deliver. It reports whether that came in time.
func (s *sequence) stallHandBack() bool {
	s.t.Helper()
	ctl := s.announceHandBack()
	for _, e := range s.managerEngines() {
		e.signal(syscall.SIGSTOP)
	}
	code, err := ctl.WaitExit(2 * within)
	for _, e := range s.managerEngines() {
		e.signal(syscall.SIGCONT)
	}
	if err != nil {
		s.t.Fatal(err)
	}
	if code == 0 {
		s.t.Log("  the engines were frozen too late")
		s.retire(ctl.Stdout())
		return false
	}
	s.do(`! ctl config create refused stack.yml 2>&1`, `handed back`)
	s.checkWriters()
	return true
}

func (s *sequence) finishHandBack() {
	if s.stallHandBack() {
		s.handBackOnline()
	}
}

func (s *sequence) abortHandBack() {
	if s.stallHandBack() {
		s.do(`ctl cluster hand-back --abort --yes`, ``)
	}
}

// startFormer starts the managers of the last hand-back, as a reboot does where nobody has disabled them. Then it tries to take the
// swarm over from their directories, one at a time.
func (s *sequence) startFormer() {
	s.stopFollower()
	former := s.former
	s.former = nil
	var started []*daemon
	for _, d := range former {
		if s.launch(d); d.spent {
			s.refusesToStart()
		} else {
			started = append(started, d)
		}
	}
	if 2*len(started) > len(former) { // those that have missed the hand-back need a leader to find it out
		for _, d := range started {
			s.eventually(`! timeout 5 ctl --socket `+d.socket+` config create late$RANDOM stack.yml 2>&1`, `handed back`)
		}
	}
	s.checkWriters(started...)
	s.check()
	s.stop(syscall.SIGTERM, started...)
	for _, d := range former {
		if d.spent || d.witness {
			s.process = s.machines[d.host].Start("take-over", "--yes", "--state-dir", d.dir, "--listen-control-api", d.socket,
				"--engine-data-root", s.engines[managerHost].dir+"/data", "--engine-exec-root", s.engines[managerHost].dir+"/exec")
			s.refusesToStart()
		}
	}
}

func (s *sequence) refusesToStart() {
	s.t.Helper()
	if code := s.exits(); code == 0 || !strings.Contains(s.process.Stderr(), "handed back") {
		s.t.Fatalf("managerd on a directory that was handed back ends with %d: %s", code, s.process.Stderr())
	}
}
