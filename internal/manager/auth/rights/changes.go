package rights

import (
	"fmt"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/manager/server/call"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/scope"
	"holdfast/internal/wire/fielddiff"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

const (
	// KeptReleases is how many releases a scoped deployment must leave, so that it cannot erase the history of its stack.
	KeptReleases = 10
	// maxListed is how many changes, and how many fields of each, a refusal names.
	maxListed = 10
)

// Checker checks the changes of transactions.
type Checker struct {
	Differ fielddiff.Differ // only names the fields in a refusal
}

// Changes fails with errkind.NotAllowed unless the caller may make all changes of a transaction.
func (c Checker) Changes(caller call.Caller, changes []state.Change) error {
	r := of(caller)
	if r == nil {
		return nil
	}
	var refused []string
	for _, change := range changes {
		if what := c.forbidden(r, change, changes); what != "" {
			refused = append(refused, what)
		}
	}
	return r.needsAdmin(refused...)
}

// needsAdmin returns the refusal of some changes, or nil if there are none.
func (r *Rights) needsAdmin(changes ...string) error {
	if len(changes) == 0 {
		return nil
	}
	e := errkind.New(errkind.NotAllowed, "the certificate of %s lacks the right to %s", r.user, list(changes, "; to "))
	if len(r.scope.Stacks) == 0 {
		return e.WithHint("its scope is: %s", scope.Describe(r.scope))
	}
	// Only the caller knows whether its command has made other changes before: docker updates one service at a time.
	return e.WithHint("an admin must make these changes. This certificate may change only the tags and digests of "+
		"images and the number of replicas, restart, stop, start, promote and roll back, within its scope: %s", scope.Describe(r.scope))
}

func list(items []string, separator string) string {
	text := strings.Join(items[:min(len(items), maxListed)], separator)
	if len(items) > maxListed {
		text += fmt.Sprintf(" (and %d more)", len(items)-maxListed)
	}
	return text
}

// forbidden describes a change if the caller may not make it, and otherwise returns "". all has the changes of the transaction.
func (c Checker) forbidden(r *Rights, change state.Change, all []state.Change) string {
	isPermitted := false
	switch o := change.Object().(type) {
	case *api.Resource:
		mayWrite := r.CheckWrite(o) == nil && (change.Old == nil || r.CheckWrite(change.Old) == nil)
		isPermitted = mayWrite && r.CheckOwners(change.Old, change.New) == nil
	case *api.Extension:
		isPermitted = change.Old == nil && r.CheckWrite(o) == nil
	case *api.Release:
		isPermitted = r.mayWriteRelease(change, all)
	case *api.Service:
		old, _ := change.Old.(*api.Service)
		if old != nil && change.New != nil && r.CheckWrite(old) == nil {
			return c.forbiddenInService(old, o, r.scope.MaxReplicas)
		}
	}
	if isPermitted {
		return ""
	}
	verb, k := "change", store.KindOf(change.Object())
	if change.Old == nil {
		verb = "create"
	} else if change.New == nil {
		verb = "remove"
	}
	return fmt.Sprintf("%s the %s %s", verb, k.Noun, k.Name(change.Object()))
}

// mayWriteRelease reports whether a change is what a deployment does: it adds a release, marks the one before, and removes old ones.
func (r *Rights) mayWriteRelease(change state.Change, all []state.Change) bool {
	stack := change.Object().Annotated().Labels[kinds.StackLabel]
	added := slices.IndexFunc(all, func(c state.Change) bool {
		release, isRelease := c.New.(*api.Release)
		return isRelease && c.Old == nil && release.Annotations.Labels[kinds.StackLabel] == stack
	})
	if !r.deploys(stack) || added < 0 {
		return false
	}
	old, _ := change.Old.(*api.Release)
	now, _ := change.New.(*api.Release)
	newest, _ := all[added].New.(*api.Release)
	switch {
	case old == nil:
		return true
	case now == nil: // one of the kept releases may be an older one: the last that has succeeded
		return old.Number+KeptReleases-1 <= newest.Number
	}
	marked := *old
	marked.Meta, marked.NeverPromoted, marked.Aborted = now.Meta, now.NeverPromoted, now.Aborted
	if now.Undo == nil { // no rollback returns to such a release
		marked.Undo = nil
	}
	return marked.Equal(now)
}

// fields returns the paths of the fields in which two messages differ.
func (c Checker) fields(a, b fielddiff.Message) (paths []string) {
	differences, _ := c.Differ.Diff(a, b, a, b) // without them, the refusal is only less helpful
	for _, d := range differences {
		paths = append(paths, d.Path)
	}
	if len(paths) == 0 {
		return []string{"a field that only the managers write"}
	}
	return paths
}
