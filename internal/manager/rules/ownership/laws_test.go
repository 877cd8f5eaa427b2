package ownership_test

import (
	"cmp"
	"fmt"
	"slices"

	"holdfast/api"
	"holdfast/internal/manager/leader"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state/store"
)

// These are the laws of owners and finalizers. This file checks 1 to 7 and 10 for each revision, and model_test.go checks the others.
//
//  1. Every owner exists. Chains have no cycles, and at most eight resources.
//  2. No resource is removed while it has children or finalizers.
//  3. Once a resource is marked, its set of descendants only shrinks, and none survives it.
//  4. The leader deletes only what has expired, has lost its session, or is in a marked tree.
//  5. A mark never changes, and nobody adds a finalizer after it. A marked resource with children has the finalizer children.
//  6. If all finalizers are released, every marked tree disappears, even at a full quota.
//  7. No expiring resource has children or finalizers.
//  8. A client's transaction changes only what it names, within its scope. A refusal changes nothing. A replay returns the first outcome.
//  9. An older client never changes the three fields. After its successful removal, the resource is gone.
//  10. The change log, which watches read, reproduces the lists. No child is removed after its owner.

// after returns the world after a revision of the change log.
func (w world) after(revision store.Revision) world {
	next := w.clone()
	for _, c := range revision.Changes {
		old, _ := c.Old.(*api.Resource)
		if old != nil {
			delete(next.items, kinds.OwnerKey(old))
			next.previous[old.ID] = old
		}
	}
	for _, c := range revision.Changes {
		if now, ok := c.New.(*api.Resource); ok {
			next.items[kinds.OwnerKey(now)] = now
		}
	}
	return next
}

// checkRevision checks the laws for a revision. list is the store's own view of that revision.
func checkRevision(before, after world, revision store.Revision, list store.ReadTx) error {
	err := checkList(after, list)
	for _, key := range after.keys() {
		err = cmp.Or(err, checkItem(after, key))
	}
	for _, key := range before.keys() {
		err = cmp.Or(err, checkTree(before, after, key))
	}
	for _, c := range revision.Changes {
		old, _ := c.Old.(*api.Resource)
		now, _ := c.New.(*api.Resource)
		err = cmp.Or(err, checkChange(old, now))
		if revision.Request.Caller == leader.Caller {
			err = cmp.Or(err, checkLeadersChange(before, after, old, now, revision))
		}
	}
	return err
}

func checkList(w world, list store.ReadTx) error {
	listed, err := store.Resources.FindAll(list, store.All())
	differs := func(r *api.Resource) bool { return !r.Equal(w.items[kinds.OwnerKey(r)]) }
	if err == nil && (len(listed) != len(w.items) || slices.ContainsFunc(listed, differs)) {
		return fmt.Errorf("law 10: the list is %v", listed)
	}
	return err
}

func checkItem(w world, key string) error {
	r, hasChildren := w.items[key], w.hasChildren(key)
	switch {
	case r.Owner != "" && w.items[r.Owner] == nil:
		return fmt.Errorf("law 1: the owner of %s does not exist", key)
	case len(w.chain(key)) > maxChain:
		return fmt.Errorf("law 1: the chain of %s is too long, or a cycle", key)
	case kinds.IsDeleting(r) && hasChildren && !slices.Contains(r.Finalizers, children):
		return fmt.Errorf("law 5: %s is marked and has children, but not their finalizer", key)
	case kinds.Expires(r) && (hasChildren || len(r.Finalizers) > 0):
		return fmt.Errorf("law 7: %s expires, and has children or finalizers", key)
	}
	return nil
}

// checkTree checks what a revision has done to the relatives of a resource.
func checkTree(before, after world, key string) error {
	old := before.items[key]
	now := after.byID(old.ID)
	keepsOwner := now != nil && old.Owner != "" && now.Owner == old.Owner
	if keepsOwner && after.items[old.Owner].GetID() != before.items[old.Owner].ID {
		return fmt.Errorf("laws 2 and 10: the owner of %s was removed before it", key)
	}
	if !kinds.IsDeleting(old) {
		return nil
	}

	survivors := slices.DeleteFunc(before.descendants(key), func(id string) bool { return after.byID(id) == nil })
	var below []string
	if now != nil {
		below = after.descendants(key)
	}
	if !slices.Equal(slices.Sorted(slices.Values(survivors)), slices.Sorted(slices.Values(below))) {
		return fmt.Errorf("law 3: a resource has joined, left or survived the marked tree %s", key)
	}
	return nil
}

func checkChange(old, now *api.Resource) error {
	isAdded := func(name string) bool { return !slices.Contains(old.Finalizers, name) }
	switch {
	case old == nil:
		return nil
	case now == nil && len(cleanupsOf(old)) > 0:
		return fmt.Errorf("law 2: %s was removed with finalizers", kinds.OwnerKey(old))
	case now == nil, !kinds.IsDeleting(old):
		return nil
	case !now.DeletedAt.Equal(old.DeletedAt), slices.ContainsFunc(now.Finalizers, isAdded):
		return fmt.Errorf("law 5: the marked %s has got another mark or a new finalizer", kinds.OwnerKey(old))
	}
	return nil
}

// cleanupsOf returns the finalizers that clients have set.
func cleanupsOf(r *api.Resource) []string {
	return slices.DeleteFunc(slices.Clone(r.Finalizers), func(name string) bool { return name == children })
}

func checkLeadersChange(before, after world, old, now *api.Resource, revision store.Revision) error {
	key := kinds.OwnerKey(old)
	hasExpired := old.TTL != nil && revision.At.Sub(store.Time(store.SpecAt(&old.Meta))) >= kinds.TTL(old)
	hasLostSession := old.SessionID != "" && after.byID(old.SessionID) == nil // the session may itself belong to an ended one
	switch {
	case !hasExpired && !hasLostSession && !before.isDoomed(key):
		return fmt.Errorf("law 4: the leader has changed %s", key)
	case now != nil && !slices.Equal(cleanupsOf(old), cleanupsOf(now)):
		return fmt.Errorf("law 2: the leader has changed the finalizers of %s", key)
	}
	return nil
}

// checkSwept checks that the leader has nothing left to do.
func checkSwept(w world) error {
	for _, key := range w.keys() {
		r := w.items[key]
		waitsInVain := slices.Contains(r.Finalizers, children) && !w.hasChildren(key)
		waitsForNothing := kinds.IsDeleting(r) && len(r.Finalizers) == 0
		if waitsInVain || waitsForNothing || w.isDoomed(key) != kinds.IsDeleting(r) {
			return fmt.Errorf("law 6: the deletion of %s does not advance", key)
		}
	}
	return nil
}
