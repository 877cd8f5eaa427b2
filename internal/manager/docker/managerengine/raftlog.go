package managerengine

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"holdfast/api"
	"holdfast/internal/model/id"
)

const (
	answerTimeout = 5 * time.Second // how long an engine may take to write what it has got
	resendPause   = 250 * time.Millisecond
)

var (
	errSilent   = errors.New("the engine does not answer")
	errRejected = errors.New("the engine has a different Raft log, or a later term")
)

// mailbox holds the messages of an engine to the leader.
type mailbox struct {
	messages chan *pb.Message
	term     atomic.Uint64 // the highest of the engine's
	// leaderless is set when the engine asks for votes, which it does after ten seconds without a feed.
	leaderless atomic.Bool
}

func newMailbox() *mailbox {
	const room = 16 // a feed waits for each answer, so more than one is stale
	return &mailbox{messages: make(chan *pb.Message, room)}
}

func (b *mailbox) put(m *pb.Message) {
	b.term.Store(max(b.term.Load(), m.GetTerm()))
	if m.GetType() == pb.MsgVote {
		b.leaderless.Store(true)
	}
	select {
	case b.messages <- m:
	default:
	}
}

// raftLog appends to the log of an engine, as its leader for one term. Whatever it sends is committed.
type raftLog struct {
	link
	box      *mailbox
	from, to uint64
	term     uint64
	// The engine's last entry.
	index, indexTerm uint64
	sent             func(form string, bytes int)
}

// exchange sends a message, and returns the index in the engine's answer, which must be at least want.
func (l *raftLog) exchange(ctx context.Context, m *pb.Message, want uint64) (uint64, error) {
	for len(l.box.messages) > 0 {
		<-l.box.messages
	}
	m.From, m.To, m.Term = &l.from, &l.to, new(l.term)
	if err := l.send(ctx, m); err != nil {
		return 0, err
	}
	timeout := time.NewTimer(answerTimeout)
	defer timeout.Stop()
	var again <-chan time.Time
	// An engine that starts drops messages without an error, and its answer is lost when it gets a new certificate.
	if m.GetType() == pb.MsgApp {
		again = time.Tick(resendPause * time.Duration(1+proto.Size(m)/(partBytes/4)))
	}
	for {
		select {
		case <-again:
			if err := l.send(ctx, m); err != nil {
				return 0, err
			}
		case a := <-l.box.messages:
			switch {
			case a.GetTerm() > l.term, a.GetTerm() == l.term && a.GetReject():
				return 0, errRejected
			case a.GetTerm() == l.term && a.GetType() == pb.MsgAppResp && a.GetIndex() >= want:
				return a.GetIndex(), nil
			}
		case <-timeout.C:
			return 0, errSilent
		case <-ctx.Done():
			return 0, ctx.Err()
		}
	}
}

// begin starts a term after the engine's, and finds its last committed entry: that is its answer to an append from before it.
func (l *raftLog) begin(ctx context.Context, after uint64) (err error) {
	const attempts = 3 // one to learn the engine's term, one to exceed it, and one in case an election has raised it meanwhile
	for range attempts {
		l.term = max(after, l.box.term.Load()) + 1
		l.index, err = l.exchange(ctx, &pb.Message{Type: pb.MsgApp.Enum()}, 0)
		if !errors.Is(err, errRejected) {
			break
		}
	}
	return err
}

// append sends entries, or a heartbeat if there are none.
func (l *raftLog) append(ctx context.Context, entries ...*pb.Entry) error {
	last := l.index
	for _, e := range entries {
		last++
		e.Term, e.Index = new(l.term), new(last)
		l.sent("entry", len(e.Data))
	}
	m := &pb.Message{Type: pb.MsgApp.Enum(), Index: new(l.index), LogTerm: new(l.indexTerm), Entries: entries, Commit: new(last)}
	if _, err := l.exchange(ctx, m, last); err != nil {
		return err
	}
	if len(entries) > 0 {
		l.index, l.indexTerm = last, l.term
	}
	return nil
}

// apply sends actions, in as few entries as fit.
func (l *raftLog) apply(ctx context.Context, actions []api.StoreAction) error {
	for len(actions) > 0 {
		n, size := 0, 0
		for ; n < len(actions) && size < partBytes; n++ {
			size += actions[n].Size()
		}
		e, err := entryOf(actions[:n]...)
		if err == nil {
			err = l.append(ctx, e)
		}
		actions = actions[n:]
		if err != nil {
			return err
		}
	}
	return nil
}

// replace sends a snapshot at an index above the engine's.
func (l *raftLog) replace(ctx context.Context, index uint64, s *api.Snapshot) error {
	snapshot, err := encode(s, l.term, index)
	if err != nil {
		return err
	}
	l.sent("snapshot", len(snapshot.Data))
	at, err := l.exchange(ctx, &pb.Message{Type: pb.MsgSnap.Enum(), Snapshot: snapshot}, index)
	if err == nil && at != index { // it has ignored the snapshot
		err = errRejected
	}
	l.index, l.indexTerm = index, l.term
	return err
}

func encode(s *api.Snapshot, term, index uint64) (*pb.Snapshot, error) {
	voters := &pb.ConfState{}
	for _, m := range s.Membership.Members {
		voters.Voters = append(voters.Voters, m.RaftID)
	}
	data, err := s.Marshal()
	return &pb.Snapshot{Data: data, Metadata: &pb.SnapshotMetadata{ConfState: voters, Term: &term, Index: &index}}, err
}

func entryOf(actions ...api.StoreAction) (*pb.Entry, error) {
	data, err := (&api.InternalRaftRequest{ID: id.NewNumber(), Action: actions}).Marshal()
	return &pb.Entry{Data: data}, err
}

// memberChanges returns the entries that turn one list of members into another. Removals come first, since they free addresses.
func memberChanges(old, now []member) (entries []*pb.Entry, err error) {
	add := func(kind pb.ConfChangeType, m member) {
		described, errMember := m.forEngine().Marshal()
		data, errChange := proto.Marshal(&pb.ConfChange{Type: &kind, NodeId: &m.RaftID, Context: described})
		entries, err = append(entries, &pb.Entry{Type: pb.EntryConfChange.Enum(), Data: data}), errors.Join(err, errMember, errChange)
	}
	has := func(list []member, m member) bool {
		return slices.ContainsFunc(list, func(other member) bool { return other.RaftID == m.RaftID })
	}
	for _, m := range old {
		if !has(now, m) {
			add(pb.ConfChangeRemoveNode, m)
		}
	}
	for _, m := range now {
		switch {
		case !has(old, m):
			add(pb.ConfChangeAddNode, m)
		case !slices.Contains(old, m):
			add(pb.ConfChangeUpdateNode, m)
		}
	}
	return entries, err
}
