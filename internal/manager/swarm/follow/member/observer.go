package member

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/ca"
)

const (
	locatePause   = time.Second
	locateTimeout = 3 * time.Second // for one manager
)

// ErrRemoved is in the error of Run after this manager was removed from the swarm.
var ErrRemoved = errors.New("this manager was removed from the swarm")

func errRemoved() error {
	return (&errkind.Error{Kind: errkind.Refused, Msg: ErrRemoved.Error(), Err: ErrRemoved}).WithHint("the recorded history is kept")
}

// Observer has a manager's certificate and a node in a swarm, but is no member of its Raft group. So the swarm never depends on it.
type Observer struct {
	dir     folder
	logger  *slog.Logger
	owner   ca.Identity // of the certificate
	keys    *ca.Keychain
	roster  *roster
	lead    *leadership
	forward *forwarder

	hasWarned bool // of a vote; only the goroutine that locates the leader uses it
}

// Observe opens the directory that Enroll has written.
func Observe(dir string, logger *slog.Logger) (*Observer, error) {
	keys, b, err := folder(dir).credentials()
	if err != nil {
		return nil, err
	}
	c, err := ca.Describe(b.Chain)
	if err != nil {
		return nil, err
	}
	r, err := openRoster(folder(dir).rosterFile())
	if err != nil {
		return nil, err
	}

	o := &Observer{dir: folder(dir), logger: logger, owner: c.Owner, keys: keys, roster: r, lead: newLeadership()}
	o.forward = &forwarder{lead: o.lead, roster: r, conns: &conns{creds: ca.OfDocker(keys.Client()), all: map[string]*grpc.ClientConn{}}}
	return o, nil
}

// Swarm returns the ID of the swarm's cluster object.
func (o *Observer) Swarm() string { return o.owner.Cluster }

// NodeID returns the ID of the observer's node in the swarm.
func (o *Observer) NodeID() string { return o.owner.Name }

// Leader returns the address of the swarm's leader, or "".
func (o *Observer) Leader() string { return o.roster.addr(o.lead.get()) }

// Control returns a connection for calls to the swarm's leader, with this manager's certificate. It follows changes of the leader: calls in
// progress fail with errkind.NoLeader, and later ones go to the next.
func (o *Observer) Control() grpc.ClientConnInterface { return o.forward }

// Run keeps track of the leader, and keeps the node's session and certificate, until ctx ends or it fails with ErrRemoved.
func (o *Observer) Run(ctx context.Context) error {
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return newAttendance(o).run(ctx) })
	group.Go(func() error {
		for {
			if err := o.locate(ctx); err != nil {
				return err
			}
			select {
			case <-time.After(locatePause):
			case <-ctx.Done():
				return nil
			}
		}
	})
	return errors.Join(group.Wait(), o.forward.conns.close())
}

// locate finds the manager that says of itself that it leads.
func (o *Observer) locate(ctx context.Context) error {
	ids := []uint64{o.lead.get()}
	for id := range o.roster.members() {
		ids = append(ids, id)
	}
	for _, id := range ids {
		nodes, err := o.managers(ctx, id)
		if saysRemoved(err) {
			return errRemoved()
		}
		if err != nil {
			continue
		}
		leads := slices.ContainsFunc(nodes, func(n *api.Node) bool { return n.ManagerStatus.GetLeader() && n.ManagerStatus.RaftID == id })
		if err := o.roster.note(nodes, leads); err != nil {
			return err
		}
		if !leads {
			continue
		}
		o.lead.set(id)
		own := slices.IndexFunc(nodes, func(n *api.Node) bool { return n.ID == o.NodeID() })
		if own < 0 { // it was demoted
			return errRemoved()
		}
		return o.resign(ctx, nodes[own])
	}

	o.lead.set(0)
	if ctx.Err() == nil && HasVote(string(o.dir)) {
		o.warnOfVote(errNoLeader())
	}
	return nil
}

func (o *Observer) managers(ctx context.Context, raftID uint64) ([]*api.Node, error) {
	addr := o.roster.addr(raftID)
	if addr == "" {
		return nil, errNoLeader()
	}
	conn, err := o.forward.conns.to(addr)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, locateTimeout)
	defer cancel()
	filters := &api.ListNodesRequest_Filters{Roles: []api.NodeRole{api.NodeRole_MANAGER}}
	r, err := api.NewControlClient(conn).ListNodes(ctx, &api.ListNodesRequest{Filters: filters})
	return r.GetNodes(), err
}
