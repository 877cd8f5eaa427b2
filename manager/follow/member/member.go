package member

import (
	"context"
	"errors"
	"log/slog"

	pb "go.etcd.io/raft/v3/raftpb"
	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"

	"holdfast/api"
	"holdfast/ca"
	"holdfast/errkind"
	"holdfast/internal/rpc/connection"
	"holdfast/manager/state/raft"
	"holdfast/manager/state/raft/storage"
)

// Store receives what the swarm's managers have agreed on, in the order of their log. Its methods block until the change is durable. Calls
// never overlap. An error ends Run.
type Store interface {
	// Followed returns the index up to which everything is stored.
	Followed() uint64
	// Apply stores the changes of one entry, which may have been stored before a crash. Entries without changes are left out.
	Apply(ctx context.Context, index uint64, actions []api.StoreAction) error
	// Restore replaces everything.
	Restore(ctx context.Context, index uint64, s *api.StoreSnapshot) error
}

// Config configures a member. All fields but Swarm are required.
type Config struct {
	Dir       string // a folder of its own
	Swarm     string // ID of the only swarm that may be joined
	Listen    string // address at which the swarm's managers and engines call
	Advertise string // the same, as they see it
	Store     Store
	Keys      *storage.Keys // encrypt the log
	Logger    *slog.Logger
}

// ErrRemoved is in the error of Run after this manager was removed from the swarm.
var ErrRemoved = errors.New("this manager was removed from the swarm")

func errRemoved() error {
	return (&errkind.Error{Kind: errkind.Refused, Msg: ErrRemoved.Error(), Err: ErrRemoved}).WithHint("the recorded history is kept")
}

func errStoreBehind(have, want uint64) error {
	return errkind.New(errkind.Refused, "the store contains the swarm's changes only up to entry %d, "+
		"but previously contained them up to entry %d", have, want).
		WithHint(hintRejoin)
}

// Member is a member of a swarm's Raft group.
//
// Deprecated: A member can leave the swarm without a leader. Use Observer, and Resign for the folder of a member.
type Member struct {
	cfg      Config
	identity storage.Identity
	keys     *ca.Keychain
	roster   *roster
	journal  *journal
	core     *core
	lead     *leadership
	forward  *forwarder

	inbox   chan *pb.Message
	removed chan struct{} // has an item once another member says so
}

// Open opens the folder of a member. Run must be called afterwards.
//
// Deprecated: Use Resign, and then Observe.
func Open(cfg Config) (*Member, error) {
	dir := folder(cfg.Dir)
	keys, _, err := dir.credentials()
	if err != nil {
		return nil, err
	}
	m := &Member{cfg: cfg, keys: keys, lead: newLeadership(), inbox: make(chan *pb.Message), removed: make(chan struct{}, 1)}
	if m.roster, err = openRoster(dir.rosterFile()); err != nil {
		return nil, err
	}
	if m.journal, m.identity, err = openJournal(dir.log(cfg.Keys), cfg.Store, m.roster); err != nil {
		return nil, err
	}
	if m.core, err = newCore(m.identity.RaftID, m.journal.memory, raft.Logger(cfg.Logger)); err != nil {
		return nil, errors.Join(err, m.journal.log.Close())
	}
	m.forward = newForwarder(m)
	return m, nil
}

// Swarm returns the ID of the swarm's cluster object.
func (m *Member) Swarm() string { return m.identity.ClusterID }

// NodeID returns the ID of this manager's node in the swarm.
func (m *Member) NodeID() string { return m.identity.NodeID }

// Leader returns the address of the swarm's leader, or "" if this member knows none, and a channel that is closed when that changes.
func (m *Member) Leader() (addr string, changed <-chan struct{}) {
	id, changed := m.lead.get()
	return m.roster.addr(id), changed
}

// Control returns a connection for calls to the swarm's leader, with this manager's certificate. It follows changes of the leader: calls in
// progress fail with errkind.NoLeader, and later ones go to the next.
func (m *Member) Control() grpc.ClientConnInterface { return m.forward }

// Run takes part in the swarm until the context ends or something fails. After ErrRemoved, the folder can be removed.
func (m *Member) Run(outer context.Context) (err error) {
	defer func() { err = errors.Join(err, m.forward.conns.close(), m.journal.log.Close()) }()
	l, err := listen(m.cfg.Listen)
	if err != nil {
		return err
	}
	group, ctx := errgroup.WithContext(outer)
	s := &server{swarm: m.identity.ClusterID, roster: m.roster, forward: m.forward, inbox: m.inbox, assembling: make(chan struct{}, 1)}
	g := s.grpc(m.cfg.Logger, m.keys)
	group.Go(func() error { return connection.Serve(g, l) })
	group.Go(func() error {
		<-ctx.Done()
		g.Stop()
		return nil
	})
	work := newLoop(ctx, m)
	group.Go(func() error { return work.appends.run(ctx) })
	group.Go(func() error { return work.applies.run(ctx) })
	group.Go(func() error { return work.run(ctx) })
	group.Go(func() error { return newAttendance(m).run(ctx) })
	group.Go(func() error { return m.announce(ctx) })
	err = group.Wait()
	work.peers.group.Wait()
	if errors.Is(err, context.Canceled) && outer.Err() != nil {
		return nil
	}
	return err
}
