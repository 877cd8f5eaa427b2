package raft

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"holdfast/manager/state"
	"holdfast/manager/state/raft/storage"
	"holdfast/manager/state/raft/storage/memfs"
)

// appendTo returns a message for the appender. entries is a list of "index/term", hs is "term/vote/commit" or
// empty, and response is the name of the message's response to the leader, if any.
func appendTo(entries, hs, response string) *pb.Message {
	m := &pb.Message{Type: pb.MsgStorageAppend.Enum(), Entries: logOf(entries)}
	if hs != "" {
		var term, vote, commit uint64
		if _, err := fmt.Sscanf(hs, "%d/%d/%d", &term, &vote, &commit); err != nil {
			panic(err)
		}
		m.Term, m.Vote, m.Commit = &term, &vote, &commit
	}
	if response != "" {
		m.Responses = []*pb.Message{{To: new(uint64(2)), Context: []byte(response)}}
	}
	return m
}

func logOf(s string) []*pb.Entry {
	var entries []*pb.Entry
	for _, f := range strings.Fields(s) {
		var index, term uint64
		if _, err := fmt.Sscanf(f, "%d/%d", &index, &term); err != nil {
			panic(err)
		}
		entries = append(entries, &pb.Entry{Index: &index, Term: &term, Data: []byte(f)})
	}
	return entries
}

func show(entries []*pb.Entry) string {
	var s []string
	for _, e := range entries {
		s = append(s, fmt.Sprintf("%d/%d", e.GetIndex(), e.GetTerm()))
	}
	return strings.Join(s, " ")
}

// bench is an appender on an in-memory disk.
type bench struct {
	*appender
	t       *testing.T
	disk    *memfs.FS
	placed  []storage.Marker
	install []storage.Marker
	sent    []*pb.Message
}

func newBench(t *testing.T, disk *memfs.FS) *bench {
	t.Helper()
	log, st, err := storage.Open(on(disk), storage.Options{})
	if err != nil {
		t.Fatal(err)
	}
	memory, err := newEntryLog(st, log.Entries, func(err error) { t.Error(err) })
	if err != nil {
		t.Fatal(err)
	}
	b := &bench{t: t, disk: disk}
	b.appender = &appender{
		log: log, memory: memory, dir: on(disk), hard: st.HardState,
		keep: func() Settings { return Settings{KeepEntries: 2, KeepBytes: 1 << 20} },
		id:   1, send: func(m []*pb.Message) { b.sent = append(b.sent, m...) },
		queue: newWorkQueue[appendTask](), responses: newWorkQueue[[]*pb.Message](),
		checkReceived: func(storage.Marker) error { return nil },
		install:       func(_ context.Context, m storage.Marker) error { b.install = append(b.install, m); return nil },
		snapshotDone:  func(m storage.Marker) { b.placed = append(b.placed, m) },
		applied:       func() uint64 { return 1 << 60 },
	}
	return b
}

func emptyDisk(t *testing.T) *memfs.FS {
	t.Helper()
	disk := memfs.New(1)
	if err := Join(on(disk), ident(1)); err != nil {
		t.Fatal(err)
	}
	return disk
}

// do writes messages, and markers of local snapshots, that were queued together.
func (b *bench) do(work ...any) error {
	var queued []appendTask
	for _, w := range work {
		switch w := w.(type) {
		case *pb.Message:
			queued = append(queued, appendTask{message: w})
		case storage.Marker:
			queued = append(queued, appendTask{snapshot: &w})
		}
	}
	for len(queued) > 0 {
		n, err := b.write(context.Background(), queued)
		if err != nil {
			return err
		}
		queued = queued[n:]
	}
	return nil
}

// responded returns the names of the new responses to the leader, in order.
func (b *bench) responded() string {
	var s []string
	for _, m := range b.sent {
		s = append(s, string(m.GetContext()))
	}
	b.sent = nil
	return strings.Join(s, " ")
}

// reopen returns the state of the log after a crash.
func (b *bench) reopen() *storage.State {
	b.t.Helper()
	b.disk.Crash()
	_, st, err := storage.Open(on(b.disk), storage.Options{})
	if err != nil {
		b.t.Fatal(err)
	}
	return st
}

func describeState(st *storage.State) string {
	return fmt.Sprintf("%d/%d/%d from %d: %s", st.HardState.GetTerm(), st.HardState.GetVote(), st.HardState.GetCommit(),
		st.FirstIndex, show(st.Entries))
}

// file writes a snapshot file, like the saver.
func (b *bench) file(index, term uint64) {
	b.t.Helper()
	image := ledgerImage{At: state.Applied{Index: index, Term: term}}
	if _, err := save(on(b.disk), image, nil); err != nil {
		b.t.Fatal(err)
	}
}

// incoming writes a snapshot file as if a peer had sent it. It waits for its marker.
func (b *bench) incoming(index, term uint64) {
	b.t.Helper()
	b.file(index, term)
	path := fmt.Sprintf("%s/snap/snap-%016x-%016x.snap", labDir, index, term)
	if err := errors.Join(b.disk.Rename(path, path+".received"), b.disk.SyncDir(labDir+"/snap")); err != nil {
		b.t.Fatal(err)
	}
}

func (b *bench) files() string {
	names, err := b.disk.ReadDir(labDir + "/snap")
	if err != nil {
		b.t.Fatal(err)
	}
	var s []string
	for _, n := range names {
		var index, term uint64
		if _, err := fmt.Sscanf(n, "snap-%x-%x.snap", &index, &term); err != nil {
			s = append(s, n)
			continue
		}
		s = append(s, fmt.Sprint(index))
	}
	return strings.Join(s, " ")
}

func received(index, term uint64, entries, response string) *pb.Message {
	m := appendTo(entries, fmt.Sprintf("%d/0/%d", term, index), response)
	m.Snapshot = &pb.Snapshot{Metadata: &pb.SnapshotMetadata{Index: &index, Term: &term, ConfState: &pb.ConfState{}}}
	return m
}
