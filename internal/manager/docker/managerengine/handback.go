package managerengine

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"holdfast/api"
)

// Position returns a term and an index for a snapshot that each engine takes, and that is above a revision. Call Look before.
func (g Group) Position(revision uint64) *api.HandBack {
	// Since its mark, an engine cannot have had as many elections and entries.
	const elections, entries = 1 << 20, 1 << 32
	at := &api.HandBack{Index: revision + entries}
	for _, e := range g.Only((*Engine).IsFed) {
		at.Term, at.Index = max(at.Term, e.mark.Term+elections), max(at.Index, e.mark.Index+entries, e.Newest+entries)
	}
	return at
}

// HandBack gives all engines the same whole state, with only themselves as members, and returns the term for Elect. Those that have it
// already are left alone, since they may have gone on. from is the raft ID of the calling manager.
func (g Group) HandBack(ctx context.Context, from uint64, at *api.HandBack, objects *api.StoreSnapshot) (term uint64, err error) {
	s := &api.Snapshot{Store: *objects}
	for _, e := range g {
		s.Membership.Members = append(s.Membership.Members, e.forEngine())
	}
	unreachable := g.Look(ctx)
	const attempts = 3
	term = at.Term
	for attempt := range uint64(attempts) {
		rest := g.Only(func(e *Engine) bool { return e.IsFed() && e.Unreachable == nil })
		if len(rest) == 0 {
			break
		}
		if attempt > 0 || len(rest) < len(g) { // the others may have elected a leader, whose term these have heard
			term = max(term+1, NewTerm(attempt))
		}
		err := rest.replaceTogether(ctx, from, term, func(*Engine) (*pb.Snapshot, error) { return encode(s, at.Term, at.Index) })
		rest.await(ctx, func(e *Engine) bool { return err != nil || e.IsDockers() })
	}
	if rest := g.Only((*Engine).IsFed); len(rest) > 0 || unreachable != nil {
		why := ""
		if unreachable != nil {
			why = "; " + strings.ReplaceAll(unreachable.Error(), "\n", "; ")
		}
		return 0, fmt.Errorf("not all manager engines have accepted the cluster's state: %s%s", strings.Join(rest.Names(), ", "), why)
	}
	return term, nil
}

// Elect makes an engine begin an election, which it would only do after ten seconds, and waits for a leader.
func (g Group) Elect(ctx context.Context, from, term uint64) error {
	const patience = 40 * time.Second
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	filters := &api.ListNodesRequest_Filters{Roles: []api.NodeRole{api.NodeRole_MANAGER}}
	for ; ctx.Err() == nil; time.Sleep(resendPause) {
		r, _ := api.NewControlClient(g[0].link).ListNodes(ctx, &api.ListNodesRequest{Filters: filters}) // an error means no leader
		for _, n := range r.GetNodes() {
			if n.ManagerStatus.GetLeader() {
				return nil
			}
		}
		g[:1].tell(ctx, pb.MsgTimeoutNow, from, term) //nolint:errcheck,gosec // it is ignored once the election has begun
	}
	return errors.New("the manager engines have accepted the cluster's state, but have not elected a leader")
}
