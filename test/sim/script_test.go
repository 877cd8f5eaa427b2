package sim

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/cryptotest"
	"time"

	"github.com/cockroachdb/datadriven"
	pb "go.etcd.io/raft/v3/raftpb"

	"holdfast/internal/wire"
	"holdfast/manager/state/raft"
	"holdfast/manager/state/store"
)

// TestScripts runs the scripts in testdata/scripts, each on a new cluster. All durations are fixed and there
// are no random faults, so a script shows everything that happens. The simulator's checks apply as usual. Run
// the test with -rewrite to update the expected output.
//
// Several commands can share one "----" and its output. The commands are:
//
//	members n=3 [snapshot-every=N keep=N] [entry-bytes=N]   creates a cluster of voters
//	run for=2s                       lets time pass
//	write at=n1 key=1 [verb=create|set|swap|remove] [version=N] [id=w7] [async]
//	retry id=w7 at=n2 [async]        sends a write again, with the same request ID
//	read at=n2 key=1 [fresh=linearizable|local|min=3]
//	calls                            shows the answers to async calls, and the calls without one
//	cut n1 [n2 …] [to=n3|to=clients] [one-way]   cuts connections; without to, with all other members
//	drop [kind=MsgApp] [from=n1] [to=n2]   drops raft messages before they are sent
//	heal                             ends all cuts and drops
//	crash n1|all [effects=2]         cuts the power, now or during its second disk operation from now
//	kill n1                          kills the process; the disk keeps everything that was written
//	start n1|all                     starts what is down; nothing is restarted automatically
//	copy n1                          saves a copy of the disk
//	put-back n1 [lost]               replaces the disk by the copy, while the member is down; lost: what was
//	                                 committed since the copy may be gone
//	lose n1 what=tail|segment|log    removes half of the newest log file, all of it, or the whole log,
//	                                 while the member is down
//	pause n1 for=1s                  pauses the process
//	refuse n1                        makes raft refuse the next proposal there
//	hand-over at=n1                  transfers leadership
//	join n=4 at=n1, leave n=2 at=n1  adds or removes a member; a new one gets a machine
//	snapshot-every entries=5 keep=1  changes the snapshot settings
//	status                           shows all members
//	log n=1 [from=7]                 shows the log entries of a member
//
// With trace=(MsgVote,MsgApp), a command also shows the raft messages of these kinds.
func TestScripts(t *testing.T) {
	datadriven.Walk(t, "testdata/scripts", func(t *testing.T, path string) {
		cryptotest.SetGlobalRandom(t, 1)
		s := newScript()
		defer s.stop()
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			defer s.rescue(t, d.Pos)
			out := s.command(t, d)
			for _, line := range strings.Split(d.Input, "\n") {
				next := datadriven.TestData{Pos: d.Pos}
				var err error
				if next.Cmd, next.CmdArgs, err = datadriven.ParseLine(line); err != nil {
					d.Fatalf(t, "%v", err)
				}
				if next.Cmd != "" {
					out += s.command(t, &next)
				}
			}
			return out
		})
		defer s.rescue(t, path)
		s.finish()
	})
}

// newScript returns a cluster without random faults and with fixed durations.
func newScript() *script {
	const ms = time.Millisecond
	w := newWorld(1, 1<<20)
	w.fixedDelays = true
	c := newCluster(&w, profile{
		byHand: true, loop: ms / 10, disk: ms, apply: ms, save: ms, taskDelay: ms / 10, net: 10 * ms,
		store: store.Options{MaxPending: 20, MaxLog: 100, MaxRequests: 100, MaxEntryBytes: 1 << 20},
	})
	c.calm = true
	return &script{client: client{cluster: c, lastSeen: map[int]Seen{}}, shownChanges: map[string]bool{}}
}

// rescue turns a failed check into a test failure.
func (s *script) rescue(t *testing.T, at string) {
	if p := recover(); p != nil {
		f := s.failure(p)
		f.Trace = f.Trace[max(0, len(f.Trace)-60):]
		t.Fatalf("%s: %v", at, f)
	}
}

// command runs a command and returns the events that it caused, followed by its result.
func (s *script) command(t *testing.T, d *datadriven.TestData) string {
	s.shownMessages = nil
	if a, ok := d.Arg("trace"); ok {
		s.shownMessages = a.Vals
	}
	came := s.do(t, d)
	return s.newLines() + came
}

func (s *script) do(t *testing.T, d *datadriven.TestData) string {
	switch d.Cmd {
	case "members":
		return s.createMembers(t, d)
	case "run":
		s.runFor(duration(t, d))
	case "write":
		return s.tryWrite(t, d, s.newWrite(t, d))
	case "retry":
		return s.tryWrite(t, d, s.findWrite(t, d))
	case "read":
		return s.readKey(t, d)
	case "calls":
		return s.answers()
	case "cut":
		s.cutOff(t, d)
	case "drop":
		s.drop(t, d)
	case "heal":
		s.drops = nil
		clear(s.cuts)
	case "crash", "kill":
		s.bringDown(t, d)
	case "start":
		s.bringUp(t, d)
	case "copy":
		m := s.machine(t, d)
		m.copy = diskCopy{m.disk.Clone(s.rng.Uint64()), s.truth.newest, s.truth.newestRevision()}
	case "put-back":
		s.putBack(t, d)
	case "lose":
		s.lose(t, d)
	case "pause":
		m := s.machine(t, d)
		m.proc.pausedUntil = s.now + duration(t, d)
	case "refuse":
		s.machine(t, d).proc.refuseNext = true
	case "hand-over":
		return s.operate(t, d, Op{Verb: Hand}, "hand-over")
	case "join", "leave":
		return s.changeMembers(t, d)
	case "snapshot-every":
		d.ScanArgs(t, "entries", &s.profile.raft.SnapshotInterval)
		d.ScanArgs(t, "keep", &s.profile.raft.KeepEntries)
	case "status":
		return s.status()
	case "log":
		return s.log(t, d)
	default:
		d.Fatalf(t, "there is no command %s", d.Cmd)
	}
	return ""
}

func (s *script) createMembers(t *testing.T, d *datadriven.TestData) string {
	d.ScanArgs(t, "n", &s.profile.members)
	s.profile.raft = raft.Settings{}
	d.MaybeScanArgs(t, "snapshot-every", &s.profile.raft.SnapshotInterval)
	d.MaybeScanArgs(t, "keep", &s.profile.raft.KeepEntries)
	d.MaybeScanArgs(t, "entry-bytes", &s.profile.store.MaxEntryBytes)
	s.formCluster()
	s.newLines() // skip the events of the creation, which are the same in every script
	return s.status()
}

// member parses a member's name, such as n2, or "clients", which is 0.
func (s *script) member(t *testing.T, d *datadriven.TestData, text string) uint64 {
	if text == "clients" {
		return 0
	}
	var id uint64
	if n, err := fmt.Sscanf(text, "n%d", &id); n != 1 || err != nil {
		d.Fatalf(t, "%q is not the name of a member, such as n2", text)
	}
	return id
}

func (s *script) memberArg(t *testing.T, d *datadriven.TestData, key string) uint64 {
	var text string
	d.ScanArgs(t, key, &text)
	return s.member(t, d, text)
}

// machine returns the machine that the first argument names. Its process must be running.
func (s *script) machine(t *testing.T, d *datadriven.TestData) *machine {
	m := s.machineOf(s.member(t, d, d.CmdArgs[0].Key))
	if m == nil || m.proc == nil {
		d.Fatalf(t, "%s is down", d.CmdArgs[0].Key)
	}
	return m
}

func duration(t *testing.T, d *datadriven.TestData) time.Duration {
	var text string
	d.ScanArgs(t, "for", &text)
	length, err := time.ParseDuration(text)
	if err != nil {
		d.Fatalf(t, "%v", err)
	}
	return length
}

func (s *script) cutOff(t *testing.T, d *datadriven.TestData) {
	var group, others []uint64
	for _, a := range d.CmdArgs {
		if len(a.Vals) == 0 && a.Key != "one-way" {
			group = append(group, s.member(t, d, a.Key))
		}
	}
	if d.HasArg("to") {
		others = []uint64{s.memberArg(t, d, "to")}
	} else {
		for _, m := range s.machines {
			others = append(others, m.id)
		}
	}
	for _, id := range group {
		for _, o := range others {
			if !slices.Contains(group, o) {
				s.cuts[link{id, o}], s.cuts[link{o, id}] = true, s.cuts[link{o, id}] || !d.HasArg("one-way")
			}
		}
	}
}

// drop adds a rule to drop messages.
func (s *script) drop(t *testing.T, d *datadriven.TestData) {
	var kind string
	var from, to uint64
	d.MaybeScanArgs(t, "kind", &kind)
	if d.HasArg("from") {
		from = s.memberArg(t, d, "from")
	}
	if d.HasArg("to") {
		to = s.memberArg(t, d, "to")
	}
	before := s.drops
	s.drops = func(sender uint64, m *pb.Message) bool {
		return before != nil && before(sender, m) || (kind == "" || kind == m.GetType().String()) &&
			(from == 0 || from == sender) && (to == 0 || to == m.GetTo())
	}
}

// bringDown kills one process or all, or cuts their power.
func (s *script) bringDown(t *testing.T, d *datadriven.TestData) {
	down := s.running()
	if !d.HasArg("all") {
		down = []*machine{s.machine(t, d)}
	}
	effects := 0
	d.MaybeScanArgs(t, "effects", &effects)
	for _, m := range down {
		switch {
		case d.Cmd == "kill":
			s.tracef("n%d is killed", m.id)
			m.kill()
		case effects > 0:
			m.disk.CrashAt(effects)
		default:
			s.tracef("n%d loses power", m.id)
			m.powerLoss()
		}
	}
}

func (s *script) bringUp(t *testing.T, d *datadriven.TestData) {
	id := uint64(0)
	if !d.HasArg("all") {
		id = s.member(t, d, d.CmdArgs[0].Key)
	}
	for _, m := range s.machines {
		if id == 0 || id == m.id {
			m.start()
		}
	}
}

// putBack replaces the disk of a stopped member by its saved copy.
func (s *script) putBack(t *testing.T, d *datadriven.TestData) {
	m := s.machineOf(s.member(t, d, d.CmdArgs[0].Key))
	if m == nil || m.proc != nil || m.copy.disk == nil {
		d.Fatalf(t, "%s is running, or has no copy", d.CmdArgs[0].Key)
	}
	m.setDisk(m.copy.disk.Clone(s.rng.Uint64()))
	s.diskReplaced = true
	if d.HasArg("lost") {
		s.truth.forget(m.copy.index, m.copy.revision)
	}
}

// lose removes a part of a stopped member's log.
func (s *script) lose(t *testing.T, d *datadriven.TestData) {
	m := s.machineOf(s.member(t, d, d.CmdArgs[0].Key))
	names, err := m.disk.ReadDir(dir + "/log")
	if err != nil || m.proc != nil {
		d.Fatalf(t, "%s is running, or has no log: %v", d.CmdArgs[0].Key, err)
	}
	paths := make([]string, 0, len(names))
	for _, name := range names {
		paths = append(paths, dir+"/log/"+name)
	}
	newest := paths[len(paths)-2] // the last file records how far the log reaches
	var what string
	d.ScanArgs(t, "what", &what)
	switch what {
	case "tail":
		data, err := m.disk.ReadFile(newest)
		if err != nil {
			d.Fatalf(t, "%v", err)
		}
		m.disk.WriteFile(newest, data[:len(data)/2])
	case "segment":
		err = m.disk.Remove(newest)
	case "log":
		for _, path := range paths {
			err = errors.Join(err, m.disk.Remove(path))
		}
	default:
		d.Fatalf(t, "there is no %s to lose", what)
	}
	if err != nil {
		d.Fatalf(t, "%v", err)
	}
	m.logDamaged = true
}

func (s *script) readKey(t *testing.T, d *datadriven.TestData) string {
	op := Op{ID: "read", Verb: Get}
	d.ScanArgs(t, "key", &op.Key)
	at, fresh := s.memberArg(t, d, "at"), ""
	d.MaybeScanArgs(t, "fresh", &fresh)
	f, err := wire.ParseFreshness(fresh)
	if err != nil {
		d.Fatalf(t, "%v", err)
	}
	var a answer
	s.runTask(func() { a = s.readAt(s.ctx, at, op, f) })
	what := fmt.Sprintf("read %s at n%d: ", keyID(op.Key), at)
	switch {
	case a.err != nil:
		return what + outcomeText(a) + "\n"
	case a.reply.Seen[0].Version == 0:
		return what + fmt.Sprintf("not there at revision %d\n", a.reply.Revision)
	default:
		return what + fmt.Sprintf("%s of revision %d, at revision %d\n", a.reply.Seen[0].Op, a.reply.Seen[0].Version, a.reply.Revision)
	}
}

// operate sends an operation on the cluster to a member.
func (s *script) operate(t *testing.T, d *datadriven.TestData, op Op, what string) string {
	at := s.memberArg(t, d, "at")
	var a answer
	s.runTask(func() { a = s.askAt(s.ctx, at, methodWrite, op, nil) })
	if op.Verb == Join && a.err == nil && !slices.ContainsFunc(s.machines, func(m *machine) bool { return m.id == op.Member }) {
		s.usedIDs[op.Member] = true
		s.join(op.Member)
	}
	return fmt.Sprintf("%s at n%d: %s\n", what, at, outcomeText(a))
}

func (s *script) changeMembers(t *testing.T, d *datadriven.TestData) string {
	op := Op{Verb: Join}
	if d.Cmd == "leave" {
		op.Verb = Drop
	}
	d.ScanArgs(t, "n", &op.Member)
	return s.operate(t, d, op, fmt.Sprintf("%s n%d", d.Cmd, op.Member))
}
