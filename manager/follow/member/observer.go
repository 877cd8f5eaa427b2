package member

import (
	"context"
	"errors"
	"os"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"

	"holdfast/api"
	"holdfast/ca"
	"holdfast/manager/state/raft/storage"
)

const (
	locatePause   = time.Second
	locateTimeout = 3 * time.Second // for one manager
)

// Observer has a manager's certificate and a node in a swarm, but is no member of its Raft group. So the swarm never depends on it.
type Observer struct{ m *Member }

// Observe opens the folder that Enroll has written. It needs only Dir and Logger.
func Observe(cfg Config) (*Observer, error) {
	dir := folder(cfg.Dir)
	keys, b, err := dir.credentials()
	if err != nil {
		return nil, err
	}
	c, err := ca.Describe(b.Chain)
	if err != nil {
		return nil, err
	}
	m := &Member{cfg: cfg, keys: keys, lead: newLeadership(), identity: storage.Identity{ClusterID: c.Owner.Cluster, NodeID: c.Owner.Name}}
	if m.roster, err = openRoster(dir.rosterFile()); err != nil {
		return nil, err
	}
	m.forward = newForwarder(m)
	return &Observer{m}, nil
}

// Swarm returns the ID of the swarm's cluster object.
func (o *Observer) Swarm() string { return o.m.Swarm() }

// NodeID returns the ID of the observer's node in the swarm.
func (o *Observer) NodeID() string { return o.m.NodeID() }

// Leader returns the address of the swarm's leader, or "".
func (o *Observer) Leader() string {
	addr, _ := o.m.Leader()
	return addr
}

// Control is like Member.Control.
func (o *Observer) Control() grpc.ClientConnInterface { return o.m.forward }

// Run keeps track of the leader, and keeps the node's session and certificate, until ctx ends or it fails with ErrRemoved.
func (o *Observer) Run(ctx context.Context) error {
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return newAttendance(o.m).run(ctx) })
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
	return errors.Join(group.Wait(), o.m.forward.conns.close())
}

// locate finds the manager that says of itself that it leads.
func (o *Observer) locate(ctx context.Context) error {
	last, _ := o.m.lead.get()
	ids := []uint64{last}
	for id := range o.m.roster.members() {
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
		if err := o.m.roster.note(nodes, leads); err != nil {
			return err
		}
		if !leads {
			continue
		}
		o.m.lead.set(id)
		own := slices.IndexFunc(nodes, func(n *api.Node) bool { return n.ID == o.NodeID() })
		if own < 0 { // it was demoted
			return errRemoved()
		}
		if s := nodes[own].ManagerStatus; s != nil { // an earlier release was interrupted while it joined
			o.m.resign(ctx, s.RaftID)
		}
		return nil
	}
	o.m.lead.set(0)
	return nil
}

func (o *Observer) managers(ctx context.Context, raftID uint64) ([]*api.Node, error) {
	addr := o.m.roster.addr(raftID)
	if addr == "" {
		return nil, errNoLeader()
	}
	conn, err := o.m.forward.conns.to(addr)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, locateTimeout)
	defer cancel()
	filters := &api.ListNodesRequest_Filters{Roles: []api.NodeRole{api.NodeRole_MANAGER}}
	r, err := api.NewControlClient(conn).ListNodes(ctx, &api.ListNodesRequest{Filters: filters})
	return r.GetNodes(), err
}

// resign asks the leader to remove a member. It refuses if the others would have no quorum.
func (m *Member) resign(ctx context.Context, raftID uint64) {
	ctx, cancel := context.WithTimeout(ctx, leaveTry)
	defer cancel()
	if _, err := api.NewRaftMembershipClient(m.forward).Leave(ctx, &api.LeaveRequest{Node: &api.RaftMember{RaftID: raftID}}); err != nil {
		m.cfg.Logger.Debug("could not give up the vote in the swarm yet", "err", err)
	}
}

// Resign makes an observer of a member, and does nothing if the folder is an observer's. It votes until the leader has removed it, since
// the swarm may need it for that.
func Resign(ctx context.Context, cfg Config) error {
	if joined, err := Joined(cfg.Dir); err != nil || !joined {
		return err
	}
	m, err := Open(cfg)
	if err != nil {
		return err
	}
	group, running := errgroup.WithContext(ctx)
	group.Go(func() error { return m.Run(running) })
	group.Go(func() error {
		for {
			select {
			case <-time.After(leavePause):
				m.resign(running, m.identity.RaftID)
			case <-running.Done():
				return running.Err()
			}
		}
	})
	if err := group.Wait(); !errors.Is(err, ErrRemoved) {
		return err
	}
	cfg.Logger.Info("this follower has given up its vote in the swarm, and continues as a non-voting follower")
	log := folder(cfg.Dir).log(nil).Path
	if err := os.Rename(log, log+".old"); err != nil { // a part of a log would be taken for a damaged one
		return err
	}
	return os.RemoveAll(log + ".old")
}
