package page

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/cmd/ctl/internal/cmd/resource"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/internal/cli/display"
	"holdfast/internal/model/kinds"
)

const (
	// deletionPatience is how long a deletion may take before it counts as stuck.
	deletionPatience = 5 * time.Minute
	// maxBlockers is the number of descendants that the overview names for a deletion.
	maxBlockers = 3

	beingDeleted = "." + kinds.FieldDeleting + "=true"
)

func deletionState(r *api.Resource, now time.Time) state {
	if now.Sub(timeOf(r.DeletedAt)) > deletionPatience {
		return state{warn, "deletion stuck"}
	}
	return state{busy, "being deleted"}
}

// readDeletions lists the deletions that may still finish by themselves, and returns a problem for each that is stuck. A resource stands
// for its descendants.
func (v *overviewView) readDeletions(ctx context.Context, q *request) (stuck []problem, _ error) {
	found, err := q.client.Objects().List(ctx, &holdfast.ListRequest{
		Kind: holdfast.Kind_KIND_RESOURCE, Selector: holdfast.Selector{Where: beingDeleted}, Sort: holdfast.Sort_SORT_NAME, Limit: maxObjects,
	})
	if err != nil {
		return nil, err
	}

	var all []*api.Resource
	byKey := map[string]*api.Resource{}
	for _, o := range found.Objects {
		if r := o.GetResource(); r != nil {
			all, byKey[kinds.OwnerKey(r)] = append(all, r), r
		}
	}
	blockers := map[*api.Resource][]*api.Resource{}
	for _, r := range all {
		if root := topOwner(r, byKey); root != r && command.NamedFinalizers(r) != "" {
			blockers[root] = append(blockers[root], r)
		}
	}

	var moving []problem
	slices.SortStableFunc(all, func(a, b *api.Resource) int { return a.DeletedAt.Compare(b.DeletedAt) })
	for _, r := range all {
		if topOwner(r, byKey) != r {
			continue
		}
		if p := deletionProblem(r, blockers[r], q.At); p.State.IsProblem() {
			stuck = append(stuck, p)
		} else {
			moving = append(moving, p)
		}
	}
	v.Deleting = first(moving, maxNames)
	return stuck, nil
}

// topOwner returns the highest owner of a resource among some, or the resource itself. The managers allow no cycles.
func topOwner(r *api.Resource, byKey map[string]*api.Resource) *api.Resource {
	for byKey[strings.ToLower(r.Owner)] != nil {
		r = byKey[strings.ToLower(r.Owner)]
	}
	return r
}

func deletionProblem(r *api.Resource, blockers []*api.Resource, now time.Time) problem {
	p := problemOf(deletionState(r, now), resourceLink(r), resource.Deletion(r, now))
	p.Subject.Text = "Resource " + p.Subject.Text

	named := first(blockers, maxBlockers)
	for _, b := range named.First {
		p.Why = append(p.Why, resourceLink(b).Text+" waits for "+command.WaitsFor(b))
	}
	if named.More > 0 {
		p.Why = append(p.Why, fmt.Sprintf("and %d more", named.More))
	}
	return p
}

// releaseCommand returns the command that skips a cleanup, or "" if only the managers can release the finalizer.
func releaseCommand(r *api.Resource, finalizer string) string {
	if !kinds.IsDeleting(r) || finalizer == kinds.ChildrenFinalizer {
		return ""
	}
	return "ctl resource release " + display.ShellWord(resourceLink(r).Text) + " " + display.ShellWord(finalizer)
}
