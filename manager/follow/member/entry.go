package member

import (
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/encoding/codec"
)

// Limits of what is decoded. An entry has at most 1.5 MiB in SwarmKit, and a snapshot has the whole state.
const (
	maxEntry    = 64 << 20
	maxSnapshot = 2 << 30
)

// decodeChange returns the change of membership in an entry, or nil if it has none.
func decodeChange(e *pb.Entry) (*pb.ConfChange, error) {
	switch e.GetType() {
	case pb.EntryNormal:
		return nil, nil //nolint:nilnil // no change, and no error
	case pb.EntryConfChange:
		change := &pb.ConfChange{}
		if err := proto.Unmarshal(e.GetData(), change); err != nil {
			return nil, unreadable(e, err)
		}
		return change, nil
	}
	return nil, errkind.New(errkind.Refused, "entry %d in the swarm's log has the unknown type %v", e.GetIndex(), e.GetType()).
		WithHint(hintUpdate)
}

// decodeActions returns the changes of objects in an entry.
func decodeActions(e *pb.Entry) ([]api.StoreAction, error) {
	r := &api.InternalRaftRequest{}
	if err := decode(e.GetData(), r, maxEntry); err != nil {
		return nil, unreadable(e, err)
	}
	return r.Action, nil
}

// decodeMember returns who a change of membership is about.
func decodeMember(change *pb.ConfChange) (*api.RaftMember, error) {
	m := &api.RaftMember{}
	if err := decode(change.GetContext(), m, maxEntry); err != nil {
		return nil, err
	}
	m.RaftID = change.GetNodeId()
	return m, nil
}

func decodeSnapshot(data []byte) (*api.Snapshot, error) {
	s := &api.Snapshot{}
	err := decode(data, s, maxSnapshot)
	if err == nil && s.Version != api.Snapshot_V0 {
		err = errkind.New(errkind.Refused, "it has the unknown version %v", s.Version)
	}
	if err != nil {
		return nil, errkind.New(errkind.Refused, "the snapshot of the swarm cannot be read: %v", err).WithHint(hintUpdate)
	}
	return s, nil
}

const hintUpdate = "the swarm's managers may run a newer version of Docker than this release supports: " +
	"check for a newer release of Holdfast"

func unreadable(e *pb.Entry, err error) error {
	return errkind.New(errkind.Refused, "entry %d in the swarm's log cannot be read: %v", e.GetIndex(), err).WithHint(hintUpdate)
}

// decode decodes a message that must not take more than a limit in memory.
func decode(data []byte, m interface{ Unmarshal(data []byte) error }, limit int) error {
	var sizes codec.Sizes
	if _, err := sizes.Of(data, m, limit); err != nil {
		return err
	}
	return m.Unmarshal(data)
}
