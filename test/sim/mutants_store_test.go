package sim

import "holdfast/test/testcluster"

var storeMutants = []mutant{
	{
		name: "ack-on-append", seed: 1,
		wrong: "a transaction is reported as committed when it is handed to raft",
		edits: []testcluster.Edit{{
			File: "manager/state/store/internal/pipeline/propose.go",
			Old:  "		entry.Transactions = append(entry.Transactions, p.raw)\n",
			New: `
			if planted.Has("ack-on-append") {
				p.Outcome.Set(nil)
			}
			entry.Transactions = append(entry.Transactions, p.raw)
`,
		}, {
			File: "manager/state/outcome.go",
			Old:  "	o.err = err\n",
			New: `
			if _, known := o.Known(); known && planted.Has("ack-on-append") {
				return
			}
			o.err = err
`,
		}},
	},
	{
		name: "head-kept", seed: 3,
		wrong: "HEAD is kept when leadership is lost and won again",
		edits: []testcluster.Edit{{
			File: "manager/state/store/leader.go",
			Old:  `if s.head != nil && s.head.Term < term {`,
			New:  `if s.head != nil && s.head.Term < term && !planted.Has("head-kept") {`,
		}, {
			File: "manager/state/store/leader.go",
			Old:  "	if s.head == nil || s.head.Term < term {\n",
			New: `
			if s.head != nil && planted.Has("head-kept") {
				s.head.Term = term
			}
			if s.head == nil || s.head.Term < term {
`,
		}},
	},
	{
		name: "stale-queue", seed: 12,
		wrong: "transactions that were queued when leadership was lost are proposed in the next term",
		edits: []testcluster.Edit{{
			File: "manager/state/store/internal/pipeline/commit.go",
			Old:  `q.waiting[0].Entry.Term < term {`,
			New:  `q.waiting[0].Entry.Term < term && !(q.proposed == 0 && planted.Has("stale-queue")) {`,
		}, {
			File: "manager/state/store/internal/pipeline/commit.go",
			Old:  "	q.cutLocked(0, func(*Pending) error { return why })\n",
			New: `
			if !planted.Has("stale-queue") {
				q.cutLocked(0, func(*Pending) error { return why })
			}
`,
		}, {
			File: "manager/state/store/internal/pipeline/propose.go",
			Old:  `q.waiting[q.proposed].Entry.Term <= term {`,
			New:  `q.waiting[q.proposed].Entry.Term <= term && !planted.Has("stale-queue") {`,
		}, {
			File: "manager/state/store/internal/pipeline/propose.go",
			Old:  `if p.Entry.Term != term ||`,
			New:  `if p.Entry.Term != term && !planted.Has("stale-queue") ||`,
		}},
	},
	{
		name: "fence-without-parent", seed: 9,
		wrong: "a transaction is applied on any state, if its revision is the next one",
		edits: []testcluster.Edit{{
			File: "manager/state/store/apply.go",
			Old:  `bytes.Equal(t.Parent, a.next.TxnID)`,
			New:  `(bytes.Equal(t.Parent, a.next.TxnID) || planted.Has("fence-without-parent"))`,
		}},
	},
	{
		name: "fence-without-term", seed: 2,
		wrong: "a transaction is applied although it was made in an earlier term than its entry's",
		edits: []testcluster.Edit{{
			File: "manager/state/store/apply.go",
			Old:  `&& t.Term == term`,
			New:  `&& (t.Term == term || planted.Has("fence-without-term"))`,
		}},
	},
	{
		name: "kept-by-revision", seed: 10,
		wrong: "the state kept for one transaction is published for another one with the same revision",
		edits: []testcluster.Edit{{
			File: "manager/state/store/internal/pipeline/commit.go",
			Old:  `for len(q.waiting) > 0 &&`,
			New:  `for !planted.Has("kept-by-revision") && len(q.waiting) > 0 &&`,
		}, {
			File: "manager/state/store/apply.go",
			Old:  "	if p := a.store.queue.WaitingAt(",
			New: `
			if waiting := a.store.queue.Waiting(); planted.Has("kept-by-revision") {
				if a.kept >= len(waiting) || waiting[a.kept].Entry.Revision != t.Revision {
					return nil
				}
				return waiting[a.kept]
			}
			if p := a.store.queue.WaitingAt(`,
		}, {
			File: "manager/state/store/internal/pipeline/queue.go", // events-before-commit uses this method, too
			Old:  "// Init sets",
			New:  "func (q *Queue) Waiting() []*Pending { return q.waiting }\n\n// Init sets",
		}},
	},
	{
		name: "floor-undone", seed: 1,
		wrong: "the floor goes back when a kept state is published",
		edits: []testcluster.Edit{{
			File: "manager/state/store/apply.go",
			Old:  "	a.batch.Forget(&untrimmed, next.log.Floor())\n",
			New: `
			a.batch.Forget(&untrimmed, next.log.Floor())
			if a.kept > 0 {
				next.log.SetFloor(a.store.root.Load().log.Floor())
			}
`,
		}, {
			File: "manager/state/store/internal/changelog/log.go",
			Old:  "// Floor returns",
			New: `
			func (l *Log) SetFloor(floor uint64) {
				if planted.Has("floor-undone") {
					l.floor = floor
				}
			}

			// Floor returns`,
		}},
	},
	{
		name: "head-passed", seed: 20,
		wrong: "HEAD stays behind when ROOT goes past it, after a fault of the leader's own",
		edits: []testcluster.Edit{{
			File: "manager/state/store/leader.go",
			Old:  `if s.head != nil && s.head.Term == term {`,
			New:  `if s.head != nil && s.head.Term == term && !planted.Has("head-passed") {`,
		}},
	},
	{
		name: "head-begun-anew", seed: 49,
		wrong: "an answer is returned although HEAD was reset to ROOT after it was made",
		edits: []testcluster.Edit{{
			File: "manager/state/store/internal/pipeline/queue.go",
			Old:  `q.resets == resets`,
			New:  `(q.resets == resets || planted.Has("head-begun-anew"))`,
		}},
	},
	{
		name: "head-to-root", seed: 10,
		wrong: "HEAD is reset to ROOT when raft refuses an entry, although raft has accepted earlier ones",
		edits: []testcluster.Edit{{
			File: "manager/state/store/leader.go",
			Old:  `		s.redo(p.Entry)`,
			New: `
			if planted.Has("head-to-root") {
				break
			}
			s.redo(p.Entry)`,
		}},
	},
	{
		name: "early-leader", seed: 2,
		wrong: "a new leader accepts writes before it has applied an entry of its term",
		edits: []testcluster.Edit{{
			File: "manager/state/store/leader.go",
			Old:  "{ s.queue.Elect(term) }",
			New: `{
			s.queue.Elect(term)
			if planted.Has("early-leader") {
				s.head = s.headAtRoot(term)
				s.queue.Open(term)
			}
		}`,
		}},
	},
	{
		name: "events-before-commit", seed: 1,
		wrong: "watchers see changes that are not committed",
		edits: []testcluster.Edit{{
			File: "manager/state/store/log.go",
			Old:  "	return out, nil\n",
			New: `
			for _, p := range s.queue.Waiting() {
				if p.Entry.Revision > max(after, r.Revision) && len(out) < most && planted.Has("events-before-commit") {
					out = append(out, revisionOf(p.Entry))
				}
			}
			return out, nil
`,
		}},
	},
	{
		name: "unconfirmed-id", seed: 17,
		wrong: "a request ID that is newer than HEAD is refused without checking that this member is still the leader",
		edits: []testcluster.Edit{{
			File: "manager/state/store/retry.go",
			Old:  "	r.reading.err = newer ",
			New: `
			if newer != nil && planted.Has("unconfirmed-id") {
				return false, newer
			}
			r.reading.err = newer `,
		}},
	},
	{
		name: "request-forgotten", seed: 3,
		wrong: "a request is run again while its first run is not committed yet",
		edits: []testcluster.Edit{{
			File: "manager/state/store/retry.go",
			Old:  `p := s.queue.ByRequest(req.ID); p != nil {`,
			New:  `p := s.queue.ByRequest(req.ID); p != nil && !planted.Has("request-forgotten") {`,
		}},
	},
	{
		name: "error-at-once", seed: 3,
		wrong: "the error of a function that saw uncommitted changes is returned at once",
		edits: []testcluster.Edit{{
			File: "manager/state/store/await.go",
			Old:  "		again, err = s.confirm(",
			New: `
			if planted.Has("error-at-once") {
				return Result{Revision: r.reading.revision}, false, r.reading.err
			}
			again, err = s.confirm(`,
		}},
	},
	{
		name: "error-without-read-index", seed: 49,
		wrong: "the error of a function is returned without checking that this member is still the leader",
		edits: []testcluster.Edit{{
			File: "manager/state/store/await.go",
			Old:  "	if err := read(); err != nil {\n",
			New: `
			if planted.Has("error-without-read-index") {
				read = func() error { return nil }
			}
			if err := read(); err != nil {
`,
		}},
	},
	{
		name: "overtaken-after-jump", seed: 22,
		wrong: "after a snapshot, a transaction that it contains is reported as overtaken",
		edits: []testcluster.Edit{{
			File: "manager/state/store/internal/pipeline/commit.go",
			Old:  "		case p.Entry.Revision <= log.Floor():\n",
			New: `
			case term > p.Entry.Term && planted.Has("overtaken-after-jump"):
				p.Outcome.Set(ErrNotLeading("another leader was elected before the write was replicated"))
			case p.Entry.Revision <= log.Floor():
`,
		}},
	},
	{
		name: "requests-missing", seed: 1,
		wrong: "a snapshot has no request records",
		edits: []testcluster.Edit{{
			File: "manager/state/store/snapshot.go",
			Old:  "	for r := range m.root.requests.All() {\n",
			New: `
			for r := range m.root.requests.All() {
				if planted.Has("requests-missing") {
					break
				}
`,
		}},
	},
	{
		name: "request-floor-missing", seed: 1,
		wrong: "a snapshot does not record which requests were forgotten",
		edits: []testcluster.Edit{{
			File: "manager/state/store/snapshot.go",
			Old:  "	for i := range r.peers {\n",
			New: `
			if planted.Has("request-floor-missing") {
				h.RequestsFloor = 0
			}
			for i := range r.peers {
`,
		}},
	},
	{
		name: "floor-missing", seed: 1,
		wrong: "a restored member has no revisions before the current one",
		edits: []testcluster.Edit{{
			File: "manager/state/store/restore.go",
			Old:  "	n.hash, n.TxnID, n.At = h.Hash, h.TransactionID, Time(h.At)\n",
			New: `
			n.hash, n.TxnID, n.At = h.Hash, h.TransactionID, Time(h.At)
			if planted.Has("floor-missing") {
				n.log, l.entries = changelog.After(n.Revision), nil
			}
`,
		}},
	},
	{
		name: "before-missing", seed: 1,
		wrong: "a snapshot does not say what an object was before a change",
		edits: []testcluster.Edit{{
			File: "manager/state/store/snapshot.go",
			Old:  "			l.Before = append(l.Before, ",
			New: `
			if c.New.Exists() && planted.Has("before-missing") {
				c.Old = changelog.Change{}.Old
			}
			l.Before = append(l.Before, `,
		}},
	},
}
