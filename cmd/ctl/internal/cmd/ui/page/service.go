package page

import (
	"context"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/cmd/ctl/internal/command/servicelist"
	"holdfast/cmd/ctl/internal/deploy/glance"
	"holdfast/cmd/ctl/internal/deploy/rollout"
	"holdfast/internal/cli/display"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/verdict"
	"holdfast/internal/model/servicespec"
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
	Cause        *cause
	Usage        *usageView
	Waiting      some[waitingSlot]
	Picture      picture
	Tasks        taskTable
	Versions     []entry
	MoreVersions bool
	Runs         []runRow
	Settings     []setting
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
	nodes, err := rollout.NodesByID(ctx, q.client)
	if err != nil {
		return v, err
	}
	o, tasks, err := glance.OfService(ctx, q.client, s, nodes)
	if err != nil {
		return v, err
	}

	v = serviceView{
		serviceRow: rowOf(o), ID: s.ID, Version: s.Meta.Generation, Labels: glance.Labels(s.Spec.Annotations.Labels),
		Logs: q.mayReadLogs(), Runs: runsOf(s), Ports: servicelist.Ports(s),
	}
	q.Title = v.Name
	if v.Settings, err = readSettings(ctx, q, s); err != nil {
		return v, err
	}
	waiting, err := waitingSlots(ctx, q, s, tasks, nodes)
	if err != nil {
		return v, err
	}
	v.Waiting = first(waiting, maxNames)

	history, err := q.client.Objects().History(ctx, &holdfast.HistoryRequest{
		Kind: holdfast.Kind_KIND_SERVICE, ID: s.ID, Timeline: &holdfast.Timeline{}, Fields: true, Limit: shownVersions,
	})
	if err != nil {
		return v, err
	}
	versions := &taskVersions{service: s, history: history.Versions, known: map[uint64]string{}}
	states := taskStates(s, tasks, nodes)
	v.Picture, v.Tasks = pictureOf(tasks, nodes, states, versions), tableOf(q, tasks, nodes, states, versions.of)
	v.MoreVersions = history.Continue != ""
	if err := v.listVersions(ctx, q, history.Versions); err != nil {
		return v, err
	}
	if err := v.offerRollback(ctx, q, history.Versions); err != nil {
		return v, err
	}
	v.offer(q)

	v.Usage = usageOf(ctx, q, tasks, nodes, nil)
	v.Cause = causeOf(ctx, q, o.Suspect, nodes)
	return v, nil
}

// listVersions adds the versions, with a button for each that the service can return to.
func (v *serviceView) listVersions(ctx context.Context, q *request, history []*holdfast.Version) error {
	v.Versions = make([]entry, len(history))
	var ways []wayBack
	for i, one := range history {
		e := &v.Versions[i]
		*e = entryOf(one)
		e.Present = one.Number == v.Version && one.Action != holdfast.Action_ACTION_REMOVE
		if !e.Present {
			e.Compare = compareAddress(kinds.Service(), v.ID, one.Number, v.Version)
		}
		if !e.Present && q.mayGoBack() {
			e.Action = new(rollbackLink(v.ID, one.Number))
			ways = append(ways, wayBack{entry: e, kind: kinds.Service(), then: one.Object.Value(), now: v.service})
		}
	}
	return withdrawBlocked(ctx, q, ways)
}

// offerRollback adds the button that takes the last change back, if that can work.
func (v *serviceView) offerRollback(ctx context.Context, q *request, history []*holdfast.Version) error {
	s := v.service
	back := verdict.PlainRollback(s, history).Target
	if needsTarget, _ := verdict.NeedsNamedTarget(s, history); back == nil || needsTarget || !q.mayGoBack() {
		return nil
	}

	button := rollbackLink(s.ID, back.Number)
	way := wayBack{entry: &entry{Action: &button}, kind: kinds.Service(), then: back.Object.Value(), now: s}
	if s.Verdict != nil { // a followed swarm has no verdicts, and cannot plan a rollback that names no version
		button.URL = address("do", "action", "undo", "id", s.ID)
		way.then = withoutSharedData(back.Object.GetService(), s)
	}

	err := withdrawBlocked(ctx, q, []wayBack{way})
	if way.entry.Action != nil {
		v.Actions = append(v.Actions, button)
	}
	return err
}

// offer adds what else the user can do with the service.
func (v *serviceView) offer(q *request) {
	s := v.service
	if !q.mayChange() {
		return
	}
	if progress.IsStopped(s) { // its update, its runs and its replicas all wait for the start
		v.Actions = append(v.Actions, link{"Start…", address("do", "action", "start", "id", s.ID)})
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
	v.Actions = append(v.Actions, link{"Stop…", address("do", "action", "stop", "id", s.ID)})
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
