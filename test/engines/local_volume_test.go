package engines

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"holdfast/internal/testsupport/prereq"
	"holdfast/test/testcluster"
)

// dataSite is an execSite with two engines. The service db writes to the volume "data" of the first, which was created by hand.
type dataSite struct {
	*execSite
	image string
	files string // what describeFiles says of that volume
}

func newDataSite(t testing.TB, managerCount int, fill func(dir string)) *dataSite {
	t.Helper()
	s := &dataSite{execSite: newExecSite(t, managerCount, defaultEngine(), defaultEngine())}
	s.image = s.engines[0].must("ps", "--no-trunc", "--format", "{{.Image}}")
	s.engines[0].must("volume", "create", "data")
	fill(s.dirOf(0, "data"))

	// Only a record can lead the task to its data. The task ignores its stop signal, so that it takes a while to stop.
	s.expect("ctl volume ls --local", 0, `(?m)^data +`+s.hosts[0]+` +current`)
	s.expect("ctl --timeout 2m service create --name db --stop-signal WINCH --stop-grace-period 2s --no-healthcheck "+
		"--mount source=data,target=/data,volume-label=of={{.Service.Name}} "+s.image+" idle", 0, "")
	s.runsOn(0)
	return s
}

func newAwkwardSite(t *testing.T, managerCount int) *dataSite {
	s := newDataSite(t, managerCount, func(dir string) { writeAwkwardFiles(t, dir) })
	s.files = describeFiles(t, s.dirOf(0, "data"))
	return s
}

func (s *dataSite) dirOf(engine int, volume string) string {
	return s.engines[engine].must("volume", "inspect", "--format", "{{.Mountpoint}}", volume)
}

func (s *dataSite) wantFiles(engine int, volume string) {
	s.t.Helper()
	if got := describeFiles(s.t, s.dirOf(engine, volume)); got != s.files {
		s.t.Fatalf("%s on %s has:\n%s\nwant:\n%s", volume, s.hosts[engine], got, s.files)
	}
}

func (s *dataSite) containersOfDB(engine int) []string {
	return strings.Fields(s.engines[engine].must("ps", "--quiet", "--filter", "name=^db[.]"))
}

// awaitDB returns the engine of db's only container, once the managers want it to stay.
func (s *dataSite) awaitDB() (engine int) {
	s.t.Helper()
	err := testcluster.Poll(testcluster.Context(s.t, 3*within), "db", func(context.Context) error {
		_, held := s.sh("ctl local-volume ls -q -l .copying=true")
		_, wanted := s.sh("ctl service ps db --filter desired-state=running")
		first, second := s.containersOfDB(0), s.containersOfDB(1)
		engine = len(second)
		isWanted := regexp.MustCompile(s.hosts[min(engine, 1)] + " +running +running").MatchString(wanted)
		if held != "" || len(first)+len(second) != 1 || !isWanted {
			return fmt.Errorf("it has the containers %v and %v, the holds %q, and the tasks:\n%s", first, second, held, wanted)
		}
		return nil
	})
	if err != nil {
		s.t.Fatal(err)
	}
	return engine
}

func (s *dataSite) runsOn(engine int) {
	s.t.Helper()
	if got := s.awaitDB(); got != engine {
		s.t.Fatalf("db runs on %s", s.hosts[got])
	}
}

func TestLocalVolumes(t *testing.T) {
	prereq.Long(t)
	t.Parallel()
	s := newAwkwardSite(t, 2) // each engine has its session with some manager, which need not be the one that is called
	a, b := s.hosts[0], s.hosts[1]

	s.expect("ctl volume save data >data.tar", 6, "db.1 writes to it")
	s.expect("ctl volume save --node "+b+" data >data.tar", 7, "does not exist")
	s.expect("ctl volume save --live data | tar -t ./setuid", 0, "")
	s.expect("ctl --socket "+s.sockets[1]+" volume save --stop data >data.tar", 0, "copied the volume data")
	s.runsOn(0)

	load := "ctl volume load --node " + b + " copy"
	s.expect("head -c -1024 data.tar >cut.tar; "+load+" <cut.tar", 1, "truncated")
	s.expect("gzip -1 <data.tar | head -c 1000 >data.gz; "+load+" <data.gz", 1, "gzip")
	s.expect("mkdir in; echo x >escaped; tar -C in -P -cf hostile.tar ../escaped; "+load+" <hostile.tar", 1, "escaped")
	if left := s.engines[1].must("volume", "ls", "--quiet"); left != "" {
		t.Errorf("the archives that were refused have left %s", left)
	}
	s.expect("ctl local-volume ls -o name", 0, "^data\n$")
	s.expect(load+" <data.tar", 0, "Loaded")
	s.expect(load+" <data.tar", 6, "has other data.*\n.*ctl volume rm --node "+b+" copy")
	s.wantFiles(1, "copy")

	// The engines know of more than the managers do.
	intruder := s.engines[0].must("run", "--detach", "--network", "none", "--volume", "data:/data", s.image, "idle")
	before := s.containersOfDB(0)
	s.expect("ctl service move db --to "+b, 6, "the container .* uses it")
	s.engines[0].must("rm", "--force", intruder)
	s.engines[1].must("volume", "create", "data")
	if err := os.WriteFile(filepath.Join(s.dirOf(1, "data"), "precious"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	s.expect("ctl service move db --to "+b, 6, "has other data")
	if after := s.containersOfDB(0); after[0] != before[0] {
		t.Error("a move that was refused has stopped the task")
	}
	s.expect("ctl volume rm --node "+b+" data copy", 0, "")

	s.checkUnstartableMoves()
	s.checkExternalVolume()

	drain := "ctl node drain --move-data " + s.engines[0].node()
	s.expect("ctl service create -d --name gone --constraint node.hostname=="+a+" --mount source=left,target=/d "+s.image+" idle", 0, "")
	s.eventually("ctl local-volume ls -o name", 0, "left")
	s.expect("ctl service rm gone; "+drain, 2, "the volume left stays on node "+a)
	s.expect(drain+" --yes=leave-data", 0, "Moved 1 task")
	s.runsOn(1)
	s.wantFiles(0, "data")
	s.wantFiles(1, "data")
	if label := s.engines[1].must("volume", "inspect", "--format", "{{.Labels.of}}", "data"); label != "db" {
		t.Errorf("the new volume has the label %q", label)
	}
	s.expect("ctl volume ls --local --size", 0, fmt.Sprintf(`data +%s +earlier +\d.*\ndata +%s +current +\d.* db.1\n`, a, b))
	s.expect("ctl volume rm --node "+b+" data", 6, "in use by db.1")
	s.expect("ctl volume rm --node "+a+" data", 0, "")
	s.expect("cat audit0 audit1", 0, `(?s)"operation":"move service".*"operation":"remove volume"`)

	s.expect("ctl cluster update --exec=false", 0, "")
	s.expect("ctl volume save --live data >data.tar", 4, "turned off")
}

// checkUnstartableMoves checks that no task is stopped for a node that would reject it.
func (s *dataSite) checkUnstartableMoves() {
	for want, rest := range map[string]string{
		"lacks the image":        "localhost:1/elsewhere:1",
		"engine refuses a mount": "--mount type=bind,readonly,source=/no/such/directory,target=/etc/app " + s.image,
	} {
		s.expect("ctl service create -d --name stuck --resolve-image never --replicas 0 --mount source=stuck,target=/data "+rest, 0, "")
		s.expect("ctl service home -d --yes --accept --node "+s.hosts[0]+" stuck", 0, "")
		s.expect("ctl service move stuck --to "+s.hosts[1], 6, want)
		s.expect("ctl service rm stuck && ctl local-volume rm stuck", 0, "")
	}
}

// checkExternalVolume checks that a deployment finds a volume that was created by hand, and is refused without one.
func (s *dataSite) checkExternalVolume() {
	file := "{services: {app: {image: '" + s.image + "', command: [idle], volumes: ['made:/data']}}, volumes: {made: {external: true}}}"
	deploy := "echo " + quote(file) + " | ctl stack deploy -d --resolve-image never -c - ext"
	s.expect(deploy, 6, "no node is known to have the external volume made")
	s.engines[1].must("volume", "create", "made")
	s.expect(deploy, 0, "")
	s.eventually("ctl service home ext_app", 0, "(?m)^1 +"+s.hosts[1])
	s.expect("ctl stack rm --yes ext && ctl volume rm --node "+s.hosts[1]+" made", 0, "")
}

// The steps of a move that can be seen from outside. Each function returns while the move is in its step.
func (s *dataSite) stepsOfMove(ctl *testcluster.Process, to int) map[string]func() {
	says := func(text string) {
		testcluster.Wait(s.t, text, func(context.Context) error {
			if !strings.Contains(ctl.Stderr(), text) {
				return fmt.Errorf("ctl has printed %q", ctl.Stderr())
			}
			return nil
		})
	}
	relay := func() (id string) {
		testcluster.Wait(s.t, "the target's relay", func(context.Context) error {
			if id = s.engines[to].must("ps", "--quiet", "--filter", "volume=data", "--filter", "name=holdfast-relay"); id == "" {
				return fmt.Errorf("ctl has printed %q", ctl.Stderr())
			}
			return nil
		})
		return id
	}

	return map[string]func(){
		"preparing": func() { relay() },
		"stopping":  func() { says("to stop") },
		"copying": func() {
			s.engines[to].must("update", "--cpu-period", "100000", "--cpu-quota", "2000", relay())
			s.eventually("test -s "+filepath.Join(s.dirOf(to, "data"), "large"), 0, "")
		},
		"verified": func() { says("copied the volume") },
		"starting": func() { says("Moved") },
	}
}

// partiesOfMove returns the functions that kill a party of a move, and start it again. ctl calls the manager with the given index.
func (s *dataSite) partiesOfMove(ctl *testcluster.Process, manager, to int) map[string]func() {
	kill := func(p *testcluster.Process) {
		p.Signal(syscall.SIGKILL) //nolint:errcheck,gosec // ctl may have ended
		p.WaitExit(within)        //nolint:errcheck,gosec // see above
	}
	crash := func(e *engine) {
		e.stop(syscall.SIGKILL)
		e.start()
	}

	return map[string]func(){
		"ctl": func() { kill(ctl) },
		"the manager": func() {
			kill(s.processes[manager])
			s.processes[manager] = s.machines[manager].Start(s.flags[manager]...)
		},
		"the leader": func() { s.killLeader() },
		"the source": func() { crash(s.engines[1-to]) },
		"the target": func() { crash(s.engines[to]) },
	}
}

// interrupt kills a party in a step of a move. The task must then run on complete data, and the move must be possible afterwards.
func (s *dataSite) interrupt(party, step string) {
	s.t.Logf("%s is killed while %s", party, step)
	from, manager := s.awaitDB(), (s.leader()+1)%len(s.machines)
	to := 1 - from
	ctl := s.machines[0].StartCtl("--socket", s.sockets[manager], "service", "move", "db", "--to", s.engines[to].node())
	s.stepsOfMove(ctl, to)[step]()
	s.partiesOfMove(ctl, manager, to)[party]()

	code, err := ctl.WaitExit(3 * within)
	s.t.Logf("ctl has ended with %d (%v):\n%s", code, err, ctl.Stderr())
	now := s.awaitDB()
	if !ctl.Exited() || (err == nil && code == 0 && now != to) {
		s.t.Fatalf("the task runs on %s", s.hosts[now])
	}
	s.wantFiles(now, "data")
	s.wantFiles(from, "data")

	s.eventually("ctl service move db --to "+s.engines[to].node(), 0, "")
	s.runsOn(to)
	s.wantFiles(to, "data")
	s.eventually("ctl volume rm --node "+s.engines[from].node()+" data", 0, "")
}

func TestInterruptedMove(t *testing.T) {
	prereq.Long(t)
	t.Parallel()
	parties, steps := []string{"ctl", "the manager", "the target"}, []string{"copying"}
	if testcluster.Wide() {
		parties, steps = append(parties, "the leader", "the source"), []string{"preparing", "stopping", "copying", "verified", "starting"}
	}

	s := newAwkwardSite(t, 3)
	for _, step := range steps {
		for _, party := range parties {
			s.interrupt(party, step)
		}
	}
}

// A backup must not leave a database stopped, and one that has failed must not look complete.
func TestInterruptedSave(t *testing.T) {
	prereq.Long(t)
	testcluster.OnlyIfWide(t)
	t.Parallel()
	s := newAwkwardSite(t, 1)

	// The reader takes the first byte, and the rest only when the file "go" exists.
	const slowly = "rm -f go began; { ctl volume save --stop data 2>err; echo $? >code; } | " +
		"{ dd bs=1 count=1 status=none; touch began; until test -e go; do sleep 0.1; done; cat; } >data.tar 2>&1 &"
	for name, failure := range map[string]func(){
		"the reader pauses":     func() {},
		"the manager is killed": func() { s.killLeader() },
	} {
		t.Log(name)
		s.expect("rm -f code began; ( "+slowly+" ) >/dev/null 2>&1", 0, "")
		s.eventually("test -e began", 0, "")
		if running := s.containersOfDB(0); len(running) > 0 {
			t.Fatalf("%v runs during the save", running)
		}

		failure()
		s.runsOn(0)
		s.eventually("touch go; cat code err", 0, "^[1-9]")
		s.eventually("ctl volume load --node "+s.hosts[1]+" copy <data.tar", 1, "truncated")
	}
}
