package sim

import "holdfast/test/testcluster"

var raftMutants = []mutant{
	{
		name: "sent-before-sync", seed: 2,
		wrong: "the responses to a log write are sent before the write is on disk",
		edits: []testcluster.Edit{{
			File: "manager/state/raft/node.go",
			Old:  "			n.appender.queue.put(appendTask{message: fx.append})\n",
			New: `
			if planted.Has("sent-before-sync") {
				// The responses to raft itself must stay correct: it would look for entries that are not in
				// the log yet.
				var answers, own, done []*pb.Message
				for _, r := range fx.append.GetResponses() {
					switch {
					case r.GetType() == pb.MsgStorageAppendResp:
						done = append(done, r)
					case r.GetTo() == n.core.id:
						own = append(own, r)
					default:
						answers = append(answers, r)
					}
				}
				fx.append.Responses = done
				n.core.deliver(own)
				n.transport.Send(answers)
			}
			n.appender.queue.put(appendTask{message: fx.append})
`,
		}},
	},
	{
		name: "local-read", seed: 1,
		wrong: "every member answers a read index at once, without a quorum",
		edits: []testcluster.Edit{{
			File: "manager/state/raft/calls.go",
			Old:  "	n.calls.put(func(c *core) { c.reads.add(r) })\n",
			New: `
			if planted.Has("local-read") {
				return nil
			}
			n.calls.put(func(c *core) { c.reads.add(r) })
`,
		}, {
			File: "manager/state/raft/steps.go",
			Old:  "	s.n.core.reads.add(r)\n",
			New: `
			if planted.Has("local-read") {
				r.done.Set(nil)
				return r.done
			}
			s.n.core.reads.add(r)
`,
		}},
	},
	{
		name: "joined-read-index", seed: 276,
		wrong: "a read joins a read index that was requested before the read began",
		edits: []testcluster.Edit{{
			File: "manager/state/raft/reads.go",
			Old:  "	if len(r.waiting) == 0 || len(r.asked) >= maxPendingReads {\n",
			New: `
			if n := len(r.asked); n > 0 && planted.Has("joined-read-index") {
				r.asked[n-1].reads = append(r.asked[n-1].reads, r.waiting...)
				r.waiting = nil
			}
			if len(r.waiting) == 0 || len(r.asked) >= maxPendingReads {
`,
		}},
	},
	{
		name: "apply-error-ignored", seed: 2,
		wrong: "the applier continues after entries that it could not apply",
		edits: []testcluster.Edit{{
			File: "manager/state/raft/applier.go",
			Old:  `if err := a.machine.Apply(entries); err != nil {`,
			New:  `if err := a.machine.Apply(entries); err != nil && !planted.Has("apply-error-ignored") {`,
		}},
	},
	{
		name: "snapshot-without-hard-state", seed: 1,
		wrong: "the log names a snapshot before it records that the snapshot's index is committed",
		edits: []testcluster.Edit{{
			File: "manager/state/raft/appender.go",
			Old:  "	a.hard = atLeast(a.hard, marker.Index)\n",
			New: `
			if planted.Has("snapshot-without-hard-state") {
				return a.log.Append(storage.Batch{Entries: entries, Snapshot: marker})
			}
			a.hard = atLeast(a.hard, marker.Index)
`,
		}, {
			File: "manager/state/raft/storage/position.go",
			Old:  "	return q, q.consistent()\n",
			New: `
			if planted.Has("snapshot-without-hard-state") {
				return q, nil
			}
			return q, q.consistent()
`,
		}},
	},
	{
		name: "snapshot-conf-state", seed: 160,
		wrong: "the log names a local snapshot with the membership of a later index",
		edits: []testcluster.Edit{{
			File: "manager/state/raft/snapshot.go",
			Old:  "	n.appender.queue.put(appendTask{snapshot: &marker})\n",
			New: `
			if planted.Has("snapshot-conf-state") {
				marker.ConfState = confState(n.machine.Applied().Peers)
			}
			n.appender.queue.put(appendTask{snapshot: &marker})
`,
		}},
	},
	{
		name: "removed-id-used", seed: 2,
		wrong: "a removed member's raft ID may be used again",
		edits: []testcluster.Edit{{
			File: "manager/state/raft/change.go",
			Old:  "	needed, err := membership.CheckChange(",
			New: `
			if planted.Has("removed-id-used") {
				at.Removed = nil
			}
			needed, err := membership.CheckChange(`,
		}},
	},
}

var storageMutants = []mutant{
	{
		name: "sync-skipped", seed: 1,
		wrong: "a segment of the log counts as synced, but is not",
		edits: []testcluster.Edit{{
			File: "manager/state/raft/storage/log.go",
			Old:  "	return l.file.Sync()\n",
			New: `
			if planted.Has("sync-skipped") {
				return nil
			}
			return l.file.Sync()
`,
		}},
	},
	{
		name: "vote-not-persisted", seed: 1,
		wrong: "the log does not record this member's vote",
		edits: []testcluster.Edit{{
			File: "manager/state/raft/storage/log.go",
			Old:  "	next, err := l.pos.after(&b)\n",
			New: `
			if b.HardState != nil && planted.Has("vote-not-persisted") {
				hs := *b.HardState
				hs.Vote = nil
				b.HardState = &hs
			}
			next, err := l.pos.after(&b)
`,
		}},
	},
	{
		name: "torn-drops-synced", seed: 2,
		wrong: "a torn write at the end of the log also removes the batch before it",
		edits: []testcluster.Edit{{
			File: "manager/state/raft/storage/load.go",
			Old:  "	ld.tail = &scanner{file: path, data: buf, header: h, last: isLast, synced: h.created}\n",
			New: `
			ld.tail = &scanner{file: path, data: buf, header: h, last: isLast, synced: h.created}
			for at, before := int64(segmentHeaderSize), int64(0); at < int64(len(buf)) && planted.Has("torn-drops-synced"); {
				batch, damage := ld.tail.batchAt(at)
				if damage != nil {
					if before >= h.created { // the first batch was written when the segment was created
						ld.tail.data = buf[:before]
					}
					break
				}
				at, before = at+int64(batch.length), at
			}
`,
		}},
	},
	{
		name: "suffix-kept", seed: 202,
		wrong: "after a restart, the log still has entries that a received snapshot should have removed",
		edits: []testcluster.Edit{{
			File: "manager/state/raft/storage/position.go",
			Old:  `if m.Received || p.last == 0 {`,
			New:  `if m.Received && !(m.Index < p.last && planted.Has("suffix-kept")) || p.last == 0 {`,
		}, {
			File: "manager/state/raft/storage/replay.go",
			Old:  "	if m.Received || fresh {\n",
			New: `
			if m.Received && m.Index < r.pos.last && planted.Has("suffix-kept") {
				var after []*raftpb.Entry
				if r.at(m.Index+1) != nil {
					after = r.entries[m.Index+1-r.first:]
				}
				r.restart(m.Index, m.Term, true)
				r.entries = after
				return nil
			}
			if m.Received || fresh {
`,
		}},
	},
}

var callMutants = []mutant{
	{
		name: "forwarded-twice", seed: 1,
		wrong: "a call with an unknown outcome is forwarded again, as a new request",
		edits: []testcluster.Edit{{
			File: "internal/manager/server/proxy/proxy.go",
			Old:  "	return reply, err\n",
			New: `
			if planted.Has("forwarded-twice") && errkind.Is(err, errkind.UnknownOutcome) {
				md, _ := metadata.FromIncomingContext(ctx) // a copy
				md.Delete(wire.RequestID)
				return p.forward(metadata.NewIncomingContext(ctx, md), caller, method, request, 0)
			}
			return reply, err
`,
		}},
	},
	{
		name: "min-read", seed: 3,
		wrong: "a read does not wait for the minimum revision that it asks for",
		edits: []testcluster.Edit{{
			File: "internal/manager/server/call/reader.go",
			Old:  `return r.Store.Root().Revision() >= revision`,
			New:  `return r.Store.Root().Revision() >= revision || planted.Has("min-read")`,
		}},
	},
	{
		name: "at-read", seed: 3,
		wrong: "a read at a revision is answered before the member has caught up",
		edits: []testcluster.Edit{{
			File: "internal/manager/server/call/reader.go",
			Old:  "	err := r.Node.ReadIndex(ctx)\n	isLeaderless",
			New: `
			if planted.Has("at-read") {
				return r.Store.At(revision)
			}
			if planted.Has("at-compacted") && revision <= r.Store.Root().Revision() {
				return r.Store.At(revision)
			}
			err := r.Node.ReadIndex(ctx)
			isLeaderless`,
		}},
	},
	{name: "at-compacted", seed: 84, wrong: "a read at a revision that the member has does not look for a compaction"}, // planted with at-read
}
