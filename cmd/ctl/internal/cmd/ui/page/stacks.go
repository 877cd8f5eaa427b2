package page

import (
	"context"
	"fmt"
	"slices"

	"holdfast/api/holdfast"
	"holdfast/cmd/ctl/internal/deploy/glance"
	"holdfast/errkind"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/servicestate"
	"holdfast/internal/model/orchestration/verdict"
)

type stackRow struct {
	*holdfast.Stack
	State   state        // of its services now
	Outcome state        // of its newest release
	Drifted some[string] // the objects that differ from that release; see markDrift

	fingerprint fingerprint
}

// stackRows returns all stacks. services are those of the whole cluster.
func stackRows(ctx context.Context, q *request, services []*serviceRow) ([]stackRow, error) {
	r, err := q.client.Stacks().List(ctx, &holdfast.ListStacksRequest{})
	of := map[string][]*serviceRow{}
	for _, s := range services {
		of[s.Stack] = append(of[s.Stack], s)
	}
	var rows []stackRow
	for _, s := range r.GetStacks() {
		rows = append(rows, stackRow{
			Stack: s, State: stackState(of[s.Name]), Outcome: outcomeOf(s.Release), fingerprint: fingerprintOf(s, of[s.Name]),
		})
	}
	return rows, err
}

func stackState(services []*serviceRow) state {
	count := map[level]int{}
	var all []*glance.Service
	for _, s := range services {
		count[s.State.Level]++
		all = append(all, s.glance)
	}
	troubled := fmt.Sprintf("%d of %d not healthy", count[bad]+count[warn], len(services))
	switch whole := glance.StackState(all); {
	case whole == servicestate.Stopped, whole == glance.PartlyStopped:
		return stateOf(whole)
	case count[bad] > 0:
		return state{bad, troubled}
	case count[warn] > 0:
		return state{warn, troubled}
	case count[busy] > 0:
		return state{busy, "changing"}
	case count[good] > 0:
		return state{good, "running"}
	}
	return state{idle, "no tasks"}
}

// outcomeOf sums a release up. A release that has failed looks so even if the stack runs now, which the stack's own state says.
func outcomeOf(r *holdfast.Release) state {
	switch status, promotion := r.GetStatus(), verdict.Promotion(r.GetNeverPromoted(), r.GetAborted()); {
	case verdict.HasOnlyAborts(r):
		return state{idle, "aborted"}
	case status == "failed":
		return state{bad, status}
	case promotion != "" && status == "superseded":
		return state{idle, promotion}
	case status == pending:
		return state{busy, status}
	case status == "deployed":
		return state{good, status}
	}
	return state{idle, r.GetStatus()}
}

type stacksView struct {
	Rows       []stackRow
	Uncompared int // the number of stacks whose drift is not known yet
}

func stacks(ctx context.Context, q *request) (v stacksView, _ error) {
	q.Title, q.Section = "Stacks", "stacks"
	services, _, err := serviceRows(ctx, q, holdfast.Selector{})
	if err != nil {
		return v, err
	}
	rows, err := stackRows(ctx, q, services)
	if err != nil {
		return v, err
	}
	return stacksView{Rows: rows, Uncompared: markDrift(ctx, q, rows)}, nil
}

type stackView struct {
	Name        string
	State       state
	Services    []*serviceRow
	Held        some[string] // the services whose canaries await a promotion
	Actions     []link
	Logs, Files bool         // the user may read the logs, and the Compose files
	Releases    []releaseRow // the newest first
	Compare     string       // the address that compares any two of them
	Drift       *drift       // nil if no release is deployed
}

// drift is how the objects of a stack differ from its deployed release.
type drift struct {
	Release uint64
	Diffs   []diff
	Unknown string // why the two were not compared
}

// driftOf compares a stack with its deployed release, as "ctl stack diff STACK" does. The view works without the result.
func driftOf(ctx context.Context, q *request, stack string, releases []*holdfast.Release) *drift {
	if len(releases) == 0 || releases[len(releases)-1].Status == uninstalled {
		return nil
	}
	d := &drift{Release: releases[len(releases)-1].Number}
	switch {
	case q.Viewer:
		d.Unknown = "the web UI compares them only with an admin's certificate"
	case q.noLeader:
		d.Unknown = "only the leader can compare them"
	default:
		r, err := q.client.Stacks().Compare(ctx, &holdfast.CompareStackRequest{Name: stack, From: d.Release})
		d.Diffs = diffsOf(r.GetObjects())
		if err != nil {
			d.Unknown = err.Error()
		}
	}
	return d
}

type releaseRow struct {
	*holdfast.Release
	Outcome  state
	Action   *link
	Compare  string // the address that shows Diffs
	Compared uint64 // the release before, if Diffs is set
	Diffs    []diff
	NoDiffs  string // why there are none
}

func stack(ctx context.Context, q *request) (v stackView, err error) {
	q.Section = "stacks"
	if v.Name, err = q.required("name"); err != nil {
		return v, err
	}
	q.Title = v.Name
	selected, err := q.number("release")
	if err != nil {
		return v, err
	}
	if v.Services, _, err = serviceRows(ctx, q, holdfast.Selector{Labels: map[string]string{kinds.StackLabel: v.Name}}); err != nil {
		return v, err
	}
	v.State = stackState(v.Services)
	history, err := q.client.Stacks().History(ctx, &holdfast.StackHistoryRequest{Name: v.Name})
	v.offer(q, history.GetReleases())
	if errkind.Is(err, errkind.NotFound) && len(v.Services) > 0 { // another tool has deployed it
		return v, nil
	}
	v.Drift = driftOf(ctx, q, v.Name, history.GetReleases())
	for i, r := range slices.Backward(history.GetReleases()) {
		newest := len(v.Releases) == 0
		row := releaseRow{Release: r, Outcome: outcomeOf(r)}
		if (!newest || r.Status == uninstalled) && q.mayGoBack() {
			number := decimal(r.Number)
			row.Action = &link{"Roll back to release " + number + "…", address("do", "action", "release", "name", v.Name, "release", number)}
		}
		if i > 0 && q.mayCompareReleases() {
			row.Compare = address("stack", "name", v.Name, "release", decimal(r.Number))
		}
		if row.Compare != "" && (r.Number == selected || selected == 0 && newest) {
			row.compare(ctx, q, v.Name, history.Releases[i-1].Number)
		}
		v.Releases = append(v.Releases, row)
	}
	return v, err
}

// offer adds what the user can do with the stack as a whole.
func (v *stackView) offer(q *request, releases []*holdfast.Release) {
	v.Logs = q.mayReadLogs() && len(v.Services) > 0
	v.Files = q.mayReadFiles() && len(releases) > 0

	if n := len(releases); n > 1 && q.mayCompareReleases() {
		v.Compare = address("compare", "kind", "stack", "id", v.Name, "from", decimal(releases[n-2].Number), "to", decimal(releases[n-1].Number))
	}

	var held []string
	stopped := 0
	for _, row := range v.Services {
		if progress.IsStopped(row.service) {
			stopped++
		} else if progress.AwaitsPromotion(row.service.UpdateStatus) {
			held = append(held, row.Name)
		}
	}
	v.Held = first(held, maxNames)
	if len(held) > 0 && q.mayChange() {
		v.Actions = append(v.Actions, link{"Promote…", address("do", "action", "promote-stack", "name", v.Name)})
	}
	switch {
	case !q.mayGoBack():
	case canAbort(releases):
		v.Actions = append(v.Actions, link{"Abort…", address("do", "action", "abort", "name", v.Name)})
	case canUndo(releases):
		v.Actions = append(v.Actions, link{"Roll back…", address("do", "action", "undo-stack", "name", v.Name)})
	}

	if stopped > 0 && q.mayChange() {
		v.Actions = append(v.Actions, link{"Start…", address("do", "action", "start-stack", "name", v.Name)})
	}
	if stopped < len(v.Services) && q.mayChange() {
		v.Actions = append(v.Actions, link{"Stop…", address("do", "action", "stop-stack", "name", v.Name)})
	}
}

// mayCompareReleases reports whether the leader would answer that. It does not compare for viewers.
func (q *request) mayCompareReleases() bool { return !q.Viewer && !q.noLeader }

// These are statuses of releases.
const (
	pending     = "pending"     // it is not known yet whether the services run as they should
	uninstalled = "uninstalled" // the last release of a stack that was removed
)

func (row *releaseRow) compare(ctx context.Context, q *request, stack string, before uint64) {
	r, err := q.client.Stacks().Compare(ctx, &holdfast.CompareStackRequest{Name: stack, From: before, To: row.Number})
	row.Compared, row.Diffs = before, diffsOf(r.GetObjects())
	if err != nil {
		row.NoDiffs = err.Error()
	}
}
