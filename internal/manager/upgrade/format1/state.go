package format1

import (
	"bytes"
	"cmp"
	"fmt"
	"io/fs"
	"slices"

	"github.com/gogo/protobuf/types"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"holdfast/api"
	"holdfast/api/holdfast"
)

// State is what a manager knew at the end of its log. It belongs to the caller, who may change it.
type State struct {
	ClusterID, NodeID string
	RaftID            uint64
	Peers             map[uint64]holdfast.Peer // by raft ID

	Term     uint64 // of the last entry
	Revision uint64
	At       *types.Timestamp // of the revision

	Objects  map[Key]api.StoreObject
	Versions []Version // oldest first

	// Unconfirmed is the number of revisions beyond the commit index. They are part of the state: the commit index reached the disk
	// late, so they may have been acknowledged.
	Unconfirmed uint64
	// Torn is the size in bytes of an interrupted write at the end of the log. It is not part of the state.
	Torn uint64

	transactionID []byte // of the revision
}

// Key identifies an object.
type Key struct {
	Kind holdfast.Kind
	ID   string
}

// Version is an object as it was before its spec was replaced, or before it was removed. Tasks have no versions.
type Version struct {
	Key
	Object  api.StoreObject
	Until   uint64            // the revision that replaced or removed it
	Removal *holdfast.Removal // nil if it was replaced
}

// All returns the objects of one type, sorted by ID.
func All[T api.StoreObject](s *State) []T {
	var all []T
	for _, o := range s.Objects {
		if typed, ok := o.(T); ok {
			all = append(all, typed)
		}
	}
	slices.SortFunc(all, func(a, b T) int { return cmp.Compare(a.GetID(), b.GetID()) })
	return all
}

func newState(id identity) *State {
	return &State{
		ClusterID: id.clusterID, NodeID: id.nodeID, RaftID: id.raftID,
		Peers: map[uint64]holdfast.Peer{}, Objects: map[Key]api.StoreObject{},
	}
}

func read(files fs.FS) (*State, error) {
	l, err := readLog(files)
	if err != nil {
		return nil, err
	}
	s := newState(l.identity)
	s.Torn = l.torn
	if l.snapshot.index > 0 {
		if err := s.loadSnapshot(files, l.snapshot); err != nil {
			return nil, err
		}
	}
	for _, e := range l.entries {
		if e.index <= l.snapshot.index {
			continue
		}
		before := s.Revision
		if err := s.applyEntry(e.body); err != nil {
			return nil, fmt.Errorf("entry %d of the log: %w", e.index, err)
		}
		if e.index > l.commit {
			s.Unconfirmed += s.Revision - before
		}
	}
	return s, nil
}

func (s *State) applyEntry(data []byte) error {
	var e raftpb.Entry
	if err := proto.Unmarshal(data, &e); err != nil {
		return err
	}
	s.Term = e.GetTerm()
	if e.GetType() != raftpb.EntryNormal {
		return s.changePeers(e.GetData())
	}
	var entry holdfast.Entry
	if err := entry.Unmarshal(e.GetData()); err != nil {
		return err
	}
	for _, encoded := range entry.Transactions {
		t, err := decodeTransaction(encoded)
		if err != nil {
			return err
		}
		// Every member rejected a transaction that was based on a state that was never committed.
		if t.Revision != s.Revision+1 || !bytes.Equal(t.Parent, s.transactionID) || t.Term != s.Term {
			continue
		}
		if err := s.apply(t); err != nil {
			return err
		}
	}
	// Compacted history stays gone: it may have been compacted to get rid of a removed secret.
	for len(s.Versions) > 0 && s.Versions[0].Until <= entry.Compact {
		s.Versions = s.Versions[1:]
	}
	return nil
}

func (s *State) changePeers(data []byte) error {
	var change raftpb.ConfChange
	if err := proto.Unmarshal(data, &change); err != nil {
		return err
	}
	var details holdfast.PeerChange
	if err := details.Unmarshal(change.GetContext()); err != nil {
		return err
	}
	peer := details.Peer
	peer.RaftID = change.GetNodeId()
	switch change.GetType() {
	case raftpb.ConfChangeAddNode, raftpb.ConfChangeAddLearnerNode:
		peer.Learner = change.GetType() == raftpb.ConfChangeAddLearnerNode
		s.Peers[peer.RaftID] = peer
	case raftpb.ConfChangeUpdateNode:
		if old, member := s.Peers[peer.RaftID]; member {
			peer.Learner = old.Learner
			s.Peers[peer.RaftID] = peer
		}
	case raftpb.ConfChangeRemoveNode:
		delete(s.Peers, peer.RaftID)
	}
	return nil
}

func (s *State) apply(t *transaction) error {
	for _, action := range t.actions {
		if err := s.applyAction(action, &t.Transaction); err != nil {
			return fmt.Errorf("revision %d: %w", t.Revision, err)
		}
	}
	s.Revision, s.At, s.transactionID = t.Revision, t.At, t.ID
	return nil
}

func (s *State) applyAction(data []byte, t *holdfast.Transaction) error {
	var a api.StoreAction
	if err := a.Unmarshal(data); err != nil {
		return err
	}
	kind, now := target(&a)
	if now == nil || now.GetID() == "" {
		return damaged("a change has no object")
	}
	key := Key{kind, now.GetID()}
	old, exists := s.Objects[key]
	if create := a.Action == api.StoreActionKind_STORE_ACTION_CREATE; create == exists {
		return damaged("%v does not fit the state of object %s", a.Action, key.ID)
	}
	if a.Action == api.StoreActionKind_STORE_ACTION_REMOVE {
		delete(s.Objects, key)
		now = nil
	} else {
		s.Objects[key] = now
	}
	if kind != holdfast.Kind_KIND_TASK {
		s.trackSpec(key, old, now, t)
	}
	return nil
}

// trackSpec keeps the spec that a change replaces. It also notes in the object's meta who last changed the spec, when and why, which
// format 1 had only in the transaction. old is nil for a new object, and now for a removed one.
func (s *State) trackSpec(key Key, old, now api.StoreObject, t *holdfast.Transaction) {
	if now == nil {
		removal := &holdfast.Removal{At: t.At, Actor: t.Caller, Message: t.Message}
		s.Versions = append(s.Versions, Version{Key: key, Object: old, Until: t.Revision, Removal: removal})
		return
	}
	meta := now.GetMeta()
	meta.SpecActor, meta.SpecMessage = t.Caller, t.Message
	if old != nil {
		if was := old.GetMeta(); was.Generation == meta.Generation {
			meta.SpecAt, meta.SpecActor, meta.SpecMessage = cmp.Or(was.SpecAt, was.UpdatedAt), was.SpecActor, was.SpecMessage
		} else {
			s.Versions = append(s.Versions, Version{Key: key, Object: old, Until: t.Revision})
		}
	}
	now.SetMeta(meta)
}
