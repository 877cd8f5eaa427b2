package page

import (
	"context"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/deploy/rollout"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/servicespec"
	"holdfast/internal/orchestration/progress"
	"holdfast/internal/orchestration/verdict"
	"holdfast/internal/terminal/display"
)

// shownVersions is the number of versions on the page of a service. The timeline has the others.
const shownVersions = 10

type serviceView struct {
	*serviceRow
	ID, Ports    string
	Labels       []string
	Version      uint64
	Scale        *uint64 // the present number, if the user can change it
	Actions      []link
	Logs         bool
	Picture      picture
	Tasks        taskTable
	Versions     []entry
	MoreVersions bool
	Runs         []runRow
	Settings     []setting
	TooOld       bool // the manager cannot list the versions
}

type runRow struct {
	*api.JobRun
	State state
}

func service(ctx context.Context, q *request) (v serviceView, _ error) {
	q.Section = "services"
	s, err := resolve[*api.Service](ctx, q, kinds.Service(), "name")
	if err != nil {
		return v, err
	}
	v = serviceView{
		serviceRow: rowOf(s), ID: s.ID, Version: s.Meta.Generation, Labels: labelsOf(s.Spec.Annotations.Labels),
		Logs: q.mayReadLogs(), Runs: runsOf(s),
	}
	q.Title = v.Name
	for _, column := range command.ViewOf(kinds.Service()).Columns {
		if column.Title == "PORTS" {
			v.Ports = column.Value(s)
		}
	}
	nodes, err := rollout.NodesByID(ctx, q.client)
	if err != nil {
		return v, err
	}
	tasks, err := v.explain(ctx, q, nodes)
	if err != nil {
		return v, err
	}
	if v.Settings, err = readSettings(ctx, q, &s.Spec); err != nil {
		return v, err
	}
	history := &holdfast.HistoryResponse{}
	v.TooOld = !q.hasTimeline(ctx)
	if !v.TooOld {
		if history, err = q.client.Objects().History(ctx, &holdfast.HistoryRequest{
			Kind: holdfast.Kind_KIND_SERVICE, ID: s.ID, Timeline: &holdfast.Timeline{}, Fields: true, Limit: shownVersions,
		}); err != nil {
			return v, err
		}
	}
	versions := &taskVersions{service: s, history: history.Versions, known: map[uint64]string{}}
	states := taskStates(s, tasks, nodes)
	v.Picture, v.Tasks = pictureOf(tasks, nodes, states, versions), tableOf(q, tasks, nodes, states, versions.of)
	v.MoreVersions = history.Continue != ""
	for _, one := range history.Versions {
		e := entryOf(one)
		e.Present = one.Number == v.Version && one.Action != holdfast.Action_ACTION_REMOVE
		if !e.Present && q.mayGoBack() {
			e.Action = new(rollbackLink(s.ID, one.Number))
		}
		v.Versions = append(v.Versions, e)
	}
	v.offer(q, history.Versions)
	return v, nil
}

// offer adds what the user can do with the service.
func (v *serviceView) offer(q *request, history []*holdfast.Version) {
	s := v.service
	if back := verdict.PlainRollback(s, history); back != nil && !progress.WasTakenBack(s) && q.mayGoBack() {
		button := rollbackLink(s.ID, back.Number)
		if s.Verdict != nil { // older managers and a followed swarm cannot plan a rollback that names no version
			button.URL = address("do", "action", "undo", "id", s.ID)
		}
		v.Actions = append(v.Actions, button)
	}
	if !q.mayChange() {
		return
	}
	switch {
	case progress.AwaitsPromotion(s.UpdateStatus):
		v.Actions = append(v.Actions, link{"Promote…", address("do", "action", "promote", "id", s.ID)})
	case progress.IsPaused(s.UpdateStatus):
		v.Actions = append(v.Actions, link{"Resume…", address("do", "action", "resume", "id", s.ID)})
	case v.Updating:
		v.Actions = append(v.Actions, link{"Pause…", address("do", "action", "pause", "id", s.ID)})
	case servicespec.IsJob(&s.Spec):
		v.Actions = append(v.Actions, link{"Run now…", address("do", "action", "run", "id", s.ID)})
	default:
		v.Actions = append(v.Actions, link{"Restart…", address("do", "action", "restart", "id", s.ID)})
	}
	if s.Spec.GetReplicated() != nil || s.Spec.GetReplicatedJob() != nil {
		v.Scale = new(progress.WantedSlots(s))
	}
}

func rollbackLink(id string, version uint64) link {
	return link{"Roll back to v" + decimal(version) + "…", address("do", "action", "rollback", "id", id, "version", decimal(version))}
}

func runsOf(s *api.Service) (rows []runRow) {
	for _, run := range s.JobRuns {
		row := runRow{run, state{idle, display.Word(run.Outcome)}}
		switch {
		case run.Outcome == api.JobRun_RUNNING:
			row.State.Level = busy
		case run.Outcome == api.JobRun_COMPLETE:
			row.State.Level = good
		case run.Outcome == api.JobRun_FAILED && run == servicespec.LastJobRun(s):
			row.State.Level = bad
		}
		rows = append(rows, row)
	}
	return rows
}
