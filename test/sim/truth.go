package sim

import (
	"fmt"
	"hash/fnv"
	"maps"
	"slices"
	"sort"
	"strings"
	"time"

	"holdfast/manager/state"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

// truth records what was committed, as seen by the first member that applied it. Every other member, every
// watcher and every answer is checked against it.
type truth struct {
	*world
	kinds []kind

	entries  map[uint64]entrySeen  // applied entries, by index
	metadata map[uint64]string     // the store's state except for its objects, by index
	objects  map[uint64]uint64     // hash of all objects, by index
	newest   uint64                // index of the newest applied entry
	leaders  map[uint64]uint64     // raft ID of the leader, by term
	logs     map[logPlace]logEntry // log entries that any member has had

	revisions  []revisionSeen      // revision r is at r-1
	history    map[string][]seenAt // states of each object, by ID
	byOp       map[string]uint64   // revision that each operation created
	byRequest  map[string]uint64   // revision that each request created
	forbidden  map[string]string   // operations that failed and must never be committed, with the error
	leftovers  map[string]bool     // IDs of transactions that must be refused
	removed    map[uint64]bool     // raft IDs of removed members
	newestSeen uint64              // newest revision that any client has seen in an answer
	compacted  uint64              // highest floor that a compaction was acknowledged with
}

type entrySeen struct {
	term uint64
	sum  uint64
}

type logPlace struct{ index, term uint64 }

type logEntry struct{ before, sum uint64 } // before is the term of the entry before this one

type revisionSeen struct {
	hash  string
	txnID string
	at    time.Time
	ids   string
}

type seenAt struct {
	revision uint64
	Seen
}

func newTruth(w *world) *truth {
	return &truth{
		world: w, kinds: kinds(),
		entries: map[uint64]entrySeen{}, metadata: map[uint64]string{}, objects: map[uint64]uint64{},
		leaders: map[uint64]uint64{}, logs: map[logPlace]logEntry{}, history: map[string][]seenAt{},
		byOp: map[string]uint64{}, byRequest: map[string]uint64{}, forbidden: map[string]string{},
		leftovers: map[string]bool{}, removed: map[uint64]bool{},
	}
}

func sumOf(data []byte) uint64 {
	h := fnv.New64a()
	h.Write(data)
	return h.Sum64()
}

// checkEntry checks an entry that a member applies.
func (t *truth) checkEntry(who string, e state.Committed) {
	now := entrySeen{e.Term, sumOf(fmt.Appendf(append([]byte(nil), e.Data...), "%d %d", e.Change, e.Peer.RaftID))}
	if was, ok := t.entries[e.Index]; ok && was != now {
		t.fail("state machine safety",
			"%s applies entry %d of term %d, but another member applied a different entry of term %d there",
			who, e.Index, e.Term, was.term)
	} else if ok {
		return
	}
	t.entries[e.Index] = now
	t.newest = max(t.newest, e.Index)
	switch {
	case e.Change == state.RemovePeer:
		t.removed[e.Peer.RaftID] = true
	case e.Change != state.NoChange && t.removed[e.Peer.RaftID] && e.Change != state.UpdatePeer:
		t.fail("removed IDs are not used again", "%s applies a change at entry %d that adds member %d, which was removed",
			who, e.Index, e.Peer.RaftID)
	}
}

// forget removes everything that was committed after an index and a revision. It is for scripts that replace
// a disk by an older copy, after which the cluster may continue without those entries.
func (t *truth) forget(index, revision uint64) {
	later := func(_ string, made uint64) bool { return made > revision }
	for i := index + 1; i <= t.newest; i++ {
		delete(t.entries, i)
		delete(t.metadata, i)
		delete(t.objects, i)
	}
	maps.DeleteFunc(t.byOp, later)
	maps.DeleteFunc(t.byRequest, later)
	for id, h := range t.history {
		t.history[id] = slices.DeleteFunc(h, func(s seenAt) bool { return s.revision > revision })
	}
	t.newest, t.revisions = index, t.revisions[:revision]
}

// checkState checks the store's state after an entry: all of it except the objects, and the objects too after
// every eighth entry.
func (t *truth) checkState(who string, s *store.MemoryStore) {
	at, st := s.Applied(), s.Status()
	peers := ""
	for _, p := range at.Peers {
		peers += fmt.Sprintf(" %d:%s:%v", p.RaftID, p.Addr, p.Learner)
	}
	now := fmt.Sprintf("term %d revision %d floor %d hash %x log %d/%d requests %d after %d peers%s removed %v",
		at.Term, at.Revision, st.Floor, at.Hash, st.LogEntries, st.LogBytes, st.Requests, st.RequestsFloor, peers, at.Removed)
	if was, ok := t.metadata[at.Index]; ok && was != now {
		t.fail("members agree at an index", "%s has at entry %d: %s; another member had: %s", who, at.Index, now, was)
	}
	t.metadata[at.Index] = now
	if at.Index%8 != 0 {
		return
	}
	h := fnv.New64a()
	for o := range storetest.Objects(s.Root()) {
		data, err := o.Marshal()
		if err != nil {
			t.fail("members agree on all objects", "%s: %v", who, err)
		}
		h.Write(data)
	}
	if was, ok := t.objects[at.Index]; ok && was != h.Sum64() {
		t.fail("members agree on all objects", "%s has other objects at entry %d than another member", who, at.Index)
	}
	t.objects[at.Index] = h.Sum64()
}

// checkRevision checks a revision that a member shows. The first member to show it defines it.
func (t *truth) checkRevision(who string, r store.Revision) {
	seen := revisionSeen{hash: string(r.Hash), txnID: string(r.TxnID), at: r.At}
	for _, c := range r.Changes {
		seen.ids += " " + c.Object().GetID()
	}
	switch n := uint64(len(t.revisions)); {
	case r.Revision == 0 || r.Revision > n+1:
		t.fail("revisions go up by one", "%s shows revision %d after revision %d", who, r.Revision, n)
	case r.Revision <= n:
		was := t.revisions[r.Revision-1]
		if was.hash != seen.hash || was.txnID != seen.txnID || was.ids != seen.ids || !was.at.Equal(seen.at) {
			t.fail("a revision means one state",
				"%s shows at revision %d transaction %x with%s and hash %x; another member had %x with%s and %x",
				who, r.Revision, seen.txnID, seen.ids, seen.hash, was.txnID, was.ids, was.hash)
		}
		return
	}
	if n := len(t.revisions); n > 0 && seen.at.Before(t.revisions[n-1].at) && !store.IsFuture(t.revisions[n-1].at, seen.at) {
		t.fail("time does not run back by a little", "revision %d has time %v, the one before %v",
			r.Revision, seen.at, t.revisions[n-1].at)
	}
	t.revisions = append(t.revisions, seen)
	if t.leftovers[seen.txnID] {
		t.fail("the fence holds", "%s applied, at revision %d, a transaction that was made on another state", who, r.Revision)
	}
	t.recordRequest(r)
	for _, c := range r.Changes {
		t.checkChange(r.Revision, c)
	}
	t.checkBalance(r.Revision)
}

func (t *truth) recordRequest(r store.Revision) {
	if r.Request.ID == "" {
		return
	}
	if before, ok := t.byRequest[r.Request.ID]; ok {
		t.fail("nothing is done twice", "request %s was done at revision %d and at %d", r.Request.ID, before, r.Revision)
	}
	t.byRequest[r.Request.ID] = r.Revision
	if !strings.HasPrefix(r.Request.Caller, userOn) {
		t.fail("history names the user", "revision %d is by %q", r.Revision, r.Request.Caller)
	}
}

// checkChange checks the change of one object in a new revision.
func (t *truth) checkChange(revision uint64, c state.Change) {
	id := c.Object().GetID()
	now := seenAt{revision: revision}
	if c.New != nil {
		now.Seen = t.kinds[number(c.Kind)].see(c.New)
		if now.Version != revision {
			t.fail("a revision means one state", "%s has version %d at revision %d", id, now.Version, revision)
		}
		t.recordOp(now.Op, revision)
	}
	old := t.at(id, revision-1)
	if (c.Old == nil) != (old.Version == 0) {
		t.fail("a revision means one state", "the change of %s at revision %d was made to another state than the previous one",
			id, revision)
	}
	t.history[id] = append(t.history[id], now)
}

// recordOp records the revision that an operation created.
func (t *truth) recordOp(op string, revision uint64) {
	if before, ok := t.byOp[op]; ok && before != revision {
		t.fail("nothing is done twice", "operation %s was done at revision %d and at %d", op, before, revision)
	}
	t.byOp[op] = revision
	if why, ok := t.forbidden[op]; ok {
		t.fail("what failed does not show", "operation %s was done at revision %d after its client got the error: %s",
			op, revision, why)
	}
}

// revisionOf returns the revision of a write whose client does not know the outcome, or 0 if it was not done.
func (t *truth) revisionOf(c callSeen) uint64 {
	if c.op.Verb == Remove { // a removal leaves no object with the operation's ID
		return t.byRequest[c.request]
	}
	return t.byOp[c.op.ID]
}

// forbid records that a client was told that an operation was not done and never will be.
func (t *truth) forbid(op, why string) {
	if revision, ok := t.byOp[op]; ok {
		t.fail("what failed does not show", "operation %s was done at revision %d, but its client gets the error: %s",
			op, revision, why)
	}
	t.forbidden[op] = why
}

// at returns an object as it was at a revision.
func (t *truth) at(id string, revision uint64) Seen {
	h := t.history[id]
	i := sort.Search(len(h), func(i int) bool { return h[i].revision > revision })
	if i == 0 {
		return Seen{}
	}
	return h[i-1].Seen
}

// checkBalance checks that the accounts hold the same total as in the beginning.
func (t *truth) checkBalance(revision uint64) {
	sum, there := 0, 0
	for i := range accounts {
		if s := t.at(accountID(i), revision); s.Version != 0 {
			sum += s.number()
			there++
		}
	}
	if there != 0 && (there != accounts || sum != accounts*money) {
		t.fail("sums are kept", "at revision %d there are %d accounts with a total of %d", revision, there, sum)
	}
}

// newestRevision returns the newest revision that any member has applied.
func (t *truth) newestRevision() uint64 { return uint64(len(t.revisions)) }

// checkRead checks an object that a read at a revision returned.
func (t *truth) checkRead(who, id string, revision uint64, seen Seen) {
	if revision > t.newestRevision() {
		t.fail("reads show what was committed", "%s shows revision %d, but the newest applied revision is %d",
			who, revision, t.newestRevision())
	}
	if was := t.at(id, revision); was != seen {
		t.fail("reads show what was committed", "%s shows %s at revision %d as %+v, but it was %+v",
			who, id, revision, seen, was)
	}
}

// checkElected checks that there is one leader per term.
func (t *truth) checkElected(term, raftID uint64) {
	if old, ok := t.leaders[term]; ok && old != raftID {
		t.fail("one leader a term", "members %d and %d are both leaders in term %d", old, raftID, term)
	}
	t.leaders[term] = raftID
}
