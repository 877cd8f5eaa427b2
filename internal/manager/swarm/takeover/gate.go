package takeover

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"holdfast/api"
	"holdfast/internal/manager/engines/plugins"
	"holdfast/internal/manager/leader"
	"holdfast/internal/manager/orchestrator"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state/store"
)

// Finding is something that would not go on as it is.
type Finding struct {
	// Subject is the name of the object with which a person can accept it. Without one, the swarm cannot be taken over.
	Subject string
	Text    string
}

// examine returns what Holdfast cannot run, and what its controllers would do to containers.
func examine(ctx context.Context, c converted, dial plugins.DialFunc) (all []Finding, err error) {
	all = append(unsupported(c.Root(), c.cluster), unreachable(ctx, c.Root(), dial)...)
	err = withScratchCopy(ctx, c.MemoryStore, func(ctx context.Context, s *store.MemoryStore) error {
		if err := settle(ctx, s, c.cluster.ID); err != nil {
			return err
		}
		all = append(all, changes(c.Root(), s.Root())...)
		return nil
	})
	slices.SortFunc(all, func(a, b Finding) int { return cmp.Or(cmp.Compare(a.Subject, b.Subject), cmp.Compare(a.Text, b.Text)) })
	return all, err
}

func unsupported(tx store.ReadTx, c *api.Cluster) (all []Finding) {
	add := func(applies bool, subject, text string) {
		if applies {
			all = append(all, Finding{subject, text})
		}
	}
	add(len(c.RootCA.CAKey) == 0, "", "the swarm's root CA key is held only by an external CA; to give the swarm its own key, run: "+
		"docker swarm ca --rotate")
	add(c.RootCA.RootRotation != nil, "", "a root CA rotation is in progress; wait for it to finish")
	add(c.FIPS, "", "the swarm is in FIPS mode")
	for o := range store.Services.After(tx, "") {
		s, _ := o.(*api.Service)
		add(s.Spec.Task.GetContainer() == nil, s.Spec.Annotations.Name, "runs a plugin, which Holdfast does not support")
		add(progress.IsUnfinished(s.UpdateStatus) && !progress.IsPaused(s.UpdateStatus), s.Spec.Annotations.Name, "is being updated")
	}
	return all
}

// unreachable returns the volumes and secrets whose drivers the new manager cannot call. It is the only manager until others join.
func unreachable(ctx context.Context, tx store.ReadTx, dial plugins.DialFunc) (all []Finding) {
	tried := map[plugins.Need]error{}
	for _, need := range plugins.Needs(tx) {
		plugin := plugins.Need{Plugin: need.Plugin, Capability: need.Capability}
		if _, known := tried[plugin]; !known {
			conn, err := dial(ctx, need.Plugin, need.Capability)
			tried[plugin] = err
			if err == nil {
				tried[plugin] = conn.Close()
			}
		}
		if err := tried[plugin]; err != nil {
			all = append(all, Finding{need.Object, fmt.Sprintf("is a %s whose driver cannot be called from this machine: %v", need.Noun, err)})
		}
	}
	return all
}

// settle runs the controllers until they change nothing more.
func settle(ctx context.Context, s *store.MemoryStore, clusterID string) error {
	const rounds = 50
	tasks := []leader.Task{
		&orchestrator.Networks{Store: s, ClusterID: clusterID},
		&orchestrator.Services{Store: s, ClusterID: clusterID, Clock: time.Now},
		&orchestrator.Scheduler{Store: s, ClusterID: clusterID, Clock: time.Now},
	}
	for range rounds {
		before := s.Root().Revision()
		for _, t := range tasks {
			if _, err := t.Run(ctx, leader.Changes{All: true}); err != nil {
				return fmt.Errorf("simulate the takeover: %s: %w", t.Name(), err)
			}
		}
		if s.Root().Revision() == before {
			return nil
		}
	}
	return fmt.Errorf("simulate the takeover: the controllers did not converge in %d rounds", rounds)
}

// changes compares the tasks that engines are to run.
func changes(before, after store.ReadTx) (all []Finding) {
	isWanted := func(t *api.Task) bool {
		// A task that is to be READY starts after the restart delay, such as the next attempt of a job that has failed.
		return t != nil && t.NodeID != "" && !task.Ended(t) && t.DesiredState >= api.TaskState_READY && t.DesiredState <= api.TaskState_COMPLETE
	}
	compare := func(from, to store.ReadTx, verb string) {
		for o := range store.Tasks.After(from, "") {
			if t, _ := o.(*api.Task); isWanted(t) && !isWanted(store.Tasks.Get(to, t.ID)) {
				name, node := cmp.Or(t.ServiceAnnotations.Name, t.ID), t.NodeID
				if n := store.Nodes.Get(from, node); n != nil {
					node = store.Nodes.Name(n)
				}
				which := "a container"
				if container := t.Status.GetContainer().GetContainerID(); container != "" {
					which = fmt.Sprintf("container %.12s", container)
				}
				all = append(all, Finding{name, fmt.Sprintf("%s on %s would %s", which, node, verb)})
			}
		}
	}
	compare(before, after, "stop")
	compare(after, before, "start")
	return all
}
