package raft

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"holdfast/manager/state"
	"holdfast/manager/state/raft/storage"
	"holdfast/manager/state/raft/storage/memfs"
)

func TestMerge(t *testing.T) {
	for _, c := range []struct{ before, entries, want string }{
		{"", "1/1 2/1", "1/1 2/1"},
		{"1/1", "", "1/1"},
		{"1/1 2/1", "3/1", "1/1 2/1 3/1"},
		{"1/1 2/1 3/1", "2/2", "1/1 2/2"},
		{"1/1 2/1 3/1", "3/2 4/2", "1/1 2/1 3/2 4/2"},
		{"5/2 6/2", "5/3", "5/3"},
		{"5/2 6/2", "3/3 4/3", "3/3 4/3"},
		{"5/2 6/2 7/2", "4/3", "4/3"},
	} {
		before := logOf(c.before)
		whole := append(logOf(c.before), logOf("9/9")...)
		got := merge(whole[:len(before)], logOf(c.entries))
		if show(got) != c.want {
			t.Errorf("%s, then %s: %s, want %s", c.before, c.entries, show(got), c.want)
		}
		if show(whole) != show(append(before, logOf("9/9")...)) {
			t.Errorf("%s, then %s: raft's own slice became %s", c.before, c.entries, show(whole))
		}
	}
}

func TestAppenderWrites(t *testing.T) {
	for _, c := range []struct {
		name      string
		work      []any
		want      string // on disk
		responses string
		syncs     int64
	}{
		{"one", []any{appendTo("1/1", "1/1/0", "a")}, "1/1/0 from 1: 1/1", "a", 1},
		{"two become one", []any{appendTo("1/1", "1/1/0", "a"), appendTo("2/1", "1/1/1", "b")}, "1/1/1 from 1: 1/1 2/1", "a b", 1},
		{"overwritten", []any{
			appendTo("1/1 2/1 3/1", "1/1/1", "a"), appendTo("2/2", "2/0/1", "b"), appendTo("3/2", "", "c"),
		}, "2/0/1 from 1: 1/1 2/2 3/2", "a b c", 1},
		{"last hard state that is there", []any{
			appendTo("", "1/1/0", "a"), appendTo("1/2", "2/1/0", ""), appendTo("", "", "c"),
		}, "2/1/0 from 1: 1/2", "a c", 1},
		{"responses and nothing to write", []any{appendTo("", "", "a"), appendTo("", "", "b")}, "0/0/0 from 1: ", "a b", 0},
		{"vote", []any{appendTo("", "1/2/0", "a")}, "1/2/0 from 1: ", "a", 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			b := newBench(t, emptyDisk(t))
			before := b.log.Metrics().Syncs
			if err := b.do(c.work...); err != nil {
				t.Fatal(err)
			}
			if got := b.responded(); got != c.responses {
				t.Errorf("responses %q, want %q", got, c.responses)
			}
			if got := b.log.Metrics().Syncs - before; got != c.syncs {
				t.Errorf("%d syncs, want %d", got, c.syncs)
			}
			if got := describeState(b.reopen()); got != c.want {
				t.Errorf("on disk: %s, want %s", got, c.want)
			}
		})
	}
}

// Only the commit index may be written without a sync: if a crash loses it, every response is still true.
func TestOnlyTheCommitIndexIsNotSynced(t *testing.T) {
	b := newBench(t, emptyDisk(t))
	if err := b.do(appendTo("1/1 2/1", "1/1/0", "")); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		m     *pb.Message
		syncs int64
	}{
		{appendTo("", "1/1/1", "a"), 0},
		{appendTo("", "1/1/2", ""), 0},
		{appendTo("", "2/0/2", ""), 1},
		{appendTo("", "2/3/2", ""), 1},
		{appendTo("", "2/3/2", "again"), 0},
		{appendTo("3/2", "", ""), 1},
		{appendTo("3/2", "2/3/3", ""), 1},
	} {
		before := b.log.Metrics().Syncs
		if err := b.do(c.m); err != nil {
			t.Fatal(err)
		}
		if got := b.log.Metrics().Syncs - before; got != c.syncs {
			t.Errorf("%v: %d syncs, want %d", c.m, got, c.syncs)
		}
	}
}

// After a failed sync there are no responses, and nothing more is written.
func TestFailedSyncTellsNothing(t *testing.T) {
	b := newBench(t, emptyDisk(t))
	full := errors.New("no space")
	b.disk.SetFault(func(op memfs.Op, _ string) error {
		if op == memfs.OpSync {
			return full
		}
		return nil
	})
	if err := b.do(appendTo("1/1", "1/1/0", "a")); !errors.Is(err, full) {
		t.Errorf("got %v", err)
	}
	b.disk.SetFault(nil)
	if err := b.do(appendTo("2/1", "1/1/0", "b")); err == nil {
		t.Error("it went on after a failed sync")
	}
	if responses := b.responded(); responses != "" {
		t.Errorf("responses %q", responses)
	}
}

// A received snapshot is durable before the state is replaced, and raft gets its response after that.
func TestReceivedSnapshot(t *testing.T) {
	b := newBench(t, emptyDisk(t))
	b.incoming(10, 3)
	var events []string
	b.appender.install = func(_ context.Context, m storage.Marker) error {
		st, err := storage.Verify(on(b.disk.Clone(1)))
		if err != nil {
			t.Fatal(err)
		}
		events = append(events, fmt.Sprintf("install %d, disk names %d, responses %q", m.Index, st.Snapshot.Index, b.responded()))
		return nil
	}
	err := b.do(appendTo("1/1 2/1", "1/1/0", "a"), received(10, 3, "11/3", "snap"), appendTo("12/3", "3/0/11", "c"))
	if err != nil {
		t.Fatal(err)
	}
	if want := []string{`install 10, disk names 10, responses "a"`}; !slices.Equal(events, want) {
		t.Errorf("got %q, want %q", events, want)
	}
	if responses := b.responded(); responses != "snap c" {
		t.Errorf("responses %q", responses)
	}
	if first, _ := b.memory.FirstIndex(); first != 11 {
		t.Errorf("raft sees entries from %d", first)
	}
	if got, want := describeState(b.reopen()), "3/0/11 from 11: 11/3 12/3"; got != want {
		t.Errorf("on disk: %s, want %s", got, want)
	}
	if len(b.placed) != 1 || !b.placed[0].Received {
		t.Errorf("placed %v", b.placed)
	}
}

// A snapshot that cannot be installed is a failure, and raft gets no response for it.
func TestReceivedSnapshotThatCannotBeInstalled(t *testing.T) {
	b := newBench(t, emptyDisk(t))
	b.incoming(10, 3)
	bad := errors.New("bad")
	b.appender.install = func(context.Context, storage.Marker) error { return bad }
	if err := b.do(received(10, 3, "", "snap")); !errors.Is(err, bad) || b.responded() != "" {
		t.Errorf("got %v, responses %q", err, b.responded())
	}
}

// The marker of a local snapshot is written together with a commit index that covers it, and the log is
// compacted after that. A local snapshot that a received one has overtaken is dropped.
func TestLocalSnapshot(t *testing.T) {
	b := newBench(t, emptyDisk(t))
	if err := b.do(appendTo("1/1 2/1 3/1 4/1 5/1 6/1", "1/1/0", "a")); err != nil {
		t.Fatal(err)
	}
	b.file(5, 1)
	local := storage.Marker{Index: 5, Term: 1, ConfState: &pb.ConfState{}}
	if err := b.do(local); err != nil {
		t.Fatal(err)
	}
	st, err := storage.Verify(on(b.disk.Clone(1)))
	if err != nil || st.Snapshot.Index != 5 || st.HardState.GetCommit() < 5 {
		t.Errorf("on disk: %+v, %v", st, err)
	}
	if first, _ := b.memory.FirstIndex(); first != 4 { // two entries are kept before it
		t.Errorf("raft sees entries from %d", first)
	}
	b.file(6, 1)
	b.incoming(20, 2)
	b.incoming(30, 2) // not in the log yet
	overtaken := storage.Marker{Index: 6, Term: 1, ConfState: &pb.ConfState{}}
	if err := b.do(received(20, 2, "", "snap"), overtaken); err != nil {
		t.Fatal(err)
	}
	if got := b.files(); got != "20 30" {
		t.Errorf("files %s", got)
	}
	if got := b.placed; len(got) != 3 || got[0].Index != 5 || got[1].Index != 20 || got[2].Index != 6 {
		t.Errorf("placed %v", got)
	}
	if st := b.reopen(); st.Snapshot.Index != 20 {
		t.Errorf("on disk: %+v", st.Snapshot)
	}
}

func TestKeepFrom(t *testing.T) {
	for _, c := range []struct {
		name     string
		entries  uint64
		bytes    uint64
		applied  uint64
		snapshot uint64
		want     uint64
	}{
		{"by number", 3, 1 << 20, 99, 8, 5},
		{"more than there are", 99, 1 << 20, 99, 8, 0},
		{"all but one", 7, 1 << 20, 99, 8, 1},
		{"by bytes", 99, 35, 99, 8, 5},
		{"exactly the bytes", 99, 30, 99, 8, 5},
		{"one that is too large", 99, 9, 99, 8, 8},
		{"raft is behind", 3, 1 << 20, 4, 8, 4},
		{"raft is behind, by bytes", 99, 9, 6, 8, 6},
		{"raft is at the start", 3, 1 << 20, 0, 8, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			memory, err := newEntryLog(&storage.State{FirstIndex: 1}, nil, nil)
			if err != nil {
				t.Fatal(err)
			}
			for i := uint64(1); i <= 10; i++ {
				if err := memory.append([]*pb.Entry{{Index: new(i), Term: new(uint64(1)), Data: make([]byte, 10)}}); err != nil {
					t.Fatal(err)
				}
			}
			a := &appender{
				memory: memory, applied: func() uint64 { return c.applied },
				keep: func() Settings { return Settings{KeepEntries: c.entries, KeepBytes: c.bytes} },
			}
			if got := a.compactIndex(c.snapshot, false); got != c.want {
				t.Errorf("cut up to %d, want %d", got, c.want)
			}
		})
	}
}

// The power fails at any change of the disk while snapshots arrive. What the responses confirmed must be there,
// and so must the snapshot that the log refers to.
func TestCrashAtEveryEffect(t *testing.T) {
	for n := 1; ; n++ {
		disk := emptyDisk(t)
		b := newBench(t, disk)
		b.incoming(20, 2)
		disk.CrashAt(n)
		err := b.do(appendTo("1/1 2/1 3/1 4/1 5/1", "1/1/4", "5"))
		local := storage.Marker{Index: 4, Term: 1, ConfState: &pb.ConfState{}}
		if err == nil {
			_, err = save(on(disk), ledgerImage{At: state.Applied{Index: local.Index, Term: local.Term}}, nil)
		}
		if err == nil {
			err = b.do(local,
				appendTo("6/1", "1/1/5", "6"), received(20, 2, "21/2", "21"), appendTo("22/2", "2/0/21", "22"))
		}
		if err == nil {
			if n < 8 {
				t.Errorf("only %d effects", n)
			}
			return
		}
		responses := b.responded()
		st := b.reopen()
		last := uint64(0)
		if i := strings.LastIndex(responses, " "); responses != "" {
			if _, err := fmt.Sscan(responses[i+1:], &last); err != nil {
				t.Fatal(err)
			}
		}
		if st.LastIndex() < last || st.HardState.GetCommit() < st.Snapshot.Index {
			t.Errorf("crash at effect %d: responses %q, on disk %s, snapshot %d", n, responses, describeState(st), st.Snapshot.Index)
		}
		if !st.Snapshot.IsZero() {
			r, err := storage.OpenSnapshot(on(disk), st.Snapshot.Index, st.Snapshot.Term)
			if err != nil {
				t.Fatalf("crash at effect %d: %v", n, err)
			}
			if err := r.Close(); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := newEntryLog(st, nil, nil); err != nil {
			t.Errorf("crash at effect %d: %v", n, err)
		}
	}
}

// A restored snapshot must have the index, the term and the membership that its marker says.
func TestRestoreRefusesAnotherState(t *testing.T) {
	disk := emptyDisk(t)
	image := ledgerImage{At: state.Applied{Index: 5, Term: 2, Peers: nil}}
	image.At.Peers = append(image.At.Peers, labPeer(1))
	marker, err := save(on(disk), image, nil)
	if err != nil {
		t.Fatal(err)
	}
	a := &applier{machine: &ledger{}, dir: on(disk)}
	if err := a.restore(marker); err != nil {
		t.Error(err)
	}
	other := marker
	other.ConfState = &pb.ConfState{Voters: []uint64{1, 2}}
	if err := a.restore(other); err == nil {
		t.Error("another membership is taken")
	}
	other = marker
	other.Index = 6
	if err := a.restore(other); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a snapshot that is not there: %v", err)
	}
}

// A large snapshot is synced part by part, with a rest after each, so that it holds up nobody.
func TestSaveRests(t *testing.T) {
	disk := emptyDisk(t)
	syncs, rests := 0, 0
	disk.SetFault(func(op memfs.Op, _ string) error {
		if op == memfs.OpSync {
			syncs++
		}
		return nil
	})
	image := largeImage{state.Applied{Index: 5, Term: 2}}
	if _, err := save(on(disk), image, func(time.Duration) { rests++ }); err != nil {
		t.Fatal(err)
	}
	if rests != 5 || syncs < rests {
		t.Errorf("%d syncs and %d rests for 10 MiB", syncs, rests)
	}
}

// largeImage is a state of 10 MiB.
type largeImage struct{ at state.Applied }

func (i largeImage) Applied() state.Applied { return i.at }

func (largeImage) Save(w state.SectionWriter) error {
	err := w.Section("large")
	for range 10 {
		err = errors.Join(err, w.Record(make([]byte, 1<<20)))
	}
	return err
}

// The applier stops when ctx ends, and may never install a snapshot that the appender waits for.
func TestInstallEndsWithTheNode(t *testing.T) {
	n := &Node{applier: &applier{queue: newWorkQueue[applyTask]()}}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := n.install(ctx, storage.Marker{Index: 1, Term: 1}); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
}
