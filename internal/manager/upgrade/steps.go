package upgrade

import (
	"context"

	"holdfast/api"
	"holdfast/internal/manager/leader"
	"holdfast/internal/manager/rules"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state/store"
)

// step completes the data of the clusters whose format is lower than some number. It must be safe to repeat and to interrupt.
type step struct {
	before uint32
	what   string // for the history
	run    func(context.Context, leader.Members) error
}

// steps returns all steps. Those that read the time of an object's last change come before the others that write to its table. Formats
// 5, 6 and 7 have added only fields that may be absent.
func steps() []step {
	return []step{
		// These facts came with format 2, but up to format 7 they were stored only with the next change of the state.
		{8, "since when the nodes have their states", rewrite(store.Nodes, fillSince)},
		{8, "which updates a user has paused", rewrite(store.Services, fillPausedByUser)},

		{2, "when the tasks were assigned", rewrite(store.Tasks, fillAssignedAt)},
		{3, "the value of node.role for each engine", rewrite(store.Nodes, rules.DecideConstraintRole)},
		{4, "the reasons of the tasks", rewrite(store.Tasks, fillReason)},
		{4, "a quota for the resources", setQuota},
	}
}

// fillAssignedAt lets a task keep its virtual IPs and ports for as long as it is on its node.
func fillAssignedAt(_ store.ReadTx, t *api.Task) error {
	if t.AssignedAt == nil && t.Endpoint != nil && task.OnNode(t) {
		t.AssignedAt = t.Meta.UpdatedAt
	}
	return nil
}

func fillReason(_ store.ReadTx, t *api.Task) error {
	if t.Status.Reason == nil {
		t.Status.Reason = parseReason(&t.Status)
	}
	return nil
}

func fillSince(_ store.ReadTx, n *api.Node) error {
	if n.Status.Since == nil && kinds.IsWorker(n) {
		n.Status.Since = n.Meta.UpdatedAt
	}
	return nil
}

// fillPausedByUser reads a pause from the message of an update, which was its only record in format 1.
func fillPausedByUser(_ store.ReadTx, s *api.Service) error {
	message := s.UpdateStatus.GetMessage()
	namesUser := message == "update paused by a user" || message == "rollback paused by a user"
	if progress.IsPaused(s.UpdateStatus) && namesUser {
		s.UpdateStatus.PausedByUser = true
	}
	return nil
}

// setQuota gives a cluster room to grow if its resources, which had no limit, are near the default quota.
func setQuota(ctx context.Context, s leader.Members) error {
	_, err := s.Update(ctx, func(tx *store.Tx) error {
		c, room := store.ClusterOf(tx).Copy(), 2*store.ResourceBytes(tx)
		if c.Spec.ResourceQuota != nil || room <= store.DefaultResourceQuota {
			return nil
		}
		tx.PrecedeUpgrade()
		c.Spec.ResourceQuota = &api.ResourceQuota{Bytes: room}
		_, err := store.Clusters.Update(tx, c)
		return err
	})
	return err
}

// rewrite returns a step that lets fill change a copy of each object in a table, and stores those that it has changed.
func rewrite[T kinds.Typed[T]](table *store.Table[T], fill func(store.ReadTx, T) error) func(context.Context, leader.Members) error {
	filled := func(tx store.ReadTx, id string) (next T, hasChanged bool, err error) {
		if table.Version(tx, id) == 0 { // it was removed meanwhile
			return next, false, nil
		}
		old := table.Get(tx, id)
		next = old.Copy()
		err = fill(tx, next)
		return next, !next.Equal(old), err
	}

	return func(ctx context.Context, s leader.Members) error {
		root := s.Root()
		if rules.Follows(root) != "" { // these objects are copies of a swarm's
			return nil
		}

		var ids []string
		for o := range table.After(root, "") {
			_, hasChanged, err := filled(root, o.GetID())
			if err != nil {
				return err
			}
			if hasChanged {
				ids = append(ids, o.GetID())
			}
		}

		write := func(tx *store.Tx, part []string) error {
			tx.PrecedeUpgrade()
			for _, id := range part {
				next, hasChanged, err := filled(tx, id)
				if err == nil && hasChanged {
					_, err = table.Update(tx, next)
				}
				if err != nil {
					return err
				}
			}
			return nil
		}
		return store.Splitter[string]{
			Most: store.MaxOperations,
			Write: func(part []string) error {
				_, err := s.Update(ctx, func(tx *store.Tx) error { return write(tx, part) })
				return err
			},
			// An object that is at the limit of its size stays as it is. It must not keep the whole cluster from its upgrade.
			TooLarge: func(string, error) error { return nil },
		}.All(ids)
	}
}
