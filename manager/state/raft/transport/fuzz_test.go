package transport

import (
	"bytes"
	"io"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"holdfast/api/holdfast"
	"holdfast/internal/wire/codec"
)

func encode(t testing.TB, m proto.Message) []byte {
	t.Helper()
	data, err := proto.Marshal(m)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// FuzzBatch decodes arbitrary bytes as a batch. It is refused, or all its messages have the sender and receiver
// of the batch.
func FuzzBatch(f *testing.F) {
	good := holdfast.Batch{ClusterID: "c", From: 1, To: 2, Messages: [][]byte{encode(f, message(1, 2, 3, 4))}}
	data, err := good.Marshal()
	if err != nil {
		f.Fatal(err)
	}
	f.Add(data)
	f.Add([]byte{})
	f.Fuzz(func(t *testing.T, data []byte) {
		in := incoming{sizes: &codec.Sizes{}}
		if in.Unmarshal(data) != nil || in.check() != nil {
			return
		}
		for _, m := range in.messages {
			if m.GetFrom() != in.header.From || m.GetTo() != in.header.To || m.GetType() == pb.MsgSnap {
				t.Errorf("taken: %v", m)
			}
		}
		// A batch that is encoded again decodes to the same messages.
		out := outgoing{header: &in.header, messages: in.messages}
		sent := make([]byte, out.Size())
		if n, err := out.MarshalToSizedBuffer(sent); err != nil || n != len(sent) {
			t.Fatalf("%d of %d bytes, %v", n, len(sent), err)
		}
		again := incoming{sizes: &codec.Sizes{}}
		if err := again.Unmarshal(sent); err != nil || !again.header.Equal(&in.header) || len(again.messages) != len(in.messages) {
			t.Errorf("%v, %v", again, err)
		}
		for i, m := range again.messages {
			if !proto.Equal(m, in.messages[i]) {
				t.Errorf("%v, want %v", m, in.messages[i])
			}
		}
	})
}

// FuzzChunks reads a snapshot from arbitrary bytes as chunks. If it can be read to the end, it has the length
// that the first chunk says.
func FuzzChunks(f *testing.F) {
	for _, c := range chunks(f, 10, 20) {
		data, err := c.Marshal()
		if err != nil {
			f.Fatal(err)
		}
		f.Add(data, data)
	}
	f.Fuzz(func(t *testing.T, one, two []byte) {
		var rest []*holdfast.SnapshotChunk
		for _, data := range [][]byte{one, two} {
			c := &holdfast.SnapshotChunk{}
			if c.Unmarshal(data) != nil {
				return
			}
			rest = append(rest, c)
		}
		first := rest[0]
		rest = rest[1:]
		if m, err := decodeSnapshot(new(codec.Sizes), first); err == nil && m.GetType() != pb.MsgSnap {
			t.Errorf("taken: %v", m)
		}
		r := &chunkReader{chunk: first, size: first.SizeBytes, recv: func() (*holdfast.SnapshotChunk, error) {
			if len(rest) == 0 {
				return nil, io.EOF
			}
			c := rest[0]
			rest = rest[1:]
			return c, nil
		}}
		got, err := io.ReadAll(r)
		if err == nil && uint64(len(got)) != first.SizeBytes {
			t.Errorf("read %d bytes of %d", len(got), first.SizeBytes)
		}
		if err == nil && !bytes.HasPrefix(got, first.Data) {
			t.Error("another content")
		}
	})
}
