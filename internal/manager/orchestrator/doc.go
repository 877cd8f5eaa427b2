// Package orchestrator decides what runs where. Services keeps the wanted tasks for each service, and Scheduler assigns them to nodes. Both
// run as tasks of the leader:
//
//	leader.Run(ctx, s, logger, &orchestrator.Services{Store: s, ClusterID: id, Clock: time.Now}, …)
//
// The decisions are made in reconcile and placement, from the committed state and the time. This package finds out what
// has to be decided again, and writes the results in transactions of bounded size. A change whose premises no longer hold is left out, and
// decided again. So a new leader has nothing to rebuild. docs/reference/orchestration.md describes the rules.
package orchestrator

import (
	"context"
	"time"

	"holdfast/api"
	"holdfast/manager/state/store"
)

const (
	// maxEdits is the number of tasks that one transaction changes, unless they are large, or more than tasks change with them.
	maxEdits = 400
	// retry is the pause before a controller goes on with work that it has left.
	retry = 10 * time.Millisecond
)

// Store is the part of the store that controllers use.
type Store interface {
	Root() store.ReadTx
	Update(ctx context.Context, fn func(*store.Tx) error) (store.Result, error)
}

// enabled reports whether the cluster's tasks belong to these controllers, and not to others.
func enabled(tx store.ReadTx, clusterID string) (*api.Cluster, bool) {
	c := store.Clusters.Get(tx, clusterID)
	return c, c != nil && c.Spec.Controllers
}
