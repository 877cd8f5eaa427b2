package engines

import (
	"fmt"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"holdfast/internal/testsupport/prereq"
	"holdfast/test/testcluster"
)

// TestStreams checks that exec and one-off commands lose neither input nor output, on the newest and the oldest engine.
func TestStreams(t *testing.T) {
	prereq.Long(t)
	t.Parallel()
	for name, program := range map[string]string{"newest": defaultEngine(), "oldest": oldestEngine} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newExecSite(t, 1, program)
			s.checkPausedReader("ctl service exec web")
			s.checkPausedReader("docker exec " + s.webContainer())
			s.checkCrashBehindPausedReader()
			s.checkAttachedRuns()

			// From here on, the manager needs no relay.
			s.flags[0] = append(s.flags[0], "--docker-engine", "unix://"+s.engines[0].dir+"/docker.sock")
			s.checkRunsDuringRestart()
			s.checkPausedReader("ctl service exec web")
			s.checkCrashBehindPausedReader()

			s.expect("ctl cluster update --exec=false", 0, "")
			s.expect("ctl service run -i web -- cat", 4, "need exec")
			s.expect("ctl service run web -- true >out && cat out", 0, "\ntrue ")
		})
	}
}

func (s *execSite) webContainer() string {
	return s.engines[0].must("ps", "--quiet", "--filter", `name=^web\.`)
}

// direct begins a command that uses the first engine's own socket.
func (s *execSite) direct() string { return "docker -H unix://" + s.engines[0].dir + "/docker.sock " }

// checkPausedReader lets a command end while all buffers are full, and reads on only after the engine's two seconds.
func (s *execSite) checkPausedReader(exec string) {
	reader := fmt.Sprintf("{ head -c 1; while %stop %s | grep flood >/dev/null; do sleep 0.2; done; sleep 3; cat; } | wc -c",
		s.direct(), s.webContainer())
	s.expect(exec+" /app flood 2>written | "+reader+" >got && cat written got && test $(cat got) -ge $(tail -1 written)", 0, "")
}

func (s *execSite) checkCrashBehindPausedReader() {
	old := s.webContainer()
	crash := fmt.Sprintf("kill -9 $(%sinspect -f '{{.State.Pid}}' %s)", s.direct(), old)
	awaitOther := fmt.Sprintf("timeout 60 sh -c 'until %sps -q -f name=^web | grep -v %s; do sleep 0.2; done'", s.direct(), old)
	s.expect("ctl service exec web /app dump 1000 | { head -c 1; sleep 2; "+crash+"; "+awaitOther+" >new; cat; } >/dev/null", 137, "")
	s.expect("test -s new", 0, "")
	s.eventually("ctl service exec web /app true", 0, "")
}

func (s *execSite) checkAttachedRuns() {
	s.expect("head -c 3000000 /dev/urandom >data; ctl service run -i web -- cat <data 2>err | cmp - data", 0, "^$")
	s.expect("ctl service run -i -u 12 -w /dev -e GREETING=hello web -- describe </dev/zero 2>err; echo $?; cat err", 0,
		"(?s)^12 /dev hello <nil>\n7\n.*on stderr$")
	s.expect("ctl service run -i --entrypoint= web -- /absent", 127, "/absent: no such file")
	s.expect("ctl service run -t web -- describe", 7, "1000 /  <nil>\r\n")
	s.expect("ctl service run web -- cat <data", 2, "add -i")
	s.expect("{ until ctl service ls | grep -e -run_ >/dev/null; do sleep 0.1; done; echo; } | ctl service run web -- after 1s true", 1,
		"has run without the data")

	ctl := filepath.Join(testcluster.Binaries(s.t), "ctl")
	v := s.inTerminal(ctl, "--socket", s.sockets[0], "service", "run", "-it", "web", "--", "converse")
	v.resize(40, 120)
	v.shows("size 40x120")
	v.types("\x03", "got Ctrl-C")
	v.types("exit\r", "")
	v.ends("", 9)
	s.expect("ctl service ls -o name", 0, "^web\n$")
}

// startRun starts a one-off command whose input has begun and never ends. It returns once the command has repeated that input.
func (s *execSite) startRun() *testcluster.Process {
	const script = `rm -f "$2"; mkfifo "$2"; exec 3<>"$2"; echo begun >&3; exec "$0" --socket "$1" service run -i web -- cat <&3`
	p := testcluster.StartProgram(s.t, "sh", "ctl", "-c", script,
		filepath.Join(testcluster.Binaries(s.t), "ctl"), s.sockets[0], filepath.Join(s.dir, "fifo"))
	awaitOutput(s.t, p, "begun\n")
	return p
}

// checkRunsDuringRestart restarts the manager. That ends a command with an input, but not one without.
func (s *execSite) checkRunsDuringRestart() {
	attached := s.startRun()
	logged := s.machines[0].StartCtl("--socket", s.sockets[0], "service", "run", "web", "--", "after", "8s", "true")
	s.eventually(s.direct()+"ps -q -f name=-run_ | wc -l", 0, "^2\n")
	s.killLeader()

	if code, err := logged.WaitExit(within); code != 0 || err != nil || !strings.HasPrefix(logged.Stdout(), "true ") {
		s.t.Errorf("without an input, the exit code is %d (%v): %s%s", code, err, logged.Stdout(), logged.Stderr())
	}
	if code, err := attached.WaitExit(within); code != 5 || err != nil {
		s.t.Errorf("with an input, the exit code is %d (%v): %s", code, err, attached.Stderr())
	}
	s.eventually("ctl service ls -o name", 0, "^web\n$")
}

// TestAbandonedRun kills ctl and the manager in the middle of a command's input. The command must not see the end of that input, with
// which it would succeed, and its container must stop by itself.
func TestAbandonedRun(t *testing.T) {
	prereq.Long(t)
	t.Parallel()
	s := newExecSite(t, 1, defaultEngine())
	p := s.startRun()
	container := s.engines[0].must("ps", "--quiet", "--filter", "name=-run_")
	for _, p := range []*testcluster.Process{p, s.processes[0]} {
		if err := p.Signal(syscall.SIGKILL); err != nil {
			t.Fatal(err)
		}
	}
	s.expect("timeout 100 "+s.direct()+"wait "+container+" && "+s.direct()+"logs "+container, 0, "^125\n.*its caller is gone")
}
