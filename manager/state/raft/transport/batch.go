package transport

import (
	"fmt"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/wire/codec"
	"holdfast/internal/wire/protofield"
)

// messagesField is the number of Batch.messages.
const messagesField = 4

// outgoing is a Batch whose raft messages are encoded straight into the buffer of the connection. They have all entries of
// the log, so this is cheaper than to encode them first.
type outgoing struct {
	header   *holdfast.Batch // without messages
	messages []*pb.Message
}

// Size returns the size of the encoded batch.
func (o *outgoing) Size() int {
	n := o.header.Size()
	for _, m := range o.messages {
		n += protowire.SizeTag(messagesField) + protowire.SizeBytes(proto.Size(m))
	}
	return n
}

// MarshalToSizedBuffer encodes the batch into a buffer of its size.
func (o *outgoing) MarshalToSizedBuffer(buffer []byte) (int, error) {
	n := o.header.Size()
	if _, err := o.header.MarshalToSizedBuffer(buffer[:n]); err != nil {
		return 0, err
	}
	b := buffer[:n]
	for _, m := range o.messages {
		b = protowire.AppendTag(b, messagesField, protowire.BytesType)
		b = protowire.AppendVarint(b, uint64(proto.Size(m))) //nolint:gosec // a size
		var err error
		if b, err = (proto.MarshalOptions{}).MarshalAppend(b, m); err != nil {
			return 0, fmt.Errorf("encode raft message: %w", err)
		}
	}
	return len(b), nil
}

// incoming is a Batch whose raft messages are decoded straight from the buffer of the connection.
type incoming struct {
	sizes    *codec.Sizes
	header   holdfast.Batch // without messages
	messages []*pb.Message
}

// Reset makes the batch empty.
func (i *incoming) Reset() { i.header, i.messages = holdfast.Batch{}, nil }

// Unmarshal decodes a batch.
func (i *incoming) Unmarshal(data []byte) error {
	var header []byte
	for f, err := range protofield.All(data) {
		if err != nil {
			return err
		}
		if !f.Is(messagesField, protowire.BytesType) {
			header = append(header, f.Raw...)
			continue
		}
		m, err := decode(i.sizes, f.Bytes)
		if err != nil {
			return err
		}
		i.messages = append(i.messages, m)
	}
	return i.header.Unmarshal(header)
}

// dropForwarded removes the read index requests of other members, which a follower that is not upgraded yet may forward after a change
// of leader. The member that made a request repeats it.
func (i *incoming) dropForwarded() {
	i.messages = slices.DeleteFunc(i.messages, func(m *pb.Message) bool {
		return m.GetType() == pb.MsgReadIndex && m.GetFrom() != i.header.From
	})
}

// check refuses messages that do not come from the sender of the batch, and snapshots, which have streams of their own.
func (i *incoming) check() error {
	for _, m := range i.messages {
		if m.GetFrom() != i.header.From || m.GetTo() != i.header.To || m.GetType() == pb.MsgSnap {
			return errkind.Field("messages", "message of type %v from %d to %d in a batch from %d to %d",
				m.GetType(), m.GetFrom(), m.GetTo(), i.header.From, i.header.To)
		}
	}
	return nil
}

// decode decodes a raft message. It checks first how much memory the message takes, because the message around
// it was measured as if this one were plain bytes.
func decode(sizes *codec.Sizes, data []byte) (*pb.Message, error) {
	m := &pb.Message{}
	_, err := sizes.Of(data, m, maxDecoded)
	if err == nil {
		err = proto.Unmarshal(data, m)
	}
	if err != nil {
		return nil, errkind.New(errkind.Invalid, "not a raft message: %v", err)
	}
	return m, nil
}
