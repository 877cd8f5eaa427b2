package member

import (
	"context"
	"errors"
	"fmt"
	"time"

	"google.golang.org/grpc"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/ca"
)

const (
	leaveTimeout = time.Minute
	leaveTry     = 10 * time.Second // through one manager
	leavePause   = time.Second
)

// Leave removes this manager's node from the swarm, and before that its vote, if it has one. It may be called while an Observer runs, in
// another process too, which then ends with ErrRemoved. It may be repeated after an error. It leaves the folder as it is.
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
	for {
		err := l.throughAny(ctx)
		if err == nil {
			return nil
		}
		select {
		case <-time.After(leavePause):
		case <-ctx.Done():
			return errkind.New(errkind.Refused, "could not leave the swarm: %v", err).
				WithHint("try again when the swarm has a leader. Or remove the follower's node on a manager of the swarm: "+
					"docker node demote %s && docker node rm --force %[1]s", l.nodeID)
		}
	}
}

// leaver removes a manager from the swarm.
type leaver struct {
	nodeID string
	keys   *ca.Keychain
	roster *roster
}

// throughAny tries all managers. Only the leader can remove a node.
func (l *leaver) throughAny(ctx context.Context) error {
	var errs []error
	for _, addr := range l.roster.members() {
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
		control := api.NewControlClient(conn)
		own, err := control.GetNode(ctx, &api.GetNodeRequest{NodeID: l.nodeID})
		if err == nil {
			if err := removeVote(ctx, conn, own.Node); err != nil {
				return err
			}
			_, err = control.RemoveNode(ctx, &api.RemoveNodeRequest{NodeID: l.nodeID, Force: true})
		}
		if errkind.Is(errkind.FromStatus(err), errkind.NotFound) {
			return nil
		}
		return err
	})
}
