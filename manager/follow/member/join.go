package member

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"google.golang.org/grpc"

	"holdfast/api"
	"holdfast/ca"
	"holdfast/errkind"
	"holdfast/internal/rpc/connection"
	"holdfast/manager/state/raft/storage"
)

const (
	joinTimeout = time.Minute
	joinPause   = time.Second
)

// Join makes this manager a member of the swarm that a manager at an address belongs to. It may be repeated after an error, and does nothing
// once it was successful. From then on the member counts in the swarm's quorum, so call Open and Run at once.
//
// Deprecated: A member can leave the swarm without a leader. Use Enroll and Observe.
func Join(ctx context.Context, cfg Config, addr, token string) error {
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	return explain(join(ctx, &cfg, addr, token), addr)
}

// Joined reports whether a folder is that of a member.
func Joined(path string) (bool, error) { return storage.Exists(folder(path).log(nil)) }

func explain(err error, addr string) error {
	if err == nil {
		return nil
	}
	e := &errkind.Error{Kind: errkind.Of(err), Msg: fmt.Sprintf("join the swarm through %s: %v", addr, err), Hint: errkind.Hint(err), Err: err}
	if e.Hint == "" {
		e.Hint = "check that a manager of the swarm answers at " + addr + ": docker node ls"
	}
	return e
}

func join(ctx context.Context, cfg *Config, addr, token string) error {
	dir := folder(cfg.Dir)
	if err := os.MkdirAll(cfg.Dir, 0o700); err != nil {
		return err
	}
	b, err := dir.certificate()
	if err != nil {
		return err
	}
	if joined, err := Joined(cfg.Dir); err != nil || joined {
		if err == nil && ca.CheckRoot(token, b.Roots) != nil {
			err = errkind.New(errkind.Exists, "this manager follows another swarm").
				WithHint("leave that swarm first: managerd follow --leave")
		}
		return err
	}
	if b, err = dir.enroll(ctx, addr, token); err != nil {
		return err
	}
	return enter(ctx, cfg, addr, b)
}

// enter makes the owner of a certificate a member, and creates the log with its identity.
func enter(ctx context.Context, cfg *Config, addr string, b ca.Bundle) error {
	dir, keys := folder(cfg.Dir), newKeychain()
	if err := keys.Replace(b); err != nil {
		return err
	}
	c, err := ca.Describe(b.Chain)
	if err != nil {
		return err
	}
	if cfg.Swarm != "" && cfg.Swarm != c.Owner.Cluster {
		return errkind.New(errkind.Refused, "connected to swarm %s, but the state directory contains the history of swarm %s",
			c.Owner.Cluster, cfg.Swarm).
			WithHint("use another --state-dir for this swarm")
	}
	r, err := openRoster(dir.rosterFile())
	if err != nil {
		return err
	}
	l, err := listen(cfg.Listen)
	if err != nil {
		return err
	}
	s := (&server{swarm: c.Owner.Cluster, roster: r}).grpc(cfg.Logger, keys) // the leader calls back
	served := make(chan error, 1)
	go func() { served <- connection.Serve(s, l) }()
	resp, err := callJoin(ctx, addr, keys, cfg.Advertise)
	s.Stop()
	if err = errors.Join(err, <-served); err != nil {
		return err
	}
	if err := r.add(resp.Members); err != nil {
		return err
	}
	cfg.Logger.Info("joined the swarm", "swarm", c.Owner.Cluster, "node", c.Owner.Name, "raft", resp.RaftID)
	return storage.Create(dir.log(cfg.Keys), storage.Identity{ClusterID: c.Owner.Cluster, NodeID: c.Owner.Name, RaftID: resp.RaftID}, storage.Batch{})
}

// callJoin asks to become a member. It tries again while the swarm has no leader. A member that asks again gets the same answer.
func callJoin(ctx context.Context, addr string, keys *ca.Keychain, advertise string) (resp *api.JoinResponse, err error) {
	for {
		err = withConn(addr, keys.Client(), func(conn grpc.ClientConnInterface) error {
			resp, err = api.NewRaftMembershipClient(conn).Join(ctx, &api.JoinRequest{Addr: advertise})
			return errkind.FromStatus(err)
		})
		if err == nil && resp.RaftID == 0 {
			return nil, errkind.New(errkind.Refused, "the swarm's leader has sent no Raft ID")
		}
		if !errkind.Is(err, errkind.NoLeader) && !errkind.Is(err, errkind.UnknownOutcome) {
			return resp, err
		}
		select {
		case <-time.After(joinPause):
		case <-ctx.Done():
			return nil, err
		}
	}
}

// announce reports a new address of this manager to the swarm.
func (m *Member) announce(ctx context.Context) error {
	for m.roster.addr(m.identity.RaftID) != m.cfg.Advertise {
		_, err := api.NewRaftMembershipClient(m.forward).Join(ctx, &api.JoinRequest{Addr: m.cfg.Advertise})
		if err == nil {
			return nil
		}
		m.cfg.Logger.Debug("could not report this manager's address to the swarm", "addr", m.cfg.Advertise, "err", err)
		select {
		case <-time.After(joinPause):
		case <-ctx.Done():
			return nil
		}
	}
	return nil
}
