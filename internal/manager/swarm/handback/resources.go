package handback

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state/store"
)

// doomedTrees has the kinds.OwnerKey of each resource that is being deleted with its children, or is below one. SwarmKit would never
// complete these deletions, so they are left out.
type doomedTrees map[string]bool

func findDoomedTrees(tx store.ReadTx) doomedTrees {
	doomed := doomedTrees{}
	todo, _ := store.Resources.FindAll(tx, store.ByField(kinds.FieldDeleting, "true")) // the table has both indexes
	for len(todo) > 0 {
		key := kinds.OwnerKey(todo[0])
		todo = todo[1:]
		if doomed[key] {
			continue
		}

		doomed[key] = true
		children, _ := store.Resources.FindAll(tx, store.ByField(kinds.FieldOwner, key))
		todo = append(todo, children...)
	}
	return doomed
}

// has reports whether a resource is being deleted, or is below one that is. It does not look up the resource's own name, which an early
// release may have stored twice.
func (d doomedTrees) has(r *api.Resource) bool {
	return kinds.IsDeleting(r) || d[strings.ToLower(r.Owner)]
}

// resourceWarnings returns what happens to the resources of each kind.
func resourceWarnings(tx store.ReadTx) []string {
	doomed := findDoomedTrees(tx)
	losses := map[string]bool{}
	expiring, deleting := map[string]int{}, map[string]int{}
	for o := range store.Resources.After(tx, "") {
		r, _ := o.(*api.Resource)
		kind := strings.ToLower(r.Kind)
		switch {
		case kinds.Expires(r):
			expiring[kind]++
			continue
		case doomed.has(r):
			deleting[kind]++
			continue
		}

		if r.Status != nil {
			losses[fmt.Sprintf("resources of the kind %s lose their status", kind)] = true
		}
		if r.Owner != "" || len(r.Finalizers) > 0 {
			losses[fmt.Sprintf("resources of the kind %s lose their owners and finalizers", kind)] = true
		}
	}

	all := slices.Collect(maps.Keys(losses))
	for kind, n := range expiring {
		all = append(all, fmt.Sprintf("resources of the kind %s with a time to live are left out, because they would never expire: %d", kind, n))
	}
	for kind, n := range deleting {
		const text = "resources of the kind %s that are being deleted are left out, and their cleanups do not run: %d"
		all = append(all, fmt.Sprintf(text, kind, n))
	}
	return all
}
