package page

import (
	"context"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/cmd/ctl/internal/deploy/change"
	"holdfast/cmd/ctl/internal/deploy/rollout"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/servicespec"
)

func planPromoteService(ctx context.Context, q *request) (*plan, error) {
	s, err := resolve[*api.Service](ctx, q, kinds.Service(), "id")
	if err != nil {
		return nil, err
	}
	return planPromotion(ctx, q, "service", s.Spec.Annotations.Name, []*api.Service{s})
}

func planPromoteStack(ctx context.Context, q *request) (*plan, error) {
	name, err := q.required("name")
	if err != nil {
		return nil, err
	}
	held, err := change.HeldIn(ctx, q.client, name)
	if err != nil {
		return nil, err
	}
	slices.SortFunc(held, func(a, b *api.Service) int { return strings.Compare(a.Spec.Annotations.Name, b.Spec.Annotations.Name) })
	return planPromotion(ctx, q, "stack", name, held)
}

// planPromotion plans to promote the held services of a stack, or one service. noun is both the view and the command of that object.
func planPromotion(ctx context.Context, q *request, noun, name string, held []*api.Service) (*plan, error) {
	p := &plan{
		Title: "Promote the canaries of " + name, Note: "Only the canaries have this change so far. All other tasks will get it, too.",
		Back: address(noun, "name", name), args: []string{noun, "promote", name},
		run: func(ctx context.Context) error { return change.PromoteAll(ctx, q.client, held) },
	}
	for _, s := range held {
		spreading, err := spreadingChange(ctx, q, s)
		if err != nil {
			return nil, err
		}
		p.Diffs = append(p.Diffs, spreading.Diffs...)
		p.warnIfStopped(s)
		p.Seen += s.ID + ":" + spreading.Seen + " "
	}
	return p, nil
}

// spreadingChange returns a plan that shows how the canaries of a service differ from its other tasks. If that is not known, the plan
// shows how the status of the update changes.
func spreadingChange(ctx context.Context, q *request, s *api.Service) (*plan, error) {
	promoted := s.Copy()
	if err := change.Promote(promoted); err != nil {
		return nil, err
	}
	earlier, err := rolledOutTask(ctx, q, s)
	if err != nil {
		return nil, err
	}
	if earlier == nil {
		return editPlan(q, kinds.Service(), s, promoted)
	}
	before := s.Copy()
	before.Spec.Endpoint = s.RolledOut.Endpoint
	if servicespec.SameTasksAndPorts(&before.Spec, &s.Spec) { // the same ports can be written differently
		before.Spec.Endpoint = s.Spec.Endpoint
	}
	before.Spec.Task = *earlier
	if before.Spec.Equal(&s.Spec) {
		return editPlan(q, kinds.Service(), s, promoted)
	}
	return editPlan(q, kinds.Service(), before, s)
}

// rolledOutTask returns the spec that all tasks had before the update, or nil. That is not the previous spec if the service was changed
// again while its canaries were waiting.
func rolledOutTask(ctx context.Context, q *request, s *api.Service) (*api.TaskSpec, error) {
	if s.RolledOut == nil || s.RolledOut.Task != nil {
		return s.RolledOut.GetTask(), nil
	}
	// The spec is too large to be stored in the service, so only the tasks have it.
	tasks, err := rollout.TasksOf(ctx, q.client, holdfast.Selector{ServiceIDs: []string{s.ID}})
	for _, t := range tasks {
		if t.SpecVersion.GetIndex() == s.RolledOut.SpecVersion.GetIndex() {
			return &t.Spec, nil
		}
	}
	return nil, err
}
