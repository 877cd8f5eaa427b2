package dispatcher

import (
	"context"
	"log/slog"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/manager/leader"
	"holdfast/internal/manager/rules"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// Writer is the part of the store that the leader uses.
type Writer interface {
	Root() store.ReadTx
	Update(ctx context.Context, fn func(*store.Tx) error) (store.Result, error)
}

// Leader handles the reports of all managers, and notices when a worker is gone. It is a leader.Task, too. Heartbeats stay in memory:
// only READY, DOWN and a change of the period are written.
type Leader struct {
	holdfast.UnimplementedWorkersServer
	Store     Writer
	ClusterID string
	Clock     func() time.Time
	Started   func(after time.Duration) // called when a task runs, with the time since its creation; may be nil
	Logger    *slog.Logger              // may be nil

	liveness liveness
}

// Report implements holdfast.WorkersServer.
func (l *Leader) Report(ctx context.Context, r *holdfast.WorkersReport) (*holdfast.WorkersReported, error) {
	root := l.Store.Root()
	cluster := store.Clusters.Get(root, l.ClusterID)
	heard := l.Clock()
	l.liveness.hear(r.Nodes, Period(cluster), heard)
	var changes []change
	for _, n := range r.Nodes {
		old := store.Nodes.Get(root, n.NodeID)
		if old.GetStatus().Unheard && l.ConnectedFor(n.NodeID) >= stopTime(root, n.NodeID) {
			changes = append(changes, change{old.Size(), func(tx *store.Tx) error { return markHeard(tx, n.NodeID) }})
		}

		newPeriod := !n.Period.Equal(old.GetStatus().HeartbeatPeriod)
		if n.Description == nil && (old == nil || old.Status.State == api.NodeStatus_READY && !newPeriod) {
			continue // most are only heartbeats
		}
		// A new leader may not know old yet.
		changes = append(changes, change{old.Size() + n.Size(), func(tx *store.Tx) error { return ready(tx, n) }})
	}
	var started []*api.Task
	for _, t := range r.Tasks {
		old := store.Tasks.Get(root, t.TaskID)
		if old != nil && old.Status.State < api.TaskState_RUNNING && t.Status.GetState() == api.TaskState_RUNNING {
			started = append(started, old)
		}
		changes = append(changes, change{old.Size() + t.Size(), func(tx *store.Tx) error { return updateStatus(tx, t) }})
	}
	for _, v := range r.Volumes {
		changes = append(changes, change{store.Volumes.Get(root, v.VolumeID).Size(), func(tx *store.Tx) error { return noteUnmounted(tx, v) }})
	}
	if err := l.write(ctx, "task status updates from workers", changes); err != nil {
		return nil, err
	}
	l.liveness.stored(r.Nodes, heard)
	for _, t := range started {
		if l.Started != nil {
			l.Started(l.Clock().Sub(store.Time(t.Meta.CreatedAt)))
		}
	}
	return &holdfast.WorkersReported{}, nil
}

// Confirmed returns until when the stored states of a node's tasks are known to have been true: the time of its last heartbeat in this
// term. It is zero until the engine has had the time to report what has happened before.
func (l *Leader) Confirmed(nodeID string) time.Time { return l.liveness.confirmed(nodeID) }

// ConnectedFor returns for how long the engine of a node is known to have had its present session, in this term.
func (l *Leader) ConnectedFor(nodeID string) time.Duration { return l.liveness.connectedFor(nodeID) }

// change is a change of one object, with the largest size that the object can have then.
type change struct {
	size int
	do   func(*store.Tx) error
}

// write makes changes in as few transactions as they fit in.
func (l *Leader) write(ctx context.Context, why string, changes []change) error {
	const weightBytes = store.MaxTransactionBytes / 2 / store.MaxOperations
	ctx = state.WithRequest(ctx, state.Request{Caller: leader.Caller, Message: why})
	weight := func(c change) int { return 1 + c.size/weightBytes }
	return store.Splitter[change]{Most: store.MaxOperations, Weight: weight, Write: func(part []change) error {
		_, err := l.Store.Update(ctx, func(tx *store.Tx) error {
			for _, c := range part {
				if err := c.do(tx); err != nil {
					return err
				}
			}
			return nil
		})
		return err
	}}.All(changes)
}

// ready records that a worker is there.
func ready(tx *store.Tx, r *holdfast.NodeReport) error {
	old := store.Nodes.Get(tx, r.NodeID)
	if old == nil {
		return nil
	}
	n := old.Copy()
	setState(tx, n, api.NodeStatus_READY, "")
	n.Status.Awaited = false
	n.Status.HeartbeatPeriod = r.Period
	if r.Description != nil {
		n.Description, n.Status.Addr = r.Description, r.Addr
	}
	if err := rules.DecideConstraintRole(tx, n); err != nil {
		return err
	}
	_, err := store.Nodes.Update(tx, n)
	return err
}

// setState sets the state of a worker, and notes when it has changed.
func setState(tx *store.Tx, n *api.Node, to api.NodeStatus_State, message string) {
	before := n.Status
	n.Status.State, n.Status.Message = to, message
	rules.NoteNodeState(tx, before, n)
}

// supersedes reports whether a later status of a task replaces an earlier one. States only grow, and a task stays as it has ended.
func supersedes(later, earlier *api.TaskStatus) bool {
	return earlier.State <= api.TaskState_RUNNING && earlier.State <= later.State
}

// updateStatus records the status of a task, unless it is not that of the reporting worker, or out of date.
func updateStatus(tx *store.Tx, r *holdfast.TaskReport) error {
	old := store.Tasks.Get(tx, r.TaskID)
	if old == nil || old.NodeID != r.NodeID || r.Status == nil || !supersedes(r.Status, &old.Status) || r.Status.Equal(&old.Status) {
		return nil
	}
	// After a restore, an engine may run a task that the backup had not sent yet. The engine is about to remove that container.
	if task.AwaitsVolumes(old) && r.Status.State <= api.TaskState_RUNNING {
		return nil
	}
	t := old.Copy()
	t.Status = *r.Status
	t.Status.Reason = nil // only managers set it
	if r.Status.State == api.TaskState_RUNNING && old.Status.State < api.TaskState_RUNNING {
		t.RunningAt = store.Timestamp(tx.Now())
	} else if task.Ended(t) {
		noteEnd(old, t, tx.Now())
	}
	noteFailedHealthCheck(tx, old, t)
	_, err := store.Tasks.Update(tx, t)
	return err
}

// Name implements leader.Task.
func (*Leader) Name() string { return "monitor worker heartbeats" }

// Kinds implements leader.Task.
func (*Leader) Kinds() []holdfast.Kind { return []holdfast.Kind{holdfast.Kind_KIND_NODE} }

// Signal implements leader.Task.
func (*Leader) Signal() <-chan struct{} { return nil }

// Run implements leader.Task. It sets workers DOWN that nobody has heard from. A leader that is new, or was interrupted, could not hear
// them, so it gives them twice the time from now on.
func (l *Leader) Run(ctx context.Context, c leader.Changes) (again time.Duration, err error) {
	root, now := l.Store.Root(), l.Clock()
	cluster := store.Clusters.Get(root, l.ClusterID)
	if afresh := l.liveness.interrupted(now) || c.All; afresh || len(c.Objects) > 0 {
		l.liveness.track(root, Period(cluster), now, afresh)
	}
	gone, more := l.liveness.expire(now)
	if more {
		again = checkInterval
	}
	var changes []change
	for _, id := range gone {
		changes = append(changes, change{store.Nodes.Get(root, id).Size(), func(tx *store.Tx) error { return l.down(tx, id) }})
	}
	err = l.write(ctx, "the node missed its heartbeats", changes)
	for _, id := range gone {
		if n := store.Nodes.Get(l.Store.Root(), id); kinds.IsHeld(n) && l.Logger != nil {
			l.Logger.Warn(n.Status.Message)
		}
	}
	return again, err
}

// down records that a worker is silent.
func (l *Leader) down(tx *store.Tx, id string) error {
	old := store.Nodes.Get(tx, id)
	if old == nil || old.Status.State != api.NodeStatus_READY || old.ManagerStatus != nil || l.liveness.alive(id) {
		return nil
	}
	n := old.Copy()
	if n.Status.Awaited {
		hold(tx, n)
	} else {
		setState(tx, n, api.NodeStatus_DOWN, "heartbeat failure")
	}
	_, err := store.Nodes.Update(tx, n)
	return err
}
