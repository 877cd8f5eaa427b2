package page

import (
	"context"
	"crypto/sha256"
	"fmt"
	"strings"

	"holdfast/api/holdfast"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/deploy/change"
	"holdfast/cmd/ctl/internal/objects/past"
	"holdfast/errkind"
)

// planRelease plans to deploy an earlier release of a stack again.
func planRelease(ctx context.Context, q *request) (*plan, error) {
	number, err := q.number("release")
	if err != nil || number == 0 {
		return nil, errkind.Field("release", "must be a positive number")
	}
	name, releases, err := askedStack(ctx, q)
	if err != nil {
		return nil, err
	}
	p, err := planStackRollback(ctx, q, holdfast.RollbackRequest{Name: name, Number: number}, releases)
	if err != nil {
		return nil, err
	}
	p.Title, p.args = fmt.Sprintf("Roll %s back to release %d", name, number), []string{"stack", "rollback", name, "--to", decimal(number)}
	p.Failure = past.FailedRelease(name, releases, number)
	return p, nil
}

// planAbort plans to take back the pending release of a stack. Its request names no release, like that of "ctl stack rollback", so
// that the managers keep what was changed by hand.
func planAbort(ctx context.Context, q *request) (*plan, error) {
	name, releases, err := askedStack(ctx, q)
	if err != nil {
		return nil, err
	}
	if !canAbort(releases) {
		return nil, errkind.New(errkind.Refused, "has no pending release that can be aborted").On("stack", name).
			WithHint("to list the releases: ctl stack history %s", name)
	}
	p, err := planStackRollback(ctx, q, holdfast.RollbackRequest{Name: name}, releases)
	if err != nil {
		return nil, err
	}
	p.Title, p.args = fmt.Sprintf("Abort release %d of %s", releases[len(releases)-1].Number, name), []string{"stack", "rollback", name}
	return p, nil
}

// planUndoStack plans to take back what the last release has changed, as "ctl stack rollback" does.
func planUndoStack(ctx context.Context, q *request) (*plan, error) {
	name, releases, err := askedStack(ctx, q)
	if err != nil {
		return nil, err
	}

	p, err := planStackRollback(ctx, q, holdfast.RollbackRequest{Name: name}, releases)
	if err != nil {
		return nil, err
	}
	p.Title, p.args = fmt.Sprintf("Roll %s back", name), []string{"stack", "rollback", name}
	return p, nil
}

// canUndo reports whether the last release replaces another. The managers refuse to undo an automatic rollback or an abort.
func canUndo(releases []*holdfast.Release) bool {
	n := len(releases)
	if n < 2 || releases[n-1].Status == uninstalled {
		return false
	}

	isAutomatic := releases[n-1].RollbackOf != 0 && releases[n-1].Actor == "manager"
	return !isAutomatic && !releases[n-2].Aborted
}

// canAbort reports whether a release is pending that replaces another, and is not itself a way back. Only the managers know where its
// abort leads.
func canAbort(releases []*holdfast.Release) bool {
	n := len(releases)
	return n >= 2 && releases[n-1].Status == pending && releases[n-1].RollbackOf == 0
}

// askedStack returns the stack that the parameter name names, and its releases.
func askedStack(ctx context.Context, q *request) (string, []*holdfast.Release, error) {
	name, err := q.required("name")
	if err != nil {
		return "", nil, err
	}
	history, err := q.client.Stacks().History(ctx, &holdfast.StackHistoryRequest{Name: name})
	return name, history.GetReleases(), err
}

// planStackRollback plans a rollback with a dry run. The plan still needs its title and its command.
func planStackRollback(ctx context.Context, q *request, r holdfast.RollbackRequest, releases []*holdfast.Release) (*plan, error) {
	expect := &holdfast.RollbackRequest_ExpectRelease{}
	if n := len(releases); n > 0 && releases[n-1].Status != uninstalled {
		expect.ExpectRelease = releases[n-1].Number
	}
	r.Expect, r.ExpectIgnoresRecorded = expect, true // as in ctl, so that both take back what docker has just deployed
	dryRun := r
	dryRun.DryRun = true
	planned, err := q.client.Stacks().Rollback(ctx, &dryRun)
	if err != nil {
		return nil, err
	}
	p := &plan{
		Note:  fmt.Sprintf("This becomes release %d.", planned.Release),
		Diffs: diffsOf(past.PlannedDiffs(planned)), Back: address("stack", "name", r.Name),
		run: func(ctx context.Context) error {
			_, err := q.client.Stacks().Rollback(ctx, &r)
			return err
		},
	}
	// A service of the stack can change without a new release, so the changes themselves are compared.
	p.Seen = fmt.Sprintf("%d %x", expect.ExpectRelease, sha256.Sum256(fmt.Appendf(nil, "%q", p.Diffs)))
	if r.Number == 0 {
		p.Note = fmt.Sprintf("The stack returns to release %d. %s", planned.RollbackOf, p.Note)
		p.Warnings = past.SkippedReleases(r.Name, releases, planned.RollbackOf, planned.Release)
	}
	if kept := past.KeptFields(planned.Kept); len(kept) > 0 {
		p.Note += " The result differs from that release in these fields: " + strings.Join(kept, "; ") + "."
	}

	if note := change.StoppedNote(r.Name, planned, true); note != "" {
		p.promise(note)
	}
	p.Questions, err = change.RollbackQuestions(ctx, q.client, r.Name, r.Number, planned)
	if q.Follows {
		p.Questions = append(p.Questions, command.SwarmQuestion())
	}
	return p, err
}
