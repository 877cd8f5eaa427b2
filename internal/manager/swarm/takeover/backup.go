package takeover

import (
	"context"
	"io"
	"time"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/host/version"
	"holdfast/internal/manager/rules"
	"holdfast/manager/backup"
	"holdfast/manager/state/store"
)

// saveBackup asks, and saves the copy as a follower's backup that also names the swarm's managers.
func (a *attempt) saveBackup(ctx context.Context) error {
	file, to, err := a.Agree()
	if err != nil {
		return err
	}
	a.Step("Saving a backup as " + file)
	return withScratchCopy(ctx, a.mirror.Store, func(ctx context.Context, s *store.MemoryStore) error {
		if _, err := s.Update(ctx, a.noteMembers); err != nil {
			return err
		}
		if _, err := FromBackup(s); err != nil { // it is the way back, so it must convert
			return err
		}
		own, err := store.Clusters.FindAll(s.Root(), store.All())
		if err == nil {
			sender := &backup.Sender{Store: s, ClusterID: own[0].ID, Version: version.Read().Version, Clock: time.Now}
			_, err = backup.Create(file, to, func(w io.Writer) error { return sender.Save(w) })
		}
		return err
	})
}

// noteMembers stores the Raft IDs and the addresses of the swarm's managers. A swarm has those in its log, and not in its objects.
func (a *attempt) noteMembers(tx *store.Tx) error {
	for _, m := range a.members {
		n := store.Nodes.Get(tx, m.ID).Copy()
		if n == nil {
			return errkind.New(errkind.Refused, "the swarm's managers have just changed").WithHint("try again")
		}
		n.Meta.Version.Index = n.Meta.SwarmVersion.GetIndex()
		n.ManagerEngine = &api.ManagerEngine{RaftID: m.ManagerStatus.RaftID, Addr: m.ManagerStatus.Addr}
		if err := store.Nodes.Import(tx, n); err != nil {
			return err
		}
	}
	return nil
}

// FromBackup returns the state with which a takeover has begun, from the backup that it has saved.
func FromBackup(followed *store.MemoryStore) (*store.MemoryStore, error) {
	tx := followed.Root()
	var members []*api.Node
	for o := range store.Nodes.After(tx, "") {
		if n, _ := o.(*api.Node); n.ManagerEngine != nil {
			status := &api.ManagerStatus{RaftID: n.ManagerEngine.RaftID, Addr: n.ManagerEngine.Addr}
			members = append(members, &api.Node{ID: n.ID, ManagerStatus: status})
		}
	}
	if len(members) == 0 {
		return nil, errkind.New(errkind.Refused, "this is a backup of a Docker swarm, and it does not list the swarm's managers").
			WithHint("use managerd export-swarm to recreate the swarm from this backup")
	}
	c, err := convert(followed, rules.Follows(tx), members, "", time.Now(), false)
	return c.MemoryStore, err
}
