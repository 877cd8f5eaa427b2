package sim

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/wire"
	"holdfast/manager/state"
)

// script is a cluster that runs the commands of a script.
type script struct {
	client
	ctx           context.Context //nolint:containedctx // of the running task
	writes        []*scriptWrite
	shownLines    int             // number of trace lines that were processed
	shownChanges  map[string]bool // membership changes that were shown
	shownMessages []string        // kinds of raft messages to show
}

// scriptWrite is a write of a script, with all its tries.
type scriptWrite struct {
	attempt
	what    string   // description of the last try, such as "w1 set k1 at n2"
	pending bool     // a try has no answer yet
	outcome *answer  // the outcome, if it is known that the write was done
	failed  bool     // it failed for good, for example because the object exists
	answers []string // answers that were not shown yet
}

// runTask runs do as a client's task, and lets time pass until it returns.
func (s *script) runTask(do func()) {
	done := false
	s.start(func() {
		do()
		done = true
	})
	s.runUntil("a call is answered", func() bool { return done })
}

func (s *script) start(do func()) {
	s.clients.start(context.Background(), "script", func(ctx context.Context) {
		s.ctx = ctx
		do()
	})
}

// runUntil lets time pass until so returns true. It fails after a simulated minute.
func (s *script) runUntil(what string, so func() bool) {
	for limit := s.now + time.Minute; !so(); {
		if !s.step(limit) {
			s.fail(what, "not within a minute: %s", s.describe())
		}
	}
}

func (s *script) runFor(d time.Duration) {
	for until := s.now + d; s.step(until); {
	}
}

// finish heals everything that the script broke. The cluster must recover, and all reported outcomes must be
// true.
func (s *script) finish() {
	s.drops = nil
	clear(s.cuts)
	for _, m := range s.machines {
		m.disk.CrashAt(0)
		if m.proc == nil {
			m.start()
		}
	}
	s.runUntil("all calls are answered", func() bool { return len(s.clients.tasks) == 0 })
	for _, w := range s.writes {
		if w.outcome == nil && w.mayBeDone && !w.failed {
			s.recordFailure(w.attempt, "")
		}
	}
	s.end()
}

// newWrite returns the write that a command describes.
func (s *script) newWrite(t *testing.T, d *datadriven.TestData) *scriptWrite {
	op := Op{ID: fmt.Sprint("w", len(s.writes)+1), Verb: Create}
	d.ScanArgs(t, "key", &op.Key)
	var verb string
	if d.MaybeScanArgs(t, "verb", &verb) {
		op.Verb = Verb(verb)
	}
	d.MaybeScanArgs(t, "id", &op.ID)
	if op.Verb == Swap {
		op.Version = s.lastSeen[op.Key].Version
		d.MaybeScanArgs(t, "version", &op.Version)
	}
	w := &scriptWrite{attempt: attempt{
		op: op, began: s.history.tick(), floor: s.truth.newestSeen,
		request: wire.FormatRequestID(s.seen, fmt.Sprintf("%016s", op.ID)),
	}}
	s.writes = append(s.writes, w)
	return w
}

func (s *script) findWrite(t *testing.T, d *datadriven.TestData) *scriptWrite {
	var id string
	d.ScanArgs(t, "id", &id)
	i := slices.IndexFunc(s.writes, func(w *scriptWrite) bool { return w.op.ID == id })
	if i < 0 || s.writes[i].pending || s.writes[i].failed {
		d.Fatalf(t, "%s cannot be retried: it was not started, has no answer yet, or failed for good", id)
	}
	return s.writes[i]
}

// tryWrite sends a write, and waits for the answer unless the command is async.
func (s *script) tryWrite(t *testing.T, d *datadriven.TestData, w *scriptWrite) string {
	at := s.memberArg(t, d, "at")
	w.what, w.pending = fmt.Sprintf("%s %s %s at n%d", w.op.ID, w.op.Verb, keyID(w.op.Key), at), true
	delete(s.truth.forbidden, w.op.ID) // the retry may succeed
	s.start(func() {
		w.lastTry = s.history.tick()
		a := s.askAt(s.ctx, at, methodWrite, w.op, metadata.Pairs(wire.RequestID, w.request))
		s.recordAnswer(w, a)
	})
	if d.HasArg("async") {
		return ""
	}
	s.runUntil("a call is answered", func() bool { return !w.pending })
	return w.takeAnswers()
}

// recordAnswer records the answer to a try. If the write already has an outcome, the answer must be the same.
func (s *script) recordAnswer(w *scriptWrite, a answer) {
	w.pending = false
	w.answers = append(w.answers, w.what+": "+outcomeText(a))
	switch {
	case w.outcome != nil && a.err == nil:
		if !a.reply.Replayed || a.reply.Revision != w.outcome.reply.Revision {
			s.fail("a retry gets the first outcome", "%s created revision %d, but a retry returned %+v",
				w.op.ID, w.outcome.reply.Revision, a.reply)
		}
	case w.outcome != nil && !mayBeDone(a.err) && !notDone(a.err):
		s.fail("a retry gets the first outcome", "%s created revision %d, but a retry returned the error: %v",
			w.op.ID, w.outcome.reply.Revision, a.err)
	case w.outcome != nil:
	case a.err == nil:
		w.outcome = &a
		s.recordOutcome(w.attempt, a)
	case mayBeDone(a.err):
		w.mayBeDone = true
	case notDone(a.err):
		if !w.mayBeDone {
			s.recordFailure(w.attempt, a.err.Error())
		}
	default:
		w.failed = true
		s.recordOutcome(w.attempt, a)
	}
}

// takeAnswers returns the answers since the last call.
func (w *scriptWrite) takeAnswers() string {
	out := ""
	for _, line := range w.answers {
		out += line + "\n"
	}
	w.answers = nil
	return out
}

func (s *script) answers() string {
	out := ""
	for _, w := range s.writes {
		out += w.takeAnswers()
		if w.pending {
			out += w.what + ": not answered yet\n"
		}
	}
	return out
}

// outcomeText formats an answer for the output.
func outcomeText(a answer) string {
	switch {
	case a.err == nil && a.reply.Replayed:
		return fmt.Sprintf("revision %d, done before", a.reply.Revision)
	case a.err == nil && a.reply.Revision > 0:
		return fmt.Sprint("revision ", a.reply.Revision)
	case a.err == nil:
		return "done"
	case notDone(a.err):
		return "nothing was done: " + a.err.Error()
	case mayBeDone(a.err):
		return "unknown outcome: " + strings.TrimPrefix(a.err.Error(), "unknown outcome: ")
	case errkind.Is(a.err, errkind.Refused):
		return "refused: " + a.err.Error()
	default:
		return a.err.Error()
	}
}

// newLines returns the relevant trace lines since the last call. A membership change is shown once, when the
// first member applies it.
func (s *script) newLines() string {
	noise := regexp.MustCompile(`: <nil>$|(?: at 0/0| commit 0| entries 0| reject false)\b`)
	power := regexp.MustCompile(`loses power: \d+$`)
	out := ""
	for _, line := range s.lines[s.shownLines:] {
		_, line, _ = strings.Cut(strings.TrimSpace(line), " ") // removes the time
		if !s.matters(line) {
			continue
		}
		line = power.ReplaceAllString(line, "loses power")
		if strings.Contains(line, "→") {
			line = noise.ReplaceAllString(line, "")
		}
		if _, change, ok := strings.Cut(line, " applies: "); ok {
			if s.shownChanges[change] {
				continue
			}
			s.shownChanges[change] = true
			line = change
		}
		out += line + "\n"
	}
	s.shownLines = len(s.lines)
	return out
}

// matters reports whether a trace line is shown. Of the raft messages, only received snapshots and the
// requested kinds are.
func (s *script) matters(line string) bool {
	fields := strings.Fields(line)
	switch {
	case len(fields) < 2 || fields[0] == "client" || fields[1] == "applied":
		return false
	case strings.Contains(fields[0], "→") && fields[1] != "snapshot":
		return slices.Contains(s.shownMessages, fields[1])
	default:
		return true
	}
}

// status returns one line per member.
func (s *script) status() string {
	out := ""
	for _, m := range s.machines {
		if m.gone {
			out += fmt.Sprintf("n%d gone\n", m.id)
			continue
		}
		if m.proc == nil {
			out += fmt.Sprintf("n%d down\n", m.id)
			continue
		}
		st, at := m.proc.steps.Status(), m.proc.store.Applied()
		role, leader, voters, learners := "follows", "nobody", "", ""
		if st.Leader != 0 {
			leader = fmt.Sprint("n", st.Leader)
		}
		for _, p := range at.Peers {
			if p.Learner {
				learners += fmt.Sprintf(" n%d", p.RaftID)
			} else {
				voters += fmt.Sprintf(" n%d", p.RaftID)
			}
		}
		if role += " " + leader; st.Leading {
			role = "leads"
		}
		if voters = "voters" + voters; len(at.Peers) == 0 {
			voters = "knows no members"
		}
		if learners != "" {
			learners = " learners" + learners
		}
		out += fmt.Sprintf("n%d %s in term %d: commit %d applied %d revision %d; %s%s\n",
			m.id, role, st.Term, st.Commit, st.Applied, at.Revision, voters, learners)
	}
	return out
}

// log returns one line per log entry of a member, with the writes that it contains.
func (s *script) log(t *testing.T, d *datadriven.TestData) string {
	var id uint64
	d.ScanArgs(t, "n", &id)
	m := s.machineOf(id)
	if m == nil || m.proc == nil {
		return fmt.Sprintf("n%d down\n", id)
	}
	log := m.proc.steps.Log()
	first, err := log.FirstIndex()
	if err != nil {
		d.Fatalf(t, "%v", err)
	}
	last, err := log.LastIndex()
	if err != nil {
		d.Fatalf(t, "%v", err)
	}
	d.MaybeScanArgs(t, "from", &first)
	if last < first {
		return fmt.Sprintf("nothing after %d\n", last)
	}
	entries, err := log.Entries(first, last+1, 1<<40)
	if err != nil {
		d.Fatalf(t, "%v", err)
	}
	out := ""
	for _, e := range entries {
		out += fmt.Sprintf("%d term %d: %s\n", e.GetIndex(), e.GetTerm(), entryText(t, e))
	}
	return out
}

func entryText(t *testing.T, e *pb.Entry) string {
	if e.GetType() != pb.EntryNormal {
		var cc pb.ConfChange
		if err := proto.Unmarshal(e.GetData(), &cc); err != nil {
			t.Fatal(err)
		}
		change := map[pb.ConfChangeType]state.ChangeType{
			pb.ConfChangeAddNode: state.AddVoter, pb.ConfChangeAddLearnerNode: state.AddLearner,
			pb.ConfChangeRemoveNode: state.RemovePeer, pb.ConfChangeUpdateNode: state.UpdatePeer,
		}[cc.GetType()]
		return fmt.Sprintf("n%d %s", cc.GetNodeId(), changeText(change))
	}
	var raw holdfast.Entry
	if err := raw.Unmarshal(e.GetData()); err != nil {
		t.Fatal(err)
	}
	if len(raw.Transactions) == 0 {
		return "empty"
	}
	var all []string
	for _, data := range raw.Transactions {
		var txn holdfast.Transaction
		if err := txn.Unmarshal(data); err != nil {
			t.Fatal(err)
		}
		_, name, _ := strings.Cut(txn.RequestID, ".")
		all = append(all, fmt.Sprintf("%s for revision %d", strings.TrimLeft(name, "0"), txn.Revision))
	}
	return strings.Join(all, ", ")
}
