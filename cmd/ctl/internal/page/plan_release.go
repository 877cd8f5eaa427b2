package page

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"

	"holdfast/api/holdfast"
	"holdfast/cmd/ctl/internal/departure"
	"holdfast/cmd/ctl/internal/past"
	"holdfast/errkind"
	"holdfast/internal/kinds"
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
	p, err := planStackRollback(ctx, q, holdfast.RollbackRequest{Name: name, Number: number}, releases, number)
	if err != nil {
		return nil, err
	}
	p.Title, p.args = fmt.Sprintf("Roll %s back to release %d", name, number), []string{"stack", "rollback", name, "--to", decimal(number)}
	for _, r := range releases {
		if r.Number == number && r.Failure != "" {
			p.Warning = fmt.Sprintf("Release %d failed when it was deployed: %s", number, r.Failure)
		} else if r.Number == number && r.NeverPromoted {
			p.Warning = fmt.Sprintf("The canaries of release %d were never promoted. All tasks will get its specs.", number)
		}
	}
	return p, nil
}

// planAbort plans to take back the pending release of a stack. Its request names no release, like that of "ctl stack rollback", because
// only then do the managers keep the secrets that were rotated meanwhile.
func planAbort(ctx context.Context, q *request) (*plan, error) {
	name, releases, err := askedStack(ctx, q)
	if err != nil {
		return nil, err
	}
	target := abortTarget(releases)
	if target == nil {
		return nil, errkind.New(errkind.Refused, "has no pending release that can be aborted").On("stack", name).
			WithHint("to list the releases: ctl stack history %s", name)
	}
	p, err := planStackRollback(ctx, q, holdfast.RollbackRequest{Name: name}, releases, target.Number)
	if err != nil {
		return nil, err
	}
	p.Title, p.args = fmt.Sprintf("Abort release %d of %s", releases[len(releases)-1].Number, name), []string{"stack", "rollback", name}
	p.Note = fmt.Sprintf("The stack returns to release %d. %s", target.Number, p.Note)
	return p, nil
}

// abortTarget returns the release that an abort returns to. It returns nil if no release is pending, or if the managers would refuse.
func abortTarget(releases []*holdfast.Release) *holdfast.Release {
	n := len(releases)
	if n < 2 || releases[n-1].Status != pending || releases[n-2].Aborted {
		return nil
	}
	for _, r := range slices.Backward(releases[:n-1]) {
		if r.Status != uninstalled && kinds.IsSoundRelease(r) {
			return r
		}
	}
	return nil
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

// planStackRollback plans a rollback that deploys the release with the number target. The plan still needs its title and its command.
func planStackRollback(
	ctx context.Context, q *request, r holdfast.RollbackRequest, releases []*holdfast.Release, target uint64,
) (*plan, error) {
	expect := &holdfast.RollbackRequest_ExpectRelease{}
	if n := len(releases); n > 0 && releases[n-1].Status != uninstalled {
		expect.ExpectRelease = releases[n-1].Number
	}
	r.Expect = expect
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
	release, err := q.client.Stacks().GetRelease(ctx, &holdfast.GetReleaseRequest{Name: r.Name, Number: target})
	if err == nil {
		p.Departures, err = departure.InDeployment(ctx, q.client, planned, release.Request.GetServices())
	}
	return p, err
}
