package sim

import "holdfast/test/testcluster"

var storeMutants = []mutant{
	{
		name: "ack-on-append", seed: 1,
		wrong: "a transaction is reported as committed when it is handed to raft",
		edits: []testcluster.Edit{{
			File: "manager/state/store/queue.go",
			Old:  "		entry.Transactions = append(entry.Transactions, p.raw)\n",
			New: `
			if planted.Has("ack-on-append") {
				p.outcome.Set(nil)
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
			File: "manager/state/store/apply.go",
			Old:  `if s.head != nil && s.head.term < term {`,
			New:  `if s.head != nil && s.head.term < term && !planted.Has("head-kept") {`,
		}, {
			File: "manager/state/store/apply.go",
			Old:  "	if s.head == nil || s.head.term < term {\n",
			New: `
			if s.head != nil && planted.Has("head-kept") {
				s.head.term = term
			}
			if s.head == nil || s.head.term < term {
`,
		}},
	},
	{
		name: "stale-queue", seed: 12,
		wrong: "transactions that were queued when leadership was lost are proposed in the next term",
		edits: []testcluster.Edit{{
			File: "manager/state/store/apply.go",
			Old:  `q.waiting[0].entry.term < term {`,
			New:  `q.waiting[0].entry.term < term && !(q.proposed == 0 && planted.Has("stale-queue")) {`,
		}, {
			File: "manager/state/store/apply.go",
			Old:  "	s.queue.cutLocked(0, func(*pending) error { return why })\n",
			New: `
			if !planted.Has("stale-queue") {
				s.queue.cutLocked(0, func(*pending) error { return why })
			}
`,
		}, {
			File: "manager/state/store/queue.go",
			Old:  `q.waiting[q.proposed].entry.term <= term {`,
			New:  `q.waiting[q.proposed].entry.term <= term && !planted.Has("stale-queue") {`,
		}, {
			File: "manager/state/store/queue.go",
			Old:  `if p.entry.term != term ||`,
			New:  `if p.entry.term != term && !planted.Has("stale-queue") ||`,
		}},
	},
	{
		name: "fence-without-parent", seed: 9,
		wrong: "a transaction is applied on any state, if its revision is the next one",
		edits: []testcluster.Edit{{
			File: "manager/state/store/apply.go",
			Old:  `bytes.Equal(t.Parent, a.next.txnID)`,
			New:  `(bytes.Equal(t.Parent, a.next.txnID) || planted.Has("fence-without-parent"))`,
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
			File: "manager/state/store/apply.go",
			Old:  `for len(q.waiting) > 0 &&`,
			New:  `for !planted.Has("kept-by-revision") && len(q.waiting) > 0 &&`,
		}, {
			File: "manager/state/store/apply.go",
			Old:  "	if p := a.store.queue.waitingAt(",
			New: `
			if q := &a.store.queue; planted.Has("kept-by-revision") {
				if a.kept >= len(q.waiting) || q.waiting[a.kept].entry.revision != t.Revision {
					return nil
				}
				return q.waiting[a.kept]
			}
			if p := a.store.queue.waitingAt(`,
		}},
	},
	{
		name: "floor-undone", seed: 1,
		wrong: "the floor goes back when a kept state is published",
		edits: []testcluster.Edit{{
			File: "manager/state/store/apply.go",
			Old:  "	a.batch.forget(&untrimmed, next.log.floor)\n",
			New: `
			a.batch.forget(&untrimmed, next.log.floor)
			if a.kept > 0 && planted.Has("floor-undone") {
				next.log.floor = s.root.Load().log.floor
			}
`,
		}},
	},
	{
		name: "head-passed", seed: 20,
		wrong: "HEAD stays behind when ROOT goes past it, after a fault of the leader's own",
		edits: []testcluster.Edit{{
			File: "manager/state/store/apply.go",
			Old:  `if !s.queue.leads(term) {`,
			New:  `if !s.queue.leads(term) || planted.Has("head-passed") {`,
		}},
	},
	{
		name: "head-begun-anew", seed: 49,
		wrong: "an answer is returned although HEAD was reset to ROOT after it was made",
		edits: []testcluster.Edit{{
			File: "manager/state/store/queue.go",
			Old:  `q.resets == resets`,
			New:  `(q.resets == resets || planted.Has("head-begun-anew"))`,
		}},
	},
	{
		name: "head-to-root", seed: 10,
		wrong: "HEAD is reset to ROOT when raft refuses an entry, although raft has accepted earlier ones",
		edits: []testcluster.Edit{{
			File: "manager/state/store/queue.go",
			Old:  `		s.head.add(p.entry)`,
			New: `
			if planted.Has("head-to-root") {
				break
			}
			s.head.add(p.entry)`,
		}},
	},
	{
		name: "early-leader", seed: 2,
		wrong: "a new leader accepts writes before it has applied an entry of its term",
		edits: []testcluster.Edit{{
			File: "manager/state/store/queue.go",
			Old:  "func (s *MemoryStore) Elected(term uint64) {\n",
			New: `func (s *MemoryStore) Elected(term uint64) {
			if planted.Has("early-leader") {
				s.head = &head{position: s.root.Load().position, term: term}
				s.queue.opened = term
			}
`,
		}},
	},
	{
		name: "events-before-commit", seed: 1,
		wrong: "watchers see changes that are not committed",
		edits: []testcluster.Edit{{
			File: "manager/state/store/changes.go",
			Old:  "	return out, nil\n",
			New: `
			for _, p := range s.queue.waiting {
				if p.entry.revision > max(after, r.revision) && len(out) < most && planted.Has("events-before-commit") {
					out = append(out, p.entry.public())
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
			File: "manager/state/store/update.go",
			Old:  "		r.err = newer\n",
			New: `
			if newer != nil && planted.Has("unconfirmed-id") {
				return run{}, newer
			}
			r.err = newer
`,
		}},
	},
	{
		name: "request-forgotten", seed: 3,
		wrong: "a request is run again while its first run is not committed yet",
		edits: []testcluster.Edit{{
			File: "manager/state/store/update.go",
			Old:  `p := s.queue.byRequest(req.ID); p != nil {`,
			New:  `p := s.queue.byRequest(req.ID); p != nil && !planted.Has("request-forgotten") {`,
		}},
	},
	{
		name: "error-at-once", seed: 3,
		wrong: "the error of a function that saw uncommitted changes is returned at once",
		edits: []testcluster.Edit{{
			File: "manager/state/store/update.go",
			Old:  "	if again, err := s.confirm(",
			New: `
			if planted.Has("error-at-once") {
				return Result{Revision: run.revision}, false, run.err
			}
			if again, err := s.confirm(`,
		}},
	},
	{
		name: "error-without-read-index", seed: 49,
		wrong: "the error of a function is returned without checking that this member is still the leader",
		edits: []testcluster.Edit{{
			File: "manager/state/store/update.go",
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
			File: "manager/state/store/snapshot.go",
			Old:  "		case p.entry.revision <= next.log.floor:\n",
			New: `
			case next.term > p.entry.term && planted.Has("overtaken-after-jump"):
				p.outcome.Set(errNotLeading("another leader was elected before the write was replicated"))
			case p.entry.revision <= next.log.floor:
`,
		}},
	},
	{
		name: "requests-missing", seed: 1,
		wrong: "a snapshot has no request records",
		edits: []testcluster.Edit{{
			File: "manager/state/store/snapshot.go",
			Old:  "	for r := range m.root.requests.all() {\n",
			New: `
			for r := range m.root.requests.all() {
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
			File: "manager/state/store/load.go",
			Old:  "	n.hash, n.txnID, n.at = h.Hash, h.TransactionID, Time(h.At)\n",
			New: `
			n.hash, n.txnID, n.at = h.Hash, h.TransactionID, Time(h.At)
			if planted.Has("floor-missing") {
				n.log, l.entries = changeLog{floor: n.revision}, nil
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
			if c.now.exists() && planted.Has("before-missing") {
				c.old = record{}
			}
			l.Before = append(l.Before, `,
		}},
	},
}
