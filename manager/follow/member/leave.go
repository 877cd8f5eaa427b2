package member

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"google.golang.org/grpc"

	"holdfast/api"
	"holdfast/ca"
	"holdfast/errkind"
	"holdfast/manager/state/raft/storage"
)

const (
	leaveTimeout = time.Minute
	leaveTry     = 10 * time.Second // through one manager
	leavePause   = time.Second
)

// Leave removes this manager from the swarm: first from the Raft group, then its node. It may be called while Run runs, in another process too,
// which then ends with ErrRemoved. It may be repeated after an error. It leaves the folder as it is.
func Leave(ctx context.Context, dir string) error {
	ctx, cancel := context.WithTimeout(ctx, leaveTimeout)
	defer cancel()
	keys, b, err := folder(dir).credentials()
	if err != nil {
		return err
	}
	c, err := ca.Describe(b.Chain)
	if err != nil {
		return err
	}
	r, err := openRoster(folder(dir).rosterFile())
	if err != nil {
		return err
	}
	l := &leaver{nodeID: c.Owner.Name, keys: keys, roster: r}
	id, err := storage.ReadIdentity(folder(dir).log(nil))
	if err != nil && !errors.Is(err, storage.ErrNoLog) { // without a log it has only a node
		return err
	}
	l.raftID = id.RaftID
	for {
		err := l.throughAny(ctx)
		if err == nil {
			return nil
		}
		select {
		case <-time.After(leavePause):
		case <-ctx.Done():
			return errkind.New(errkind.Refused, "could not leave the swarm: %v", err).
				WithHint("if the swarm has no quorum without this follower, start the follower and try again. "+
					"Or remove its node on a manager of the swarm: "+
					"docker node demote %s && docker node rm --force %[1]s", l.nodeID)
		}
	}
}

// leaver removes a manager from the swarm.
type leaver struct {
	nodeID string
	raftID uint64 // 0: it is no member
	keys   *ca.Keychain
	roster *roster
}

// throughAny tries all managers. Only the leader can remove a node.
func (l *leaver) throughAny(ctx context.Context) error {
	var errs []error
	for id, addr := range l.roster.members() {
		if id == l.raftID {
			continue
		}
		err := l.through(ctx, addr)
		if err == nil || saysRemoved(err) {
			return nil
		}
		errs = append(errs, fmt.Errorf("through %s: %w", addr, err))
	}
	if len(errs) == 0 {
		return errors.New("no other manager is known")
	}
	return errors.Join(errs...)
}

func (l *leaver) through(ctx context.Context, addr string) error {
	ctx, cancel := context.WithTimeout(ctx, leaveTry)
	defer cancel()
	return withConn(addr, l.keys.Client(), func(conn grpc.ClientConnInterface) error {
		if l.raftID != 0 {
			_, err := api.NewRaftMembershipClient(conn).Leave(ctx, &api.LeaveRequest{Node: &api.RaftMember{RaftID: l.raftID}})
			if err != nil && !strings.Contains(err.Error(), "was removed during cluster lifetime") { // SwarmKit's answer to a second call
				return err
			}
		}
		_, err := api.NewControlClient(conn).RemoveNode(ctx, &api.RemoveNodeRequest{NodeID: l.nodeID, Force: true})
		if errkind.Is(errkind.FromStatus(err), errkind.NotFound) {
			return nil
		}
		return err
	})
}
