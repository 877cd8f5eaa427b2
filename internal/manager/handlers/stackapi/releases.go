package stackapi

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/manager/state/store"
)

// releases are the releases of a stack, the oldest first.
type releases []*api.Release

func readReleases(tx store.ReadTx, stack string) releases {
	return slices.SortedFunc(find(tx, store.Releases, store.ByStack(stack)), func(a, b *api.Release) int {
		return cmp.Compare(a.Number, b.Number)
	})
}

// usedBy returns the IDs of the secrets and configs that the given releases use.
func usedBy(some releases) map[string]bool {
	ids := map[string]bool{}
	for _, r := range some {
		for _, used := range [][]api.Release_Object{r.Secrets, r.Configs} {
			for _, o := range used {
				ids[o.ID] = true
			}
		}
	}
	return ids
}

// neededData returns the IDs of the secrets and configs that the kept releases need, and of those that other releases have needed. A
// release needs what it takes to undo it only as long as the release that it returns to is kept.
func neededData(kept, gone releases) (needed, dropped map[string]bool) {
	needed, dropped = usedBy(kept), usedBy(gone)
	for _, r := range slices.Concat(kept, gone) {
		into := dropped
		if slices.Contains(kept, r) && kept.find(r.Undo.GetReturnsTo()) != nil {
			into = needed
		}
		for _, id := range r.Undo.GetDataIDs() {
			into[id] = true
		}
	}
	return needed, dropped
}

// deployed returns the release that is deployed, or nil.
func (rs releases) deployed() *api.Release {
	if n := len(rs); n > 0 && !rs[n-1].Uninstalled {
		return rs[n-1]
	}
	return nil
}

// find returns the release with a number, or nil.
func (rs releases) find(n uint64) *api.Release {
	if i := slices.IndexFunc(rs, func(r *api.Release) bool { return r.Number == n }); i >= 0 {
		return rs[i]
	}
	return nil
}

// numbered returns the release with a number.
func (rs releases) numbered(stack string, n uint64) (*api.Release, error) {
	if r := rs.find(n); r != nil {
		return r, nil
	}
	return nil, errkind.New(errkind.NotFound, "has no release %d", n).On("stack", stack).
		WithHint("old releases are removed; to list the others: ctl stack history %s", stack)
}

// succeeded returns the last release that has succeeded since the stack was removed, or nil. A failed deployment can go back to it.
func (rs releases) succeeded() *api.Release {
	for _, r := range slices.Backward(rs) {
		if r.Uninstalled {
			return nil
		}
		if r.SucceededAt != nil && !r.NeverPromoted && !r.Undo.GetOnlyScales() {
			return r
		}
	}
	return nil
}

// surplus divides the releases into n old ones and those to keep. The last one that has succeeded is always kept.
func (rs releases) surplus(n int) (gone, kept releases) {
	good := rs.succeeded()
	for _, r := range rs {
		if len(gone) < n && r != good {
			gone = append(gone, r)
		} else {
			kept = append(kept, r)
		}
	}
	return gone, kept
}

// status returns the word for what has become of a release. judged says whether the managers find that out.
func (rs releases) status(r *api.Release, judged bool) string {
	switch {
	case r.Uninstalled:
		return "uninstalled"
	case r.Failure != "":
		return "failed"
	case r != rs.deployed():
		return "superseded"
	case judged && r.SucceededAt == nil:
		return "pending"
	}
	return "deployed"
}

// describe returns a release in the form of the API. judged is as for status.
func (rs releases) describe(r *api.Release, judged bool) *holdfast.Release {
	failure := r.Failure
	if r.RollbackWait != nil && r.Atomic && r == rs.deployed() {
		failure += "; " + progress.RollbackWaits(r.RollbackWait)
	}
	return &holdfast.Release{
		Number: r.Number, Status: rs.status(r, judged), At: r.Meta.CreatedAt, Actor: r.Actor, Message: r.Message,
		Revision: r.Meta.CreatedVersion.Index, RollbackOf: r.RollbackOf,
		Created: r.Created, Updated: r.Updated, Removed: r.Removed, Failure: failure, NeverPromoted: r.NeverPromoted, Aborted: r.Aborted,
	}
}

// expectation returns the value for checkExpected. With ignoresRecorded, it is the deployed release if that and all others since the
// expected one only record what docker has deployed. The managers write those some seconds after docker has returned.
func (rs releases) expectation(expect *uint64, ignoresRecorded bool) *uint64 {
	if expect == nil || !ignoresRecorded {
		return expect
	}
	isConflict := func(r *api.Release) bool { return r.Number > *expect && !r.Recorded && !r.Uninstalled }
	if now := rs.deployed(); now.GetNumber() > *expect && !slices.ContainsFunc(rs, isConflict) {
		return &now.Number
	}
	return expect
}

// checkExpected fails if another release is deployed than the caller expects. expect is nil if the caller accepts
// any, and 0 if none may be deployed.
func (rs releases) checkExpected(stack string, expect *uint64) error {
	now := rs.deployed()
	if expect == nil || *expect == now.GetNumber() {
		return nil
	}
	expected := fmt.Sprintf("release %d was expected", *expect)
	if *expect == 0 {
		expected = "no release was expected"
	}
	says := "no release is deployed"
	if now != nil {
		says = fmt.Sprintf("release %d is already deployed", now.Number)
		if now.Actor != "" {
			says += ", by " + now.Actor
		}
		if now.Message != "" {
			says += ": " + strconv.Quote(now.Message)
		}
	}
	return (&errkind.Error{
		Kind: errkind.OutOfSequence, Field: "expect_release", Seen: *expect, Now: now.GetNumber(),
		Msg: says + "; " + expected,
	}).On("stack", stack).WithHint("check what is deployed now, and repeat the deployment based on that")
}
