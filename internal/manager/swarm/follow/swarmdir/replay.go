package swarmdir

import (
	"errors"
	"fmt"
	"io"
	"math"
	"slices"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"holdfast/api"
	"holdfast/internal/wire/codec"
)

// maxDecoded is how much memory one snapshot or entry may take.
const maxDecoded = math.MaxInt32

// errGap reports that entries are missing. The engine may have removed them after it took a snapshot that was not read.
var errGap = errors.New("entries are missing")

// replay applies the log of a manager to a snapshot.
type replay struct {
	keys    []*[keySize]byte
	sizes   codec.Sizes
	log     logReader
	self    api.RaftMember
	members []*api.RaftMember
	removed []uint64
	objects *tables

	index, term uint64          // of the last entry that was applied
	waiting     []*raftpb.Entry // the entries after it, which may still be replaced
}

// last returns the index of the last entry that was read.
func (r *replay) last() uint64 { return r.index + uint64(len(r.waiting)) }

// decode decodes a message, unless that would take too much memory.
func (r *replay) decode(data []byte, m interface{ Unmarshal(data []byte) error }) error {
	if _, err := r.sizes.Of(data, m, maxDecoded); err != nil {
		return err
	}
	return m.Unmarshal(data)
}

func (r *replay) restore(s *raftpb.Snapshot) error {
	data, err := open(s.GetData(), r.keys...)
	if err != nil {
		return err
	}
	var content api.Snapshot
	if err := r.decode(data, &content); err != nil {
		return err
	}
	if content.Version != api.Snapshot_V0 {
		return fmt.Errorf("the snapshot has the unknown version %d", content.Version)
	}
	r.members, r.removed = content.Membership.Members, content.Membership.Removed
	r.objects = newTables(&content.Store)
	r.index, r.term = s.GetMetadata().GetIndex(), s.GetMetadata().GetTerm()
	return nil
}

// records reads a file of the log, up to its end or the first damage.
func (r *replay) records(file []byte) error {
	for {
		kind, data, rest, err := r.log.next(file)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		if err := r.record(kind, data); err != nil {
			return err
		}
		file = rest
	}
}

func (r *replay) record(kind uint64, data []byte) error {
	switch kind {
	case recordMetadata:
		return r.self.Unmarshal(data)
	case recordEntry:
		e := &raftpb.Entry{}
		if err := proto.Unmarshal(data, e); err != nil {
			return fmt.Errorf("decode a log entry: %w", err)
		}
		return r.append(e)
	case recordHardState:
		state := &raftpb.HardState{}
		if err := proto.Unmarshal(data, state); err != nil {
			return fmt.Errorf("decode the Raft state: %w", err)
		}
		return r.commit(state.GetCommit())
	}
	return nil
}

// append adds an entry. It replaces one with the same index, and all after that.
func (r *replay) append(e *raftpb.Entry) error {
	if e.GetIndex() <= r.index { // the snapshot has it
		return nil
	}
	at := e.GetIndex() - r.index - 1
	if at > uint64(len(r.waiting)) {
		return fmt.Errorf("%w: %d comes after %d", errGap, e.GetIndex(), r.last())
	}
	r.waiting = append(r.waiting[:at], e)
	return nil
}

// commit applies the entries up to an index. They do not change anymore.
func (r *replay) commit(index uint64) error {
	for len(r.waiting) > 0 && r.waiting[0].GetIndex() <= index {
		e := r.waiting[0]
		if err := r.apply(e); err != nil {
			return fmt.Errorf("entry %d: %w", e.GetIndex(), err)
		}
		r.index, r.term, r.waiting = e.GetIndex(), e.GetTerm(), r.waiting[1:]
	}
	return nil
}

// finish applies what a swarm's only manager had not yet noted as committed: nobody else has to agree.
func (r *replay) finish() error {
	for len(r.waiting) > 0 && len(r.members) == 1 && r.members[0].RaftID == r.self.RaftID {
		if err := r.commit(r.index + 1); err != nil {
			return err
		}
	}
	return nil
}

func (r *replay) apply(e *raftpb.Entry) error {
	data, err := open(e.GetData(), r.keys...)
	if err != nil || len(data) == 0 { // a new leader begins with an empty entry
		return err
	}
	switch e.GetType() {
	case raftpb.EntryType_EntryNormal:
		var request api.InternalRaftRequest
		if err := r.decode(data, &request); err != nil {
			return err
		}
		for i := range request.Action {
			if err := r.objects.apply(&request.Action[i]); err != nil {
				return err
			}
		}
		return nil
	case raftpb.EntryType_EntryConfChange:
		c := &raftpb.ConfChange{}
		if err := proto.Unmarshal(data, c); err != nil {
			return err
		}
		return r.changeMember(c)
	}
	return fmt.Errorf("it has the unknown type %v", e.GetType())
}

func (r *replay) changeMember(c *raftpb.ConfChange) error {
	at := slices.IndexFunc(r.members, func(m *api.RaftMember) bool { return m.RaftID == c.GetNodeId() })
	if c.GetType() == raftpb.ConfChangeType_ConfChangeRemoveNode {
		r.removed = append(r.removed, c.GetNodeId())
		if at >= 0 {
			r.members = slices.Delete(r.members, at, at+1)
		}
		return nil
	}
	m := &api.RaftMember{}
	if err := m.Unmarshal(c.GetContext()); err != nil {
		return fmt.Errorf("decode a Raft member: %w", err)
	}
	switch {
	case m.RaftID == 0: // engines ignore it, too
	case at >= 0:
		r.members[at] = m
	default:
		r.members = append(r.members, m)
	}
	return nil
}
