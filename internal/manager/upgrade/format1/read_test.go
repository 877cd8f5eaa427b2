package format1

import (
	"bytes"
	"encoding/binary"
	"io/fs"
	"os"
	"slices"
	"testing"
	"testing/fstest"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"holdfast/api"
	"holdfast/api/holdfast"
)

const (
	firstSegment  = "raft/log/0000000000000001.log"
	secondSegment = "raft/log/0000000000000002.log"
	lastRevision  = 22 // of the fixture
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// fixture returns a copy of the member's files, and the name of its snapshot.
func fixture() (files fstest.MapFS, snapshot string) {
	dir := os.DirFS("testdata/member")
	snapshot = must(fs.Glob(dir, snapshotFiles))[0]
	return fstest.MapFS{
		firstSegment: {Data: must(fs.ReadFile(dir, firstSegment))},
		snapshot:     {Data: must(fs.ReadFile(dir, snapshot))},
	}, snapshot
}

// withBatch returns a segment with one more batch, which says that everything before it was synced.
func withBatch(data []byte, records ...record) []byte {
	le := binary.LittleEndian
	b := make([]byte, batchHeaderSize)
	for _, r := range records {
		encoded := make([]byte, (recordHeaderSize+len(r.body)+7)&^7)
		le.PutUint32(encoded, uint32(len(r.body)))
		encoded[4], encoded[5] = r.kind, r.subtype
		le.PutUint64(encoded[16:], r.index)
		le.PutUint64(encoded[24:], r.term)
		copy(encoded[recordHeaderSize:], r.body)
		b = append(b, encoded...)
	}
	for (len(b)+batchTrailerSize)%batchHeaderSize != 0 {
		b = append(b, 0)
	}
	length := uint64(len(b) + batchTrailerSize)
	copy(b, batchMagic)
	le.PutUint32(b[4:], uint32(len(records)))
	for i, field := range []uint64{length, u64(data[16:]), uint64(len(data)), uint64(len(data))} {
		le.PutUint64(b[8+8*i:], field)
	}
	le.PutUint32(b[60:], checksum(u32(data[segmentHeaderSize-4:]), b[:60]))
	return slices.Concat(data, le.AppendUint64(append(le.AppendUint32(b, checksum(0, b)), trailerMagic...), length))
}

func entry(index, term uint64, e *holdfast.Entry) record {
	body := must(proto.Marshal(&raftpb.Entry{Index: &index, Term: &term, Data: must(e.Marshal())}))
	return record{kind: kindEntry, index: index, term: term, body: body}
}

// creating returns an entry that creates a task with the given ID.
func creating(id string, t holdfast.Transaction) *holdfast.Entry {
	action := api.StoreAction{Action: api.StoreActionKind_STORE_ACTION_CREATE, Target: &api.StoreAction_Task{Task: &api.Task{ID: id}}}
	t.ID = []byte(id)
	encoded := protowire.AppendBytes(protowire.AppendTag(must(t.Marshal()), 10, protowire.BytesType), must(action.Marshal()))
	return &holdfast.Entry{Transactions: [][]byte{encoded}}
}

func TestEndOfLog(t *testing.T) {
	files, _ := fixture()
	last, before := must(readLog(files)).last, must(read(files))
	next := holdfast.Transaction{Revision: lastRevision + 1, Parent: before.transactionID, Term: 8}
	later := holdfast.Transaction{Revision: lastRevision + 1, Parent: before.transactionID, Term: 9}
	a := entry(last+1, 8, creating("a", next))
	b := entry(last+2, 8, creating("b", holdfast.Transaction{Revision: lastRevision + 2, Parent: []byte("a"), Term: 8}))
	orphan := entry(last+1, 8, creating("a", holdfast.Transaction{Revision: lastRevision + 1, Term: 8}))
	for name, c := range map[string]struct {
		records     []record
		created     string
		unconfirmed uint64
	}{
		"uncommitted":      {[]record{a, b}, "ab", 2},
		"partly committed": {[]record{a, b, {kind: kindHardState, index: last + 1}}, "ab", 1},
		"overwritten":      {[]record{a, b, entry(last+1, 9, creating("c", later))}, "c", 1},
		"of another term":  {[]record{entry(last+1, 9, creating("a", next))}, "", 0},
		"another parent":   {[]record{orphan}, "", 0},
	} {
		files, _ := fixture()
		files[firstSegment].Data = withBatch(files[firstSegment].Data, c.records...)
		s, created := must(read(files)), ""
		for _, task := range All[*api.Task](s) {
			if len(task.ID) == 1 {
				created += task.ID
			}
		}
		if created != c.created || s.Unconfirmed != c.unconfirmed {
			t.Errorf("%s: created %q with %d unconfirmed, want %q with %d", name, created, s.Unconfirmed, c.created, c.unconfirmed)
		}
	}
}

func TestCompactedHistoryStaysGone(t *testing.T) {
	files, _ := fixture()
	compaction := entry(must(readLog(files)).last+1, 9, &holdfast.Entry{Compact: lastRevision - 1})
	files[firstSegment].Data = withBatch(files[firstSegment].Data, compaction)
	if v := must(read(files)).Versions; len(v) != 1 || v[0].Until != lastRevision {
		t.Errorf("%d versions, want only the one that the last revision replaced", len(v))
	}
}

func TestReceivedSnapshotReplacesLog(t *testing.T) {
	files, _ := fixture()
	last := must(readLog(files)).last
	files[firstSegment].Data = withBatch(files[firstSegment].Data, entry(last+1, 8, &holdfast.Entry{}), entry(last+2, 8, &holdfast.Entry{}),
		record{kind: kindMarker, subtype: markerReceived, index: last + 1, term: 9})
	if l := must(readLog(files)); len(l.entries) != 0 || l.last != last+1 {
		t.Errorf("%d entries up to %d, want none after %d", len(l.entries), l.last, last+1)
	}
}

func TestTornTail(t *testing.T) {
	files, _ := fixture()
	sound := files[firstSegment].Data
	whole := withBatch(sound, record{kind: kindOpened, body: bytes.Repeat([]byte{1}, 4*sectorSize)})
	holed := slices.Clone(whole)
	clear(holed[nextSector(uint64(len(sound))):][:sectorSize])
	for name, data := range map[string][]byte{
		"half a header": whole[:len(sound)+10], "half a batch": whole[:len(whole)-100], "unwritten sector": holed,
		"zeros": slices.Concat(sound, make([]byte, 1000)),
	} {
		files[firstSegment].Data = data
		if s := must(read(files)); s.Revision != lastRevision || s.Torn != uint64(len(data)-len(sound)) {
			t.Errorf("%s: revision %d, %d bytes torn", name, s.Revision, s.Torn)
		}
	}
	files[firstSegment].Data = withBatch(holed, record{kind: kindClosed})
	if _, err := read(files); err == nil {
		t.Error("a batch that had been synced was dropped as torn")
	}
}

func TestDamage(t *testing.T) {
	files, snapshot := fixture()
	for name, f := range files {
		for at := 0; at < len(f.Data); at += 13 {
			f.Data[at] ^= 4
			if _, err := read(files); err == nil {
				t.Fatalf("%s: a flipped bit at offset %d was not noticed", name, at)
			}
			f.Data[at] ^= 4
		}
	}
	add := func(r record) func(fstest.MapFS) {
		return func(f fstest.MapFS) { f[firstSegment].Data = withBatch(f[firstSegment].Data, r) }
	}
	for name, damage := range map[string]func(fstest.MapFS){
		"no log":                      func(f fstest.MapFS) { delete(f, firstSegment) },
		"no snapshot":                 func(f fstest.MapFS) { delete(f, snapshot) },
		"short snapshot":              func(f fstest.MapFS) { f[snapshot].Data = f[snapshot].Data[:1000] },
		"only a header":               func(f fstest.MapFS) { f[firstSegment].Data = f[firstSegment].Data[:segmentHeaderSize] },
		"gap":                         add(entry(1000, 9, &holdfast.Entry{})),
		"committed entry overwritten": add(entry(20, 9, &holdfast.Entry{})),
		"committed entries missing":   add(record{kind: kindHardState, index: 1000}),
	} {
		files, _ := fixture()
		damage(files)
		if _, err := read(files); err == nil {
			t.Errorf("%s: not noticed", name)
		}
	}
}

func TestSeveralSegments(t *testing.T) {
	files, _ := fixture()
	l := &raftLog{}
	first := must(l.addSegment(slices.Clone(files[firstSegment].Data), nil, true))
	header := slices.Clone(first.data[:segmentHeaderSize-4])
	binary.LittleEndian.PutUint64(header[16:], 2)
	binary.LittleEndian.PutUint64(header[40:], segmentHeaderSize)
	binary.LittleEndian.PutUint32(header[48:], first.chain)
	header = binary.LittleEndian.AppendUint32(header, checksum(0, header))
	files[secondSegment] = &fstest.MapFile{
		Data: withBatch(header, record{kind: kindBase, index: l.last}, l.snapshot, entry(l.last+1, 9, &holdfast.Entry{})),
	}
	if s := must(read(files)); s.Revision != lastRevision || s.Term != 9 {
		t.Errorf("revision %d in term %d", s.Revision, s.Term)
	}
	files[firstSegment].Data = files[firstSegment].Data[:first.size()-1]
	if _, err := read(files); err == nil {
		t.Error("an older segment may not have a torn tail")
	}
	delete(files, firstSegment)
	if _, err := read(files); err == nil {
		t.Error("the entries after the snapshot were not missed")
	}
}
