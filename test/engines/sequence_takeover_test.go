package engines

import (
	"fmt"
	"strings"
	"syscall"
	"time"
)

const noChange = "No container would stop or start"

// first returns the managerd that the migration has just started.
func (s *sequence) first() *daemon {
	d := &daemon{host: managerHost, dir: s.stateDir, socket: "unix://" + s.path("control"), process: s.process}
	s.aimCtl(d)
	return d
}

func (s *sequence) follow() {
	s.managerd("managerd follow")
	s.follower = s.first()
}

func (s *sequence) stopFollower() {
	s.stop(syscall.SIGINT, s.follower)
	s.follower = nil
}

func (s *sequence) startTakeOver() {
	s.stopFollower()
	s.managerd("managerd take-over", "--hostname", hostName(managerHost))
}

func (s *sequence) takeOver() {
	s.startTakeOver()
	s.says(noChange)
	s.lead()
}

func (s *sequence) lead() {
	s.t.Helper()
	s.says(leads)
	s.members = []*daemon{s.first()}
	s.changes++
}

// repeatTakeOver kills a takeover after it has paused the swarm. Whatever Docker acknowledges in between must survive the second attempt.
func (s *sequence) repeatTakeOver() {
	at := oneOf(s, "Pausing", "Converting", "Starting")
	s.t.Logf("  at %q", at)
	s.startTakeOver()
	s.says(noChange)
	s.says(at)
	s.end(syscall.SIGKILL)
	s.checkWriters()
	s.startTakeOver()
	s.lead()
}

// abandonTakeOver ends a takeover while it derives the key for the backup, which takes a second and precedes the pause.
func (s *sequence) abandonTakeOver() {
	s.startTakeOver()
	s.says("Saving")
	s.end(oneOf(s, syscall.SIGINT, syscall.SIGKILL))
	if strings.Contains(s.process.Stdout(), "Converting") {
		s.t.Log("  the signal came too late, so the takeover is repeated")
		s.startTakeOver()
		s.lead()
	}
}

func (s *sequence) declineTakeOver() {
	s.stopFollower()
	s.decline(managerHost, noChange+`.*Take over the swarm\?`, fmt.Sprintf(
		`managerd take-over --state-dir %s --listen-control-api unix://%s --engine-data-root %[3]s/data --engine-exec-root %[3]s/exec`,
		s.stateDir, s.path("control"), s.engines[managerHost].dir))
}

// decline runs a command at a terminal, and answers no to its question.
func (s *sequence) decline(host int, question, command string) {
	s.t.Helper()
	s.do(fmt.Sprintf(`! ip netns exec %s script -qec '%s' /dev/null <<<n`, s.machines[host].Namespace(), command), question)
}

// crossInVain checks that neither side gives the cluster away while a manager engine is cut off.
func (s *sequence) crossInVain() {
	if s.holdfastLeads() {
		s.eventually(`! ctl cluster hand-back --yes 2>&1`, `must be reachable`)
		return
	}
	s.startTakeOver()
	const patience = 3 * time.Minute // it waits two for the swarm to get a leader
	if code, err := s.process.WaitExit(patience); code == 0 || err != nil || strings.Contains(s.process.Stdout(), "Pausing") {
		s.t.Fatalf("the takeover ends with %d, %v: %s%s", code, err, s.process.Stdout(), s.process.Stderr())
	}
	if said := s.process.Stderr(); !strings.Contains(said, "must be reachable") && !strings.Contains(said, "has a leader") {
		s.t.Fatalf("the takeover does not say why it fails: %s", said)
	}
}
