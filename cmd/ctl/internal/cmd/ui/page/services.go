package page

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/deploy/glance"
	"holdfast/cmd/ctl/internal/deploy/rollout"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/progress"
)

// serviceRow is a service in a list.
type serviceRow struct {
	progress.Replicas
	Name, Stack, Image, Mode string
	State                    state
	Why                      []string
	Count                    progress.Count // of the tasks with the present spec; only set with Why
	Updating                 bool
	RolledBack               *api.UpdateStatus // set if that was its last update

	service *api.Service
	glance  *glance.Service
}

func rowOf(o *glance.Service) *serviceRow {
	s := o.Service
	row := &serviceRow{
		service: s, glance: o, Name: o.Name(), Stack: s.Spec.Annotations.Labels[kinds.StackLabel], Mode: kinds.ServiceMode(&s.Spec),
		Image: imageOf(&s.Spec.Task), Updating: progress.IsUnfinished(s.UpdateStatus),
		Replicas: o.Replicas, State: stateOf(o.State), Why: o.Why, Count: o.Count,
	}
	if s.UpdateStatus.GetState() == api.UpdateStatus_ROLLBACK_COMPLETED {
		row.RolledBack = s.UpdateStatus
	}
	return row
}

// serviceRows returns the services that match a selector, sorted by stack and name, and all nodes by their IDs.
func serviceRows(ctx context.Context, q *request, selector holdfast.Selector) (rows []*serviceRow, _ map[string]*api.Node, _ error) {
	services, err := command.FindAs[*api.Service](ctx, q.client, kinds.Service(), selector)
	if err != nil {
		return nil, nil, err
	}
	nodes, err := rollout.NodesByID(ctx, q.client)
	if err != nil {
		return nil, nil, err
	}

	all, err := glance.OfServices(ctx, q.client, services, nodes)
	for _, o := range all {
		rows = append(rows, rowOf(o))
	}
	slices.SortFunc(rows, func(a, b *serviceRow) int { return cmp.Or(cmp.Compare(a.Stack, b.Stack), cmp.Compare(a.Name, b.Name)) })
	return rows, nodes, err
}

type servicesView struct {
	Text string
	Rows []*serviceRow
}

func services(ctx context.Context, q *request) (v servicesView, err error) {
	q.Title, q.Section, v.Text = "Services", "services", q.form.Get("text")
	v.Rows, _, err = serviceRows(ctx, q, holdfast.Selector{})
	v.Rows = slices.DeleteFunc(v.Rows, func(row *serviceRow) bool { return !has(v.Text, row.Name, row.Stack, row.Image, row.State.Word) })
	return v, err
}

// has reports whether one of the texts has a part, ignoring case.
func has(part string, texts ...string) bool {
	return slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(strings.ToLower(text), strings.ToLower(part)) })
}
