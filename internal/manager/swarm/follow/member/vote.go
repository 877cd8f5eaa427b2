package member

import (
	"context"
	"errors"
	"io/fs"
	"os"

	"google.golang.org/grpc"

	"holdfast/api"
)

// HasVote reports whether a directory is that of a voter, whose vote the swarm's leader has not been seen to remove.
func HasVote(dir string) bool {
	_, err := os.Stat(folder(dir).voterLog())
	return !errors.Is(err, fs.ErrNotExist)
}

// removeVote asks the leader to remove a node from the Raft group, if it is in there. The leader refuses if the others have no quorum.
func removeVote(ctx context.Context, conn grpc.ClientConnInterface, n *api.Node) error {
	if n.GetManagerStatus() == nil {
		return nil
	}
	_, err := api.NewRaftMembershipClient(conn).Leave(ctx, &api.LeaveRequest{Node: &api.RaftMember{RaftID: n.ManagerStatus.RaftID}})
	return err
}

// resign takes the next step in giving up a vote, if there is one. own is this manager's node, as the leader lists it.
func (o *Observer) resign(ctx context.Context, own *api.Node) error {
	// The leader's word counts, and not the directory: a voter that was interrupted while it joined has no log.
	if own.ManagerStatus != nil {
		try, cancel := context.WithTimeout(ctx, leaveTry)
		defer cancel()
		if err := removeVote(try, o.forward, own); err != nil && ctx.Err() == nil {
			o.warnOfVote(err)
		}
		return nil
	}
	if !HasVote(string(o.dir)) {
		return nil
	}

	if err := os.RemoveAll(o.dir.voterLog()); err != nil {
		return err
	}
	o.logger.Info("this follower has given up its vote in the swarm, and continues as a non-voting follower")
	return nil
}

// warnOfVote says once that the vote is still there. The swarm may have lost its quorum with it, and only a person can repair that.
func (o *Observer) warnOfVote(err error) {
	if o.hasWarned {
		return
	}
	o.hasWarned = true
	o.logger.Warn("this follower has a vote in the swarm that it does not use, and keeps asking the swarm's leader to remove it", "err", err,
		"hint", "if the swarm stays without a leader, start its other managers. "+
			"If it has only one, run there: docker swarm init --force-new-cluster")
}
