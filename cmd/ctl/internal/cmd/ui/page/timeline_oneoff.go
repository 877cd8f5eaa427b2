package page

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/cli/display"
	"holdfast/internal/model/orchestration/servicelabel"
	"holdfast/internal/model/servicespec"
)

func isOneOff(v *holdfast.Version) bool {
	s := v.Object.GetService()
	return s != nil && servicelabel.IsOneOff(&s.Spec)
}

// withoutOneOffUpkeep returns the changes that get an entry. The creation of a one-off command says who ran it, and stands for the rest.
func withoutOneOffUpkeep(changes []*holdfast.Version) []*holdfast.Version {
	return slices.DeleteFunc(slices.Clone(changes), func(v *holdfast.Version) bool {
		return isOneOff(v) && v.Action != holdfast.Action_ACTION_CREATE
	})
}

// describeOneOff gives the entry of a job's creation the command and its result. known are the changes that were already read.
func (e *entry) describeOneOff(ctx context.Context, q *request, created *api.Service, known []*holdfast.Version) error {
	c := created.Spec.Task.GetContainer()
	var words []string
	for _, word := range slices.Concat(c.GetCommand(), c.GetArgs()) {
		words = append(words, display.ShellWord(word))
	}
	e.Verb, e.Noun, e.Command = "ran", "one-off command", strings.Join(words, " ")
	e.Look = e.Verb
	e.Lines, e.Outcome, e.Failure = nil, nil, ""

	isRemoval := func(v *holdfast.Version) bool {
		return v.Action == holdfast.Action_ACTION_REMOVE && v.Object.GetService().GetID() == created.ID
	}
	if i := slices.IndexFunc(known, isRemoval); i >= 0 {
		e.showRemoval(known[i])
		return nil
	}

	found, err := q.client.Objects().Get(ctx, &holdfast.GetRequest{Kind: holdfast.Kind_KIND_SERVICE, ID: created.ID})
	if err == nil {
		e.showRun(servicespec.LastJobRun(found.Object.GetService()))
	}
	if !errkind.Is(err, errkind.NotFound) {
		return err
	}

	// The removal is on another page, or a filter hides it.
	removals, err := q.client.Objects().History(ctx, &holdfast.HistoryRequest{
		Kind: holdfast.Kind_KIND_SERVICE, ID: created.ID, Limit: 1, Timeline: &holdfast.Timeline{Action: holdfast.Action_ACTION_REMOVE},
	})
	if err == nil && len(removals.Versions) > 0 {
		e.showRemoval(removals.Versions[0])
	}
	return err
}

// showRun shows the result of a command whose job exists. run may be nil.
func (e *entry) showRun(run *api.JobRun) {
	switch {
	case run == nil:
	case run.Outcome == api.JobRun_COMPLETE:
		e.Outcome = &state{good, "succeeded"}
	case run.Outcome == api.JobRun_FAILED:
		e.Outcome, e.Failure = &state{bad, "failed"}, run.Message
	case run.Outcome == api.JobRun_RUNNING:
		e.Outcome = &state{busy, "running"}
	}
}

// showRemoval shows the result of a command whose job was removed.
func (e *entry) showRemoval(removal *holdfast.Version) {
	switch cause, hasFailed := strings.CutPrefix(removal.Message, servicelabel.OneOffFailed); {
	case removal.Message == servicelabel.OneOffSucceeded:
		e.Outcome = &state{good, "succeeded"}
	case hasFailed:
		e.Outcome, e.Failure = &state{bad, "failed"}, cause
	default:
		e.Outcome, e.Message = &state{idle, "removed"}, cmp.Or(removal.Message, e.Message)
	}
}
