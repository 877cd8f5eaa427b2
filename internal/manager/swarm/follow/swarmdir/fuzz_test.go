package swarmdir

import (
	"bytes"
	"slices"
	"testing"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"holdfast/api"
)

func FuzzLog(f *testing.F) {
	var l logWriter
	l.add(recordChecksum, nil)
	l.add(recordEntry, []byte("entry"))
	f.Add(l.data)
	f.Add(append(slices.Clone(l.data), 1, 2, 3))
	f.Fuzz(func(t *testing.T, file []byte) {
		var r logReader
		for {
			kind, data, rest, err := r.next(file)
			if err != nil {
				return
			}
			if len(rest) >= len(file) {
				t.Fatal("a record without a length")
			}
			file = rest
			var one logWriter
			one.add(kind, data)
			if k, d, _, err := new(logReader).next(one.data); k != kind || !bytes.Equal(d, data) || err != nil {
				t.Fatalf("record %d %q is %d %q, %v, when it is written again", kind, data, k, d, err)
			}
		}
	})
}

// Records with a valid checksum may have any content.
func FuzzRecord(f *testing.F) {
	request, err := (&api.InternalRaftRequest{Action: []api.StoreAction{{
		Action: api.StoreActionKind_STORE_ACTION_CREATE, Target: &api.StoreAction_Node{Node: &api.Node{ID: "a"}},
	}}}).Marshal()
	if err != nil {
		f.Fatal(err)
	}
	f.Add(byte(raftpb.EntryType_EntryNormal), request, request)
	f.Add(byte(raftpb.EntryType_EntryConfChange), []byte{24, 1}, []byte{16, 1, 24, 1})
	f.Fuzz(func(t *testing.T, kind byte, first, second []byte) {
		r := &replay{objects: newTables(&api.StoreSnapshot{})}
		for i, data := range [][]byte{first, second} {
			_ = r.record(uint64(kind), data) // any of them may be refused
			sealed, err := seal(data, nil)
			if err != nil {
				t.Fatal(err)
			}
			index := r.index + uint64(i) + 1
			entry, err := proto.Marshal(&raftpb.Entry{Type: raftpb.EntryType(kind % 3).Enum(), Index: &index, Data: sealed})
			if err != nil {
				t.Fatal(err)
			}
			if err := r.record(recordEntry, entry); err == nil {
				_ = r.commit(index)
			}
		}
		for i, n := range r.objects.now.Nodes {
			if at := r.objects.at[place{&r.objects.now.Nodes, n.ID}]; at != i {
				t.Errorf("node %q is at %d, not %d", n.ID, i, at)
			}
		}
	})
}

func FuzzSnapshot(f *testing.F) {
	content, err := (&api.Snapshot{Store: api.StoreSnapshot{Nodes: []*api.Node{{ID: "a"}, {ID: "a"}}}}).Marshal()
	if err != nil {
		f.Fatal(err)
	}
	f.Add(content)
	f.Fuzz(func(t *testing.T, content []byte) {
		_, _ = parseSnapshot(content) // it may be refused
		sealed, err := seal(content, nil)
		if err != nil {
			t.Fatal(err)
		}
		data, err := proto.Marshal(&raftpb.Snapshot{Data: sealed})
		if err != nil {
			t.Fatal(err)
		}
		s, err := parseSnapshot(format(data, uint64(checksum(0, data))))
		if err != nil {
			t.Fatal(err)
		}
		r := &replay{}
		if r.restore(s) != nil {
			return
		}
		for _, n := range slices.Clone(r.objects.now.Nodes) {
			remove := api.StoreAction{Action: api.StoreActionKind_STORE_ACTION_REMOVE, Target: &api.StoreAction_Node{Node: n}}
			if err := r.objects.apply(&remove); err != nil {
				t.Fatal(err)
			}
		}
	})
}
