package page

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/deploy/rollout"
	"holdfast/internal/model/kinds"
	"holdfast/internal/orchestration/progress"
	"holdfast/internal/orchestration/servicestate"
)

// A list reads the tasks of so many services, to say what "service why" says. Further ones get the note of "service ls".
const (
	maxExplained      = 20
	maxExplainedTasks = 4000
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
}

func rowOf(s *api.Service) *serviceRow {
	row := &serviceRow{
		service: s, Name: s.Spec.Annotations.Name, Stack: s.Spec.Annotations.Labels[kinds.StackLabel], Mode: kinds.ServiceMode(&s.Spec),
		Image: imageOf(&s.Spec.Task), Updating: progress.IsUnfinished(s.UpdateStatus),
	}
	if s.UpdateStatus.GetState() == api.UpdateStatus_ROLLBACK_COMPLETED {
		row.RolledBack = s.UpdateStatus
	}
	return row
}

// explain completes a row from the tasks of its service, and returns these.
func (row *serviceRow) explain(ctx context.Context, q *request, nodes map[string]*api.Node) ([]*api.Task, error) {
	s := row.service
	tasks, err := rollout.TasksOf(ctx, q.client, holdfast.Selector{ServiceIDs: []string{s.ID}})
	if err != nil {
		return nil, err
	}
	row.Replicas, row.Count = progress.ReplicasOf(s, slices.Values(tasks), nodes), progress.Of(s, tasks, nodes)
	row.State = stateOf(servicestate.Of(s, tasks, nodes, time.Now()))
	row.Why, err = rollout.Why(ctx, q.client, s, tasks, nodes)
	return tasks, err
}

// serviceRows returns the services that match a selector, sorted by stack and name, and all nodes by their IDs.
func serviceRows(ctx context.Context, q *request, selector holdfast.Selector) ([]*serviceRow, map[string]*api.Node, error) {
	all, err := command.FindAs[*api.Service](ctx, q.client, kinds.Service(), selector)
	if err != nil {
		return nil, nil, err
	}
	statuses, err := rollout.StatusesOf(ctx, q.client, all)
	if err != nil {
		return nil, nil, err
	}
	nodes, err := rollout.NodesByID(ctx, q.client)
	if err != nil {
		return nil, nil, err
	}
	rows := make([]*serviceRow, len(all))
	for i, s := range all {
		row, status := rowOf(s), statuses[s.ID]
		row.Replicas = progress.Replicas{Running: status.RunningTasks, Desired: status.DesiredTasks, Completed: status.CompletedTasks}
		row.State, rows[i] = stateOf(servicestate.OfCounts(s, row.Replicas)), row
		if status.Note != "" {
			row.Why = []string{status.Note}
		}
		if status.Note != "" && status.RunningTasks >= status.DesiredTasks && !row.State.IsProblem() { // the only note for such a service
			row.State = stateOf(servicestate.Crashing)
		}
	}
	slices.SortFunc(rows, func(a, b *serviceRow) int { return cmp.Or(cmp.Compare(a.Stack, b.Stack), cmp.Compare(a.Name, b.Name)) })
	return rows, nodes, explainWorst(ctx, q, rows, nodes)
}

func explainWorst(ctx context.Context, q *request, rows []*serviceRow, nodes map[string]*api.Node) error {
	explained, tasks := 0, uint64(0)
	for _, worst := range []level{bad, warn, busy} {
		for _, row := range rows {
			isExplained := row.Count != progress.Count{}
			if row.State.Level != worst || isExplained || explained == maxExplained || tasks+row.Desired > maxExplainedTasks {
				continue
			}
			explained, tasks = explained+1, tasks+row.Desired
			if _, err := row.explain(ctx, q, nodes); err != nil {
				return err
			}
		}
	}
	return nil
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
