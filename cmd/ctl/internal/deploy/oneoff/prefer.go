package oneoff

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/deploy/rollout"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/constraint"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/task"
)

// preference says where the service's own tasks are. Those nodes have its bind-mounted directories, and an image that was built there.
type preference struct {
	service string
	bind    string      // the source of the first bind mount, or empty
	own     []*api.Node // the nodes on which the service has run, the best first
	usable  []*api.Node // the nodes that can accept the command
}

func (r *Runner) findPreference(ctx context.Context, s *api.Service, tasks []*api.Task, nodes map[string]*api.Node) preference {
	// A stopped service loses its tasks. The history may still have them, and without it there merely is no preference.
	if len(tasks) == 0 && progress.WantsNoTasks(s) && s.SpecVersion.GetIndex() > 1 {
		beforeStop := client.ReadAt(ctx, s.SpecVersion.Index-1)
		tasks, _ = rollout.TasksOf(beforeStop, r.Client, holdfast.Selector{ServiceIDs: []string{s.ID}})
	}

	p := preference{service: s.Spec.Annotations.Name}
	for _, m := range s.Spec.Task.GetContainer().Mounts {
		if m.Type == api.Mount_BIND {
			p.bind = cmp.Or(p.bind, m.Source)
		}
	}

	// A node that has only rejected a task has nothing of the service.
	hasStarted := func(t *api.Task) bool { return task.Assigned(t) && t.Status.State != api.TaskState_REJECTED }
	for _, qualifies := range []func(*api.Task) bool{task.Running, hasStarted} {
		for _, t := range tasks {
			if n := nodes[t.NodeID]; n != nil && qualifies(t) && !slices.Contains(p.own, n) {
				p.own = append(p.own, n)
			}
		}
	}

	placement := s.Spec.Task.Placement
	constraints := constraint.ParseSet(placement.GetConstraints())
	for n := range maps.Values(nodes) {
		isActive := kinds.IsWorker(n) && n.Status.State == api.NodeStatus_READY && n.Spec.Availability == api.NodeSpec_ACTIVE
		canRun := constraint.RunsOn(placement.GetPlatforms(), n) && !task.IsTooOld(n, &s.Spec.Task)
		if isActive && canRun && constraints.Matches(constraint.WithRole(n, nil)) {
			p.usable = append(p.usable, n)
		}
	}
	return p
}

// nodeID returns the preferred node. It is empty if there is none, or if the scheduler has no choice anyway.
func (p preference) nodeID() string {
	i := slices.IndexFunc(p.own, func(n *api.Node) bool { return slices.Contains(p.usable, n) })
	if i < 0 || len(p.usable) == 1 {
		return ""
	}
	return p.own[i].ID
}

// warnOfOtherNode warns if the command runs on a node whose bind-mounted directory may not be the one that the service uses.
func (r *Runner) warnOfOtherNode(p preference, n *api.Node) {
	isOwn := slices.ContainsFunc(p.own, func(own *api.Node) bool { return own.ID == n.ID })
	switch name := kinds.Node().Name(n); {
	case p.bind == "" || isOwn:
	case len(p.own) > 0:
		r.Env.Notef("warning: the command runs on %s, so its bind mount %s may lack the files that %s has on %s",
			name, p.bind, p.service, kinds.Node().Name(p.own[0]))
	case len(p.usable) > 1:
		r.Env.Notef("warning: the command runs on %s, but %s may use its bind mount %s on another node; to choose, use --node",
			name, p.service, p.bind)
	}
}
