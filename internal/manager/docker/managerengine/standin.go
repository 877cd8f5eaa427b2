package managerengine

import (
	"context"
	"slices"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
)

// standIn makes an engine take the stopped manager whose address this one has for its leader again, until ctx ends.
//
// Some workers know only the addresses of the manager engines: after a takeover, and after a hand-back that was interrupted. An engine
// forwards their sessions only while it has a leader. A feed would achieve that, too, but it would replace the engine's mark and objects.
// Those must stay as they are, because they decide whether the hand-back may be repeated or aborted. Heartbeats change neither.
func (f *Feeder) standIn(ctx context.Context, l *raftLog) {
	for {
		if err := f.beatAsPredecessor(ctx, l); err != nil {
			f.Logger.Debug("cannot send a heartbeat to a manager engine", "err", err)
		}
		select {
		case <-time.After(heartbeat):
		case <-ctx.Done():
			return
		}
	}
}

// beatAsPredecessor sends one heartbeat in the name of the manager that the engine knows at this manager's address, if there is one.
func (f *Feeder) beatAsPredecessor(ctx context.Context, l *raftLog) error {
	c, err := l.cluster(ctx)
	if err != nil || c == nil {
		return err
	}
	last := markOf(c)
	if last == nil { // a heartbeat could depose the leader of a Docker swarm
		return nil
	}
	self, _ := f.Store.Applied().Peer(f.RaftID)
	i := slices.IndexFunc(last.Members, func(m member) bool { return m.Addr == self.Addr })
	if i < 0 {
		return nil
	}
	// The engine's term has risen with each of its elections. It answers an earlier term with its own, so the next heartbeat has that.
	term := max(last.Term, l.box.term.Load())
	return l.send(ctx, &pb.Message{Type: pb.MsgHeartbeat.Enum(), From: &last.Members[i].RaftID, To: &l.to, Term: &term})
}
