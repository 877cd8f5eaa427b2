package managerengine

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"holdfast/api"
	"holdfast/internal/manager/member/identity"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// visitPause is the shortest time between two visits. Each one costs a new key, a certificate and a TLS handshake.
const visitPause = 2 * time.Second

var errDockerLeads = errors.New("the engine is a manager of a swarm that this cluster was handed back to")

// meetForeign deals with an engine that has the whole state of a swarm with this cluster's ID. That state is from before the takeover,
// or from a hand-back that this cluster does not know of.
func (f *feed) meetForeign(ctx context.Context, tx store.ReadTx, through link) error {
	theirs, err := through.cluster(ctx)
	if err != nil || theirs == nil || markOf(theirs) != nil {
		return cmp.Or(err, errNewer)
	}
	objects, err := through.objects(ctx)
	if err != nil {
		return err
	}
	members := membersIn(objects)
	hasLeader := slices.ContainsFunc(members, func(n *api.Node) bool { return n.ManagerStatus.Leader })
	ours := store.Clusters.Get(tx, f.ClusterID)
	taken := ours.GetTakeOver()
	wasCutOff := taken != nil && max(theirs.Meta.Version.Index, newestVersion(objects)) <= taken.Index
	switch {
	case hasLeader && !isFromBeforeTakeOver(theirs, ours, tx):
		return errors.Join(errDockerLeads, f.DockerLeads(ctx, f.engine.NodeID))
	case !hasLeader && wasCutOff && !f.mayElect(tx, members):
		incarnation, _ := f.Store.Position()
		return f.guess(ctx, tx, &mark{Term: taken.Term, Index: incarnation})
	}
	return errForeign
}

// meetAsVisitor is meetForeign for an engine that refuses this manager's certificate. A hand-back without running managers removes them all
// from the state, so only a certificate that was made for this purpose can show whether Docker leads.
func (f *feed) meetAsVisitor(ctx context.Context, tx store.ReadTx) error {
	if time.Since(f.visited) < visitPause {
		return nil
	}
	f.visited = time.Now()
	keys, err := identity.Visitor(store.Clusters.Get(tx, f.ClusterID))
	if err != nil {
		return err
	}
	visit, err := dial(keys, f.engine.NodeID, f.engine.Addr)
	if err != nil {
		return err
	}
	return errors.Join(f.meetForeign(ctx, tx, visit), visit.Close())
}

// isFromBeforeTakeOver reports whether an engine's cluster object is of the swarm that was taken over. The takeover has given all objects
// a version above the swarm's, and a hand-back writes the cluster object last.
func isFromBeforeTakeOver(theirs, ours *api.Cluster, tx store.ReadTx) bool {
	oldest := ours.Meta.Version.Index
	for o := range leanObjects(tx) {
		oldest = min(oldest, o.GetMeta().Version.Index)
	}
	return theirs.Meta.Version.Index < oldest
}

// mayElect reports whether the members of a swarm may have a quorum. Then somebody may be restoring it, and it must not be replaced.
func (f *feed) mayElect(tx store.ReadTx, members []*api.Node) bool {
	free := 0
	for _, m := range members {
		if n := store.Nodes.Get(tx, m.ID); n != nil && kinds.IsManagerEngine(n) && !f.Feeds(m.ID) {
			free++
		}
	}
	return len(members) == 0 || 2*free > len(members)
}

// membersIn returns the nodes that are in an engine's Raft group.
func membersIn(objects []state.Object) (members []*api.Node) {
	for _, o := range objects {
		if n, ok := o.(*api.Node); ok && n.ManagerStatus != nil {
			members = append(members, n)
		}
	}
	return members
}

func newestVersion(objects []state.Object) (newest uint64) {
	for _, o := range objects {
		newest = max(newest, o.GetMeta().Version.Index)
	}
	return newest
}
